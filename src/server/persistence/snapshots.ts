// The running snapshots. Before a write changes a key, each snapshot that still needs the key writes it. A
// gate enforces this while any snapshot runs, and postpones writes to values that take several steps.
import { ALL_DATABASES } from "../../../assembly/abi.ts";
import {
  RDB_VERSION,
  RDB_VERSION_FIELD_EXPIRY,
  RDB_VERSION_NEWEST,
  RDB_VERSION_SHARED,
  RDB_VERSION_VALKEY,
} from "../../../assembly/rdb/format.ts";
import type { RdbDialect } from "../../rdb/header.ts";
import type { Keys } from "../../engine/keys.ts";
import type { Rdb } from "../../engine/rdb.ts";
import { monotonicUs, soon } from "../../io/clock.ts";
import type { Snapshot, SnapshotSource } from "../../rdb/snapshot.ts";
import { SNAPSHOT_ABORTED } from "../../resp/errors.ts";
import type { Slice } from "../../resp/reply.ts";
import type { ClientConnection } from "../connections/client.ts";
import { NEEDS_SNAPSHOT, type Gates } from "../base/gates.ts";
import { PostponedClients } from "../connections/postponed-clients.ts";
import type { ExecutionFrame } from "../writes/frame.ts";
import type { BlockedKeys } from "../pubsub/blocked-keys.ts";
import type { Router } from "../execution/router.ts";
import type { Stage } from "../../engine/keyspace/staging.ts";

const NEWEST_FOR_STREAMS: Readonly<Record<RdbDialect, number>> = {
  redis: RDB_VERSION_NEWEST,
  redis7: RDB_VERSION,
  valkey: RDB_VERSION_SHARED,
};

const FLUSH_BUDGET_US = 10_000;

export interface SnapshotsParts {
  readonly keys: Keys;
  readonly rdb: Rdb;
  readonly gates: Gates;
  readonly router: Router;
  readonly frame: ExecutionFrame;
  readonly blocking: BlockedKeys;
}

export interface SnapshotOwner {
  /** The snapshot could not write a key in time and was removed. */
  onFailed(error: unknown): void;
  /** A postponed write is waiting for the snapshot's next step. */
  onWriteWaiting?(): void;
  /** True for the snapshot of a backup. No log follows it, so it needs the keys of slots that are exported later. */
  readonly isCut?: boolean;
}

export class Snapshots {
  /**
   * How long FLUSHALL and FLUSHDB may wait for snapshots to write the keys. It doubles with each aborted
   * snapshot until one completes, so that repeated flushes cannot starve all snapshots.
   */
  flushBudgetUs = FLUSH_BUDGET_US;
  readonly source: SnapshotSource;
  readonly #active = new Map<Snapshot, SnapshotOwner>();
  readonly #postponed = new PostponedClients();
  /** A running total of the keys that a request had to wait for. */
  #unpreparedKeys = 0;

  constructor(private readonly parts: SnapshotsParts) {
    const { keys, rdb } = parts;
    this.source = {
      databases: () =>
        Array.from({ length: ALL_DATABASES }, (_, i) => i).filter(
          (database) => keys.databases.size(database) > 0,
        ),
      sizes: (database) => ({ keys: keys.databases.size(database), expires: keys.expiry.expiring(database) }),
      begin: (database, slot, rdbVersion) =>
        keys.slots.countInSlot(slot, database) === 0 ? undefined : rdb.beginSlot(database, slot, rdbVersion),
    };
  }

  get isEmpty(): boolean {
    return this.#active.size === 0;
  }

  /**
   * Returns the oldest RDB version that holds the current data. It stays right for a snapshot that starts now,
   * because each key is written before it changes.
   */
  oldestVersion(dialect: RdbDialect): number {
    const preferred = Math.min(this.parts.rdb.versionForStreams, NEWEST_FOR_STREAMS[dialect]);
    return Math.max(this.requiredVersion(dialect), preferred);
  }

  /** Like `oldestVersion`, but gives up the consumers' active times, idempotent producers and the marks of XNACK. */
  requiredVersion(dialect: RdbDialect): number {
    if (!this.parts.keys.expiry.hasExpiringFields) return RDB_VERSION;
    return dialect === "valkey" ? RDB_VERSION_VALKEY : RDB_VERSION_FIELD_EXPIRY;
  }

  add(snapshot: Snapshot, owner: SnapshotOwner): void {
    this.#active.set(snapshot, owner);
    snapshot.onValueWritten = () => this.#release();
    this.#updateGate();
  }

