// Flushes, swaps and replaces whole databases, and notifies everything that depends on their keys: tracking,
// watching and blocked clients, running snapshots and the AOF.
import {
  DATABASE_COUNT,
  EVENT_DEL,
  EXPIRED_ALIVE,
  IMPORTING_DATABASE,
  EXPORTED_DATABASE,
} from "../../../assembly/abi.ts";
import type { Databases, ReloadRequest } from "../../commands/databases.ts";
import type { Keys } from "../../engine/keys.ts";
import type { NodeFunctions } from "../execution/scripting/functions.ts";
import type { Log } from "../../io/serving/log.ts";
import { Emitter } from "../base/emitter.ts";
import type { ExecutionFrame } from "../writes/frame.ts";
import type { NodeAof } from "./aof/aof.ts";
import type { NodePersistence } from "./persistence.ts";
import type { Snapshots } from "./snapshots.ts";
import type { NodeTransactions } from "../execution/transactions.ts";
import type { BlockedKeys } from "../pubsub/blocked-keys.ts";
import type { KeyTracking } from "../pubsub/tracking.ts";
import type { Memory } from "../../engine/memory.ts";
import { encodeRequest } from "../../resp/encode.ts";
import type { Changes } from "../writes/changes.ts";
import type { StoredCatalog } from "./stored-catalog.ts";

/** Keys per DEL record of a flushed slot. */
const KEYS_PER_RECORD = 1024;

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
  readonly snapshots: Snapshots;
  readonly storedCatalog: StoredCatalog;
  readonly tracking: KeyTracking;
  readonly transactions: NodeTransactions;
}

export class NodeDatabases implements Databases {
  /** Emitted before database 0 and the staging databases are flushed. */
  readonly flushingDatabaseZero = new Emitter();
  /** Emitted before database 0 is swapped or discarded. */
  readonly replacingDatabaseZero = new Emitter();

  constructor(private readonly parts: DatabasesParts) {}

  flush(database?: number): number {
    const { blocking, keys, persistence, snapshots, tracking, transactions } = this.parts;
    const includesDatabaseZero = database === undefined || database === 0;
    if (includesDatabaseZero) this.flushingDatabaseZero.emit();
    if (database === undefined) persistence.abandonSave();
    transactions.beforeFlush(database);
    snapshots.beforeFlush(database);
    // Propagate even if the database was empty: replicas may still have keys that expired here.
    const changes = Math.max(
      1,
      database === undefined ? keys.databases.flushAll() : keys.databases.flush(database),
    );
    if (includesDatabaseZero)
      for (const staging of [IMPORTING_DATABASE, EXPORTED_DATABASE]) keys.databases.flush(staging);
    tracking.onFlushed();
    blocking.onFlushed(database);
    if (database === undefined) persistence.saveFlushed(changes);
    return changes;
  }

  flushSlot(slot: number): void {
    for (let database = 0; database < DATABASE_COUNT; database++) this.#flushSlotIn(database, slot);
  }

  #flushSlotIn(database: number, slot: number): void {
    const { changes, keys, memory, snapshots } = this.parts;
    const count = keys.slots.countInSlot(slot, database);
    if (count === 0) return;
    memory.database = database;
    memory.slot = slot;
    const records: Uint8Array[] = [];
    if (changes.isLogged || !snapshots.isEmpty || memory.isEventEnabled(EVENT_DEL)) {
      const names: Uint8Array[] = [];
      keys.slots.keysInSlot(slot, count, (key) => names.push(memory.copy(key)));
      for (const key of names) snapshots.prepare(key, true);
      memory.withExpired(EXPIRED_ALIVE, () => {
        for (const key of names) if (keys.delete(key)) changes.notify(database, EVENT_DEL, key);
      });
      for (let at = 0; at < count && changes.isLogged; at += KEYS_PER_RECORD)
        records.push(encodeRequest(["DEL", ...names.slice(at, at + KEYS_PER_RECORD)]));
    } else keys.slots.flushSlot(slot); // nothing needs the key names
    changes.propagateEncoded(database, records);
    changes.changed(count - 1);
  }

  swap(a: number, b: number): void {
    const { blocking, keys, snapshots, transactions } = this.parts;
    if (a !== b && Math.min(a, b) === 0) this.replacingDatabaseZero.emit();
    transactions.beforeSwap(a, b);
    keys.databases.swap(a, b);
    snapshots.swapped(a, b);
    blocking.onSwapped(a, b);
  }

  /**
   * Deletes all keys, functions and search indexes without a log record. Aborts running snapshots, and leaves the AOF
   * unchanged until `finishLoad`.
   * @param isReplaced true if another dataset is loaded next
   */
  discard(isReplaced: boolean): void {
    const { aof, functions, keys, persistence, snapshots, tracking, transactions } = this.parts;
    this.replacingDatabaseZero.emit();
    aof.interrupt();
    persistence.abandon();
    snapshots.abandon();
    if (isReplaced) transactions.beforeReplace();
    else transactions.beforeFlush();
    keys.databases.flushAll();
    keys.databases.flush(IMPORTING_DATABASE);
    keys.databases.flush(EXPORTED_DATABASE);
    functions.clear();
    this.parts.storedCatalog.clear();
    tracking.onFlushed();
  }

  /** Declares the dataset complete after `discard`. */
  finishLoad(): void {
    this.parts.aof.resume();
  }

  reload({ flushFirst, overwriteKeys }: ReloadRequest): boolean {
    const { log, persistence } = this.parts;
    if (!persistence.validateFile(!flushFirst && !overwriteKeys)) return false;
    if (flushFirst) this.discard(true);
    persistence.reload(overwriteKeys);
    if (flushFirst) this.finishLoad();
    log.warn("DB reloaded by DEBUG RELOAD");
    return true;
  }

  /** DEBUG LOADAOF. Throws StartError. */
  reloadAof(): void {
    this.parts.aof.reload(() => this.parts.frame.run(() => this.discard(false)));
  }
}
