// Tests that the dashboard's monitor distinguishes a stall of its own process from an outage of a node.
import { expect } from "bun:test";
import { Monitor } from "../../../../src/dashboard/polling/monitor.ts";
import type { Simulation } from "../../io/simulation.ts";
import { PORT } from "../connection.ts";
import type { Server } from "../server.ts";
import { scenario, startCluster } from "../steps.ts";

const OPTIONS = { directives: { "cluster-node-timeout": 60_000 } };

/** Starts a monitor. Returns a set that collects the hosts that the monitor reports as unreachable. */
function watch(sim: Simulation, seed: Server): Set<string> {
  const seeds = [{ host: seed.host, port: PORT }];
  const monitor = new Monitor({ kind: "cluster", seeds, targetOf: (address) => address });
  const unreachable = new Set<string>();
  monitor.subscribe(({ snapshot }) => {
    if (snapshot.nodes.length === 0) unreachable.add(seed.host);
    for (const { host, reading } of snapshot.nodes) if (reading.kind !== "reachable") unreachable.add(host);
  });
  sim.cleanups.push(() => void monitor.stop());
  return unreachable;
}

for (const stallMs of [1000, 6000])
  scenario(`a monitor that stalls for ${stallMs} ms reports only the node that is paused`, async (sim) => {
    const { servers } = await startCluster(sim, OPTIONS);
    const unreachable = watch(sim, servers[0]!);
    // Every iteration stalls, so each stage of a poll is affected: first connections, then later requests.
    for (let round = 0; round < 2; round++) {
      sim.driver.lagMs = stallMs;
      await sim.sleep(8 * stallMs);
      sim.driver.lagMs = 0;
      await sim.sleep(2000);
    }
    expect([...unreachable]).toEqual([]);

    servers[1]!.process!.isPaused = true;
    await sim.sleep(2000);
    expect([...unreachable]).toEqual([servers[1]!.host]);
  });
