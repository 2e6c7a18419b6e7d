// A request on a pinned database. It keeps its bytes until the reply begins, because a node may reject it.
import { joinBytes } from "../../resp/copies.ts";
import { type ReplyError, ROLE_CHANGED } from "../../resp/errors.ts";
import type { ShardLink } from "../upstream/link.ts";
import {
  deliverReply,
  errorText,
  ignoreReply,
  ReplyCollector,
  type ReplyReceiver,
} from "../upstream/reply-collector.ts";
import type { PinnedSession } from "./session.ts";

const MINUS = "-".charCodeAt(0);

/** Only the database's owner runs a read, a write or a script. Any node runs a keyless request, such as PUBLISH. */
export type DataAccess = "read" | "write" | "script" | "keyless";

export type ReplyRewrite = (reply: Uint8Array) => Uint8Array;

/** Adapts a request or its reply to the current owner. Called for each attempt. */
export type OwnerAdapter = () => {
  readonly request?: Uint8Array;
  readonly rewrite?: ReplyRewrite | undefined;
};

export const rewriting = (receiver: ReplyReceiver, rewrite: ReplyRewrite | undefined): ReplyReceiver =>
  rewrite === undefined ? receiver : new ReplyCollector((reply) => deliverReply(receiver, rewrite(reply)));

export class PinnedRequest implements ReplyReceiver {
  /** The CLIENT CACHING request that precedes each attempt. */
  caching: Uint8Array | undefined;
  #isStreaming = false;
  /** The parts of a reply that may not reach the client. */
  #parts: Uint8Array[] | undefined;

  /** The bytes in [from, to) must not change. */
  constructor(
    protected readonly session: PinnedSession,
    protected receiver: ReplyReceiver,
    readonly access: DataAccess,
    protected bytes: Uint8Array,
    private readonly from = 0,
    private readonly to?: number,
  ) {}

  /** True if the request blocks its connection or uses the connection's state. */
  get needsOwnLink(): boolean {
    return false;
  }

  /** Makes one attempt, which must end in `take` or `fail`. */
  transmit(link: ShardLink): void {
    this.sendCaching(link);
    link.send(this, this.bytes, this.from, this.to);
  }

  protected sendCaching(link: ShardLink): void {
    if (this.caching !== undefined) link.send(ignoreReply, this.caching);
  }

  /** Returns true if the error means that the request has not run, and that a later attempt may succeed. */
  protected isRejection(error: string): boolean {
    return this.session.isRejection(error, this.access);
  }

  take(bytes: Uint8Array, from: number, to: number, isLast: boolean): void {
    const { session } = this;
    this.#isStreaming ||= this.#parts === undefined && bytes[from] !== MINUS && !session.hasRejected;
    if (this.#isStreaming)
      return isLast ? this.#complete(bytes, from, to) : this.receiver.take(bytes, from, to, false);
    (this.#parts ??= []).push(bytes.slice(from, to));
    if (!isLast) return;
    const reply = joinBytes(this.#parts);
    this.#parts = undefined;
    const error = reply[0] === MINUS ? errorText(reply) : "";
    if (error !== "" && this.isRejection(error)) session.onRejected(this, error);
    // A demotion has interrupted a long script or MIGRATE, whose outcome is unknown.
    else if (error === ROLE_CHANGED.message) session.disconnect(error);
    else if (session.hasRejected) session.onOvertaking(this);
    else this.#complete(reply, 0, reply.length);
  }

  #complete(bytes: Uint8Array, from: number, to: number): void {
    this.session.onReplied(this);
    this.receiver.take(bytes, from, to, true);
    this.session.onDelivered();
  }

  fail(error: ReplyError, isUnsent = false): void {
    this.session.onFailed(this, error, isUnsent);
  }
}

export class AdaptedRequest extends PinnedRequest {
  constructor(
    session: PinnedSession,
    private readonly target: ReplyReceiver,
    access: DataAccess,
    private readonly adapt: OwnerAdapter,
  ) {
    super(session, target, access, session.client.request());
  }

  override transmit(link: ShardLink): void {
    const { request = this.bytes, rewrite } = this.adapt();
    this.bytes = request;
    this.receiver = rewriting(this.target, rewrite);
    super.transmit(link);
  }
}

export class OwnLinkRequest extends PinnedRequest {
  override get needsOwnLink(): boolean {
    return true;
  }
}
