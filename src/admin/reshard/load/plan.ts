// Turns a load sample into a plan for the operator: measures the sizes that the planner needs, and explains what
// limits the result.
import { count, percent, sum } from "../../../base/numbers.ts";
import type { LiveCluster } from "../../live-cluster.ts";
import { Capacity, SAFE_FILL } from "../memory/capacity.ts";
import { fitMoves } from "../memory/fitting.ts";
import type { Plan } from "../slot-moves.ts";
import { isComplete, type Master } from "../slot-plan.ts";
import { measureBytes, measureKeys, type SlotSurvey } from "../survey.ts";
import { planLoadMoves } from "./planner.ts";
import { imbalancesOf, type LoadSample } from "./sample.ts";

interface Restrictions {
  readonly allowEviction: boolean | undefined;
  /** Slots that must not move. */
  readonly pinned?: ReadonlySet<number>;
}

export async function planByLoad(
  cluster: LiveCluster,
  survey: SlotSurvey,
  masters: readonly Master[],
  sample: LoadSample,
  { allowEviction, pinned = new Set() }: Restrictions,
): Promise<Plan> {
  const capacity = await Capacity.read(cluster, survey, allowEviction);
  await measureKeys(cluster, survey);
  await measureBytes(cluster, survey);
  const { nameOf, bytes } = survey;
  const input = { ...sample, masters, bytes, freeBytes: new Map(), pinned };
  const {
    moves: safeMoves,
    hotSlots,
    fullMasters,
  } = planLoadMoves({ ...input, freeBytes: capacity.freeBytes(SAFE_FILL) });
  const moves = isComplete(masters, safeMoves)
    ? safeMoves
    : fitMoves(masters, bytes, capacity, (limits) => planLoadMoves({ ...input, ...limits }).moves);
  const total = sum(sample.requests);
  const fractions = sample.requests.map((requests) => requests / total);
  const notes = [
    ...capacity.check(moves, bytes),
    ...hotSlots.map(
      (slot) =>
        `Slot ${slot} alone receives ${percent(fractions[slot]!)} of the requests: it is too hot for any move to balance its master. ` +
        "Find its keys with slotmesh hotkeys.",
    ),
    ...fullMasters.map(
      (id) => `${nameOf(id)} is too close to its maxmemory or memory ceiling to take more of the load.`,
    ),
    ...(pinned.size > 0 ? [`The plan leaves ${count(pinned.size, "recently moved slot")} in place.`] : []),
  ];
  return { moves, capacity, notes, load: { fractions, isUneven: imbalancesOf(masters, fractions).size > 0 } };
}