  remove(snapshot: Snapshot): void {
    const { isDone } = snapshot;
    snapshot.close();
    if (!this.#active.delete(snapshot)) return;
    if (isDone) this.flushBudgetUs = FLUSH_BUDGET_US;
    this.#updateGate();
    this.#release();
  }

  /** Postpones the client and returns true if its request, or the transaction of its EXEC, must wait. */
  postpones(id: number, client: ClientConnection): boolean {
    const unpreparedBefore = this.#unpreparedKeys;
    this.parts.router.eachWrittenKey(id, client.transaction, this.#prepareOrCount);
    const mustWait = this.#unpreparedKeys > unpreparedBefore;
    if (mustWait) this.#postponed.add(client);
    return mustWait;
  }

  /** Like `postpones`, but synchronous: the master's stream and scripts cannot wait. */
  beforeWrite(id: number): void {
    this.parts.router.eachWrittenKey(id, undefined, this.#prepareNow);
  }

  // These visitors are fields, because a closure would be allocated for every write.
  readonly #prepareOrCount = (key: Slice | undefined): void => {
    if (key !== undefined && !this.prepare(key)) this.#unpreparedKeys++;
  };

  readonly #prepareNow = (key: Slice | undefined): void => {
    if (key !== undefined) this.prepare(key, true);
  };

  /** Writes one database, or all, before a flush. Snapshots that exceed the budget fail. */
  beforeFlush(database?: number): void {
    const endUs = monotonicUs() + this.flushBudgetUs;
    this.#each((snapshot) => {
      if (snapshot.writeDatabase(database, () => monotonicUs() < endUs)) return;
      this.flushBudgetUs *= 2;
      throw SNAPSHOT_ABORTED;
    });
  }

  /** Returns true if a snapshot has not written all keys of a slot yet. */
  needSlot(slot: number): boolean {
    for (const snapshot of this.#active.keys()) if (!snapshot.isComplete(slot)) return true;
    return false;
  }

  /** Makes each snapshot that needs a slot write one chunk of it. */
  advanceSlot(slot: number): void {
    this.#each((snapshot) => snapshot.isComplete(slot) || snapshot.advanceSlot(slot));
  }

  swapped(a: number, b: number): void {
    this.#each((snapshot) => snapshot.onSwapped(a, b));
  }

  /** Call before emptied slots are filled again: see Snapshot. */
  emptied(slots: readonly number[]): void {
    for (const snapshot of this.#active.keys()) for (const slot of slots) snapshot.onSlotEmptied(slot);
  }

  /** Call before slots move to a stage that has none of their keys. */
  moving(slots: readonly number[], from: Stage, to: Stage): void {
    for (const snapshot of this.#active.keys())
      for (const slot of slots)
        snapshot.onSlotMoving(slot, from, to, this.parts.keys.pinned.migratingWith(slot));
  }

  /** Returns true if exported keys of a hash slot, or else of any, need `prepare` before they are deleted. */
  isNeededByCut(slot: number | undefined): boolean {
    for (const [snapshot, { isCut }] of this.#active)
      if (isCut && (slot === undefined || !snapshot.isComplete(slot))) return true;
    return false;
  }

  /** Fails the snapshots of backups, because keys are being deleted that they cannot write first. */
  abandonCuts(): void {
    for (const [snapshot, owner] of this.#active)
      if (owner.isCut) this.#fail(snapshot, owner, SNAPSHOT_ABORTED);
  }

  /** Fails all snapshots, because the dataset is being discarded. */
  abandon(): void {
    this.#each(() => {
      throw SNAPSHOT_ABORTED;
    });
  }

  /**
   * Call before changing a key. False means that it must not change yet; blocked clients are retried later.
   */
  prepare(key: Slice | Uint8Array, isBlocking = false): boolean {
    if (this.isEmpty) return true;
    const slot = this.parts.keys.slotOf(key);
    let mayChange = true;
    // Every write runs this loop, and iterating over the entries would allocate a pair for each.
    for (const snapshot of this.#active.keys()) {
      if (snapshot.isComplete(slot)) continue;
      const owner = this.#active.get(snapshot)!;
      try {
        if (isBlocking) snapshot.prepareSync(slot, key);
        else if (!snapshot.prepare(slot, key)) {
          mayChange = false;
          owner.onWriteWaiting?.();
        }
      } catch (error) {
        this.#fail(snapshot, owner, error);
      }
    }
    return mayChange;
  }

  #each(visit: (snapshot: Snapshot) => void): void {
    for (const [snapshot, owner] of this.#active) {
      try {
        visit(snapshot);
      } catch (error) {
        this.#fail(snapshot, owner, error);
      }
    }
  }

  #fail(snapshot: Snapshot, owner: SnapshotOwner, error: unknown): void {
    this.remove(snapshot);
    owner.onFailed(error);
  }

  #release(): void {
    this.#postponed.retryAll();
    // Deferred until after the snapshot's step, because serving blocked clients writes keys.
    soon(() => this.parts.frame.run(() => this.parts.blocking.retryPostponed()));
  }

  #updateGate(): void {
    this.parts.gates.set(NEEDS_SNAPSHOT, !this.isEmpty);
  }
}
