// Converts between each node's slot ranges and a table of the owner of each slot.
import { SLOT_COUNT } from "../../assembly/abi.ts";
import type { SlotRange } from "../base/slot-bitmap.ts";

/** Returns the owner's ID for each slot. A later claim overrides an earlier one. */
export function ownersOf(
  claims: readonly { readonly id: string; readonly slots: readonly SlotRange[] }[],
): (string | undefined)[] {
  const owners = Array<string | undefined>(SLOT_COUNT).fill(undefined);
  for (const { id, slots } of claims) for (const { start, end } of slots) owners.fill(id, start, end + 1);
  return owners;
}

/** Groups slots by their label, such as the owner's ID. Slots without a label are omitted. */
export function rangesByLabel(labels: readonly (string | undefined)[]): Map<string, SlotRange[]> {
  const groups = new Map<string, SlotRange[]>();
  let start = 0;
  labels.forEach((label, end) => {
    if (label === labels[end + 1]) return;
    if (label !== undefined) groups.getOrInsert(label, []).push({ start, end });
    start = end + 1;
  });
  return groups;
}
