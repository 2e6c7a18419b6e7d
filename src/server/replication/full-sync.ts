// One RDB transfer, shared by several replicas that each read at their own pace. The snapshot is serialized
// once: into memory for replicas that accept an EOF mark, and into a file for those that need the size first.
//
// Memory holds only a window of the RDB. While the window is full, the snapshot pauses for the slowest
// replica that still reads. A stuck replica lags until its output buffer limit closes it. Until the window
// first fills, the start of the RDB is kept, so a new replica can join and then catch up from the backlog.
import { Spool } from "../../io/disk.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import { SharedBytes, type LogReader } from "../../log/shared-bytes.ts";
import { Snapshot, type SnapshotSource } from "../../rdb/snapshot.ts";
import { formatEpochRecord, NO_EPOCH } from "../../log/position.ts";
import type { FullSyncReader, ReplicaLink } from "./replica-link.ts";
import type { Memory } from "../../engine/memory.ts";
import type { Rdb } from "../../engine/rdb.ts";
import type { NodeFunctions } from "../execution/scripting/functions.ts";
import type { ReplicationState } from "./state.ts";
import type { SplitSlots } from "../persistence/split-slots.ts";
import type { StoredCatalog } from "../persistence/stored-catalog.ts";

/** Bytes of the RDB kept in memory while every replica is reading. */
export const FULL_SYNC_WINDOW_BYTES = 16 << 20;
const CHUNK_BYTES = 65536;

const NO_BYTES = new Uint8Array(0);
const encoder = new TextEncoder();

/** The point in the replication history at which the snapshot was taken. */
export interface FullSyncOrigin {
  readonly replId: string;
  readonly offset: number;
  /** The database that is selected in the stream at that offset. */
  readonly database: number;
  /** The epoch of the position at that offset. */
  readonly epoch: number;
  readonly createdAtMs: number;
  /** The EOF mark: 40 random characters. */
  readonly mark: string;
  readonly rdbVersion: number;
  readonly source: SnapshotSource;
}

export interface FullSyncParts {
  readonly dataDirectory: { readonly path: string };
  readonly functions: NodeFunctions;
  readonly memory: Memory;
  readonly rdb: Rdb;
  readonly splitSlots: SplitSlots;
  readonly state: ReplicationState;
  readonly storedCatalog: StoredCatalog;
}

export class FullSync {
  readonly snapshot: Snapshot;
  readonly bytes = new SharedBytes();
  readonly #readers = new Map<ReplicaLink, EofMarkReader | SizePrefixedReader>();
  /** Keeps the start of the RDB in memory for replicas that join later. */
  #startPin: LogReader | undefined = this.bytes.open("start");
  #spool: Spool | undefined;
  /** The position up to which the RDB has been written to the spool file. */
  #spooled: LogReader | undefined;

  constructor(
    private readonly parts: FullSyncParts,
    readonly origin: FullSyncOrigin,
  ) {
    const { functions, memory, rdb, state, storedCatalog } = parts;
    const { replId, offset, database, epoch, createdAtMs } = origin;
    const writer = new RdbWriter(
      (crc, bytes) => rdb.crc64(crc, bytes),
      (bytes) => this.bytes.write(bytes),
      origin.rdbVersion,
    );
    this.snapshot = new Snapshot(origin.source, writer, {
      createdAtMs,
      usedMemory: memory.usedBytes,
      aofBase: false,
      replication: { database, replId, offset },
      controlRecords: [
        ...state.exports.controlRecords,
        ...parts.splitSlots.controlRecords,
        ...(epoch === NO_EPOCH ? [] : [formatEpochRecord(epoch)]),
      ],
      libraries: functions.serializedLibraries,
      indexes: storedCatalog.indexes,
    });
  }

