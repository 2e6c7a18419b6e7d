// A replica leaves the in-sync list before a planned stop, so that the writes of its master do not pause.
import { expect } from "bun:test";
import { bedScenario, keyIn, type Layout, type Testbed } from "./support/testbed.ts";

const DELAY_MS = 20;
const LAYOUT: Layout = { replicas: [1, 0, 0], delayMs: DELAY_MS };

const listOf = async (bed: Testbed): Promise<unknown[]> =>
  (await bed.server("m0").info("replication"))["in_sync_nodes"]!.split(" ").map((id) => bed.nameOf(id));

/** Returns the time that the replica takes to exit. */
async function stopReplica(bed: Testbed, ...options: string[]): Promise<number> {
  const [replica, startMs] = [bed.server("r0a"), bed.sim.nowMs];
  void replica.connect().call("SHUTDOWN", ...options);
  await bed.until(() => !replica.isRunning, 5000);
  return bed.sim.nowMs - startMs;
}

/** Returns the longest latency of the writes during `work` and the second after it. */
async function slowestWrite(bed: Testbed, work: () => Promise<unknown>): Promise<number> {
  const client = bed.server("m0").connect();
  let [endAtMs, slowestMs] = [Infinity, 0];
  const done = work().finally(() => (endAtMs = bed.sim.nowMs + 1000));
  while (bed.sim.nowMs < endAtMs) {
    const startMs = bed.sim.nowMs;
    await client.must("INCR", keyIn(0, "counter"));
    slowestMs = Math.max(slowestMs, bed.sim.nowMs - startMs);
  }
  await done;
  return slowestMs;
}

for (const [options, pauses] of [
  [[], false],
  [["NOW"], true],
] as const)
  bedScenario(
    `${["SHUTDOWN", ...options].join(" ")} ${pauses ? "pauses" : "does not pause"} writes`,
    LAYOUT,
    async (bed) => {
      for (const voter of ["m1", "m2"]) bed.delayBus(voter, "m0", 200);
      const slowestMs = await slowestWrite(bed, () => stopReplica(bed, ...options));
      if (pauses) expect(slowestMs).toBeGreaterThan(200);
      else expect(slowestMs).toBeLessThan(3 * DELAY_MS);
      expect(await listOf(bed)).toEqual(["m0"]);
      bed.restart("r0a");
      await bed.sim.until("the replica is listed again", async () => (await listOf(bed)).length === 2);
    },
  );

bedScenario(
  "a replica that cluster-write-acks requires stops at once",
  { ...LAYOUT, directives: { "cluster-write-acks": 1 } },
  async (bed) => {
    await bed.sim.until("the replica is listed", async () => (await listOf(bed)).length === 2);
    await bed.sim.sleep(100);
    expect(await stopReplica(bed)).toBeLessThan(DELAY_MS);
  },
);

bedScenario("a replica stops as soon as its master has stopped too", LAYOUT, async (bed) => {
  await bed.sim.sleep(500);
  bed.kill("m1", "m2");
  void bed.server("m0").connect().call("SHUTDOWN");
  expect(await stopReplica(bed)).toBeLessThan(200);
});

bedScenario("a replica waits one second for a silent master", LAYOUT, async (bed) => {
  await bed.sim.sleep(500);
  bed.pause("m0");
  expect(await stopReplica(bed)).toBeWithin(1000, 1100);
});

bedScenario("a replica is listed again after SHUTDOWN ABORT", LAYOUT, async (bed) => {
  await bed.sim.sleep(500);
  const reply = bed.server("r0a").connect().call("SHUTDOWN");
  await bed.sim.until("the replica is unlisted", async () => (await listOf(bed)).length === 1, 1000, 1);
  await bed.must("r0a", "SHUTDOWN ABORT");
  expect(await reply).toStartWith("-ERR");
  await bed.sim.until("the replica is listed again", async () => (await listOf(bed)).length === 2);
});

bedScenario(
  "a master that fails over on shutdown leaves its successor's list before it exits",
  LAYOUT,
  async (bed) => {
    void bed.server("m0").connect().call("SHUTDOWN", "FAILOVER");
    await bed.until(() => !bed.server("m0").isRunning, 5000);
    expect((await bed.server("r0a").info("replication"))["in_sync_nodes"]).toBe(bed.server("r0a").id);
  },
);
