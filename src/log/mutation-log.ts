// The mutation log propagates every keyspace change to its readers, such as the replication backlog and the
// AOF.
//
// Each change is passed as a *record*: a RESP command that reproduces the change deterministically. For
// example, the record of SPOP lists the members that were actually popped, and expiry times are absolute. A
// *unit* is a group of records that must be applied atomically, like MULTI … EXEC.
//
// Data that only replicas need (PING, offsets, the stream from a master) does not pass through this log. The
// replication backlog handles that data itself.
import { NO_SLOT } from "../../assembly/abi.ts";
import type { LongRequest } from "../resp/encode.ts";

/** The slot of a record that concerns no key at all, so that no slot migration carries it or fails for it. */
export const UNRELATED_SLOT = NO_SLOT + 1;

/** The bytes in [from, to). The owner reuses this object, whereas a view would be allocated for each record. */
export class ByteRange {
  bytes: Uint8Array = new Uint8Array(0);
  from = 0;
  to = 0;

  set(bytes: Uint8Array, from: number, to: number): this {
    this.bytes = bytes;
    this.from = from;
    this.to = to;
    return this;
  }

  view(): Uint8Array {
    return this.bytes.subarray(this.from, this.to);
  }
}

/**
 * One or more complete RESP commands. A Uint8Array or a ByteRange may be in the memory of the engine (the
 * WebAssembly module) or in a reused buffer, so a reader must copy it. A LongRequest is a command whose
 * large argument is stored in separate blocks. Those blocks are immutable and can be retained without
 * copying.
 */
export type LogRecord = Uint8Array | ByteRange | LongRequest;

/** The propagation targets that a script can select with `redis.set_repl`. */
export type PropagationTarget = "replicas" | "file";

export interface RecordReader {
  /** The propagation target that this reader represents. Undefined if a script cannot exclude this reader. */
  readonly audience?: PropagationTarget;
  /** True if the reader currently accepts records. */
  readonly wantsRecords: boolean;
  /** True if the reader also accepts Pub/Sub messages, which are transient and change no data. */
  readonly wantsMessages?: boolean;
  /** True if all commands in one record must have their keys in the same slot. */
  readonly bySlot: boolean;
  /** Called when a script excludes the reader. */
  onUnloggedWrite?(): void;
  /** Returns true if the reader uses the records of a slot. Default: all slots. */
  wantsSlot?(slot: number): boolean;
  /**
   * Starts a unit: the records up to `endUnit` are applied atomically. `database` is the database of the
   * first record.
   */
  beginUnit(database: number): void;
  /**
   * @param slot slot of the record's first key, or NO_SLOT (abi.ts) if the record has no key and concerns all
   * slots, or UNRELATED_SLOT
   */
  append(database: number, slot: number, record: LogRecord): void;
  endUnit(): void;
}

export class MutationLog {
  /** True if any reader needs each record to be limited to one slot. */
  bySlot = false;
  /** True while changes are not propagated because the readers already have them, as during an AOF replay. */
  isMuted = false;
  /** Total size of all records so far, in bytes. */
  loggedBytes = 0;
  /** Memory of the records that unfinished units have not appended yet. */
  pendingBytes = 0;
  /** True once a propagation target has been excluded, so that the AOF and the replicas may differ. */
  hasExcludedRecords = false;
  #all: readonly RecordReader[] = [];
  /** The readers that are not currently excluded. */
  #readers: readonly RecordReader[] = [];
  #excluded: readonly PropagationTarget[] = [];
  /**
   * The readers that have received a record of the current unit. A reader can start accepting records in the
   * middle of a unit.
   */
  #unit: RecordReader[] | undefined;

  add(reader: RecordReader): void {
    this.#all = [...this.#all, reader];
    this.#updateReaders();
  }

  remove(reader: RecordReader): void {
    this.#all = this.#all.filter((other) => other !== reader);
    this.#updateReaders();
  }

  get excluded(): readonly PropagationTarget[] {
    return this.#excluded;
  }

  /**
   * Excludes the readers of these propagation targets from the records that follow. Replaces any earlier
   * exclusion.
   */
  exclude(audiences: readonly PropagationTarget[]): void {
    if (audiences === this.#excluded) return;
    this.#excluded = audiences;
    if (audiences.length > 0) this.hasExcludedRecords = true;
    this.#updateReaders();
    for (const reader of this.#all) if (!this.#readers.includes(reader)) reader.onUnloggedWrite?.();
  }

  #updateReaders(): void {
    this.#readers = this.#all.filter(
      ({ audience }) => audience === undefined || !this.#excluded.includes(audience),
    );
    this.bySlot = this.#readers.some(({ bySlot }) => bySlot);
  }

  /** True if any reader currently accepts records. */
  get wanted(): boolean {
    if (this.isMuted) return false;
    for (const reader of this.#readers) if (reader.wantsRecords) return true;
    return false;
  }

  /** Returns true if any reader currently accepts records of this slot. */
  wantsSlot(slot: number): boolean {
    if (this.isMuted) return false;
    return this.#readers.some((reader) => reader.wantsRecords && reader.wantsSlot?.(slot) !== false);
  }

  /** Starts a unit: the records up to `endUnit` are applied atomically. */
  beginUnit(): void {
    this.#unit = [];
  }

  append(database: number, slot: number, record: LogRecord, isMessage = false): void {
    const unit = this.#unit;
    this.loggedBytes += lengthOf(record);
    for (const reader of this.#readers) {
      if (!reader.wantsRecords || (isMessage && !reader.wantsMessages)) continue;
      if (unit !== undefined && !unit.includes(reader)) {
        unit.push(reader);
        reader.beginUnit(database);
      }
      reader.append(database, slot, record);
    }
  }

  endUnit(): void {
    if (this.#unit !== undefined) for (const reader of this.#unit) reader.endUnit();
    this.#unit = undefined;
  }
}

function lengthOf(record: LogRecord): number {
  if (record instanceof ByteRange) return record.to - record.from;
  if (record instanceof Uint8Array) return record.length;
  const { head, blocks, tail } = record;
  return blocks.reduce((length, block) => length + block.length, head.length + tail.length);
}
