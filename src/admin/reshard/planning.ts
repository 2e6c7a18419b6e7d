// Measures a cluster and plans a resharding operation with the planner that `--by` selects.
import { count, grouped, sum } from "../../base/numbers.ts";
import { OperatorError } from "../../client/errors.ts";
import type { LiveCluster } from "../live-cluster.ts";
import type { OperatorUi } from "../operator-ui.ts";
import { planByLoad } from "./load/plan.ts";
import { isConclusive, MIN_REQUESTS_PER_MASTER } from "./load/sample.ts";
import { LoadSampler } from "./load/sampler.ts";
import { Capacity } from "./memory/capacity.ts";
import { fitMoves } from "./memory/fitting.ts";
import { DEFAULT_WINDOW_MS, type Measure, type Options } from "./operation.ts";
import { ONE_PER_SLOT, planMoves } from "./size/planner.ts";
import type { Plan } from "./slot-moves.ts";
import { applyMoves, type Master } from "./slot-plan.ts";
import { measureBytes, measureKeys, type SlotSurvey } from "./survey.ts";

/** The cluster received too few requests for a plan by load. */
export class IdleClusterError extends OperatorError {}

/** Rejects with an OperatorError if the data does not fit the targets. */
export async function makePlan(
  cluster: LiveCluster,
  survey: SlotSurvey,
  current: readonly Master[],
  { by, windowMs = DEFAULT_WINDOW_MS, allowEviction }: Options,
  ui: OperatorUi,
): Promise<Plan> {
  const masters = applyMoves(current, survey.unfinished);
  if (by !== "load") return await planBySize(cluster, survey, masters, by, allowEviction);
  ui.printLine(`Measuring the load for ${windowMs / 1000} s.`);
  const sample = await LoadSampler.use(cluster, ui, (sampler) => sampler.sample(survey, windowMs));
  if (isConclusive(sample, masters.length))
    return await planByLoad(cluster, survey, masters, sample, { allowEviction });
  const received = Math.min(sum(sample.ranking), sum(sample.requests));
  throw new IdleClusterError(
    `the cluster is idle or nearly so. It received ${count(received, "request")} in half of the window, ` +
      `and a plan needs ${grouped(MIN_REQUESTS_PER_MASTER * masters.length)}. Choose another measure, or a longer --window on the command line.`,
  );
}

async function planBySize(
  cluster: LiveCluster,
  survey: SlotSurvey,
  masters: readonly Master[],
  by: Exclude<Measure, "load">,
  allowEviction: boolean | undefined,
): Promise<Plan> {
  const { keys, bytes } = survey;
  const loads = { slots: ONE_PER_SLOT, keys, memory: bytes }[by];
  const capacity = await Capacity.read(cluster, survey, allowEviction);
  await measureKeys(cluster, survey);
  if (by !== "memory") {
    const moves = planMoves(masters, loads);
    if (capacity.isAmpleFor(moves)) return { moves, notes: [] };
  }
  await measureBytes(cluster, survey);
  const moves = fitMoves(masters, bytes, capacity, (limits) => planMoves(masters, loads, limits));
  return { moves, capacity, notes: capacity.check(moves, bytes) };
}
