// A master and its replica that missed a failover must rejoin their own shard. test/sim/shard-changes.test.ts
// has the cases that do not depend on the replication link.
import { expect } from "bun:test";
import { SERVING } from "../../../../src/cluster/state/in-sync.ts";
import { moveSlot } from "./support/key-migration.ts";
import { bedScenario } from "./support/testbed.ts";

bedScenario(
  "a returning replica rejoins its shard although it first connects to its replaced master",
  { replicas: [2, 0, 0], directives: { "async-replication": "yes" } },
  async (bed) => {
    const returning = ["m0", "r0b"];
    await bed.sim.sleep(1500); // every node has saved the roles in nodes.conf
    bed.kill(...returning);
    await bed.must("r0a", "CLUSTER FAILOVER FORCE");
    await bed.untilAgreed(5000);
    await moveSlot(bed, "m2", "r0a", 16_383);
    await bed.forceClaim("m1", 0, 5460); // all former slots of m0
    await bed.untilAgreed(5000);
    const { network } = bed.sim;
    for (const from of bed.running)
      for (const to of returning)
        network.route(bed.server(from).host, bed.server(to).host).extraDelayMs = from === "m1" ? 250 : 400;
    bed.restart(...returning);
    // Like Redis, m0 has no in-sync list, and serves replicas before its peers reply.
    Object.assign(bed.state("m0"), { status: SERVING, shards: new Map() });
    await bed.untilSynced("r0b", 400);
    await bed.sim.sleep(5000);
    expect(returning.map((name) => bed.masterOf(name))).toEqual(["r0a", "r0a"]);
  },
);
