// The figures of INFO that are sums or maximums over all clients.
import type { ClientConnection } from "./client.ts";

/** Redis's window for `active_clients`. */
const ACTIVE_MS = 512;

export class ClientTotals {
  active = 0;
  largestInputBytes = 0;
  largestOutputBytes = 0;
  replicaBytes = 0;
  /** The memory of all clients except replicas. */
  normalBytes = 0;
  jsHeapBytes = 0;

  add(client: ClientConnection, nowMs: number): void {
    if (nowMs - client.lastActiveAtMs < ACTIVE_MS) this.active++;
    this.largestInputBytes = Math.max(this.largestInputBytes, client.inputBytes);
    this.largestOutputBytes = Math.max(this.largestOutputBytes, client.outputBytes);
    if (client.kind === "replica") this.replicaBytes += client.memoryBytes;
    else this.normalBytes += client.memoryBytes;
    this.jsHeapBytes += client.jsHeapBytes;
  }
}
