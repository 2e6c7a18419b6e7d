// Failovers in which nodes.conf loses its unsynced changes, or is slow to save.
import { expect } from "bun:test";
import { Cluster, NODE_TIMEOUT_MS } from "../cluster.ts";
import { FSYNC_MS } from "../server.ts";
import { scenario, untilPromoted } from "../steps.ts";

scenario("a master that loses power just after a failover remembers its in-sync replica", async (sim) => {
  const cluster = await Cluster.start(sim, {
    masters: 1,
    replicas: 1,
  });
  const [first, second] = cluster.servers;
  await cluster.retry(first!, "SET", "before", 1);
  await second!.must("CLUSTER", "FAILOVER");
  await cluster.retry(second!, "SET", "after", 2);
  second!.losePower();
  second!.start();
  await cluster.untilHealthy();
  const master = (await cluster.ownerOf(0))!;
  expect([await cluster.retry(master, "GET", "before"), await master.call("GET", "after")]).toEqual([
    "1",
    "2",
  ]);
});

scenario(
  "a candidate whose nodes.conf takes longer to save than a stall keeps its event loop running",
  async (sim) => {
    const cluster = await Cluster.start(sim, { replicas: 1 });
    const [master, replica] = cluster.shards[0]!;
    await sim.until("the replica is in sync", () => replica!.isAnnounced);
    replica!.volume.fsyncMs = NODE_TIMEOUT_MS / 3;
    master!.kill();
    await sim.sleep(5 * NODE_TIMEOUT_MS);
    expect(await replica!.call("PING")).toBe("PONG");
    replica!.volume.fsyncMs = FSYNC_MS;
    await untilPromoted(sim, replica!);
  },
);
