// A replica whose link to its master has broken at a bad moment.
import { expect } from "bun:test";
import { bedScenario, keyIn } from "./support/testbed.ts";

const LAYOUT = {
  replicas: [1, 0, 0],
  delayMs: 1,
  directives: { appendonly: "yes", appendfsync: "everysec", "cluster-node-timeout": 15_000 },
};

bedScenario("a replica reconnects to a master whose disk is full", LAYOUT, async (bed) => {
  bed.fillDisk("m0");
  void bed
    .server("m0")
    .connect()
    .call("SET", keyIn(0, ""), "x".repeat(1 << 20));
  await bed.sim.sleep(2000);
  expect(await bed.call("m0", "PING")).toStartWith("-MISCONF");
  await bed.must("r0a", "CLIENT KILL TYPE master");
  await bed.sim.sleep(2000);
  expect(bed.state("r0a").replication.masterLinkUp).toBe(true);
});

// The sync of a second replica moves the new stream to the offset at which the old stream had been idle.
for (const replicaCount of [1, 2])
  bedScenario(
    `a manual failover does not take an offset from before the master's restart for current (replicas: ${replicaCount})`,
    { ...LAYOUT, replicas: [replicaCount, 0, 0] },
    async (bed) => {
      const others = replicaCount === 2 ? ["r0b"] : [];
      for (const name of ["r0a", ...others]) {
        await bed.must(name, "CONFIG SET cluster-replica-no-failover yes"); // m0 stays master after its restart
        bed.stallReplication(name);
      }
      await bed.until(() => bed.inSyncList("m0").length === 1, 10_000);
      bed.server("m0").losePower();
      bed.restart("m0");
      await bed.sim.until(
        "m0 takes a write",
        async () => (await bed.call("m0", `SET ${keyIn(0, "")} new`)) === "OK",
      );
      for (const name of others) {
        for (const socket of bed.sim.network.sockets)
          if (socket.localAddress === bed.server(name).host) socket.resume();
        await bed.until(() => bed.keyCount(name, 0) === 1, 10_000);
      }
      await bed.must("r0a", "CLUSTER FAILOVER");
      await bed.sim.sleep(20_000);
      expect([bed.keyCount("m0", 0), bed.keyCount("r0a", 0)]).toEqual([1, 1]);
    },
  );
