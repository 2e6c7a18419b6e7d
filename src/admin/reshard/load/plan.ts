// Turns a load sample into a plan for the operator: measures the sizes that the planner needs, and explains what
// limits the result.
import { infoFields } from "../../../resp/info-fields.ts";
import { count } from "../../counts.ts";
import type { LiveCluster, LiveNode } from "../../live-cluster.ts";
import { OperatorError } from "../../operator-error.ts";
import type { Plan } from "../slot-moves.ts";
import { type Master, slotsAfter } from "../slot-plan.ts";
import { measureSlots, type Survey } from "../survey.ts";
import { percent } from "../texts.ts";
import { planLoadMoves } from "./planner.ts";
import { imbalancesOf, type LoadSample, totalOf } from "./sample.ts";

/** Plans fill a master only to this fraction of `maxmemory`, because slot sizes are estimates. */
const MAX_MEMORY_FRACTION = 0.9;

/** @param pinned slots that must not move */
export async function planByLoad(
  cluster: LiveCluster,
  survey: Survey,
  masters: readonly Master[],
  sample: LoadSample,
  pinned: ReadonlySet<number> = new Set(),
): Promise<Plan> {
  await measureSlots(cluster, survey, "memory");
  const { nameOf, loads: bytes } = survey;
  const freeBytes = new Map(
    await Promise.all(masters.map(async ({ id }) => [id, await freeBytesOf(cluster.node(id))] as const)),
  );
  const { moves, hotSlots, fullMasters } = planLoadMoves({ ...sample, masters, bytes, freeBytes, pinned });
  const stranded = masters.find((master) => master.weight === 0 && slotsAfter(master, moves).length > 0);
  if (stranded !== undefined)
    throw new OperatorError(
      `the other masters lack the memory for the slots of ${nameOf(stranded.id)}: raise maxmemory, or add a master`,
    );
  const total = totalOf(sample.requests);
  const fractions = sample.requests.map((requests) => requests / total);
  const notes = [
    ...hotSlots.map(
      (slot) =>
        `Slot ${slot} alone receives ${percent(fractions[slot]!)} of the requests: it is too hot for any move to balance its master. ` +
        "Find its keys with slotmesh hotkeys.",
    ),
    ...fullMasters.map((id) => `${nameOf(id)} is too close to its maxmemory to take more of the load.`),
    ...(pinned.size > 0 ? [`The plan leaves ${count(pinned.size, "recently moved slot")} in place.`] : []),
  ];
  return { moves, load: { fractions, notes, isUneven: imbalancesOf(masters, fractions).size > 0 } };
}

async function freeBytesOf(node: LiveNode): Promise<number> {
  const fields = infoFields(await node.text("INFO", "memory"));
  const limit = Number(fields.get("maxmemory"));
  return limit > 0 ? limit * MAX_MEMORY_FRACTION - Number(fields.get("used_memory")) : Infinity;
}
