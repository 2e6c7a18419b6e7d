// Deletes the keys of slots that another node has taken, or that will not arrive here after all. They are in a database that no client
// gets into, so however many there are, they are deleted a few at a time between requests. Replicas, and clients that cache or WATCH
// keys that were served here, are told.
import { IMPORTING_DATABASE, EXPIRED_ALIVE, SLOT_COUNT } from "../../../../assembly/abi.ts";
import type { SlotBitmap } from "../../../cluster/bus/message.ts";
import { hasSlot } from "../../../cluster/bus/slot-bitmap.ts";
import { SlotSet } from "../../../cluster/bus/slot-map.ts";
import { monotonicUs } from "../../../io/clock.ts";
import { byteText } from "../../../resp/byte-text.ts";
import type { Pauses } from "../../writes/pauses.ts";
import type { KeyFeed } from "../../writes/key-feed.ts";
import type { Changes } from "../../writes/changes.ts";
import type { KeyspaceParts } from "../../../rdb/keyspace-sink.ts";

/** Keys deleted in one step: some hundred microseconds. */
const STEP_KEYS = 128;

export interface SlotDeletionsParts {
  readonly keyspace: KeyspaceParts;
  readonly changes: Changes;
  readonly feed: KeyFeed;
  readonly pauses: Pauses;
}

export class SlotDeletions {
  readonly #slots = new SlotSet();
  /** Slots that nobody who follows us has been told of. */
  #unpropagated: readonly number[] = [];

  /**
   * @param database where the keys are
   * @param propagate tells those who follow us of slots whose keys are to be deleted, before any is
   */
  constructor(
    private readonly parts: SlotDeletionsParts,
    private readonly database: number,
    private readonly propagate: (slots: readonly number[]) => void = () => {},
  ) {}

  add(slots: readonly number[]): void {
    for (const slot of slots) this.#slots.add(slot);
    this.#unpropagated = [...this.#unpropagated, ...slots];
    if (this.parts.pauses.allowsLocalDeletions) this.#propagatePending();
  }

  /** This node decides about its keys from here on: whatever its master, or its last run, had not deleted is. */
  resume(): void {
    const { keys } = this.parts.keyspace;
    if (keys.size(this.database) === 0) return;
    for (let slot = 0; slot < SLOT_COUNT; slot++)
      if (keys.countInSlot(slot, this.database) > 0) this.#slots.add(slot);
  }

  /** Deletes a few keys; whether there are more. */
  step(): boolean {
    if (this.#slots.size === 0) return false;
    if (!this.parts.pauses.allowsLocalDeletions) return false; // each round of the cron asks again
    const slot = this.#slots.first;
    if (slot !== undefined) this.#deleteFrom(slot);
    return this.#slots.size > 0;
  }

  /** This node is to be a replica: its master decides what becomes of the keys. */
  cancel(): void {
    this.#slots.clear();
    this.#unpropagated = [];
  }

  /**
   * Deletes at once what is left of some slots: they are about to be served here again, the keyspace is about to be saved for
   * the last time, or a request needs it empty. This takes a second per million keys, and is due only within moments of a
   * slot's loss.
   * @param slotFilter all slots unless told
   * @param endUs it may take until then
   * @returns whether nothing is left of them
   */
  finish(slotFilter?: SlotBitmap, endUs = Infinity): boolean {
    for (const slot of this.#slots) {
      if (slotFilter !== undefined && !hasSlot(slotFilter, slot)) continue;
      while (this.#slots.has(slot)) {
        if (monotonicUs() > endUs) return false;
        this.#deleteFrom(slot);
      }
    }
    return true;
  }

  #propagatePending(): void {
    const slots = this.#unpropagated;
    this.#unpropagated = [];
    if (slots.length > 0) this.propagate(slots);
  }

  #deleteFrom(slot: number): void {
    this.#propagatePending();
    const { database } = this;
    const { changes, feed } = this.parts;
    const { memory, keys } = this.parts.keyspace;
    const hasListeners = feed.hasWatchedKeys && database !== IMPORTING_DATABASE;
    memory.database = database;
    memory.slot = slot;
    // The log of the next slots that leave has no use for these: their keys need not be looked at.
    if (!changes.log.wantsSlot(slot) && !hasListeners) {
      changes.sinceSave += keys.flushSlot(slot);
      return this.#onSlotEmptied(slot);
    }
    const deleted: Uint8Array[] = [];
    keys.keysInSlot(slot, STEP_KEYS, (key) => deleted.push(memory.copy(key)));
    // Whether the time of one has come is its new owner's affair.
    memory.withExpired(EXPIRED_ALIVE, () => {
      for (const key of deleted) keys.delete(key);
    });
    if (hasListeners) for (const key of deleted) feed.changed(0, byteText(key), 0);
    if (deleted.length > 0) changes.propagate(database, ["DEL", ...deleted]);
    changes.sinceSave += deleted.length;
    if (deleted.length < STEP_KEYS) this.#onSlotEmptied(slot);
  }

  #onSlotEmptied(slot: number): void {
    const { keys } = this.parts.keyspace;
    this.#slots.delete(slot);
    if (keys.size(this.database) === 0) keys.flush(this.database); // its tables take memory as long as there are any
  }
}
