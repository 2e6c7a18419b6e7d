// Tracks which processes can be sure to have every write that they have acknowledged.
//
// With `appendfsync always`, every process is healthy. Otherwise a restarted process may have lost writes. It is
// healthy again once it has caught up with a master that then acknowledged a write.
import type { Process } from "../../io/scheduler.ts";
import type { Cluster } from "../cluster.ts";
import type { Server } from "../server.ts";
import { hasKey, syncsEveryWrite } from "./observations.ts";
import type { Probe, Write } from "./probe.ts";

interface Recovery {
  /** The number of writes that had been sent when the process was first seen. Its disk may contain these. */
  readonly sentBefore: number;
  /** The master with which the process has caught up, and the number of writes that had been sent by then. */
  caughtUp?: { readonly master: Process; readonly sent: number };
}

export class Health {
  readonly #healthy = new Set<Process | undefined>();
  readonly #recoveries = new Map<Process, Recovery>();

  /** The processes that are running now count as healthy. */
  constructor(
    private readonly cluster: Cluster,
    private readonly probe: Probe,
  ) {
    for (const { process } of cluster.servers) this.#healthy.add(process);
  }

  isHealthy(server: Server): boolean {
    return syncsEveryWrite(server) || this.#healthy.has(server.process);
  }

  onAck(write: Write): void {
    const sent = this.probe.writes.length;
    for (const server of this.cluster.servers) {
      if (!server.isRunning || this.isHealthy(server)) continue;
      const process = server.process!;
      const recovery = this.#recoveries.get(process) ?? { sentBefore: sent };
      this.#recoveries.set(process, recovery);
      const { caughtUp, sentBefore } = recovery;
      if (caughtUp?.master === write.process) {
        if (write.number > caughtUp.sent) this.#healthy.add(process);
      } else if (write.number > sentBefore && hasKey(server, write.key))
        recovery.caughtUp = { master: write.process, sent };
    }
  }
}
