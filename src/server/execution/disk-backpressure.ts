// Bounds the memory that waits for a slow or stalled disk. Above the limit, the node defers the requests that would add
// to it, and stops reading from their clients. Other clients still read committed keys.
import { flagBit } from "../../commands/flags.ts";
import { soon } from "../../io/clock.ts";
import { NEEDS_BARRIER_ROOM } from "../base/gates.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Parts } from "./parts.ts";

/** Below the size at which the AOF's writer blocks the event loop, which a master's stream can still reach. */
const MAX_PENDING_BYTES = 48 << 20;

export class DiskBackpressure {
  readonly #deferred: ClientConnection[] = [];

  constructor(
    private readonly parts: Parts<"args" | "gates" | "logs" | "replyBarrier" | "status" | "table">,
  ) {}

  /** Called whenever a client's requests have been logged. */
  check(): void {
    const { logs, replyBarrier } = this.parts;
    if (replyBarrier.aof.byteCount + logs.aof.waitingBytes > MAX_PENDING_BYTES) this.#closeGate();
  }

  /** Closes the gate until everything that waits now is committed. A disk that has failed refuses writes instead. */
  #closeGate(): void {
    const { gates, replyBarrier } = this.parts;
    if ((gates.closed & NEEDS_BARRIER_ROOM) !== 0 || replyBarrier.aof.isFailing()) return;
    gates.set(NEEDS_BARRIER_ROOM, true);
    replyBarrier.aof.afterAll(() => soon(() => this.#openGate()));
  }

  #openGate(): void {
    const { gates, status } = this.parts;
    gates.set(NEEDS_BARRIER_ROOM, false);
    for (const client of this.#deferred.splice(0)) if (!status.isStopped) client.runDeferred();
  }

  /** Call while the gate is closed. Defers a request that may write, or whose reply would wait behind another. */
  defers(id: number, client: ClientConnection): boolean {
    const { args, table } = this.parts;
    const flags = table.flags[id]! | (client.transaction?.flags ?? 0);
    const mayWrite = (flags & (flagBit.write | flagBit.may_replicate)) !== 0;
    if (client.kind === "replica" || (!mayWrite && client.connection.barrierBytes === 0)) return false;
    client.defer(args);
    this.#deferred.push(client);
    return true;
  }
}
