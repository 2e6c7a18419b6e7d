// The slots for which an index is incomplete, and the progress of the work that completes them. A slot is first
// purged of entries whose keys may be gone, and then scanned for keys. Writes update the index meanwhile.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import type { SlotBitmap } from "../../cluster/bus/message.ts";
import { addSlot, emptyBitmap, fullBitmap, hasSlot, removeSlot } from "../../cluster/bus/slot-bitmap.ts";
import { slotAt } from "../../engine/keyspace/databases.ts";
import type { ScanStep } from "./key-scan.ts";

/** One scan of an index that removes the entries of these slots. */
interface Purge {
  readonly slots: SlotBitmap;
  cursor: number;
}

export class UnreadySlots {
  readonly bitmap = fullBitmap();
  #count = SLOT_COUNT;
  /** The first purge may have begun. Slots that become stale meanwhile share the second. */
  readonly #purges: Purge[] = [];
  /** A SCAN cursor. The scan wraps around, so that a slot with frequent changes cannot delay the others. */
  #cursor = 0n;

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  /** @param slots undefined for all slots */
  hasAny(slots: SlotBitmap | undefined): boolean {
    if (this.isEmpty || slots === undefined) return !this.isEmpty;
    return this.bitmap.some((bits, i) => (bits & slots[i]!) !== 0);
  }

  /** Notes that the index may lack keys of the slot. */
  addIncomplete(slot: number): void {
    if (slotAt(this.#cursor) === slot) this.#cursor = BigInt(slot);
    if (hasSlot(this.bitmap, slot)) return;
    addSlot(this.bitmap, slot);
    this.#count++;
  }

  /** Notes that the index may also have entries of keys that are gone. */
  addStale(slots: readonly number[]): void {
    if (this.#purges.at(-1)?.cursor !== 0) this.#purges.push({ slots: emptyBitmap(), cursor: 0 });
    const purge = this.#purges.at(-1)!;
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
    return (this.#cursor = BigInt(slot));
  }

  /** Call when the keys from `nextCursor` on have been indexed. */
  advance({ cursor, nextSlot }: ScanStep): void {
    for (let slot = slotAt(this.#cursor); slot < nextSlot; slot++) {
      if (hasSlot(this.bitmap, slot)) this.#count--;
      removeSlot(this.bitmap, slot);
    }
    this.#cursor = cursor;
  }
}
