// Stages the keys of an atomic slot import. Clients, expiry and eviction do not touch the staging database.
// The keys become live once this node owns the slots.
//
//   empty -> open (the snapshot) -> apply (later changes) -> commit or discard
//
// Everything is logged, so replicas and the AOF have the keys before this node takes the slots. A large
// collection is built by commands that add a few elements each, which bounds every step, also on replicas.
import {
  IMPORTING_DATABASE,
  EXPORTED_DATABASE,
  EXPIRED_ALIVE,
  SLOT_COUNT,
} from "../../../../assembly/abi.ts";
import { RDB_VERSION } from "../../../../assembly/rdb/format.ts";
import { bitmapOf, type SlotBitmap } from "../../../base/slot-bitmap.ts";
import type { Client } from "../../../commands/client.ts";
import type { Config } from "../../../config/config.ts";
import { importingDatabase, inStage, liveDatabase } from "../../../engine/keyspace/staging.ts";
import { monotonicUs } from "../../../io/clock.ts";
import { formatControlRecord, parseControlRecord } from "../../../migration/control-records.ts";
import { RequestSink } from "../../../rdb/as-requests.ts";
import { codecOf, KeyspaceSink, databaseRangeError, isDatabase } from "../../../rdb/keyspace-sink.ts";
import { RdbReader } from "../../../rdb/reader.ts";
import type { RdbKey, RdbSink } from "../../../rdb/sink.ts";
import type { LongRequest } from "../../../resp/encode.ts";
import { OUT_OF_MEMORY } from "../../../resp/errors.ts";
import type { Cron } from "../../base/cron.ts";
import type { ClientConnection } from "../../connections/client.ts";
import type { Dispatcher } from "../../execution/dispatch.ts";
import { isDataError } from "../../persistence/load-errors.ts";
import type { BlockedKeys } from "../../pubsub/blocked-keys.ts";
import type { Eviction } from "../../writes/eviction.ts";
import type { ExecutionFrame } from "../../writes/frame.ts";
import type { ClusterAccess } from "../cluster-access.ts";
import type { ExportTracker } from "./export-tracker.ts";
import type { ImportInvalidations } from "./import-invalidations.ts";
import { ImportMemory, type ImportSize } from "./import-memory.ts";
import { SlotDeletions, type SlotDeletionsParts } from "./slot-deletions.ts";

/** Time limit of one `clearStep`. */
const CLEAR_BUDGET_US = 2000;

interface ImportStagingParts extends SlotDeletionsParts {
  readonly importInvalidations: ImportInvalidations;
  readonly blocking: BlockedKeys;
  readonly config: Config;
  readonly cron: Cron;
  readonly exportTracker: ExportTracker;
  readonly dispatcher: Pick<Dispatcher, "receive">;
  readonly eviction: Eviction;
  readonly frame: ExecutionFrame;
  readonly master: { readonly streamRdbVersion: number };
}

export class ImportStaging {
  cluster: ClusterAccess | undefined;
  readonly #deletions: SlotDeletions;
  readonly #memory: ImportMemory;

  constructor(private readonly parts: ImportStagingParts) {
    this.#memory = new ImportMemory(parts);
    this.#deletions = new SlotDeletions(parts, IMPORTING_DATABASE);
  }

  /** True while the snapshot of an import is arriving. */
  get isLoading(): boolean {
    return this.#memory.loading.size > 0;
  }

  /**
   * Deletes some leftover keys of another node's slots. A recent export or a failed import can leave
   * millions. Returns true if none remain.
   */
  clearStep(slots: readonly number[]): boolean {
    const { exportTracker, frame, keyspace, pauses } = this.parts;
    exportTracker.onSlotsLost(slots);
    const nonEmpty = slots.filter((slot) =>
      [IMPORTING_DATABASE, EXPORTED_DATABASE].some(
        (stage) => keyspace.keys.pinned.countMigrating(slot, stage) > 0,
      ),
    );
    if (nonEmpty.length === 0) return true;
    if (!pauses.allowsLocalDeletions) return false;
    const [slotBitmap, endUs] = [bitmapOf(nonEmpty), monotonicUs() + CLEAR_BUDGET_US];
    this.#deletions.add(nonEmpty);
    return frame.run(
      () => exportTracker.deletions.finish(slotBitmap, endUs) && this.#deletions.finish(slotBitmap, endUs),
    );
  }

