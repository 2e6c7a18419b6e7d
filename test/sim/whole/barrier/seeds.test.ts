// No output reveals an uncommitted write. `bun run simulate barrier COUNT FIRST_SEED` runs more seeds.
import { expect } from "bun:test";
import type { Counts } from "../chaos/run.ts";
import { scenario } from "../steps.ts";
import { prepareRounds, runCases } from "./cases-run.ts";
import { CASES } from "./cases.ts";
import { OBSERVERS } from "./observers.ts";
import { Round } from "./round.ts";
import { DEPLOYMENTS, startTestbed } from "./testbed.ts";
import { runVersions } from "./versions.ts";

for (const deployment of DEPLOYMENTS) {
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

scenario(
  "pushes and an aborted EXEC wait for a slow replica, also if the client has used no key",
  async (sim) => {
    const bed = await startTestbed(sim, "a cluster with cluster-write-acks 1");
    await prepareRounds(
      bed,
      bed.inSync.filter((server) => server !== bed.master),
    );
    const counts: Counts = {};
    await new Round(
      bed,
      1,
      CASES.filter(({ name }) => name === "a watched key"),
      OBSERVERS,
      counts,
    ).run();
    expect(counts["output to a BCAST client"]).toBeGreaterThan(0);
  },
);
