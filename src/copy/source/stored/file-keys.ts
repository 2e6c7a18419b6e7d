// Selects and counts the keys in the RDB file of one master.
import { SLOT_COUNT } from "../../../../assembly/abi.ts";
import { countSlots } from "../../../admin/node-view.ts";
import { addRanges, emptyBitmap, hasSlot, type SlotRange } from "../../../base/slot-bitmap.ts";
import { keySlot, type SlotLayout } from "../../key-slots.ts";
import type { KeySink, SourceKey } from "../../model.ts";
import { overrideSink } from "../../sinks.ts";
import type { BackupFile, KeyCounts } from "./manifest.ts";

export type KeyFilter = (key: SourceKey) => boolean;

/** Returns a filter that accepts the keys in these slots. */
export function inSlots(ranges: readonly SlotRange[], layout: SlotLayout): KeyFilter {
  if (ranges.length === 0) return () => false;
  if (countSlots(ranges) === SLOT_COUNT) return () => true;
  const slots = emptyBitmap();
  addRanges(slots, ranges);
  return ({ database, key }) => hasSlot(slots, keySlot(layout, database, key));
}

/** Counts the keys for the `keys` field of a manifest. */
export class KeyCounter {
  readonly counts: Record<string, number> = {};
  readonly #isOwned: KeyFilter;
  readonly #isImported: KeyFilter;

  constructor({ slots, importingSlots }: Pick<BackupFile, "slots" | "importingSlots">, layout: SlotLayout) {
    this.#isOwned = inSlots(slots, layout);
    this.#isImported = inSlots(importingSlots, layout);
  }

  /** Counts the key unless it is a leftover. */
  add(key: SourceKey): "owned" | "imported" | "leftover" {
    const kind = this.#isOwned(key) ? "owned" : this.#isImported(key) ? "imported" : "leftover";
    if (kind !== "leftover") this.counts[key.database] = (this.counts[key.database] ?? 0) + 1;
    return kind;
  }

  /** Integer property names have a fixed order, so the texts can be compared. */
  matches(expected: KeyCounts): boolean {
    return JSON.stringify(this.counts) === JSON.stringify(expected);
  }
}

/** Returns a sink that passes on the keys that the filter accepts. */
export const filteredSink = (next: KeySink, accepts: KeyFilter): KeySink =>
  overrideSink(next, { wants: (key) => accepts(key) && next.wants(key) });
