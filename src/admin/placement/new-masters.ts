// Gives new masters their share of the slots.
import type { OperatorUi } from "../operator-ui.ts";
import type { LiveCluster } from "../live-cluster.ts";
import { makePlan } from "../reshard/planning.ts";
import { SlotMoves } from "../reshard/slot-moves.ts";
import type { Master } from "../reshard/slot-plan.ts";
import { surveyCluster } from "../reshard/survey.ts";

/**
 * Moves slots from the other masters to these, until each has an equal share. Spares take no part. A second call
 * with the same IDs finishes an interrupted one.
 * @param beforeBatch can delay the next batch of slots, or end the run by rejecting
 */
export async function giveShareOfSlots(
  cluster: LiveCluster,
  ids: readonly string[],
  ui: OperatorUi,
  beforeBatch?: () => Promise<void>,
): Promise<void> {
  if (ids.length === 0) return;
  const survey = await surveyCluster(cluster, ui);
  const masters = survey.masters
    .filter(({ id, slots }) => slots.length > 0 || ids.includes(id))
    .map(({ id, slots }): Master => ({ id, slots, weight: 1, role: ids.includes(id) ? "take" : "give" }));
  const options = {
    node: "",
    by: "slots",
    weights: new Map<string, number>(),
    replicaOf: undefined,
  } as const;
  const plan = await makePlan(cluster, survey, masters, options, ui);
  const moves = new SlotMoves(cluster, survey, masters, ui, plan);
  if (moves.isEmpty) return;
  await moves.check();
  if (await ui.confirm(moves.text, `Move ${moves.size}?`)) await moves.run(beforeBatch);
}
