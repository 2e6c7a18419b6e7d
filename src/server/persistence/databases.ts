// Flushes, swaps and replaces whole databases, and notifies everything that depends on their keys: tracking,
// watching and blocked clients, running snapshots and the AOF.
import {
  IMPORTING_DATABASE,
  EXPORTED_DATABASE,
  ALL_DATABASES,
  DATABASE_COUNT,
} from "../../../assembly/abi.ts";
import type { Databases, ReloadRequest } from "../../commands/databases.ts";
import type { Keys } from "../../engine/keys.ts";
import type { NodeFunctions } from "../execution/scripting/functions.ts";
import type { Log } from "../../io/serving/log.ts";
import { Emitter } from "../base/emitter.ts";
import type { ExecutionFrame } from "../writes/frame.ts";
import type { NodeAof } from "./aof/aof.ts";
import type { NodePersistence } from "./persistence.ts";
import type { SlotFlushes } from "./slot-flush/slot-flushes.ts";
import type { Snapshots } from "./snapshots.ts";
import type { NodeTransactions } from "../execution/transactions.ts";
import type { BlockedKeys } from "../pubsub/blocked-keys.ts";
import type { KeyTracking } from "../pubsub/tracking.ts";
import type { StoredCatalog } from "./stored-catalog.ts";
import type { Memory } from "../../engine/memory.ts";
import type { Changes } from "../writes/changes.ts";
import { UNRELATED_SLOT } from "../../log/mutation-log.ts";

interface DatabasesParts {
  readonly aof: NodeAof;
  readonly blocking: BlockedKeys;
  readonly changes: Changes;
  readonly memory: Memory;
  readonly functions: NodeFunctions;
  readonly keys: Keys;
  readonly persistence: NodePersistence;
  readonly log: Log;
  readonly frame: ExecutionFrame;
  readonly slotFlushes: SlotFlushes;
  readonly snapshots: Snapshots;
  readonly storedCatalog: StoredCatalog;
  readonly tracking: KeyTracking;
  readonly transactions: NodeTransactions;
}

export class NodeDatabases implements Databases {
  /** Emitted before a database is flushed. Undefined stands for all. Database 0 includes its staging databases. */
  readonly flushing = new Emitter<[database: number | undefined]>();
  /** Emitted before a database is swapped, or with undefined before all are discarded. */
  readonly replacing = new Emitter<[database: number | undefined]>();

  constructor(private readonly parts: DatabasesParts) {}

  flush(database?: number): number {
    const { blocking, keys, memory, persistence, snapshots, tracking, transactions } = this.parts;
    this.flushing.emit(database);
    if (database === undefined) persistence.abandonSave();
    transactions.beforeFlush(database);
    snapshots.beforeFlush(database);
    // Propagate even if the database was empty: replicas may still have keys that expired here.
    const changes = Math.max(
      1,
      database === undefined ? keys.databases.flushAll() : keys.databases.flush(database),
    );
    if (database === undefined) this.#flushStaging();
    else if (database === 0)
      for (const staging of [IMPORTING_DATABASE, EXPORTED_DATABASE]) keys.databases.flush(staging);
    else memory.slot = keys.pinned.slotOf(database) ?? memory.slot; // a record without a slot aborts every export
    tracking.onFlushed(database);
    blocking.onFlushed(database);
    if (database === undefined) persistence.saveFlushed(changes);
    return changes;
  }

  #flushStaging(): void {
    for (let staging = DATABASE_COUNT; staging < ALL_DATABASES; staging++)
      this.parts.keys.databases.flush(staging);
  }

  flushSlot(slot: number): void {
    const { changes, keys, slotFlushes } = this.parts;
    slotFlushes.flush(slot);
    const [pinned] = keys.pinned.in([slot]);
    if (pinned === undefined || !keys.pinned.hasContent(pinned)) return;
    changes.changed(this.flush(pinned) - 1);
    changes.propagate(pinned, ["FLUSHDB"]);
  }

  swap(a: number, b: number): void {
    const { blocking, keys, snapshots, transactions } = this.parts;
    if (a !== b) for (const database of [a, b]) this.replacing.emit(database);
    transactions.beforeSwap(a, b);
    keys.databases.swap(a, b);
    snapshots.swapped(a, b);
    blocking.onSwapped(a, b);
    if (keys.pinned.isOn) this.parts.memory.slot = UNRELATED_SLOT; // neither database is being exported
  }

  /**
   * Deletes all keys, functions and search indexes without a log record. Aborts running snapshots, and leaves the AOF
   * unchanged until `finishLoad`.
   * @param isReplaced true if another dataset is loaded next
   */
  discard(isReplaced: boolean): void {
    const { aof, functions, keys, persistence, snapshots, tracking, transactions } = this.parts;
    this.replacing.emit(undefined);
    aof.interrupt();
    persistence.abandon();
    snapshots.abandon();
    if (isReplaced) transactions.beforeReplace();
    else transactions.beforeFlush();
    keys.databases.flushAll();
    this.#flushStaging();
    functions.clear();
    this.parts.storedCatalog.clear();
    tracking.onFlushed();
  }

  /** Declares the dataset complete after `discard`. */
  finishLoad(): void {
    this.parts.aof.resume();
  }

  reload({ flushFirst, overwriteKeys }: ReloadRequest): boolean {
    const { aof, log, persistence } = this.parts;
    if (!persistence.validateFile(!flushFirst && !overwriteKeys)) return false;
    if (flushFirst) this.discard(true);
    else aof.interrupt(); // the added keys have no log records
    persistence.reload(overwriteKeys);
    this.finishLoad();
    log.warn("DB reloaded by DEBUG RELOAD");
    return true;
  }

  /** DEBUG LOADAOF. Throws StartError. */
  reloadAof(): void {
    this.parts.aof.reload(() => this.parts.frame.run(() => this.discard(false)));
  }
}
