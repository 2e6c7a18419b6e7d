// A master with cluster-write-acks that loses its data must never overwrite the replicas that have it.
import { expect, test } from "bun:test";
import { pickSeed } from "../../../support/random.ts";
import { simulate } from "../../io/simulation.ts";
import { Cluster } from "../cluster.ts";

test("a master that loses power just after a failover remembers the replica that it announced", () => {
  simulate(pickSeed(), async (sim) => {
    const cluster = await Cluster.start(sim, {
      masters: 1,
      replicas: 1,
      directives: { "cluster-write-acks": 1 },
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
});
