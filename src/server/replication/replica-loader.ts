// Replaces a replica's data with the RDB of a full sync. An empty replica loads a large RDB as it arrives,
// and a small one in one step, so that no client sees LOADING. A replica with data keeps it until the RDB is
// complete on disk and validated: a master that crashes mid-transfer, or sends data that this node cannot
// load, must not leave the replica empty.
import { parseControlRecord } from "../../migration/control-records.ts";
import { steadyMs } from "../../io/clock.ts";
import { randomHex } from "../../io/random.ts";
import type { ReplicaEffect, ReplicaEvent } from "../../replication/replica-events.ts";
import { Spool } from "../../io/disk.ts";
import { stagingDatabase } from "../../rdb/staging-databases.ts";
import {
  databaseRangeError,
  codecOf,
  isDatabase,
  type KeyspaceParts,
  KeyspaceSink,
} from "../../rdb/keyspace-sink.ts";
import { STAGING_STREAM_FIELD, CONTROL_RECORD_FIELD } from "../../rdb/writer.ts";
import { UnsupportedDataError } from "../../rdb/errors.ts";
import { RdbReader } from "../../rdb/reader.ts";
import { withSizeCheck } from "../../rdb/size-check.ts";
import { OUT_OF_MEMORY } from "../../resp/errors.ts";
import { NO_EPOCH, parseEpochRecord } from "../../log/position.ts";
import type { ReceivedBase } from "../persistence/aof/received-base.ts";
import { describeDataError, isDataError } from "../persistence/load-errors.ts";
import { StepPacer } from "../base/step-pacer.ts";
import { type LoadProgress, SteppedLoad, WORK_US } from "../persistence/stepped-load.ts";
import type { SyncedOffset } from "./synced-offset.ts";
import type { Backlog } from "../../replication/backlog.ts";
import type { Conditions } from "../base/conditions.ts";
import type { Stats } from "../base/stats.ts";
import type { NodeFunctions } from "../execution/scripting/functions.ts";
import type { NodeAof } from "../persistence/aof/aof.ts";
import type { NodeDatabases } from "../persistence/databases.ts";
import type { NodePersistence } from "../persistence/persistence.ts";
import type { Changes } from "../writes/changes.ts";
import type { ExecutionFrame } from "../writes/frame.ts";
import type { ReplicationMaster } from "./master.ts";
import type { ReplicationState } from "./state.ts";
import type { SplitSlots } from "../persistence/split-slots.ts";
import type { StoredCatalog } from "../persistence/stored-catalog.ts";

/** An RDB up to this size is loaded in one step of a few milliseconds. */
const MAX_BUFFERED_BYTES = 1_048_576;

export interface ReplicaLoaderParts {
  readonly aof: NodeAof;
  readonly backlog: Backlog;
  readonly changes: Changes;
  readonly conditions: Conditions;
  readonly databases: NodeDatabases;
  readonly frame: ExecutionFrame;
  readonly functions: NodeFunctions;
  readonly keyspace: KeyspaceParts;
  readonly master: ReplicationMaster;
  readonly persistence: NodePersistence;
  readonly splitSlots: SplitSlots;
  readonly state: ReplicationState;
  readonly stats: Stats;
  readonly storedCatalog: StoredCatalog;
}

export class ReplicaLoader {
  readonly #reader: RdbReader;
  /** Validates a spooled RDB as it arrives. */
  readonly #checker: RdbReader;
  /** Stores the RDB until it is complete; undefined if the RDB is loaded as it arrives. */
  #spool: Spool | undefined;
  /** The start of an RDB that may still turn out to be small. */
  #buffered: Uint8Array[] | undefined;
  #bufferedBytes = 0;
  /** When the old data was deleted; undefined while it is still in place. */
  #replacedAtMs: number | undefined;
  readonly #hadData: boolean;
  #isOver = false;
  /** slotmesh and Valkey state an older version of Redis. */
  #isFromRedis8 = false;
  #streamDatabase = 0;
  #epoch = NO_EPOCH;
  #loadedBytes = 0;
  #spooledBytes = 0;
  readonly #sink: KeyspaceSink;
  readonly #pacer: StepPacer;
  /** Undefined if the AOF is off. */
  readonly #aofBase: ReceivedBase | undefined;

