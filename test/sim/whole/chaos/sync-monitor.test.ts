// A quick reboot and a key-by-key migration are judged correctly only if the monitor notices every failover.
import { expect } from "bun:test";
import { scenario, startCluster, untilPromoted } from "../steps.ts";
import { stateOf } from "./sync-monitor.ts";

scenario("a failover and its reversal change the state of a shard", async (sim) => {
  const cluster = await startCluster(sim, { replicas: 1 });
  const shard = cluster.shards[0]!;
  const before = stateOf(shard);
  for (const server of shard.toReversed()) {
    await server.must("CLUSTER", "FAILOVER");
    await untilPromoted(sim, server);
    await cluster.untilHealthy();
  }
  expect(stateOf(shard)).not.toBe(before);
});
