// Deletes the keys of exported slots and aborted imports. The keys are in a staging database, so they can be
// deleted incrementally. Notifies replicas, and clients that track or WATCH the keys.
import { IMPORTING_DATABASE, EXPIRED_ALIVE, SLOT_COUNT } from "../../../../assembly/abi.ts";
import { byteText } from "../../../base/byte-text.ts";
import { hasSlot, type SlotBitmap } from "../../../base/slot-bitmap.ts";
import { SlotSet } from "../../../cluster/bus/slot-map.ts";
import type { KeyVisitor } from "../../../engine/keyspace/key-list.ts";
import { inStage, liveDatabase, type Stage } from "../../../engine/keyspace/staging.ts";
import { monotonicUs } from "../../../io/clock.ts";
import type { KeyspaceParts } from "../../../rdb/keyspace-sink.ts";
import type { Snapshots } from "../../persistence/snapshots.ts";
import type { Changes } from "../../writes/changes.ts";
import type { KeyFeed } from "../../writes/key-feed.ts";
import type { Pauses } from "../../writes/pauses.ts";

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
  /** The SCAN cursor in a pinned database. The scan wraps around until the database is empty. */
  #cursor = 0n;

  /** @param propagate announces slots to replicas and the AOF before their first key is deleted */
  constructor(
    private readonly parts: SlotDeletionsParts,
    private readonly stage: Stage,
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
    if (keys.pinned.isStageEmpty(this.stage)) return;
    for (let slot = 0; slot < SLOT_COUNT; slot++)
      if (keys.pinned.countMigrating(slot, this.stage) > 0) this.#slots.add(slot);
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
    const { stage } = this;
    const { keys } = this.parts.keyspace;
    const pinned = inStage(stage, keys.pinned.migratingWith(slot) ?? 0);
    if (pinned !== stage) keys.pinned.indexes?.drop(pinned);
    const database = keys.databases.size(pinned) > 0 ? pinned : stage;
    this.#deleteBatch(database, slot);
    if (keys.pinned.countMigrating(slot, stage) === 0) this.#slots.delete(slot);
    if (keys.databases.size(database) === 0) keys.databases.flush(database); // frees the empty hashtables
  }

  #deleteBatch(database: number, slot: number): void {
    const { changes, feed, snapshots } = this.parts;
    const { memory, keys } = this.parts.keyspace;
    const isPinned = database !== this.stage;
    const wasLive = this.stage !== IMPORTING_DATABASE;
    const hasListeners = wasLive && feed.hasWatchedKeys;
    const isInBackup = wasLive && snapshots.isNeededByCut(isPinned ? undefined : slot);
    memory.database = database;
    memory.slot = slot;
    // No export's log, no client and no backup needs the key names, so drop the whole slot.
    if (!changes.log.wantsSlot(slot) && !hasListeners && !isInBackup) {
      changes.sinceSave += isPinned ? keys.databases.flush(database) : keys.slots.flushSlot(slot);
      return;
    }
    const deleted: Uint8Array[] = [];
    const collect: KeyVisitor = (key) => deleted.push(memory.copy(key));
    if (isPinned) this.#cursor = keys.databases.scan(this.#cursor, STEP_KEYS, collect, true);
    else keys.slots.keysInSlot(slot, STEP_KEYS, collect);
    if (isInBackup) {
      for (const key of deleted) snapshots.prepare(key, true);
      memory.database = database;
      memory.slot = slot;
    }
    // Expiring these keys is the new owner's job.
    memory.withExpired(EXPIRED_ALIVE, () => {
      for (const key of deleted) keys.delete(key);
    });
    if (hasListeners) for (const key of deleted) feed.changed(liveDatabase(database), byteText(key), 0);
    if (database === IMPORTING_DATABASE && feed.isActive)
      for (const key of deleted) feed.importedKeyChanged.emit(0, byteText(key));
    if (deleted.length > 0) changes.propagate(database, ["DEL", ...deleted]);
    changes.sinceSave += deleted.length;
  }
}
