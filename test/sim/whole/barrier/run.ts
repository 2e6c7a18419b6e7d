// One seed of `bun run simulate barrier`.
import type { Simulation } from "../../io/simulation.ts";
import type { Counts } from "../chaos/run.ts";
import { runCases } from "./cases-run.ts";
import { ALL_DEPLOYMENTS, startTestbed } from "./testbed.ts";
import { runVersions } from "./versions.ts";

export async function runBarrierChecks(sim: Simulation, counts: Counts): Promise<void> {
  const bed = await startTestbed(sim, ALL_DEPLOYMENTS[sim.seed % ALL_DEPLOYMENTS.length]!);
  await runCases(bed, counts);
  await runVersions(bed, counts);
}
