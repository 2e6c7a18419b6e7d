// Per-slot request costs in one array. The counters of a slot share a cache line.
import { SLOT_COUNT } from "../../../assembly/abi.ts";

/** log2 of the number of words per slot. The constants below are indexes into these words. */
export const SLOT_SHIFT = 2;
export const CPU_US = 0;
export const BYTES_IN = 1;
export const BYTES_OUT = 2;
export const COMMANDS = 3;

export class SlotCounters {
  /** Has an extra entry, NO_SLOT, so that requests without keys need no branch. */
  readonly words = new Float64Array((SLOT_COUNT + 1) << SLOT_SHIFT);
  /** Set by the request timer. Adds the costs that the timer has buffered. */
  flushPending: () => void = () => {};

  get(slot: number, counter: number): number {
    this.flushPending();
    return Math.floor(this.words[(slot << SLOT_SHIFT) + counter]!);
  }

  add(slot: number, counter: number, n: number): void {
    this.words[(slot << SLOT_SHIFT) + counter]! += n;
  }

  /** Resets the slots from `from` up to, but not including, `to`. */
  reset(from = 0, to = SLOT_COUNT): void {
    this.flushPending();
    this.words.fill(0, from << SLOT_SHIFT, to << SLOT_SHIFT);
  }
}