  /** @param onEnded receives the result of the load */
  constructor(
    private readonly parts: ReplicaLoaderParts,
    private readonly transfer: Omit<ReplicaEffect & { type: "rdbStart" }, "type">,
    private readonly synced: Pick<SyncedOffset, "reset">,
    private readonly onEnded: (event: ReplicaEvent) => void,
  ) {
    const { aof, functions, keyspace, persistence, state, stats, storedCatalog } = parts;
    this.#hadData = keyspace.keys.databases.total() > 0 || state.epoch !== NO_EPOCH;
    if (!this.#hadData) state.historyStatus = "lost";
    this.#pacer = new StepPacer(stats, WORK_US);
    this.#aofBase = aof.receiveBase();
    const codec = codecOf(keyspace.rdb);
    this.#sink = new KeyspaceSink(keyspace, {
      aux: (name, value) => this.#onAuxField(name, value),
      library: (code) => functions.loadFromRdb(code),
      indexes: storedCatalog.createLoader(),
      mayParkKeys: true,
    });
    this.#reader = new RdbReader(this.#sink, codec);
    const checkOnly = new KeyspaceSink(keyspace, {
      aux: () => {},
      shouldKeep: () => false,
      library: (code) => functions.check(code),
      indexes: storedCatalog.checker,
    });
    this.#checker = new RdbReader(withSizeCheck(checkOnly, keyspace.memory.ceiling.heapBytes), codec);
    for (const reader of [this.#reader, this.#checker]) reader.expect(transfer.size ?? Infinity);
    if (this.#hadData) this.#attempt(() => (this.#spool = new Spool(persistence.directory)));
    else this.#buffered = [];
  }

  /** @param announcedBytes the size of the RDB, if the master sent it */
  progress(announcedBytes: number | undefined): LoadProgress {
    return {
      loadedBytes: this.#loadedBytes,
      totalBytes: this.#spooledBytes || announcedBytes,
      usedMemory: this.#sink.usedMemory,
      sinceMs: this.#replacedAtMs ?? 0,
    };
  }

  feed(bytes: Uint8Array): void {
    if (this.#isOver) return;
    const spool = this.#spool;
    this.#aofBase?.write(bytes);
    this.#attempt(() => {
      if (this.#buffered !== undefined) {
        this.#buffered.push(bytes);
        if ((this.#bufferedBytes += bytes.length) > MAX_BUFFERED_BYTES) this.#loadBuffered();
        return;
      }
      if (spool === undefined) return this.#feed(bytes);
      this.#checker.feed(bytes);
      spool.write(bytes);
      this.#spooledBytes += bytes.length;
    });
  }

  end(): void {
    if (this.#isOver) return;
    const spool = this.#spool;
    if (this.#buffered !== undefined) this.#attempt(() => this.#loadBuffered());
    if (this.#isOver) return;
    if (spool === undefined) return this.#finish();
    this.#attempt(() => this.#checker.finish());
    if (this.#isOver) return;
    this.#replace();
    const reader = {
      expect: (bytes: number) => this.#reader.expect(bytes),
      feed: (bytes: Uint8Array) => this.#feed(bytes),
      finish: () => this.#reader.finish(),
      abandon: () => this.#reader.abandon(),
    };
    this.#loadStep(new SteppedLoad([{ source: spool, reader }]));
  }

  abandon(): void {
    this.#fail("loadFailed", "the transfer was aborted");
  }

  #onAuxField(name: string, value: string): void {
    if (name === STAGING_STREAM_FIELD)
      this.#streamDatabase = stagingDatabase(value, this.#streamDatabase) ?? 0;
    if (name === "redis-ver") this.#isFromRedis8 = Number.parseInt(value, 10) >= 8;
    if (name === CONTROL_RECORD_FIELD) this.#onControlRecord(value);
    if (name !== "repl-stream-db") return;
    this.#streamDatabase = Number(value);
    if (!isDatabase(this.parts.keyspace, this.#streamDatabase))
      throw databaseRangeError(this.parts.keyspace, this.#streamDatabase);
  }

  #onControlRecord(text: string): void {
    this.#epoch = parseEpochRecord(text) ?? this.#epoch;
    const record = parseControlRecord(text);
    if (record?.type === "leaving") this.parts.state.exports.markLeaving(record.slots, record.target);
    if (record?.type === "stale") this.parts.state.exports.onStaleRecord(record.slots);
  }

  /** Deletes the old data. No key is served until the load has ended. */
  #replace(): void {
    const { conditions, databases, frame, master, state } = this.parts;
    this.#replacedAtMs = steadyMs();
    state.exports.reset();
    this.parts.splitSlots.reset();
    conditions.isLoadingSync.value = true;
    frame.run(() => databases.discard(true));
    state.forgetHistory(true);
    master.dropReplicas("this node is loading a full sync from its own master");
    state.changed.emit();
  }

  #loadBuffered(): void {
    const buffered = this.#buffered ?? [];
    this.#buffered = undefined;
    this.#replace();
    for (const bytes of buffered) this.#feed(bytes);
  }

  #feed(bytes: Uint8Array): void {
    this.#loadedBytes += bytes.length;
    this.#reader.feed(bytes);
  }

  #loadStep(load: SteppedLoad): void {
    if (this.#isOver) return;
    let isLoaded = false;
    this.#attempt(() => (isLoaded = load.step()));
    if (isLoaded) this.#finish();
    else this.#pacer.next(() => this.#loadStep(load));
  }

  #finish(): void {
    const { aof, backlog, changes, conditions, databases, keyspace, persistence, state } = this.parts;
    const { replId, offset } = this.transfer;
    this.#attempt(() => this.#reader.finish());
    if (this.#isOver) return;
    state.streamDatabase = this.#streamDatabase;
    state.epoch = this.#epoch;
    changes.sinceSave += keyspace.keys.databases.total(); // the keys are only in memory, so they count for `save`
    state.historyStatus = replId === undefined ? "lost" : "valid";
    state.restored = undefined;
    state.awaitsVectorWarning = this.#isFromRedis8;
    state.mayDifferFromStream = state.hasLocalWrites = changes.log.hasExcludedRecords = false;
    state.history.renew(replId ?? randomHex(20));
    backlog.restart(offset);
    if (this.#aofBase !== undefined) aof.adoptBase(this.#aofBase, this.#reader.version); // records the new position
    this.#end();
    conditions.isLoadingSync.value = false;
    this.synced.reset();
    databases.finishLoad();
    persistence.persistFullSync(!this.#hadData);
    this.onEnded({ type: "loaded" });
  }

  /** Fails the load if `run` throws because of invalid data, lack of memory or a disk error. */
  #attempt(run: () => void): void {
    try {
      run();
    } catch (error) {
      if (!isDataError(error)) throw error;
      if (error === OUT_OF_MEMORY) return this.#fail("tooLarge", describeDataError(error));
      this.#fail(error instanceof UnsupportedDataError ? "unsupported" : "loadFailed", error.message);
    }
  }

  #end(): void {
    this.#isOver = true;
    this.#reader.abandon();
    this.#checker.abandon();
    this.#aofBase?.discard();
    this.#spool?.close();
    this.#spool = undefined;
  }

  #fail(type: "loadFailed" | "unsupported" | "tooLarge", reason: string): void {
    if (this.#isOver) return;
    this.#end();
    const { conditions, databases, frame, state } = this.parts;
    conditions.isLoadingSync.value = false;
    if (this.#replacedAtMs !== undefined) {
      state.historyStatus = "lost";
      frame.run(() => databases.discard(false));
    }
    this.onEnded({ type, reason });
  }
}
