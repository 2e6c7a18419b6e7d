// A master can take a new configEpoch and keep the same slots, for example after an epoch collision.
import { expect } from "bun:test";
import { addReplica, cut, scenario, startCluster, untilPromoted } from "../steps.ts";

scenario("a replica that has missed its master's last configEpoch is promoted", async (sim) => {
  const cluster = await startCluster(sim);
  const master = cluster.servers[0]!;
  await master.must("SET", "b", 1);
  const replica = await addReplica(cluster, master);
  await cluster.servers[1]!.must("CLUSTER", "BUMPEPOCH");
  await sim.sleep(1000);
  cut(sim, [master], [replica]);
  expect(await master.must("CLUSTER", "BUMPEPOCH")).toStartWith("BUMPED");
  await sim.sleep(1000);
  master.losePower();
  await untilPromoted(sim, replica);
  expect(await cluster.retry(replica, "GET", "b")).toBe("1");
});
