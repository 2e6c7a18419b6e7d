// Prepares per-slot values for shading the map.
import type { SlotValues } from "../../../admin/monitor/model.ts";
import type { Owners } from "./slots.ts";

export interface Heat extends SlotValues {
  readonly max: number;
  /** The first slot that has `max`. Undefined if no value is positive. */
  readonly peakSlot: number | undefined;
}

/** Drops the values of owners that have become unreachable since they reported them. */
export function heatOf(reported: SlotValues, owners: Owners): Heat {
  const values = reported.values.map((value, slot) =>
    owners[slot]?.reading.kind === "reachable" ? value : null,
  );
  const max = values.reduce<number>((highest, value) => Math.max(highest, value ?? 0), 0);
  return { ...reported, values, max, peakSlot: max > 0 ? values.indexOf(max) : undefined };
}

/** Returns 0 to 1. The square root and the minimum keep small values visible beside one very hot slot. */
export function intensity(value: number, max: number): number {
  return value > 0 ? Math.max(0.2, Math.sqrt(value / max)) : 0;
}
