// One pipelined connection to a master's command port. A request is REPLCONF with an option and words, because the
// nodes' user of every cluster may run REPLCONF. A response is an array of words. All texts are byte strings.
import { byteText, bytesOf } from "../../base/byte-text.ts";
import { type Failure, unavailable } from "../../catalog/messages.ts";
import type { NodeId } from "../../cluster/bus/message.ts";
import type { ClusterNode } from "../../cluster/node.ts";
import type { ClusterState } from "../../cluster/state.ts";
import type { Timer } from "../../io/clock.ts";
import { ReplyError, withoutArguments } from "../../resp/errors.ts";
import type { ReplyValue } from "../../resp/reply-reader.ts";
import { mayRevealRequirepass, openMemberLink } from "../migration/member-link.ts";
import type { PeerLink, PeerLinkParts } from "../migration/peer-link.ts";
import { afterRunning } from "./retries.ts";

export interface Protocol<Request, Response> {
  /** Returns the arguments of REPLCONF. */
  wordsOf(envelope: { readonly from: NodeId; readonly to: NodeId; readonly request: Request }): string[];
  /** Throws a ReplyError. */
  parse(words: readonly string[]): Response;
  /** The failure for a server that lacks the protocol. */
  readonly unsupported: Failure;
  denied(reason: string): Failure;
}

export interface ConnectionParts<Request, Response> extends PeerLinkParts {
  readonly protocol: Protocol<Request, Response>;
  readonly state: Readonly<ClusterState>;
}

export type OnResponse<Response> = (response: Response | Failure) => void;

const SILENT: Failure = { type: "unreachable", text: "does not reply" };
const UNREADABLE: Failure = { type: "refused", text: "sends a response that this node cannot read" };
const DENIAL = /NOAUTH|NOPERM|WRONGPASS|unauthenticated|masterauth failed/;

interface Pending<Request, Response> {
  readonly request: Request;
  readonly onResponse: OnResponse<Response>;
  readonly timer: Pick<Timer, "stop">;
}

export class PeerConnection<Request, Response> {
  readonly #link: PeerLink;
  readonly #address: string;
  /** The requests that have neither a response nor timed out. */
  readonly #pending = new Set<Pending<Request, Response>>();
  #isReady = false;

  constructor(
    private readonly parts: ConnectionParts<Request, Response>,
    readonly peer: ClusterNode,
  ) {
    this.#address = addressOf(peer);
    this.#link = openMemberLink(parts, parts.state, peer, {
      canUseRequirepass: mayRevealRequirepass(parts.config),
      connected: () => {
        this.#isReady = true;
        for (const pending of this.#pending) this.#send(pending);
      },
      onLine: (line) => this.close(this.#failureOf(line)), // such as the error for too many clients
      closed: (reason) => this.close(this.#failureOf(reason)),
    });
  }

  /** False if the connection is closed, or the peer has another address by now. */
  get isUsable(): boolean {
    return !this.#link.isClosed && this.#address === addressOf(this.peer);
  }

  get isIdle(): boolean {
    return this.#pending.size === 0;
  }

  /** Calls `onResponse` exactly once, and not before this method returns. */
  ask(request: Request, timeoutMs: number, onResponse: OnResponse<Response>): void {
    const timer = afterRunning(timeoutMs, () => {
      // The peer may still be running an earlier search that is allowed more time.
      const [oldest] = this.#pending;
      if (oldest === pending) this.close(SILENT);
      else this.#settle(pending, SILENT);
    });
    const pending = { request, onResponse, timer };
    this.#pending.add(pending);
    if (this.#isReady) this.#send(pending);
  }

  /** Gives `response` to the pending requests. */
  close(response: Response | Failure): void {
    this.#link.close();
    for (const pending of this.#pending) this.#settle(pending, response);
  }

  /** Closes the connection without a response to any request. */
  abandon(): void {
    for (const { timer } of this.#pending) timer.stop();
    this.#pending.clear();
    this.#link.close();
  }

  #send(pending: Pending<Request, Response>): void {
    const { protocol, state } = this.parts;
    const words = protocol.wordsOf({ from: state.myself.id, to: this.peer.id, request: pending.request });
    this.#link.askAs(
      (reader) => reader.next(byteText),
      ["REPLCONF", ...words.map(bytesOf)],
      (reply) => this.#onReply(pending, reply),
    );
  }

  #onReply(pending: Pending<Request, Response>, reply: ReplyValue): void {
    if (!(reply instanceof ReplyError)) return this.#settle(pending, this.#responseOf(reply));
    const { protocol } = this.parts;
    const { message } = reply;
    // The next connection uses the credentials that are configured by then.
    if (DENIAL.test(message)) this.close(protocol.denied(withoutArguments(message)));
    else if (/^ERR (syntax|Unrecognized|unknown)/.test(message)) this.close(protocol.unsupported);
    else this.#settle(pending, unavailable(`replies ${message}`));
  }

  #responseOf(reply: ReplyValue): Response | Failure {
    const { protocol } = this.parts;
    if (!Array.isArray(reply) || !reply.every((word) => typeof word === "string"))
      return protocol.unsupported;
    try {
      return protocol.parse(reply);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      return UNREADABLE;
    }
  }

  #failureOf(reason: string): Failure {
    return DENIAL.test(reason)
      ? this.parts.protocol.denied(withoutArguments(reason))
      : { type: "unreachable", text: `is unreachable (${reason})` };
  }

  #settle(pending: Pending<Request, Response>, response: Response | Failure): void {
    if (!this.#pending.delete(pending)) return;
    pending.timer.stop();
    pending.onResponse(response);
  }
}

export const addressOf = ({ ip, port }: ClusterNode): string => `${ip}:${port}`;
