// Clients whose request waits for something: for what others write, for replicas, for the end of the node. Their reply
// comes when it comes, or when their time is over, or when somebody ends their wait (CLIENT UNBLOCK); until then what
// they sent after it waits too.
import type { ReplyArena } from "../../engine/arena.ts";
import { after, soon, type Timer } from "../../io/clock.ts";
import { ReplyError, ROLE_CHANGED, UNBLOCKED } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { BlockedOn } from "../connections/client-state.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { NodeSlotStats } from "../cluster/slot-stats.ts";
import type { Pushes } from "./pushes.ts";
import type { Stats } from "../base/stats.ts";

export interface BlockHandlers {
  readonly on?: BlockedOn;
  /** Writes what the client is answered when its time is over; undefined = only what it waits for ends the wait. */
  readonly timedOut?: (reply: Reply) => void;
  /** The wait is over, however it ended. */
  readonly ended?: () => void;
}

interface BlockedEntry {
  readonly handlers: BlockHandlers;
  /** CLIENT REPLY mutes the reply. */
  readonly isReplySuppressed: boolean;
  readonly timer: Timer | undefined;
}

export interface BlockedClientsParts {
  readonly replies: ReplyArena;
  readonly reply: Reply;
  readonly pushes: Pushes;
  readonly stats: Stats;
  readonly slotStats: NodeSlotStats;
}

export class BlockedClients {
  readonly #entries = new Map<ClientConnection, BlockedEntry>();

  constructor(private readonly parts: BlockedClientsParts) {}

  has(client: ClientConnection): boolean {
    return this.#entries.has(client);
  }

  /** Clients that wait no longer than they said. */
  get withTimeoutCount(): number {
    let count = 0;
    for (const { timer } of this.#entries.values()) if (timer !== undefined) count++;
    return count;
  }

  /** The request at hand is answered later. @param timeoutMs 0 = it waits for ever */
  block(client: ClientConnection, timeoutMs: number, handlers: BlockHandlers): void {
    const { timedOut } = handlers;
    const timer =
      timeoutMs > 0 && timedOut !== undefined
        ? after(timeoutMs, () => this.unblockWithReply(client, timedOut))
        : undefined;
    this.#entries.set(client, { handlers, isReplySuppressed: client.replyMode !== "on", timer });
    client.block(handlers.on);
  }

  /**
   * Ends a wait with a reply; what the client sent meanwhile runs soon.
   * @param write may throw a ReplyError, which is the reply then
   * @param resume what happens soon
   */
  unblockWithReply(
    client: ClientConnection,
    write: (reply: Reply) => void,
    resume = () => client.resume(),
  ): void {
    const entry = this.#remove(client);
    if (entry === undefined) return;
    const { replies, pushes, slotStats } = this.parts;
    const from = replies.length;
    this.#write(client, write, from);
    const bytes = replies.written().slice(from);
    replies.truncate(from);
    if (!entry.isReplySuppressed) pushes.send(client, bytes);
    slotStats.answered(client, entry.isReplySuppressed ? 0 : bytes.length);
    client.unblock();
    soon(resume);
  }

  /** Ends a wait for what it cannot end by itself; false = there is none that could. */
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

  /** The node has become a replica: nothing that could end their waits is to happen here any more. */
  disconnectAll(): void {
    for (const [client, { handlers }] of this.#entries) {
      if (handlers.timedOut !== undefined) this.unblockForRoleChange(client);
    }
  }

  /** The node is a replica now, and what the client waits for was a master's to do. */
  unblockForRoleChange(client: ClientConnection): void {
    this.unblockWithReply(client, throwing(ROLE_CHANGED), () => client.end());
  }

  /** A client is gone. */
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

  #write(client: ClientConnection, write: (reply: Reply) => void, from: number): void {
    const { reply, replies, stats } = this.parts;
    const { protocol } = reply; // another request may be about to go on with its own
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
  }
}

function throwing(error: ReplyError): () => void {
  return () => {
    throw error;
  };
}
