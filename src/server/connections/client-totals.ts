// The figures of INFO that need a scan of all clients. ioredis sends INFO on every new connection, so a scan per
// request would make the cost of many new connections quadratic.
import { monotonicMs, steadyMs } from "../../io/clock.ts";
import type { ClientConnection } from "./client.ts";

/** The totals are always current with at most this many clients, or with at most this many reads per second. */
const FEW_CLIENTS = 256;
const FEW_READS = 16;
/** Otherwise they are at most this old. */
const MAX_AGE_MS = 100;
/** Redis's window for `active_clients`. */
const ACTIVE_MS = 512;

class Totals {
  readonly takenAtMs = monotonicMs();
  blocked = 0;
  subscribers = 0;
  watching = 0;
  active = 0;
  largestInputBytes = 0;
  largestOutputBytes = 0;
  replicaBytes = 0;
  /** The memory of all clients except replicas. */
  normalBytes = 0;
  jsHeapBytes = 0;

  constructor(clients: Iterable<ClientConnection>) {
    const activeSinceMs = steadyMs() - ACTIVE_MS;
    for (const client of clients) {
      const { kind } = client;
      if (client.isWaiting) this.blocked++;
      if (kind === "pubsub") this.subscribers++;
      if (client.watchedCount > 0) this.watching++;
      if (client.lastActiveAtMs > activeSinceMs) this.active++;
      this.largestInputBytes = Math.max(this.largestInputBytes, client.inputBytes);
      this.largestOutputBytes = Math.max(this.largestOutputBytes, client.outputBytes);
      if (kind === "replica") this.replicaBytes += client.memoryBytes;
      else this.normalBytes += client.memoryBytes;
      this.jsHeapBytes += client.jsHeapBytes;
    }
  }
}

export class ClientTotals {
  #last = new Totals([]);
  #secondStartMs = -Infinity;
  #readsInSecond = 0;

  constructor(private readonly clients: { readonly count: number; all(): Iterable<ClientConnection> }) {}

  read(): Readonly<Totals> {
    const atMs = monotonicMs();
    if (atMs - this.#secondStartMs >= 1000) [this.#secondStartMs, this.#readsInSecond] = [atMs, 0];
    const isCostly = this.clients.count > FEW_CLIENTS && ++this.#readsInSecond > FEW_READS;
    if (!isCostly || atMs - this.#last.takenAtMs >= MAX_AGE_MS) this.#last = new Totals(this.clients.all());
    return this.#last;
  }
}
