// Implements `slotmesh rebalance`: migrates slots until each master's load is proportional to its weight.
// Depending on `--by`, load is measured in slots, keys, memory or requests.
import { OperatorError } from "../../client/errors.ts";
import { findNode, type LiveCluster } from "../live-cluster.ts";
import type { OperatorUi } from "../operator-ui.ts";
import type { NodeLine } from "../node-view.ts";
import type { Options } from "./operation.ts";
import { IdleClusterError, makePlan } from "./planning.ts";
import { SlotMoves } from "./slot-moves.ts";
import type { Master } from "./slot-plan.ts";
import { type SlotSurvey, surveyCluster } from "./survey.ts";

export async function rebalance(cluster: LiveCluster, options: Options, ui: OperatorUi): Promise<void> {
  const survey = await surveyCluster(cluster, ui);
  const masters = await mastersOf(survey, options);
  const plan = await makePlan(cluster, survey, masters, options, ui).catch((error: unknown) => {
    if (!(error instanceof IdleClusterError)) throw error;
    ui.printLine(`No slots were moved: ${error.message}`);
  });
  if (plan === undefined) return;
  const moves = new SlotMoves(cluster, survey, masters, ui, plan);
  if (moves.isEmpty && plan.load?.isUneven) return ui.printLine(moves.text);
  if (moves.isEmpty) return ui.printLine(`${moves.text}\nThe cluster is already balanced.`);
  await moves.check();
  if (await ui.confirm(moves.text, `Move ${moves.size}?`)) await moves.run();
}

/**
 * Returns the masters for the planner, with the weights from the command line.
 * @param roleOf returns whether a master may give slots, take slots, or both
 */
export async function mastersOf(
  { masters, nodes }: SlotSurvey,
  options: Options,
  roleOf: (id: string) => Master["role"] = () => "both",
): Promise<Master[]> {
  const weightOf = await resolveWeights(nodes, options);
  const found = masters.map(({ id, slots }) => ({
    id,
    slots,
    weight: weightOf.get(id) ?? 1,
    role: roleOf(id),
  }));
  if (found.every(({ weight }) => weight === 0))
    throw new OperatorError("no master would be left with slots");
  return found;
}

/** Returns the weights from the command line by node ID. */
export async function resolveWeights(
  nodes: readonly NodeLine[],
  { weights }: Options,
): Promise<Map<string, number>> {
  const byId = new Map<string, number>();
  for (const [text, weight] of weights) byId.set((await findNode(nodes, text)).id, weight);
  return byId;
}
