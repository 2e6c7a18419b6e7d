// Clients that are blocked on keys, replicas or a shutdown. A client gets its reply when the event occurs, on
// timeout, or from CLIENT UNBLOCK. Its later requests wait until then.
import type { ReplyArena } from "../../engine/arena.ts";
import { after, soon, type Timer } from "../../io/clock.ts";
import { ReplyError, ROLE_CHANGED, UNBLOCKED } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { BlockedOn } from "../connections/client-state.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Logs } from "../connections/logs.ts";
import type { Pushes } from "./pushes.ts";
import type { Stats } from "../base/stats.ts";

/**
 * Writes a reply, or throws a ReplyError. A reply that is encoded already bypasses the reply arena, which saves two
 * copies of a large one.
 */
export type LateReply = ((reply: Reply) => void) | Uint8Array;

interface BlockHandlers {
  readonly on?: BlockedOn;
  /** The key time at which the timeout ends, even if less real time has passed. */
  readonly timeoutAtMs?: number;
  /** Writes the timeout reply. Without it, neither a timeout nor CLIENT UNBLOCK ends the wait. */
  readonly timedOut?: (reply: Reply) => void;
  /** Called when the client is unblocked or closed. */
  readonly ended?: () => void;
}

interface BlockedEntry {
  readonly handlers: BlockHandlers;
  /** Set by CLIENT REPLY. */
  readonly isReplySuppressed: boolean;
  readonly timer: Timer | undefined;
}

interface BlockedClientsParts {
  readonly logs: Logs;
  readonly replies: ReplyArena;
  readonly reply: Reply;
  readonly pushes: Pushes;
  readonly stats: Stats;
}

export class BlockedClients {
  /** Upward link. */
  slotStats!: { answered(client: ClientConnection, bytesOut: number): void };
  readonly #entries = new Map<ClientConnection, BlockedEntry>();

  constructor(private readonly parts: BlockedClientsParts) {}

  has(client: ClientConnection): boolean {
    return this.#entries.has(client);
  }

  get withTimeoutCount(): number {
    let count = 0;
    for (const { timer } of this.#entries.values()) if (timer !== undefined) count++;
    return count;
  }

  /** Defers the current request's reply. @param timeoutMs 0 means no timeout */
  block(client: ClientConnection, timeoutMs: number, handlers: BlockHandlers): void {
    const { timedOut } = handlers;
    const timer =
      timeoutMs > 0 && timedOut !== undefined
        ? after(timeoutMs, () => this.unblockWithReply(client, timedOut))
        : undefined;
    this.#entries.set(client, { handlers, isReplySuppressed: client.replyMode !== "on", timer });
    client.block(handlers.on);
  }

  /** Ends the timeouts that this key time has reached. */
  timeOutAt(nowMs: number): void {
    for (const [client, { handlers }] of this.#entries)
      if (nowMs >= (handlers.timeoutAtMs ?? Infinity)) this.unblock(client, "timeout");
  }

  /**
   * Unblocks a client with a reply, and returns the size of the reply.
   * @param resume called asynchronously; by default it runs the client's later requests
   */
  unblockWithReply(client: ClientConnection, write: LateReply, resume = () => client.resume()): number {
    if (!this.has(client)) return 0;
    const replyBytes = this.#reply(client, write);
    soon(resume);
    return replyBytes;
  }

  /** Like `unblockAfterWrite`, in a frame, where `write` logs its changes. A client without further input is ready at once. */
  serve(client: ClientConnection, write: (reply: Reply) => void): number {
    if (client.isRunning || client.hasBufferedInput) return this.unblockAfterWrite(client, write);
    const replyBytes = this.#reply(client, write);
    client.recordLogOffsets(this.parts.logs);
    client.resume();
    return replyBytes;
  }

  #reply(client: ClientConnection, write: LateReply): number {
    const entry = this.#remove(client);
    if (entry === undefined) return 0;
    const bytes = typeof write === "function" ? this.#encode(client, write) : write;
    if (!entry.isReplySuppressed) this.parts.pushes.send(client, bytes);
    this.slotStats.answered(client, entry.isReplySuppressed ? 0 : bytes.length);
    client.unblock();
    return bytes.length;
  }

  /** Like `unblockWithReply`, for a request that has written meanwhile. The client's next WAIT covers those writes. */
  unblockAfterWrite(client: ClientConnection, write: LateReply): number {
    return this.unblockWithReply(client, write, () => {
      client.recordLogOffsets(this.parts.logs);
      client.resume();
    });
  }

  /** Implements CLIENT UNBLOCK. Returns false if the client is not blocked or cannot time out. */
  unblock(client: ClientConnection, how: "timeout" | "error"): boolean {
    const timedOut = this.#entries.get(client)?.handlers.timedOut;
    if (timedOut === undefined) return false;
    if (how === "timeout") this.unblockWithReply(client, timedOut);
    else this.unblockWithError(client, UNBLOCKED);
    return true;
  }

  unblockWithError(client: ClientConnection, error: ReplyError): void {
    this.unblockWithReply(client, throwing(error));
  }

  /**
   * Call when the node becomes a replica, where the awaited events no longer occur.
   * @param redirect returns true if it has handled a client, which then stays connected
   */
  disconnectAll(redirect: (client: ClientConnection) => boolean): void {
    for (const [client, { handlers }] of this.#entries)
      if (handlers.timedOut !== undefined && !redirect(client)) this.unblockForRoleChange(client);
  }

  /** Replies with an error and closes the client, which waits for an action of a master. */
  unblockForRoleChange(client: ClientConnection): void {
    this.unblockWithReply(client, throwing(ROLE_CHANGED), () => client.end());
  }

  onClientClosed(client: ClientConnection): void {
    this.#remove(client);
  }

  #remove(client: ClientConnection): BlockedEntry | undefined {
    const entry = this.#entries.get(client);
    if (entry === undefined) return undefined;
    this.#entries.delete(client);
    entry.timer?.stop();
    entry.handlers.ended?.();
    return entry;
  }

  #encode(client: ClientConnection, write: (reply: Reply) => void): Uint8Array {
    const { reply, replies, stats } = this.parts;
    const from = replies.length;
    const { protocol } = reply; // restored for a request that may be running
    reply.protocol = client.protocol;
    try {
      write(reply);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      replies.truncate(from);
      reply.error(error);
      stats.recordFailure(client.lastCommand, error.message);
    }
    reply.protocol = protocol;
    const bytes = replies.bytes.slice(replies.start + from, replies.end);
    replies.truncate(from);
    return bytes;
  }
}

const throwing = (error: ReplyError) => (): never => {
  throw error;
};
