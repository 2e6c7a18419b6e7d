// Measures the memory of slots in short steps.
import type { Keys } from "../../engine/keys.ts";

/** Buckets of about ten keys each per step, which takes tens of microseconds. */
const STEP_BUCKETS = 64;

export class MemorySum {
  readonly bytes = new Map<number, number>();
  #at = 0;
  /** The next bucket of the current slot. */
  #bucket = 0;

  constructor(
    private readonly keys: Keys,
    private readonly slots: readonly number[],
  ) {}

  get isDone(): boolean {
    return this.#at === this.slots.length;
  }

  step(): void {
    const slot = this.slots[this.#at]!;
    const [bytes, next] = this.keys.slots.bytesInSlot(0, slot, this.#bucket, STEP_BUCKETS);
    this.bytes.set(slot, (this.bytes.get(slot) ?? 0) + bytes);
    this.#bucket = next;
    if (next === 0) this.#at++;
  }
}