  get links(): readonly ReplicaLink[] {
    return [...this.#readers.keys()];
  }

  get isDone(): boolean {
    return this.snapshot.isDone;
  }

  get isJoinable(): boolean {
    return this.#startPin !== undefined;
  }

  /** Requires `isJoinable`. Throws DiskError. */
  addReplica(link: ReplicaLink): FullSyncReader {
    const reader = link.supportsEof ? this.#openEofMarkReader() : this.#openSizePrefixedReader();
    this.#readers.set(link, reader);
    return reader;
  }

  leave(link: ReplicaLink): void {
    this.#readers.get(link)?.close();
    this.#readers.delete(link);
    if (this.#readers.size === 0) this.close();
  }

  close(): void {
    this.#releaseStart();
    this.#spool?.close();
    this.#spool = undefined;
  }

  /**
   * Serializes more of the snapshot.
   * @param isUrgent true to stop waiting for slow replicas, because other replicas wait for this sync to end
   */
  produce(hasTime: () => boolean, isUrgent: boolean): void {
    if (this.isDone || !this.mayProduce(isUrgent)) return;
    this.snapshot.step(() => {
      this.spoolProduced();
      return hasTime() && this.mayProduce(isUrgent);
    });
    this.spoolProduced();
  }

  /** Returns true if the window has room for more data. */
  mayProduce(isUrgent: boolean): boolean {
    if (this.snapshot.isWaitedFor) return true;
    let minLag = Infinity;
    let areAllSizePrefixed = true;
    for (const [link, reader] of this.#readers) {
      if (reader instanceof SizePrefixedReader) continue;
      areAllSizePrefixed = false;
      const isWaitedFor = !link.isStuck && !(isUrgent && link.isSlow);
      if (isWaitedFor && reader.lagBytes >= FULL_SYNC_WINDOW_BYTES) return false;
      minLag = Math.min(minLag, reader.lagBytes);
    }
    return areAllSizePrefixed || isUrgent || minLag < FULL_SYNC_WINDOW_BYTES;
  }

  /** Writes new data to the spool file, and releases the start of the RDB once the window has filled. */
  spoolProduced(): void {
    if (this.bytes.end >= FULL_SYNC_WINDOW_BYTES) this.#releaseStart();
    const { bytes } = this;
    if (this.#spool === undefined || this.#spooled === undefined) return;
    for (;;) {
      const run = bytes.peek(this.#spooled);
      if (run.length === 0) return;
      this.#spool.write(run);
      bytes.advance(this.#spooled, run.length);
    }
  }

  #releaseStart(): void {
    if (this.#startPin !== undefined) this.bytes.close(this.#startPin);
    this.#startPin = undefined;
  }

  #openEofMarkReader(): EofMarkReader {
    const reader = this.bytes.open("replica", 0);
    if (reader === undefined) throw new Error("the start of the RDB transfer is no longer buffered");
    return new EofMarkReader(this, reader);
  }

  #openSizePrefixedReader(): SizePrefixedReader {
    if (this.#spool === undefined) {
      // Before the reader: a disk error must not leave the RDB pinned in memory.
      this.#spool = new Spool(this.parts.dataDirectory.path);
      this.#spooled = this.bytes.open("file", 0);
      this.spoolProduced();
    }
    return new SizePrefixedReader(this, this.#spool);
  }
}

/** Sends `$EOF:<mark>`, the RDB and the mark. */
class EofMarkReader implements FullSyncReader {
  isOver = false;
  readonly isWaiting = false;
  /** The unsent part of the header or, at the end, of the mark. */
  #frame: Uint8Array;
  #hasEnded = false;

  constructor(
    private readonly fullSync: FullSync,
    private readonly reader: LogReader,
  ) {
    this.#frame = encoder.encode(`$EOF:${fullSync.origin.mark}\r\n`);
  }

  get lagBytes(): number {
    return this.fullSync.bytes.end - this.reader.position;
  }

  peek(): Uint8Array {
    if (this.#frame.length > 0 || this.#hasEnded) return this.#frame;
    const { bytes, isDone, origin } = this.fullSync;
    const run = bytes.peek(this.reader);
    if (run.length > 0 || !isDone) return run;
    this.#hasEnded = true;
    this.#frame = encoder.encode(origin.mark);
    return this.#frame;
  }

  advance(length: number): void {
    if (this.#frame.length === 0) return this.fullSync.bytes.advance(this.reader, length);
    this.#frame = this.#frame.subarray(length);
    this.isOver = this.#hasEnded && this.#frame.length === 0;
  }

  close(): void {
    this.fullSync.bytes.close(this.reader);
  }
}

/** Sends `$<size>` and the RDB. */
class SizePrefixedReader implements FullSyncReader {
  readonly lagBytes = 0;
  #head: Uint8Array | undefined;
  #readBytes = 0;

  constructor(
    private readonly fullSync: FullSync,
    private readonly spool: Spool,
  ) {}

  get isWaiting(): boolean {
    return !this.fullSync.isDone;
  }

  get isOver(): boolean {
    return this.#head?.length === 0 && this.#readBytes === this.fullSync.bytes.end;
  }

  peek(): Uint8Array {
    if (this.isWaiting) return NO_BYTES;
    if (this.#head === undefined) {
      this.fullSync.spoolProduced(); // FLUSHALL may have completed the snapshot outside of `produce`
      this.#head = encoder.encode(`$${this.fullSync.bytes.end}\r\n`);
    }
    return this.#head.length > 0 ? this.#head : this.spool.readAt(this.#readBytes, CHUNK_BYTES);
  }

  advance(length: number): void {
    if (this.#head !== undefined && this.#head.length > 0) this.#head = this.#head.subarray(length);
    else this.#readBytes += length;
  }

  close(): void {}
}
