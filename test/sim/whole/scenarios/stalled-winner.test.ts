// A replica stalls or dies at the moment at which it wins a manual failover. The old master acknowledges writes again
// only once that replica can no longer replace it.
import { expect } from "bun:test";
import { PORT } from "../connection.ts";
import { type Directives, FSYNC_MS } from "../server.ts";
import { attachReplica, scenario, shutDown, startStandalone, untilInfo } from "../steps.ts";
import { SetWriter } from "./support/set-writer.ts";
import { bedScenario, type Layout, NODE_TIMEOUT_MS, type Testbed } from "./support/testbed.ts";

/** Longer than cluster-manual-failover-timeout. */
const STALL_MS = 8000;

const layoutWith = (directives: Directives): Layout => ({ replicas: [1, 0, 0], directives });

/** Makes r0a spend at least `stallMs` in the fsyncs between its victory and its announcement. */
async function stallWinner(bed: Testbed, stallMs: number): Promise<void> {
  const { volume } = bed.server("r0a");
  await bed.until(() => bed.state("r0a").election.phase === "voting", 1000);
  volume.fsyncMs = stallMs / 2; // the file and its directory
  await bed.until(() => bed.isMaster("r0a"), 1000);
  volume.fsyncMs = FSYNC_MS;
}

for (const nodeTimeoutMs of [15_000, NODE_TIMEOUT_MS])
  bedScenario(
    `a winner that stalls loses no write, with a node timeout of ${nodeTimeoutMs} ms`,
    layoutWith({ "cluster-node-timeout": nodeTimeoutMs }),
    async (bed) => {
      const writer = await SetWriter.start(bed, 0, 200);
      await bed.must("r0a", "CLUSTER FAILOVER");
      await stallWinner(bed, STALL_MS);
      await bed.sim.sleep(STALL_MS + 1000);
      await bed.cluster.untilHealthy();
      expect(await writer.untilAcked(1000)).toBe("m0");
    },
  );

bedScenario(
  "a winner that stalls loses no write if its master is the only voter",
  { replicas: [1] },
  async (bed) => {
    const writer = await SetWriter.start(bed, 0, 200);
    await bed.must("r0a", "CLUSTER FAILOVER");
    await stallWinner(bed, STALL_MS);
    await bed.sim.sleep(STALL_MS + 1000);
    await bed.cluster.untilHealthy();
    await writer.untilAcked(1000);
  },
);

bedScenario(
  "the claim of an overruled winner blocks no later election",
  { replicas: [2, 0, 0] },
  async (bed) => {
    const writer = await SetWriter.start(bed, 0, 200);
    await bed.must("r0a", "CLUSTER FAILOVER");
    await bed.until(() => bed.logged("m1", "Failover auth granted").length > 0, 1000);
    for (const name of bed.names) bed.cut("r0a", name);
    await bed.until(() => bed.isMaster("r0a"), 1000);
    bed.partition("r0a");
    expect(await writer.untilAcked(STALL_MS)).toBe("m0");
    bed.kill("m0");
    bed.pause("r0b");
    bed.heal();
    await bed.until(() => bed.nameOf(bed.state("m1").slots.owner(0)?.id) === "r0a", 1000);
    bed.resume("r0b");
    expect(await writer.untilAcked(2 * STALL_MS)).toBe("r0b");
  },
);

bedScenario("a master overrules a winner that has died", layoutWith({}), async (bed) => {
  const writer = await SetWriter.start(bed, 0, 200);
  await bed.must("r0a", "CLUSTER FAILOVER");
  await stallWinner(bed, 100);
  bed.server("r0a").losePower();
  expect(await writer.untilAcked(STALL_MS)).toBe("m0");
  bed.restart("r0a");
  await bed.cluster.untilHealthy();
  expect(await writer.untilAcked(1000)).toBe("m0");
});

bedScenario(
  "a master resumes in the same epoch once its replica has given up",
  layoutWith({}),
  async (bed) => {
    const writer = await SetWriter.start(bed, 0, 200);
    const { configEpoch } = bed.state("m0").myself;
    for (const voter of ["m1", "m2"]) bed.cut("r0a", voter);
    await bed.sim.sleep(100);
    await bed.must("r0a", "CLUSTER FAILOVER");
    await bed.until(() => bed.state("m0").replication.writesPaused, 1000);
    expect(await writer.untilAcked(5400)).toBe("m0");
    expect(bed.state("m0").myself.configEpoch).toBe(configEpoch);
  },
);

bedScenario(
  "a master that restarts after a failed failover on shutdown waits for the stalled winner",
  layoutWith({ "auto-failover-on-shutdown": "yes", appendonly: "yes" }),
  async (bed) => {
    const writer = await SetWriter.start(bed, 0, 200);
    // The master stops before the manual failover times out.
    await bed.must("m0", "CONFIG SET shutdown-timeout 1");
    const stopping = shutDown(bed.sim, bed.server("m0"));
    await stallWinner(bed, STALL_MS);
    await stopping;
    bed.restart("m0");
    expect(await writer.isAckedWithin(STALL_MS / 2)).toBe(false);
    expect(await bed.waitingFor("m0")).toEqual(["r0a"]);
    await writer.untilAcked(3 * STALL_MS);
    await bed.cluster.untilHealthy();
    await writer.untilAcked(1000);
  },
);

bedScenario(
  "a master that is shutting down lets a stalled winner keep the shard",
  layoutWith({ "auto-failover-on-shutdown": "yes" }),
  async (bed) => {
    const writer = await SetWriter.start(bed, 0, 200);
    const stopping = shutDown(bed.sim, bed.server("m0"));
    await stallWinner(bed, STALL_MS);
    await stopping;
    expect(await writer.untilAcked(2 * STALL_MS)).toBe("r0a");
  },
);

scenario("FAILOVER leaves one master if the target's reply is lost", async (sim) => {
  const master = await startStandalone(sim, 1);
  const target = await attachReplica(sim, await startStandalone(sim, 2), master);
  await master.must("SET", "key", 1);
  sim.onLog = (host, text) => {
    if (host !== target.host || !text.includes("MASTER MODE enabled")) return;
    for (const socket of sim.network.sockets)
      if (socket.process === master.process && socket.remotePort === PORT) socket.reset();
  };
  await master.must("FAILOVER");
  await untilInfo(sim, master, "replication", "master_link_status", "up");
  expect([master.isMaster, target.isMaster]).toEqual([false, true]);
  expect((await master.info("replication"))["master_failover_state"]).toBe("no-failover");
});
