// One copy of the data for all replicas that ask for it in time. The snapshot behind it is serialised once, and what
// it gives is kept once: in memory for replicas that take a copy whose end is marked, as a file on disk for those that
// must be told its size first. Each replica reads it at its own pace.
//
// In memory no more is kept than a window of it. While that is full the snapshot stands still, for the slowest replica
// that still takes something; one that takes nothing is not waited for, and lags until the limit on the output of
// replicas closes it. The beginning is kept until the window is full for the first time: until then whoever comes may
// still share the copy, and is brought up to date by the log from the copy's cut on.
import { Spool } from "../../io/disk.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import { SharedBytes, type LogReader } from "../../log/shared-bytes.ts";
import { Snapshot, type SnapshotSource } from "../../rdb/snapshot.ts";
import { formatInSyncReplicas, type InSyncReplicas } from "../../replication/in-sync-replicas.ts";
import type { ReplicaLink } from "./replica-link.ts";
import type { ReplicationHost } from "./host.ts";

/** Bytes of a copy kept in memory, as long as every replica takes them. */
export const FULL_SYNC_WINDOW_BYTES = 16 << 20;
/** Bytes read from the file at a time. */
const CHUNK_BYTES = 65536;

const NO_BYTES = new Uint8Array(0);
const encoder = new TextEncoder();

/** One replica's share of a copy. */
export interface FullSyncReader {
  /** What comes next, as far as it is there; use or copy it before anything else is done to the copy. */
  peek(): Uint8Array;
  /** So much of that was taken. */
  advance(length: number): void;
  /** All of it was taken. */
  readonly isOver: boolean;
  /** Bytes kept in memory until this replica has taken them. */
  readonly lagBytes: number;
  /** Nothing can be sent before the copy is complete. */
  readonly isWaiting: boolean;
}

/** Which history the copy is part of, and what is in it. */
export interface FullSyncOrigin {
  readonly replId: string;
  readonly offset: number;
  /** The database the stream goes on in. */
  readonly database: number;
  /** Whom the stream had named last, with cluster-write-acks. */
  readonly inSyncReplicas: InSyncReplicas | undefined;
  readonly createdAtMs: number;
  /** 40 characters that will not occur in the copy. */
  readonly mark: string;
  readonly source: SnapshotSource;
}

export class FullSync {
  readonly snapshot: Snapshot;
  /** How many bytes it has, as far as it is produced. */
  readonly bytes = new SharedBytes();
  readonly #readers = new Map<ReplicaLink, EofMarkReader | SizePrefixedReader>();
  /** Keeps the beginning for those who come later. */
  #startPin: LogReader | undefined = this.bytes.open("door");
  #spool: Spool | undefined;
  /** How far the file has come. */
  #spooled: LogReader | undefined;

  constructor(
    private readonly host: Pick<
      ReplicationHost,
      "exportTracker" | "functions" | "rdb" | "memory" | "persistence"
    >,
    readonly origin: FullSyncOrigin,
  ) {
    const { rdb, memory } = host;
    const { replId, offset, database, inSyncReplicas, createdAtMs } = origin;
    const writer = new RdbWriter(
      (crc, bytes) => rdb.crc64(crc, bytes),
      (bytes) => this.bytes.write(bytes),
    );
    this.snapshot = new Snapshot(origin.source, writer, {
      createdAtMs,
      usedMemory: memory.usedBytes,
      aofBase: false,
      replication: { database, replId, offset },
      controlRecords: [
        ...host.exportTracker.controlRecords,
        ...(inSyncReplicas === undefined ? [] : [formatInSyncReplicas(inSyncReplicas)]),
      ],
      libraries: host.functions.serializedLibraries,
    });
  }

  get links(): readonly ReplicaLink[] {
    return [...this.#readers.keys()];
  }

  get isDone(): boolean {
    return this.snapshot.isDone;
  }

  /** Whether the beginning is still here. */
  get isJoinable(): boolean {
    return this.#startPin !== undefined;
  }

  /** Gives a replica a share. To be called while the copy is open. Throws what the disk refuses. */
  addReplica(link: ReplicaLink): FullSyncReader {
    const reader = link.supportsEof ? this.#openEofMarkReader() : this.#openSizePrefixedReader();
    this.#readers.set(link, reader);
    return reader;
  }

  /** A replica has all of it, or is gone. */
  leave(link: ReplicaLink): void {
    this.#readers.get(link)?.close();
    this.#readers.delete(link);
    if (this.#readers.size === 0) this.close();
  }

  /** Nobody wants it any more. */
  close(): void {
    if (this.#startPin !== undefined) this.bytes.close(this.#startPin);
    this.#startPin = undefined;
    this.#spool?.close();
    this.#spool = undefined;
  }

  /**
   * Goes on with the snapshot.
   * @param hasTime whether there is time
   * @param isUrgent others wait for a copy that cannot begin before this one ends: slow replicas are not waited for
   */
  produce(hasTime: () => boolean, isUrgent: boolean): void {
    if (this.isDone || !this.mayProduce(isUrgent)) return;
    this.snapshot.step(() => {
      this.spoolProduced();
      return hasTime() && this.mayProduce(isUrgent);
    });
    this.spoolProduced();
  }

  /** Whether there is room for more. */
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

  /** What was produced goes to the file, and leaves memory when it may. */
  spoolProduced(): void {
    if (this.#startPin !== undefined && this.bytes.end >= FULL_SYNC_WINDOW_BYTES) {
      this.bytes.close(this.#startPin);
      this.#startPin = undefined;
    }
    const { bytes } = this;
    if (this.#spool === undefined || this.#spooled === undefined) return;
    for (;;) {
      const run = bytes.peek(this.#spooled);
      if (run.length === 0) return;
      this.#spool.write(run);
      bytes.advance(this.#spooled, run.length);
    }
  }

  #openEofMarkReader(): EofMarkReader {
    const reader = this.bytes.open("copy", 0);
    if (reader === undefined) throw new Error("the start of the RDB transfer is no longer buffered");
    return new EofMarkReader(this, reader);
  }

  #openSizePrefixedReader(): SizePrefixedReader {
    if (this.#spool === undefined) {
      this.#spool = new Spool(this.host.persistence.directory); // first: what the disk refuses must not keep the copy in memory
      this.#spooled = this.bytes.open("file", 0);
      this.spoolProduced();
    }
    return new SizePrefixedReader(this, this.#spool);
  }
}

/** `$EOF:<mark>`, the copy, the mark. */
class EofMarkReader implements FullSyncReader {
  isOver = false;
  readonly isWaiting = false;
  /** The head, and later the mark, as far as it was not taken. */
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

/** `$<size>`, the copy. */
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
      this.fullSync.spoolProduced(); // FLUSHALL may have had the snapshot completed outside of `produce`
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
