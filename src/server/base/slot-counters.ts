// What requests for each slot have cost so far: one array of numbers, of which those of a slot share a cache line.
import { SLOT_COUNT } from "../../../assembly/abi.ts";

/** Words of a slot, as a power of two; what they count is their place. */
export const SLOT_SHIFT = 2;
export const CPU_US = 0;
export const BYTES_IN = 1;
export const BYTES_OUT = 2;

export class SlotCounters {
  /** Requests without keys have a place of their own, NO_SLOT, so that none need be told apart. */
  readonly words = new Float64Array((SLOT_COUNT + 1) << SLOT_SHIFT);
  /** Adds what whoever counts has noted and not added yet. */
  flushPending: () => void = () => {};

  get(slot: number, counter: number): number {
    this.flushPending();
    return Math.floor(this.words[(slot << SLOT_SHIFT) + counter]!);
  }

  add(slot: number, counter: number, n: number): void {
    this.words[(slot << SLOT_SHIFT) + counter]! += n;
  }

  /** Slots from `from` to the one before `to` begin anew. */
  reset(from = 0, to = SLOT_COUNT): void {
    this.flushPending();
    this.words.fill(0, from << SLOT_SHIFT, to << SLOT_SHIFT);
  }
}
