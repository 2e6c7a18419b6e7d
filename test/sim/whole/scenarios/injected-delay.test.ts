// The fault injector of `startCluster()` and `slotmesh chaos` must not let output bypass the reply barrier.
import { expect } from "bun:test";
import { Network } from "../../../../src/io/network.ts";
import { PORT } from "../connection.ts";
import { attachReplica, scenario, startStandalone } from "../steps.ts";

const DELAY_MS = 50;
const FSYNC_MS = 500;

scenario("a replica with an injected delay acknowledges a write only after its fsync", async (sim) => {
  const master = await startStandalone(sim, 1);
  const replica = await startStandalone(sim, 2, { appendonly: "yes", appendfsync: "always" });
  await attachReplica(sim, replica, master);
  const client = master.connect();
  const timeOfWrite = async () => {
    const startedAtMs = sim.nowMs;
    await client.must("INCR", "n");
    expect(await client.call("WAIT", 1, 5000)).toBe(1);
    return sim.nowMs - startedAtMs;
  };

  const [local, remote] = [
    { domain: replica.node!.domain, ports: [] },
    { domain: undefined, ports: [PORT] },
  ];
  const network = new Network(() => [local, remote]);
  sim.cleanups.push(() => network.heal());
  replica.process!.within(() => network.delay([local], [remote], DELAY_MS));
  expect(await timeOfWrite()).toBeGreaterThanOrEqual(DELAY_MS);
  replica.volume.fsyncMs = FSYNC_MS;
  // The first slow fsync blocks the event loop. Later ones run in the background.
  for (let i = 0; i < 3; i++) expect(await timeOfWrite()).toBeGreaterThanOrEqual(FSYNC_MS);
});