  /**
   * Deletes all leftover keys of another node's slots. Unlike `clearStep`, it includes empty slots: a pending
   * deletion would remove the keys that arrive next.
   */
  clearNow(slots: readonly number[]): void {
    const { exportTracker, frame, snapshots } = this.parts;
    const slotBitmap = bitmapOf(slots);
    frame.run(() => {
      exportTracker.onSlotsLost(slots);
      exportTracker.deletions.finish(slotBitmap);
      this.#deletions.add(slots);
      this.#deletions.finish(slotBitmap);
      snapshots.emptied(slots);
    });
  }

  /**
   * Starts importing into empty slots.
   * @param stream runs commands in IMPORTING_DATABASE
   * @param onRest receives the bytes after the RDB, in a reused buffer. Without it, such bytes are an error.
   */
  open(stream: ClientConnection, onRest?: (bytes: Uint8Array) => void): ImportSnapshotLoader {
    const run = (database: number, request: Uint8Array): void => {
      stream.database = database;
      this.apply(stream, request);
      stream.database = IMPORTING_DATABASE;
      if (stream.isFinishing) throw OUT_OF_MEMORY;
    };
    return new ImportSnapshotLoader(this.parts, this.#memory, run, onRest);
  }

  /** Suspends expiry during `work`: the source decides when an imported key expires. */
  run<T>(work: () => T): T {
    return this.parts.keyspace.memory.withExpired(EXPIRED_ALIVE, work);
  }

  apply(stream: ClientConnection, requests: Uint8Array): void {
    this.run(() => this.parts.dispatcher.receive(stream, requests));
  }

  /** Makes the keys visible, once nodes.conf records the ownership. Throws OUT_OF_MEMORY (Slots.moveSlot). */
  commit(slots: readonly number[]): void {
    if (slots.length === 0) return;
    const { importInvalidations, blocking, changes, cron, frame, keyspace, snapshots } = this.parts;
    frame.run(() => {
      snapshots.moving(slots, IMPORTING_DATABASE, 0);
      for (const slot of slots) keyspace.keys.pinned.moveSlot(slot, IMPORTING_DATABASE, 0);
      importInvalidations.add(slots);
      blocking.onSlotsImported(bitmapOf(slots));
      cron.wake();
      changes.logControlRecord(formatControlRecord({ type: "arrived", slots }), slots[0]!);
    });
  }

  /** Applies a control record from the master or the AOF. */
  onControlRecord(client: Client, text: string): void {
    const record = parseControlRecord(text);
    switch (record?.type) {
      case undefined:
        return;
      case "database":
        client.database = inStage(record.database, liveDatabase(client.database));
        return;
      case "arrived":
        for (const slot of record.slots) this.cluster?.noteImport(slot, "complete");
        return this.commit(record.slots);
      case "claimed":
        return this.cluster?.noteClaim(record);
      case "leaving":
        return this.parts.exportTracker.markLeaving(record.slots, record.target);
      case "left":
        return this.parts.exportTracker.onLeftRecord(record.slots);
      case "stale":
        return this.parts.exportTracker.onStaleRecord(record.slots);
      case "staying":
        return this.parts.exportTracker.clearLeaving(record.slots);
      default:
        record satisfies never;
    }
  }

  /** Deletes the keys of an aborted import incrementally. */
  discard(slots: readonly number[]): void {
    this.#deletions.add(slots);
    this.parts.cron.wake();
  }

  /** Deletes a few discarded keys. Returns true if more remain. */
  step(): boolean {
    return this.#deletions.step();
  }

  finishDeletions(slotBitmap: SlotBitmap): void {
    this.#deletions.finish(slotBitmap);
  }

  /**
   * Call after startup or promotion: commits the staged slots that this node owns and discards the others.
   */
  recover(): void {
    const { keys } = this.parts.keyspace;
    this.parts.exportTracker.deletions.resume();
    if (keys.pinned.isStageEmpty(IMPORTING_DATABASE)) return;
    const owned: number[] = [];
    const unowned: number[] = [];
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      if (keys.pinned.countMigrating(slot, IMPORTING_DATABASE) === 0) continue;
      (this.cluster?.ownershipOf(slot) === "self" ? owned : unowned).push(slot);
    }
    this.commit(owned);
    this.discard(unowned);
  }

  cancelDeletions(): void {
    this.#deletions.cancel();
  }
}

/**
 * Loads the RDB of the imported slots from chunks of any size. While the log has no reader, the engine loads
 * nearly all keys by itself. Otherwise each key is propagated. A value that spans chunks is always buffered,
 * because a reader may attach meanwhile, unless it is a large collection.
 */
export class ImportSnapshotLoader {
  readonly #keyspace: KeyspaceSink;
  readonly #reader: RdbReader;
  /** The bytes after the RDB in the current chunk. */
  #rest: Uint8Array | undefined;
  #lastAddedKey: Uint8Array | undefined;
  readonly #size: ImportSize = { announcedBytes: 0, stagedBytes: 0, canEvict: undefined };

