// Implements `slotmesh rebalance`: migrates slots until each master's load is proportional to its weight.
// Depending on `--by`, load is measured in slots, keys or memory.
import { OperatorError } from "../operator-error.ts";
import { findNode, type LiveCluster } from "../live-cluster.ts";
import type { Dialogue } from "../dialogue.ts";
import type { Options } from "./operation.ts";
import { SlotMoves } from "./slot-moves.ts";
import type { Master } from "./slot-plan.ts";
import { type Survey, surveyCluster, measureSlots } from "./survey.ts";

/** Allowed deviation from a master's target load, as a fraction, because key counts fluctuate. */
export const TOLERANCE = 0.01;

export async function rebalance(cluster: LiveCluster, options: Options, dialogue: Dialogue): Promise<void> {
  const survey = await surveyCluster(cluster, dialogue);
  await measureSlots(cluster, survey, options.by);
  const moves = new SlotMoves(cluster, survey, await mastersOf(survey, options), dialogue, TOLERANCE);
  if (moves.isEmpty) return dialogue.printLine(`${moves.text}\nThe cluster is already balanced.`);
  await moves.check();
  if (await dialogue.confirm(moves.text, `Move ${moves.size}?`)) await moves.run();
}

/**
 * Returns the masters for the planner, with the weights from the command line.
 * @param roleOf returns whether a master may give slots, take slots, or both
 */
export async function mastersOf(
  { masters, nodes }: Survey,
  { weights }: Options,
  roleOf: (id: string) => Master["role"] = () => "both",
): Promise<Master[]> {
  const weightOf = new Map<string, number>();
  for (const [text, weight] of weights) weightOf.set((await findNode(nodes, text)).id, weight);
  const found = masters.map(({ id, slots }) => {
    return { id, slots, weight: weightOf.get(id) ?? 1, role: roleOf(id) };
  });
  if (found.every(({ weight }) => weight === 0))
    throw new OperatorError("no master would be left with slots");
  return found;
}
