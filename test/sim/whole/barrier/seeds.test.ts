// No output reveals an uncommitted write. `bun run simulate barrier COUNT FIRST_SEED` runs more seeds.
import { expect } from "bun:test";
import type { Counts } from "../chaos/run.ts";
import { scenario } from "../steps.ts";
import { prepareRounds, runCases } from "./cases-run.ts";
import { CASES } from "./cases.ts";
import { CommitPoint } from "./commit-point.ts";
import { OBSERVERS } from "./observers.ts";
import { Round } from "./round.ts";
import { ALL_DEPLOYMENTS, startTestbed, TAG } from "./testbed.ts";
import { runVersions } from "./versions.ts";

for (const deployment of ALL_DEPLOYMENTS) {
  scenario(`${deployment} reveals no kind of change before it is committed`, async (sim) => {
    const counts: Counts = {};
    await runCases(await startTestbed(sim, deployment), counts);
    for (const name of [
      "changedReplies",
      "dependentReplies",
      ...OBSERVERS.map((each) => `output to ${each}`),
    ])
      expect(counts[name], name).toBeGreaterThan(0);
  });

  scenario(`${deployment} sends concurrent clients only committed versions, in order`, async (sim) => {
    const counts: Counts = {};
    await runVersions(await startTestbed(sim, deployment), counts);
    expect(counts["sentVersions"]).toBeGreaterThan(500);
  });
}

const SLOW_REPLICA_CASES = [
  "a watched key",
  "a replaced function",
  "a transaction that publishes",
  "a script that publishes",
];

scenario("output waits for a slow replica, also if the client has used no key", async (sim) => {
  const bed = await startTestbed(sim, "a cluster with cluster-write-acks 1");
  await prepareRounds(
    bed,
    bed.inSync.filter((server) => server !== bed.master),
  );
  const counts: Counts = {};
  for (const [number, name] of SLOW_REPLICA_CASES.entries())
    await new Round(bed, number, [CASES.find((each) => each.name === name)!], OBSERVERS, counts).run();
  for (const observer of ["a BCAST client", "a subscriber"])
    expect(counts[`output to ${observer}`]).toBeGreaterThan(0);
});

scenario("CLUSTER GETKEYSINSLOT waits for a slow replica, and INFO does not", async (sim) => {
  const bed = await startTestbed(sim, "a cluster with cluster-write-acks 1");
  const { master, inSync } = bed;
  const slot = Number(await master.must("CLUSTER", "KEYSLOT", TAG));
  await prepareRounds(
    bed,
    inSync.filter((server) => server !== master),
  );
  const point = new CommitPoint(inSync);
  void master.connect().call("SET", `${TAG}new`, 1);
  await sim.until("the write is in the AOFs", () => point.isWritten);
  await master.connect().must("INFO");
  expect(point.isSynced).toBe(false);
  expect(await master.connect().must("CLUSTER", "GETKEYSINSLOT", slot, 9)).toContain(`${TAG}new`);
  expect(point.isSynced).toBe(true);
});
