// No output reveals an uncommitted write. `bun run simulate barrier COUNT FIRST_SEED` runs more seeds.
import { expect } from "bun:test";
import type { Counts } from "../chaos/run.ts";
import { scenario } from "../steps.ts";
import { runCases } from "./cases-run.ts";
import { OBSERVERS } from "./observers.ts";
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
