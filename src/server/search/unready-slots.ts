// The slots for which an index is incomplete, and the progress of the work that completes them. A slot is first
// purged of entries whose keys may be gone, and then scanned for keys. Writes update the index meanwhile.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import {
  addSlot,
  countSlots,
  emptyBitmap,
  forEachSlot,
  hasSlot,
  removeSlot,
  type SlotBitmap,
} from "../../base/slot-bitmap.ts";
import { slotAt } from "../../engine/keyspace/databases.ts";
import type { ScanStep } from "./key-scan.ts";

/** One scan of an index that removes the entries of these slots. */
interface Purge {
  readonly slots: SlotBitmap;
  cursor: number;
  /** False if the slots are unlikely to have entries. */
  freesMemory: boolean;
}

export class UnreadySlots {
  #count: number;
  /** The first purge may have begun. Slots that become stale meanwhile share the second. */
  readonly #purges: Purge[] = [];
  /** A SCAN cursor. The scan wraps around, so that a slot with frequent changes cannot delay the others. */
  #cursor = 0n;
  /** The keys before the cursor in its slot. */
  #scannedKeys = 0;

  constructor(readonly bitmap: SlotBitmap) {
    this.#count = countSlots(bitmap);
  }

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  get canFreeMemory(): boolean {
    return this.#purges.some(({ freesMemory }) => freesMemory);
  }

  /** @param slots undefined for all slots */
  hasAny(slots: SlotBitmap | undefined): boolean {
    if (this.isEmpty || slots === undefined) return !this.isEmpty;
    return this.bitmap.some((bits, i) => (bits & slots[i]!) !== 0);
  }

  isStale(slot: number): boolean {
    return this.#purges.some(({ slots }) => hasSlot(slots, slot));
  }

  /** Returns true if the scan has yet to begin the slot. */
  isAhead(slot: number): boolean {
    return hasSlot(this.bitmap, slot) && (slotAt(this.#cursor) !== slot || this.#cursor === BigInt(slot));
  }

  /** Returns about the number of keys that the scan has yet to list. */
  countKeys(countInSlot: (slot: number) => number): number {
    let count = 0;
    if (!this.isEmpty) forEachSlot(this.bitmap, (slot) => void (count += countInSlot(slot)));
    return Math.max(0, count - this.#scannedKeys);
  }

  /** Returns the number of entries that the purges have yet to test. */
  countUntested(entryCount: number): number {
    return this.#purges.reduce((sum, { cursor }) => sum + Math.max(0, entryCount - cursor), 0);
  }

  /** Removes a slot, and returns the work that it still needs. */
  take(slot: number): "stale" | "incomplete" | undefined {
    if (!hasSlot(this.bitmap, slot)) return undefined;
    this.#restart(slot);
    removeSlot(this.bitmap, slot);
    const work = this.isStale(slot) ? "stale" : "incomplete";
    for (const { slots } of this.#purges) removeSlot(slots, slot);
    if (--this.#count === 0) this.#purges.length = 0;
    return work;
  }

  #restart(slot: number): void {
    if (slotAt(this.#cursor) !== slot) return;
    this.#cursor = BigInt(slot);
    this.#scannedKeys = 0;
  }

  /** Notes that the index may lack keys of the slot. */
  addIncomplete(slot: number): void {
    this.#restart(slot);
    if (hasSlot(this.bitmap, slot)) return;
    addSlot(this.bitmap, slot);
    this.#count++;
  }

  /** Notes that the index may also have entries of keys that are gone. */
  addStale(slots: readonly number[], freesMemory = true): void {
    if (this.#purges.at(-1)?.cursor !== 0)
      this.#purges.push({ slots: emptyBitmap(), cursor: 0, freesMemory });
    const purge = this.#purges.at(-1)!;
    purge.freesMemory ||= freesMemory;
    for (const slot of slots) {
      this.addIncomplete(slot);
      addSlot(purge.slots, slot);
    }
  }

  /**
   * Continues the purge, and returns false if there is none.
   * @param remove removes some entries of the slots, and returns the next cursor or 0
   */
  purge(remove: (slots: SlotBitmap, cursor: number) => number): boolean {
    const [purge] = this.#purges;
    if (purge === undefined) return false;
    purge.cursor = remove(purge.slots, purge.cursor);
    if (purge.cursor === 0) this.#purges.shift();
    return true;
  }

  /** Returns the cursor at which the scan continues. Requires an unready slot, and that no purge remains. */
  nextCursor(): bigint {
    let slot = slotAt(this.#cursor);
    if (hasSlot(this.bitmap, slot)) return this.#cursor;
    while (!hasSlot(this.bitmap, slot)) slot = (slot + 1) % SLOT_COUNT;
    this.#scannedKeys = 0;
    return (this.#cursor = BigInt(slot));
  }

  /** Call when the keys from `nextCursor` on have been indexed. */
  advance({ cursor, names, nextSlot }: ScanStep): void {
    this.#scannedKeys = nextSlot === slotAt(this.#cursor) ? this.#scannedKeys + names.length : 0;
    for (let slot = slotAt(this.#cursor); slot < nextSlot; slot++) {
      if (hasSlot(this.bitmap, slot)) this.#count--;
      removeSlot(this.bitmap, slot);
    }
    this.#cursor = cursor;
  }
}
