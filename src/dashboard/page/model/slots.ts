// Converts between slot ranges and per-slot tables.
import { SLOT_COUNT } from "../../../../assembly/abi.ts";
import type { NodeState, Range } from "../../polling/model.ts";

/** The owner of each slot. */
export type Owners = readonly (NodeState | undefined)[];

export function slotCount(ranges: readonly Range[]): number {
  return ranges.reduce((sum, { start, end }) => sum + end - start + 1, 0);
}

export function ownersOf(nodes: readonly NodeState[]): Owners {
  const owners = Array.from<NodeState | undefined>({ length: SLOT_COUNT });
  for (const node of nodes) for (const { start, end } of node.slots) owners.fill(node, start, end + 1);
  return owners;
}

export function rangesWhere(matches: (slot: number) => boolean): Range[] {
  const ranges: { start: number; end: number }[] = [];
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    if (!matches(slot)) continue;
    const last = ranges.at(-1);
    if (last?.end === slot - 1) last.end = slot;
    else ranges.push({ start: slot, end: slot });
  }
  return ranges;
}
