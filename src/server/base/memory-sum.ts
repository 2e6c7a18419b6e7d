// Measures the memory of slots in short steps.
import type { Keys } from "../../engine/keys.ts";
import { SLOT_COUNT } from "../../../assembly/abi.ts";

/** Buckets of about ten keys each per step, which takes tens of microseconds. */
const STEP_BUCKETS = 64;

export class MemorySum {
  readonly bytes = new Map<number, number>();
  #at = 0;
  /** The next bucket of the current slot. */
  #bucket = 0;
  /** The position in the current slot's pinned database, which is measured after the slot's keys in database 0. */
  #pinned: { readonly database: number; hashSlot: number } | undefined;

  constructor(
    private readonly keys: Keys,
    private readonly slots: readonly number[],
  ) {}

  get isDone(): boolean {
    return this.#at === this.slots.length;
  }

  step(): void {
    const slot = this.slots[this.#at]!;
    const { database, hashSlot } = this.#pinned ?? { database: 0, hashSlot: slot };
    const [bytes, next] = this.keys.slots.bytesInSlot(database, hashSlot, this.#bucket, STEP_BUCKETS);
    this.bytes.set(slot, (this.bytes.get(slot) ?? 0) + bytes);
    this.#bucket = next;
    if (next !== 0) return;
    if (this.#pinned === undefined) {
      const [pinned] = this.keys.pinned.in([slot]);
      if (pinned !== undefined && this.keys.databases.size(pinned) > 0)
        this.#pinned = { database: pinned, hashSlot: 0 };
    } else if (++this.#pinned.hashSlot === SLOT_COUNT) this.#pinned = undefined;
    if (this.#pinned === undefined) this.#at++;
  }
}