  constructor(
    private readonly parts: ImportStagingParts,
    private readonly importMemory: ImportMemory,
    run: (database: number, request: Uint8Array) => void,
    private readonly onRest: ((bytes: Uint8Array) => void) | undefined,
  ) {
    const { changes, master } = parts;
    const { keys, rdb } = parts.keyspace;
    this.#keyspace = new KeyspaceSink(parts.keyspace, { aux: () => {}, stage: IMPORTING_DATABASE });
    const stagingOf = ({ database }: RdbKey): number => {
      if (!isDatabase(parts.keyspace, database)) throw databaseRangeError(parts.keyspace, database);
      return importingDatabase(database);
    };
    const propagate = (keyInfo: RdbKey, request: Uint8Array | LongRequest): void => {
      if (changes.isLogged) changes.log.append(stagingOf(keyInfo), keys.slotOf(keyInfo.key), request);
    };
    const add = (keyInfo: RdbKey, request: Uint8Array): void => {
      this.#lastAddedKey = keyInfo.key;
      const clock = keys.clocks.clockFor(keyInfo);
      if (clock === undefined) run(stagingOf(keyInfo), request);
      else keys.clocks.withAccessClock(clock, () => run(stagingOf(keyInfo), request));
    };
    // Of the values that become a RESTORE, only streams can have a version that some replica cannot read.
    const convert = (keyInfo: RdbKey, version: number): Uint8Array | undefined =>
      version > RDB_VERSION && version > master.streamRdbVersion
        ? rdb.dumpFor(master.streamRdbVersion, stagingOf(keyInfo), keyInfo.key)
        : undefined;
    const requests = new RequestSink(this.#keyspace, rdb, propagate, add, () => changes.isLogged, convert);
    const saveRest = onRest && ((bytes: Uint8Array) => void (this.#rest = bytes));
    this.#reader = new RdbReader(this.#sink(requests), codecOf(rdb), true, saveRest);
    importMemory.loading.add(this.#size);
  }

  get done(): boolean {
    return this.#reader.done;
  }

  /**
   * True if the next bytes extend a large value that a running snapshot must write first. Poll it in each
   * event-loop iteration. Feeding anyway writes the value synchronously.
   */
  get mustWait(): boolean {
    return (
      this.#reader.isInsideValue &&
      this.#lastAddedKey !== undefined &&
      !this.parts.snapshots.prepare(this.#lastAddedKey)
    );
  }

  /** Throws RdbError or ReplyError. The caller must then abandon the loader and discard the keys. */
  feed(bytes: Uint8Array): void {
    const { changes, frame } = this.parts;
    let failure: Error | undefined;
    frame.run(() => {
      const before = this.#keyspace.keys;
      changes.flush();
      try {
        this.#load(bytes);
      } catch (error) {
        if (!isDataError(error)) throw error;
        failure = error;
      }
      changes.sinceSave += this.#keyspace.keys - before;
    });
    if (failure !== undefined) throw failure;
    const rest = this.#rest;
    this.#rest = undefined;
    if (rest !== undefined) this.onRest?.(rest);
  }

  #load(bytes: Uint8Array): void {
    const { keyspace } = this.parts;
    const { usedBytes } = keyspace.memory;
    this.#reader.feed(bytes);
    this.#size.stagedBytes += Math.max(0, keyspace.memory.usedBytes - usedBytes);
    // A full node accepts empty slots.
    const hasData = this.#reader.isInsideValue || keyspace.keys.pinned.countInStage(IMPORTING_DATABASE) > 0;
    if (hasData) this.importMemory.makeRoom(this.#size, this.done);
    if (!this.done) return;
    this.importMemory.loading.delete(this.#size);
    this.parts.cron.wake(); // search indexes wait for the end of the snapshot
  }

  abandon(): void {
    this.importMemory.loading.delete(this.#size);
    this.#reader.abandon();
  }

  #sink(requests: RequestSink): RdbSink {
    return {
      aux: (name, value) => {
        if (name === "used-mem") this.#size.announcedBytes = Number(value) || 0;
        else requests.aux(name, value);
      },
      string: (keyInfo, value) => requests.string(keyInfo, value),
      text: (keyInfo, length) => requests.text(keyInfo, length),
      collection: (keyInfo, type) => requests.collection(keyInfo, type),
      piece: (bytes) => (this.parts.changes.isLogged ? undefined : this.#keyspace.piece(bytes)),
    };
  }
}
