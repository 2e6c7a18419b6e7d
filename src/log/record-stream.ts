// Serializes the records of the mutation log (RESP write commands, see mutation-log.ts) into one command
// stream, for replicas or for the AOF. Inserts SELECT when the database changes, and wraps records that must
// be applied atomically in MULTI and EXEC.
//
// A staging database is an internal database for the keys of migrating slots (see rdb/staging-databases.ts).
// The stream selects its live database, and then sends a control record such as `ECHO slotmesh:arriving`. The
// control record applies until the next SELECT. It has no effect on redis-server.
import { joinBytes } from "../base/copies.ts";
import { liveDatabase } from "../engine/keyspace/staging.ts";
import { stagingName } from "../rdb/staging-databases.ts";
import { encodeRequest, type Part } from "../resp/encode.ts";
import { ByteRange, type LogRecord, type RecordReader } from "./mutation-log.ts";
import { SharedBytes } from "./shared-bytes.ts";
import { BLOCK_SIZE } from "./spare-blocks.ts";

/** Prefix of all control records: the ECHO commands that carry slotmesh metadata in the stream. */
export const CONTROL_RECORD_PREFIX = "slotmesh:";

export const MULTI = encodeRequest(["MULTI"]);
export const EXEC = encodeRequest(["EXEC"]);

/** Encodes the commands that select a database. */
export function encodeSelect(database: number): Uint8Array {
  const staging = stagingName(database);
  if (staging === undefined) return encodeRequest(["SELECT", database]);
  return joinBytes([
    encodeRequest(["SELECT", liveDatabase(database)]),
    encodeRequest(["ECHO", `${CONTROL_RECORD_PREFIX}${staging}`]),
  ]);
}

export function writeRecord(buffer: SharedBytes, record: LogRecord): void {
  if (record instanceof ByteRange) return buffer.write(record.bytes, record.from, record.to);
  if (record instanceof Uint8Array) return buffer.write(record);
  buffer.write(record.head);
  // Adopting wastes the rest of the buffer's current block, which a few bytes are not worth.
  if (record.blocks.reduce((sum, { length }) => sum + length, 0) >= BLOCK_SIZE) buffer.adopt(record.blocks);
  else for (const block of record.blocks) buffer.write(block);
  buffer.write(record.tail);
}

export abstract class RecordStream extends SharedBytes implements RecordReader {
  readonly bySlot = false;
  abstract readonly wantsRecords: boolean;
  #selected = -1;

  beginUnit(database: number): void {
    this.#select(database);
    this.write(MULTI);
  }

  append(database: number, _slot: number, record: LogRecord): void {
    this.#select(database);
    writeRecord(this, record);
  }

  endUnit(): void {
    this.write(EXEC);
  }

  /** Appends a command that does not depend on the selected database. */
  appendBare(parts: readonly Part[]): void {
    this.write(encodeRequest(parts));
  }

  /** Forces a SELECT before the next record. Needed when a new reader starts at the current offset. */
  forgetDatabase(): void {
    this.#selected = -1;
  }

  override restart(offset: number): void {
    super.restart(offset);
    this.#selected = -1;
  }

  #select(database: number): void {
    if (database === this.#selected) return;
    this.#selected = database;
    this.write(encodeSelect(database));
  }
}
