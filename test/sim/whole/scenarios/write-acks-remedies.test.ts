// A running replica may be unable to take over, or may not count for cluster-write-acks.
// `doctor` must name the cause, and its remedy must work.
import { expect } from "bun:test";
import { PORT } from "../connection.ts";
import { remediesAt } from "../doctor.ts";
import { SetWriter, withAcks } from "./support/set-writer.ts";
import { bedScenario, NODE_TIMEOUT_MS, type Testbed } from "./support/testbed.ts";

const BOUND_MS = 4 * NODE_TIMEOUT_MS + 10_000;

const remedies = (bed: Testbed) => remediesAt({ host: bed.server("m1").host, port: PORT });

for (const fault of ["kill", "pause"] as const)
  bedScenario(
    `doctor names the full disk that blocks an election after a ${fault}`,
    { replicas: [1, 0, 0] },
    async (bed) => {
      const writer = await SetWriter.start(bed);
      bed.fillDisk("r0a");
      bed[fault]("m0");
      expect(await writer.isAckedWithin(BOUND_MS)).toBe(false);
      expect((await remedies(bed)).get("failover-blocked")).toContain(
        `first repair the disk of ${bed.server("r0a").host}:${PORT}.`,
      );
      bed.freeDisk("r0a");
      expect(await writer.untilAcked(BOUND_MS)).toBe("r0a");
    },
  );

bedScenario(
  "doctor names the full disk of the winner's only replica",
  withAcks(1, [2, 0, 0]),
  async (bed) => {
    const writer = await SetWriter.start(bed);
    bed.fillDisk("r0a");
    bed.kill("m0");
    expect(await writer.isAckedWithin(BOUND_MS)).toBe(false);
    expect([...(await remedies(bed)).keys()]).toContain("persistence-failing");
    bed.freeDisk("r0a");
    expect(await writer.untilAcked(BOUND_MS)).toBe("r0b");
  },
);

bedScenario("doctor explains how to readmit a removed replica", withAcks(1, [1, 0, 0]), async (bed) => {
  const writer = await SetWriter.start(bed);
  bed.kill("r0a");
  for (const name of bed.running) await bed.must(name, "CLUSTER FORGET $r0a");
  await bed.sim.sleep(60_000); // until the ban of CLUSTER FORGET has ended
  expect((await remedies(bed)).get("writes-refused")).not.toContain("CLUSTER MEET");
  bed.restart("r0a");
  await bed.untilSynced("r0a", BOUND_MS);
  expect(await writer.isAckedWithin(BOUND_MS)).toBe(false);
  expect((await remedies(bed)).get("writes-refused")).toContain("CLUSTER MEET");
  await bed.must("m0", `CLUSTER MEET ${bed.server("r0a").host} ${PORT}`);
  expect(await writer.isAckedWithin(BOUND_MS)).toBe(true);
});

bedScenario(
  "doctor does not take a syncing replica for a removed one",
  withAcks(1, [1, 0, 0]),
  async (bed) => {
    await SetWriter.start(bed);
    await bed.must("m0", "CONFIG SET repl-diskless-sync-delay 20");
    await bed.forceFullSync("r0a");
    await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
    expect((await remedies(bed)).get("writes-refused")).not.toContain("CLUSTER MEET");
  },
);

bedScenario(
  "doctor does not count a replica that cannot be promoted",
  withAcks(1, [1, 1, 1]),
  async (bed) => {
    const writer = await SetWriter.start(bed);
    expect((await remedies(bed)).has("writes-refused")).toBe(false);
    await bed.must("r0a", "CONFIG SET cluster-replica-no-failover yes");
    await bed.sim.sleep(4 * NODE_TIMEOUT_MS);
    expect(await writer.isAckedWithin(NODE_TIMEOUT_MS)).toBe(false);
    expect((await remedies(bed)).has("writes-refused")).toBe(true);
  },
);
