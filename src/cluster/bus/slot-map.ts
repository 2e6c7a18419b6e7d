// Bitmap-backed Set and Map for slot numbers. The last phase of an atomic slot migration changes thousands of
// slots while clients wait, and the built-in Set and Map are several times slower per slot.
import {
  addSlot,
  emptyBitmap,
  forEachSlot,
  hasSlot,
  removeSlot,
  type SlotBitmap,
} from "../../base/slot-bitmap.ts";

export class SlotSet {
  /** The underlying bitmap. Callers must not modify it. */
  readonly bits = emptyBitmap();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  has(slot: number): boolean {
    return hasSlot(this.bits, slot);
  }

  add(slot: number): void {
    if (this.has(slot)) return;
    addSlot(this.bits, slot);
    this.#size++;
  }

  /** Returns true if the slot was in the set. */
  delete(slot: number): boolean {
    if (!this.has(slot)) return false;
    removeSlot(this.bits, slot);
    this.#size--;
    return true;
  }

  clear(): void {
    this.bits.fill(0);
    this.#size = 0;
  }

  get first(): number | undefined {
    let first: number | undefined;
    forEachSlot(this.bits, (slot) => {
      first = slot;
      return false;
    });
    return first;
  }

  /** Iterates over a snapshot of the slots, in ascending order. */
  [Symbol.iterator](): Iterator<number> {
    const slots: number[] = [];
    forEachSlot(this.bits, (slot) => void slots.push(slot));
    return slots[Symbol.iterator]();
  }
}

/** A map keyed by slot, optimized for a few distinct values that many slots share. */
export class SlotMap<V> {
  readonly #all = new SlotSet();
  readonly #sets = new Map<V, SlotSet>();

  get size(): number {
    return this.#all.size;
  }

  /** Bitmap of the slots that have a value. Callers must not modify it. */
  get bits(): SlotBitmap {
    return this.#all.bits;
  }

  /** The set of slots for each value. */
  get sets(): ReadonlyMap<V, SlotSet> {
    return this.#sets;
  }

  has(slot: number): boolean {
    return this.#all.has(slot);
  }

  get(slot: number): V | undefined {
    if (this.has(slot)) for (const [value, set] of this.#sets) if (set.has(slot)) return value;
    return undefined;
  }

  set(slot: number, value: V): void {
    this.delete(slot);
    let set = this.#sets.get(value);
    if (set === undefined) this.#sets.set(value, (set = new SlotSet()));
    set.add(slot);
    this.#all.add(slot);
  }

  /** Returns true if the slot had a value. */
  delete(slot: number): boolean {
    if (!this.#all.delete(slot)) return false;
    for (const [value, set] of this.#sets) if (set.delete(slot) && set.size === 0) this.#sets.delete(value);
    return true;
  }

  clear(): void {
    this.#all.clear();
    this.#sets.clear();
  }

  keys(): Iterable<number> {
    return this.#all;
  }

  /** Iterates over a snapshot of the entries, in ascending slot order. */
  [Symbol.iterator](): Iterator<readonly [slot: number, value: V]> {
    return Array.from(this.#all, (slot) => [slot, this.get(slot)!] as const)[Symbol.iterator]();
  }
}
