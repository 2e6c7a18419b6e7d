// Prepares per-slot values for shading the map.
import type { NodeState, SlotValues } from "../../polling/model.ts";
import { percent } from "./format.ts";
import type { Owners } from "./slots.ts";

export interface Heat extends SlotValues {
  readonly max: number;
  readonly total: number;
  /** The sum of each owner that has values, by node ID. */
  readonly ownerTotals: ReadonlyMap<string, number>;
  /** The first slot that has `max`. Undefined if no value is positive. */
  readonly peakSlot: number | undefined;
}

/** Drops the values of owners that have become unreachable since they reported them. */
export function heatOf(reported: SlotValues, owners: Owners): Heat {
  const values = reported.values.map((value, slot) =>
    owners[slot]?.reading.kind === "reachable" ? value : null,
  );
  const max = values.reduce<number>((highest, value) => Math.max(highest, value ?? 0), 0);
  const ownerTotals = new Map<string, number>();
  let total = 0;
  values.forEach((value, slot) => {
    if (value === null) return;
    const { id } = owners[slot]!;
    ownerTotals.set(id, (ownerTotals.get(id) ?? 0) + value);
    total += value;
  });
  return {
    ...reported,
    values,
    max,
    total,
    ownerTotals,
    peakSlot: max > 0 ? values.indexOf(max) : undefined,
  };
}

/** Returns an owner's fraction of the total. Undefined if the owner has no values or the total is zero. */
export function shareOf({ id }: NodeState, { ownerTotals, total }: Heat): number | undefined {
  const own = ownerTotals.get(id);
  return own === undefined || total === 0 ? undefined : own / total;
}

/** Includes the owner's share, because the shading of single slots does not show their sum. */
export function ownerLabel(owner: NodeState, heat: Heat | undefined): string {
  const share = heat && shareOf(owner, heat);
  return share === undefined ? owner.name : `${owner.name} · ${percent(share)}`;
}

/** Returns 0 to 1. The square root and the minimum keep small values visible beside one very hot slot. */
export function intensity(value: number, max: number): number {
  return value > 0 ? Math.max(0.2, Math.sqrt(value / max)) : 0;
}
