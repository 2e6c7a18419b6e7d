// Faults that leave a host running, so that only its readiness can reveal them.
import { LiveIndex } from "../../../../src/server/search/live-index.ts";
import type { Socket } from "../../io/network.ts";
import type { Simulation } from "../../io/simulation.ts";
import type { SimHost } from "./hosts.ts";

/** Returns the masters' ends of the replication connections of a host's masters. */
export async function socketsToReplicas(sim: Simulation, host: SimHost): Promise<Socket[]> {
  const lists = await Promise.all(
    host.servers.map((_, i) => host.call(i, "CLIENT", "LIST", "TYPE", "replica")),
  );
  return host.servers.flatMap((server, i) =>
    [...sim.network.sockets].filter(
      ({ process, remoteAddress, remotePort }) =>
        process === server.process && String(lists[i]).includes(` addr=${remoteAddress}:${remotePort} `),
    ),
  );
}

/** Runs `work` while the host's data disk has no free space. Nodes that exit meanwhile are restarted afterwards. */
export async function whileDiskIsFull(
  sim: Simulation,
  host: SimHost,
  work: () => Promise<void>,
): Promise<void> {
  sim.note(`* the disk of ${host.name} is full`);
  for (const server of host.servers) {
    server.mayFailOnDisk = true;
    server.volume.capacityBytes = 0;
  }
  await work();
  sim.note(`* the disk of ${host.name} has free space`);
  for (const { volume } of host.servers) volume.capacityBytes = Infinity;
  await sim.sleep(100); // a node may be about to exit
  for (const server of host.servers) server.mayFailOnDisk = false;
  host.restartNodes();
}

/**
 * From now on, building an index from scratch takes `durationMs`, as for many thousands of vectors. Virtual time
 * does not pass while the engine computes, so the build's first step is postponed instead.
 */
export function slowDownIndexBuilds(sim: Simulation, durationMs: number): void {
  const { prototype } = LiveIndex;
  const { step } = prototype;
  /** By the unready slots of an index, which each new build replaces. */
  const endsAtMs = new WeakMap<object, number>();
  prototype.step = function (this: LiveIndex) {
    if (this.entries === undefined && !endsAtMs.has(this.unready))
      endsAtMs.set(this.unready, sim.nowMs + durationMs);
    return sim.nowMs < (endsAtMs.get(this.unready) ?? 0) ? "idle" : step.call(this);
  };
  sim.cleanups.push(() => (prototype.step = step));
}
