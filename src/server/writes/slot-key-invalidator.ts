// Keys of whole slots that change hands in one step, which no request says. Clients that cache or WATCH them are told a few keys at a
// time: of those that another node serves from now on, while they stay here for a while, and of those that have arrived.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { SlotSet } from "../../cluster/bus/slot-map.ts";
import { type Keys, slotAt } from "../../engine/keys.ts";
import type { Memory } from "../../engine/memory.ts";
import { byteText } from "../../resp/byte-text.ts";
import type { KeyChangeSink } from "./key-feed.ts";

/** Keys told of in one step: some hundred microseconds. */
const STEP_KEYS = 128;

export interface SlotKeyInvalidatorParts {
  readonly memory: Memory;
  readonly keys: Keys;
}

export class SlotKeyInvalidator {
  readonly #slots = new SlotSet();
  /** Where the walk over the keys of the first of them goes on. */
  #cursor = 0n;

  constructor(
    private readonly parts: SlotKeyInvalidatorParts,
    private readonly audience: KeyChangeSink,
  ) {}

  add(slots: readonly number[]): void {
    if (!this.audience.hasWatchedKeys) return;
    for (const slot of slots) this.#slots.add(slot);
    this.#cursor = 0n; // perhaps the slot at hand has come again
  }

  /** Tells of a few keys; whether there are more. */
  step(): boolean {
    if (this.#slots.size === 0) return false;
    if (!this.audience.hasWatchedKeys) this.#slots.clear();
    const { first } = this.#slots;
    if (first === undefined) return false;
    const cursor = slotAt(this.#cursor) === first ? this.#cursor : BigInt(first);
    this.#cursor = this.#invalidateBatch(cursor);
    const next = this.#cursor === 0n ? SLOT_COUNT : slotAt(this.#cursor);
    for (let slot = first; slot < next; slot++) this.#slots.delete(slot);
    return this.#slots.size > 0;
  }

  /** @returns where to go on; 0n = there is nothing behind it */
  #invalidateBatch(cursor: bigint): bigint {
    const { memory, keys } = this.parts;
    const found: Uint8Array[] = [];
    memory.database = 0;
    const next = keys.scan(cursor, STEP_KEYS, (key) => found.push(memory.copy(key)));
    for (const key of found)
      if (this.#slots.has(keys.slotOf(key))) this.audience.changed(0, byteText(key), 0);
    return next;
  }
}
