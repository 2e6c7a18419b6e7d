// Deletes the keys of exported slots and aborted imports. The keys are in a staging database, so they can be
// deleted incrementally. Notifies replicas, and clients that track or WATCH the keys.
import { IMPORTING_DATABASE, EXPIRED_ALIVE, SLOT_COUNT } from "../../../../assembly/abi.ts";
import type { SlotBitmap } from "../../../cluster/bus/message.ts";
import { hasSlot } from "../../../cluster/bus/slot-bitmap.ts";
import { SlotSet } from "../../../cluster/bus/slot-map.ts";
import { monotonicUs } from "../../../io/clock.ts";
import { byteText } from "../../../resp/byte-text.ts";
import type { Pauses } from "../../writes/pauses.ts";
import type { KeyFeed } from "../../writes/key-feed.ts";
import type { Changes } from "../../writes/changes.ts";
import type { Snapshots } from "../../persistence/snapshots.ts";
import type { KeyspaceParts } from "../../../rdb/keyspace-sink.ts";

/** Keys deleted per step: a few hundred microseconds. */
const STEP_KEYS = 128;

export interface SlotDeletionsParts {
  readonly keyspace: KeyspaceParts;
  readonly changes: Changes;
  readonly feed: KeyFeed;
  readonly pauses: Pauses;
  readonly snapshots: Snapshots;
}

export class SlotDeletions {
  readonly #slots = new SlotSet();
  #unpropagated: readonly number[] = [];

  /** @param propagate announces slots to replicas and the AOF before their first key is deleted */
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

  /** After startup or promotion, continues the deletions of the last run or the former master. */
  resume(): void {
    const { keys } = this.parts.keyspace;
    if (keys.databases.size(this.database) === 0) return;
    for (let slot = 0; slot < SLOT_COUNT; slot++)
      if (keys.slots.countInSlot(slot, this.database) > 0) this.#slots.add(slot);
  }

  /** Deletes a few keys. Returns true if more remain. */
  step(): boolean {
    if (this.#slots.size === 0) return false;
    if (!this.parts.pauses.allowsLocalDeletions) return false; // the cron retries
    const slot = this.#slots.first;
    if (slot !== undefined) this.#deleteFrom(slot);
    return this.#slots.size > 0;
  }

  /** Call on becoming a replica: the master decides what happens to the keys. */
  cancel(): void {
    this.#slots.clear();
    this.#unpropagated = [];
  }

  /**
   * Deletes the remaining keys synchronously: before their slots are served again, before the final save, or
   * for a command that needs an empty keyspace. Takes a second per million keys, but only shortly after a
   * slot was lost. Returns false if keys remain at `endUs`.
   * @param slotFilter Default: all slots.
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
    const { changes, feed, snapshots } = this.parts;
    const { memory, keys } = this.parts.keyspace;
    const hasListeners = feed.hasWatchedKeys && database !== IMPORTING_DATABASE;
    const isInBackup = database !== IMPORTING_DATABASE && snapshots.isNeededByCut(slot);
    memory.database = database;
    memory.slot = slot;
    // No export's log, no client and no backup needs the key names, so drop the whole slot.
    if (!changes.log.wantsSlot(slot) && !hasListeners && !isInBackup) {
      changes.sinceSave += keys.slots.flushSlot(slot);
      return this.#onSlotEmptied(slot);
    }
    const deleted: Uint8Array[] = [];
    keys.slots.keysInSlot(slot, STEP_KEYS, (key) => deleted.push(memory.copy(key)));
    if (isInBackup) {
      for (const key of deleted) snapshots.prepare(key, true);
      memory.database = database;
      memory.slot = slot;
    }
    // Expiring these keys is the new owner's job.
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
    if (keys.databases.size(this.database) === 0) keys.databases.flush(this.database); // frees the empty hashtables
  }
}
