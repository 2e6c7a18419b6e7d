// One pipelined connection to another master's command port, which carries the messages of search.
import type { ClusterNode } from "../../../cluster/node.ts";
import type { ClusterState } from "../../../cluster/state.ts";
import type { Timer } from "../../../io/clock.ts";
import { byteText, bytesOf } from "../../../resp/byte-text.ts";
import { ReplyError, withoutArguments } from "../../../resp/errors.ts";
import type { ReplyValue } from "../../../resp/reply-reader.ts";
import {
  parseResponse,
  type Request,
  requestWords,
  type Response,
  unavailable,
} from "../../../search/cluster/messages.ts";
import { openMemberLink } from "../../migration/member-link.ts";
import type { PeerLink, PeerLinkParts } from "../../migration/peer-link.ts";
import { mayRevealRequirepass } from "./access.ts";
import { afterRunning } from "./retries.ts";
import type { OnResponse } from "./shard.ts";

export const UNSUPPORTED: Response = {
  type: "refused",
  text: "does not support search across a cluster: every master must be a slotmesh node of a release that has it",
};

const SILENT: Response = { type: "unreachable", text: "does not reply" };
const DENIAL = /NOAUTH|NOPERM|WRONGPASS|unauthenticated|masterauth failed/;

interface Pending {
  readonly request: Request;
  readonly onResponse: OnResponse;
  readonly timer: Pick<Timer, "stop">;
}

export class PeerConnection {
  readonly #link: PeerLink;
  readonly #address: string;
  /** The requests that have neither a response nor timed out. */
  readonly #pending = new Set<Pending>();
  #isReady = false;

  constructor(
    parts: PeerLinkParts,
    private readonly state: Readonly<ClusterState>,
    readonly peer: ClusterNode,
  ) {
    this.#address = addressOf(peer);
    this.#link = openMemberLink(parts, state, peer, {
      canUseRequirepass: mayRevealRequirepass(parts.config),
      connected: () => {
        this.#isReady = true;
        for (const pending of this.#pending) this.#send(pending);
      },
      onLine: (line) => this.close(failureOf(line)), // such as the error for too many clients
      closed: (reason) => this.close(failureOf(reason)),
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
  ask(request: Request, timeoutMs: number, onResponse: OnResponse): void {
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
  close(response: Response): void {
    this.#link.close();
    for (const pending of this.#pending) this.#settle(pending, response);
  }

  /** Closes the connection without a response to any request. */
  abandon(): void {
    for (const { timer } of this.#pending) timer.stop();
    this.#pending.clear();
    this.#link.close();
  }

  #send(pending: Pending): void {
    const words = requestWords({ from: this.state.myself.id, to: this.peer.id, request: pending.request });
    this.#link.askAs(
      (reader) => reader.next(byteText),
      ["REPLCONF", "SEARCH", ...words.map(bytesOf)],
      (reply) => this.#onReply(pending, reply),
    );
  }

  #onReply(pending: Pending, reply: ReplyValue): void {
    const response = responseOf(reply);
    // The next connection uses the credentials that are configured by then.
    if (response.type === "refused" && reply instanceof ReplyError) this.close(response);
    else this.#settle(pending, response);
  }

  #settle(pending: Pending, response: Response): void {
    if (!this.#pending.delete(pending)) return;
    pending.timer.stop();
    pending.onResponse(response);
  }
}

export const addressOf = ({ ip, port }: ClusterNode): string => `${ip}:${port}`;

export const denied = (reason: string): Response => ({
  type: "refused",
  text: `denies access to this node (${reason}): set masterauth, and masteruser if needed, for a user with the rules ~* +replconf +psync +cluster`,
});

const failureOf = (reason: string): Response =>
  DENIAL.test(reason)
    ? denied(withoutArguments(reason))
    : { type: "unreachable", text: `is unreachable (${reason})` };

function responseOf(reply: ReplyValue): Response {
  if (reply instanceof ReplyError) {
    const { message } = reply;
    if (DENIAL.test(message)) return denied(withoutArguments(message));
    return /^ERR (syntax|Unrecognized|unknown)/.test(message)
      ? UNSUPPORTED
      : unavailable(`replies ${message}`);
  }
  if (!Array.isArray(reply) || !reply.every((word) => typeof word === "string")) return UNSUPPORTED;
  try {
    return parseResponse(reply);
  } catch (error) {
    if (!(error instanceof ReplyError)) throw error;
    return { type: "refused", text: "sends a response that this node cannot read" };
  }
}
