// Puts a full copy in place of the data. A server that holds nothing loads while the copy comes in, once it is more than
// a moment's work: a small one is put in place in one go, and nobody finds the server loading. A server that holds
// data keeps it, and serves it where that is allowed, until the copy is complete on disk and known to be good: a master
// that dies half-way through a copy, or holds what we cannot, must not cost its replica all it had.
import { parseControlRecord } from "../../migration/control-records.ts";
import { Spool } from "../../io/disk.ts";
import { stagingDatabase } from "../../rdb/staging-databases.ts";
import { databaseRangeError, codecOf, isDatabase, KeyspaceSink } from "../../rdb/keyspace-sink.ts";
import { STAGING_STREAM_FIELD, CONTROL_RECORD_FIELD } from "../../rdb/writer.ts";
import { RdbReader } from "../../rdb/reader.ts";
import { type InSyncReplicas, parseInSyncReplicas } from "../../replication/in-sync-replicas.ts";
import type { ReceivedBase } from "../persistence/aof/received-base.ts";
import type { LoadProgress } from "../persistence/stepped-load.ts";
import { isDataError } from "../persistence/load-errors.ts";
import { StepPacer } from "../base/step-pacer.ts";
import { SteppedLoad, WORK_US } from "../persistence/stepped-load.ts";
import type { ReplicationHost } from "./host.ts";

/** A copy up to this size is loaded in one go, some milliseconds, bytes. */
const MAX_BUFFERED_BYTES = 1_048_576;

export interface LoadListener {
  /** Deletes the data that is being replaced; nothing can be served until `loaded` or `failed`. */
  replacing(): void;
  /**
   * @param database the one the stream goes on in
   * @param inSyncReplicas as the stream had named them last
   */
  loaded(database: number, inSyncReplicas: InSyncReplicas | undefined): void;
  /** @param hadReplaced what was loaded so far is to be deleted */
  failed(reason: string, hadReplaced: boolean): void;
}

export class ReplicaLoader {
  readonly #reader: RdbReader;
  /** Reads what is put aside as it comes, to find out whether it can be loaded. */
  readonly #checker: RdbReader;
  /** Where the copy waits until it is complete; undefined = it is loaded as it comes. */
  #spool: Spool | undefined;
  /** The beginning of a copy that may yet turn out to be small. */
  #buffered: Uint8Array[] | undefined;
  #bufferedBytes = 0;
  #hasReplaced = false;
  #isOver = false;
  #streamDatabase = 0;
  #inSyncReplicas: InSyncReplicas | undefined;
  #loadedBytes = 0;
  /** Bytes put aside. */
  #spooledBytes = 0;
  readonly #sink: KeyspaceSink;
  readonly #pacer: StepPacer;
  /** Undefined = the AOF is off. */
  readonly #aofBase: ReceivedBase | undefined;

  constructor(
    private readonly host: ReplicationHost,
    private readonly listener: LoadListener,
    hasData: boolean,
    /** Bytes of the copy; undefined = the master does not say. */
    size: number | undefined,
  ) {
    this.#pacer = new StepPacer(host.stats, WORK_US);
    this.#aofBase = host.aof.receiveBase();
    const codec = codecOf(host.rdb);
    this.#sink = new KeyspaceSink(host, {
      aux: (name, value) => this.#onAuxField(name, value),
      library: (code) => host.functions.loadFromRdb(code),
    });
    this.#reader = new RdbReader(this.#sink, codec);
    const checkOnly = new KeyspaceSink(host, {
      aux: () => {},
      shouldKeep: () => false,
      library: (code) => host.functions.check(code),
    });
    this.#checker = new RdbReader(checkOnly, codec);
    for (const reader of [this.#reader, this.#checker]) reader.expect(size ?? Infinity);
    if (hasData) this.#attempt(() => (this.#spool = new Spool(host.persistence.directory)));
    else this.#buffered = [];
  }

  /** How much of the copy is in memory; its size is known when it was put aside first. */
  get progress(): Omit<LoadProgress, "sinceMs"> {
    return {
      loadedBytes: this.#loadedBytes,
      totalBytes: this.#spooledBytes || undefined,
      usedMemory: this.#sink.usedMemory,
    };
  }

  feed(bytes: Uint8Array): void {
    if (this.#isOver) return;
    const spool = this.#spool;
    this.#aofBase?.write(bytes);
    this.#attempt(() => {
      if (this.#buffered !== undefined) return this.#buffer(this.#buffered, bytes);
      if (spool === undefined) return this.#feed(bytes);
      this.#checker.feed(bytes);
      spool.write(bytes);
      this.#spooledBytes += bytes.length;
    });
  }

  /** The copy is complete. */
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

  /** The copy will not be completed. */
  abandon(): void {
    this.#fail("the transfer was aborted");
  }

  #onAuxField(name: string, value: string): void {
    if (name === STAGING_STREAM_FIELD) this.#streamDatabase = stagingDatabase(value) ?? 0;
    if (name === CONTROL_RECORD_FIELD) this.#onControlRecord(value);
    if (name !== "repl-stream-db") return;
    this.#streamDatabase = Number(value);
    if (!isDatabase(this.host, this.#streamDatabase))
      throw databaseRangeError(this.host, this.#streamDatabase);
  }

  #onControlRecord(text: string): void {
    this.#inSyncReplicas ??= parseInSyncReplicas(text);
    const record = parseControlRecord(text);
    if (record?.type === "leaving") this.host.exportTracker.markLeaving(record.slots, record.target);
  }

  #replace(): void {
    this.#hasReplaced = true;
    this.host.exportTracker.reset();
    this.listener.replacing();
  }

  #buffer(buffered: Uint8Array[], bytes: Uint8Array): void {
    buffered.push(bytes);
    this.#bufferedBytes += bytes.length;
    if (this.#bufferedBytes > MAX_BUFFERED_BYTES) this.#loadBuffered();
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

  /** A step, then whatever else the event loop has to do. */
  #loadStep(load: SteppedLoad): void {
    if (this.#isOver) return;
    let isLoaded = false;
    this.#attempt(() => (isLoaded = load.step()));
    if (isLoaded) this.#finish();
    else this.#pacer.next(() => this.#loadStep(load));
  }

  #finish(): void {
    this.#attempt(() => this.#reader.finish());
    if (this.#isOver) return;
    if (this.#aofBase !== undefined) this.host.aof.adoptBase(this.#aofBase, this.#reader.version);
    this.#end();
    this.listener.loaded(this.#streamDatabase, this.#inSyncReplicas);
  }

  /** What the input, memory or the disk refuses ends the load. */
  #attempt(run: () => void): void {
    try {
      run();
    } catch (error) {
      if (!isDataError(error)) throw error;
      this.#fail(error.message);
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

  #fail(reason: string): void {
    if (this.#isOver) return;
    this.#end();
    this.listener.failed(reason, this.#hasReplaced);
  }
}
