// Invalidates the keys of slots that were imported or lost in one step, without a request per key. Clients
// that cache or WATCH these keys are notified incrementally.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { byteText } from "../../base/byte-text.ts";
import { SlotSet } from "../../cluster/bus/slot-map.ts";
import type { Keys } from "../../engine/keys.ts";
import { slotAt } from "../../engine/keyspace/databases.ts";
import type { Memory } from "../../engine/memory.ts";
import type { KeyChangeSink } from "./key-feed.ts";

/** Keys per step, which takes a few hundred microseconds. */
const STEP_KEYS = 128;

export interface SlotKeyInvalidatorParts {
  readonly memory: Memory;
  readonly keys: Keys;
}

export class SlotKeyInvalidator {
  readonly #slots = new SlotSet();
  /** The scan cursor in the first pending slot. */
  #cursor = 0n;
  /** The scan cursor of each pending pinned database. */
  readonly #pinned = new Map<number, bigint>();

  constructor(
    private readonly parts: SlotKeyInvalidatorParts,
    private readonly audience: KeyChangeSink,
  ) {}

  add(slots: readonly number[]): void {
    if (!this.audience.hasWatchedKeys) return;
    for (const slot of slots) this.#slots.add(slot);
    this.#cursor = 0n; // the current slot may have been added again
    this.addPinned(slots);
  }

  /** Like `add`, but only for the databases that are pinned to the slots. */
  addPinned(slots: readonly number[]): void {
    if (!this.audience.hasWatchedKeys) return;
    for (const database of this.parts.keys.pinned.in(slots)) this.#pinned.set(database, 0n);
  }

  /** Invalidates one batch of keys. Returns true if work remains. */
  step(): boolean {
    if (this.#pinned.size > 0) return this.#stepPinned();
    if (this.#slots.size === 0) return false;
    if (!this.audience.hasWatchedKeys) this.#slots.clear();
    const { first } = this.#slots;
    if (first === undefined) return false;
    const cursor = slotAt(this.#cursor) === first ? this.#cursor : BigInt(first);
    this.#cursor = this.#invalidateBatch(0, cursor);
    const next = this.#cursor === 0n ? SLOT_COUNT : slotAt(this.#cursor);
    for (let slot = first; slot < next; slot++) this.#slots.delete(slot);
    return this.#slots.size > 0;
  }

  #stepPinned(): true {
    const [database, cursor] = this.#pinned.entries().next().value!;
    const next = this.#invalidateBatch(database, cursor);
    if (next === 0n) this.#pinned.delete(database);
    else this.#pinned.set(database, next);
    return true;
  }

  /** Returns the next cursor, or 0n at the end of the keyspace. */
  #invalidateBatch(database: number, cursor: bigint): bigint {
    const { memory, keys } = this.parts;
    const found: Uint8Array[] = [];
    memory.database = database;
    const next = keys.databases.scan(cursor, STEP_KEYS, (key) => found.push(memory.copy(key)));
    for (const key of found)
      if (database !== 0 || this.#slots.has(keys.slotOf(key)))
        this.audience.changed(database, byteText(key), 0);
    return next;
  }
}
