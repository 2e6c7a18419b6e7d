// A node that restarts with an earlier copy of its directory catches up with its shard.
import { expect } from "bun:test";
import { DEFAULT_FILES, type Server } from "../server.ts";
import { scenario, startCluster, untilPromoted } from "../steps.ts";

scenario("an unlisted replica whose disk predates a failover follows the new master", async (sim) => {
  const directives = { ...DEFAULT_FILES, "cluster-node-timeout": 5000 };
  const cluster = await startCluster(sim, { replicas: 2, directives });
  const [, successor, replica] = cluster.shards[0] as [Server, Server, Server];
  // The master sends its record to a barred replica too, and writes no new one when that replica restarts.
  replica.directives = { ...replica.directives, "cluster-replica-no-failover": "yes" };
  await replica.must("CONFIG", "SET", "cluster-replica-no-failover", "yes");
  const image = replica.volume.image();
  await successor.must("CLUSTER", "FAILOVER");
  await untilPromoted(sim, successor);
  await cluster.untilHealthy();
  await sim.sleep(1000); // for the change of the voters
  replica.replaceDisk(image);
  replica.start();
  await cluster.untilHealthy();
  expect((await replica.info("replication"))["master_host"]).toBe(successor.host);
});
