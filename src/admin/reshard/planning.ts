// Measures a cluster and plans a resharding operation with the planner that `--by` selects.
import { count, grouped } from "../counts.ts";
import type { Dialogue } from "../dialogue.ts";
import type { LiveCluster } from "../live-cluster.ts";
import { OperatorError } from "../operator-error.ts";
import { planByLoad } from "./load/plan.ts";
import { isConclusive, MIN_REQUESTS_PER_MASTER, totalOf } from "./load/sample.ts";
import { LoadSampler } from "./load/sampler.ts";
import { DEFAULT_WINDOW_MS, type Options } from "./operation.ts";
import type { Plan } from "./slot-moves.ts";
import { type Master, planMoves } from "./slot-plan.ts";
import { measureSlots, type Survey } from "./survey.ts";

/** The cluster received too few requests for a plan by load. */
export class IdleClusterError extends OperatorError {}

/** @param tolerance as for `planMoves`; plans by load have their own */
export async function makePlan(
  cluster: LiveCluster,
  survey: Survey,
  masters: readonly Master[],
  { by, windowMs = DEFAULT_WINDOW_MS }: Options,
  dialogue: Dialogue,
  tolerance = 0,
): Promise<Plan> {
  if (by !== "load") {
    await measureSlots(cluster, survey, by);
    return { moves: planMoves(masters, survey.loads, tolerance) };
  }
  dialogue.printLine(`Measuring the load for ${windowMs / 1000} s.`);
  const sample = await LoadSampler.use(cluster, dialogue, (sampler) => sampler.sample(survey, windowMs));
  if (isConclusive(sample, masters.length)) return await planByLoad(cluster, survey, masters, sample);
  const received = Math.min(totalOf(sample.ranking), totalOf(sample.requests));
  throw new IdleClusterError(
    `the cluster is idle or nearly so. It received ${count(received, "request")} in half of the window, ` +
      `and a plan needs ${grouped(MIN_REQUESTS_PER_MASTER * masters.length)}. Choose another measure, or a longer --window on the command line.`,
  );
}
