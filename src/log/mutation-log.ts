// The mutation log: every change of the keyspace as a record, told to all who read it. The replication backlog is one of
// them; what only a stream to replicas holds (PING, offsets, a master's own bytes) is its affair, not a record's.
//
// A record is a RESP command that does again what was done: members that were really popped, moments at which keys expire.
import type { LongRequest } from "../resp/encode.ts";

/**
 * Whole requests in RESP, one behind another; bytes of the engine's die with the next call into it. Those of a
 * long one stay as they are, and may be kept without a copy.
 */
export type LogRecord = Uint8Array | LongRequest;

/** Readers that a script may choose between. */
export type Audience = "replicas" | "file";

export interface RecordReader {
  /** Undefined = it is always told. */
  readonly audience?: Audience;
  /** Whether it wants records now. */
  readonly wantsRecords: boolean;
  /** Whether it also wants what is published: it changes nothing, and has its moment only. */
  readonly wantsMessages?: boolean;
  /** Whether all requests of a record must have their keys in the same slot. */
  readonly bySlot: boolean;
  /** Whether it does anything with records of a slot; a reader without this does with all. */
  wantsSlot?(slot: number): boolean;
  /** All records up to `endUnit` take effect at once; the first is of this database. */
  beginUnit(database: number): void;
  /** @param slot of its first key; NO_SLOT (abi.ts) = it names none, and concerns all */
  append(database: number, slot: number, record: LogRecord): void;
  endUnit(): void;
}

export class MutationLog {
  /** Whether a reader wants records of one slot each. */
  bySlot = false;
  /** What is done is no news to its readers: they hold it already. */
  isMuted = false;
  /** Bytes of all records so far. */
  loggedBytes = 0;
  #all: readonly RecordReader[] = [];
  /** Those of them that are told now. */
  #readers: readonly RecordReader[] = [];
  #withheld: readonly Audience[] = [];
  /** Who has been told of a record of the unit at hand: a reader may begin to want them amid one. */
  #unit: Set<RecordReader> | undefined;

  add(reader: RecordReader): void {
    this.#all = [...this.#all, reader];
    this.#choose();
  }

  remove(reader: RecordReader): void {
    this.#all = this.#all.filter((other) => other !== reader);
    this.#choose();
  }

  get withheld(): readonly Audience[] {
    return this.#withheld;
  }

  /** Excludes these readers from the records that follow. */
  withhold(audiences: readonly Audience[]): void {
    if (audiences === this.#withheld) return;
    this.#withheld = audiences;
    this.#choose();
  }

  #choose(): void {
    this.#readers = this.#all.filter(
      ({ audience }) => audience === undefined || !this.#withheld.includes(audience),
    );
    this.bySlot = this.#readers.some(({ bySlot }) => bySlot);
  }

  /** Whether anybody wants records now. */
  get wanted(): boolean {
    if (this.isMuted) return false;
    for (const reader of this.#readers) if (reader.wantsRecords) return true;
    return false;
  }

  /** Whether anybody wants records of a slot now. */
  wantsSlot(slot: number): boolean {
    if (this.isMuted) return false;
    return this.#readers.some((reader) => reader.wantsRecords && reader.wantsSlot?.(slot) !== false);
  }

  /** Records up to `endUnit` take effect at once. */
  beginUnit(): void {
    this.#unit = new Set();
  }

  append(database: number, slot: number, record: LogRecord, isMessage = false): void {
    const unit = this.#unit;
    this.loggedBytes += lengthOf(record);
    for (const reader of this.#readers) {
      if (!reader.wantsRecords || (isMessage && !reader.wantsMessages)) continue;
      if (unit !== undefined && !unit.has(reader)) {
        unit.add(reader);
        reader.beginUnit(database);
      }
      reader.append(database, slot, record);
    }
  }

  endUnit(): void {
    for (const reader of this.#unit ?? []) reader.endUnit();
    this.#unit = undefined;
  }
}

function lengthOf(record: LogRecord): number {
  if (record instanceof Uint8Array) return record.length;
  const { head, blocks, tail } = record;
  return blocks.reduce((length, block) => length + block.length, head.length + tail.length);
}
