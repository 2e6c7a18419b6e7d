// A request on a pinned database. It keeps its bytes until the reply begins, because a node may reject it.
import { joinBytes } from "../../base/copies.ts";
import { SCRIPT_ERROR_MARK, withoutScriptMark } from "../../resp/bound-connection.ts";
import { ReplyError, ROLE_CHANGED } from "../../resp/errors.ts";
import type { ShardLink } from "../upstream/link.ts";
import { errorBytes, errorText, ignoreReply, type ReplyReceiver } from "../upstream/reply-collector.ts";
import { type ReplyRewrite, rewriting } from "../upstream/rewriting.ts";

const MINUS = "-".charCodeAt(0);

/** Only a "read" can run twice without an effect. A node may accept a "message" although it rejects all keys. */
export type DataAccess = "read" | "write" | "script" | "message";

/** How the owner runs a command, alone or inside a transaction. */
export interface OwnerCommand {
  readonly access: DataAccess;
  /** The command is not sent before this promise resolves. */
  readonly after?: Promise<unknown> | undefined;
  /** True for PUBLISH and SPUBLISH, which the owner can keep behind the earlier requests. */
  readonly publishes?: true;
  /** Called before each attempt. It may send requests of its own, and replace the request or its reply. */
  adapt?(link: ShardLink): { readonly request?: Uint8Array; readonly rewrite?: ReplyRewrite | undefined };
}

/** Each attempt ends in one of `onReplied`, `onRejected`, `onOvertaking` and `disconnect`. */
export interface AttemptListener {
  /** True if the node has rejected an earlier request that has not been repeated yet. */
  readonly hasRejected: boolean;
  /** Returns true if the error means that the request has not run, and that a later attempt may succeed. */
  isRejection(error: string): boolean;
  /** Called before the end of the reply reaches the client, which may then submit its next request. */
  onReplied(request: PinnedRequest): void;
  /** Called after the reply has reached the client. */
  advance(): void;
  onRejected(request: PinnedRequest, cause: string): void;
  /** Called if the node has run the request although it has rejected an earlier one. */
  onOvertaking(request: PinnedRequest): void;
  disconnect(reason: string): void;
}

export class PinnedRequest implements ReplyReceiver {
  /** True if the request blocks its connection or uses the connection's state. */
  needsOwnLink = false;
  /** The CLIENT CACHING request that precedes each attempt. */
  caching: Uint8Array | undefined;
  after: Promise<unknown> | undefined;
  /** Receives the reply of the current attempt. */
  protected receiver: ReplyReceiver;
  #isStreaming = false;
  /** The parts of a reply that may not reach the client. */
  #parts: Uint8Array[] | undefined;

  /** The bytes in [from, to) must not change. */
  constructor(
    readonly listener: AttemptListener,
    readonly target: ReplyReceiver,
    readonly command: OwnerCommand,
    protected readonly bytes: Uint8Array,
    private readonly from = 0,
    private readonly to?: number,
  ) {
    this.receiver = target;
    this.after = command.after;
  }

  /** Makes one attempt, which must end in `take` or `fail`. */
  transmit(link: ShardLink): void {
    const adapted = this.command.adapt?.(link);
    this.receiver = rewriting(this.target, adapted?.rewrite);
    this.sendCaching(link);
    if (adapted?.request === undefined) link.send(this, this.bytes, this.from, this.to);
    else link.send(this, adapted.request);
  }

  /** Replies with an error instead of making an attempt. */
  refuse(error: ReplyError): void {
    this.target.fail(error);
  }

  /** Called if another attempt will follow. */
  onRejected?(): void;

  protected sendCaching(link: ShardLink): void {
    if (this.caching !== undefined) link.send(ignoreReply, this.caching);
  }

  /** Returns the cause if the error is a rejection. */
  protected rejectionIn(error: string): string | undefined {
    return this.listener.isRejection(error) ? error : undefined;
  }

  take(bytes: Uint8Array, from: number, to: number, isLast: boolean): void {
    const { listener } = this;
    this.#isStreaming ||= this.#parts === undefined && bytes[from] !== MINUS && !listener.hasRejected;
    if (this.#isStreaming)
      return isLast ? this.#complete(bytes, from, to) : this.receiver.take(bytes, from, to, false);
    (this.#parts ??= []).push(bytes.slice(from, to));
    if (!isLast) return;
    const reply = joinBytes(this.#parts);
    this.#parts = undefined;
    const error = reply[0] === MINUS ? errorText(reply) : undefined;
    const cause = error === undefined ? undefined : this.rejectionIn(error);
    if (cause !== undefined) listener.onRejected(this, cause);
    // A demotion has interrupted a long script or MIGRATE, whose outcome is unknown.
    else if (error === ROLE_CHANGED.message) listener.disconnect(error);
    else if (listener.hasRejected) listener.onOvertaking(this);
    else if (error?.endsWith(SCRIPT_ERROR_MARK) === true) {
      const unmarked = errorBytes(new ReplyError(withoutScriptMark(error)));
      this.#complete(unmarked, 0, unmarked.length);
    } else this.#complete(reply, 0, reply.length);
  }

  #complete(bytes: Uint8Array, from: number, to: number): void {
    this.listener.onReplied(this);
    this.receiver.take(bytes, from, to, true);
    this.listener.advance();
  }

  fail(error: ReplyError): void {
    this.listener.disconnect(error.message);
  }
}

export const PLAIN_COMMANDS: Readonly<Record<DataAccess, OwnerCommand>> = {
  read: { access: "read" },
  write: { access: "write" },
  script: { access: "script" },
  message: { access: "message" },
};
