// Empties the masters with weight 0 into whichever masters have the memory, if an even division does not fit.
import { planMoves } from "../size/planner.ts";
import { isComplete, type Master, type MemoryLimits, receivedBy, type SlotMove } from "../slot-plan.ts";
import { type Capacity, SAFE_FILL } from "./capacity.ts";

/**
 * Returns the most balanced moves that fit. If none fit, returns the balanced moves for `Capacity.check` to refuse.
 * @param plan a planner that respects the limits that it is given
 */
export function fitMoves(
  masters: readonly Master[],
  bytes: Float64Array,
  capacity: Pick<Capacity, "freeBytes">,
  plan: (limits?: MemoryLimits) => readonly SlotMove[],
): readonly SlotMove[] {
  const balanced = plan();
  const [safe, all] = [capacity.freeBytes(SAFE_FILL), capacity.freeBytes(1)];
  const fits = [...all].every(([id, freeBytes]) => receivedBy(id, balanced, bytes) <= freeBytes);
  if (fits || isComplete(masters, [])) return balanced;
  const onlyEmptying = masters.map((master): Master => ({
    ...master,
    role: master.weight === 0 ? "give" : "take",
  }));
  for (const attempt of [
    () => plan({ bytes, freeBytes: safe }),
    () => plan({ bytes, freeBytes: all }),
    () => planMoves(onlyEmptying, bytes, { bytes, freeBytes: all }),
  ]) {
    const moves = attempt();
    if (isComplete(masters, moves)) return moves;
  }
  return balanced;
}
