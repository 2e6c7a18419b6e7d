// Writes the structure of an RDB file: the header, the database selectors, and the trailer with the checksum.
// The engine (the WebAssembly module that stores the keyspace) serializes the key-value entries, because only
// the engine knows how values are encoded.
import {
  RDB_AUX,
  RDB_ENCODED,
  RDB_ENCODED_INT16,
  RDB_ENCODED_INT32,
  RDB_ENCODED_INT8,
  RDB_EOF,
  RDB_FUNCTION2,
  RDB_LENGTH_32,
  RDB_LENGTH_64,
  RDB_RESIZEDB,
  RDB_SELECTDB,
  RDB_VERSION,
} from "../../assembly/rdb/format.ts";
import { encodeHeader } from "./header.ts";
import { formatIndexField, type StoredIndex } from "./indexes/stored-index.ts";
import { stagingName } from "./staging-databases.ts";
import { liveDatabase } from "../engine/keyspace/staging.ts";

/** The field `redis-ver`. From 8 on, a replica would take its master for Redis, which omits updates of vector sets. */
const WRITER_VERSION = "7.0.15";

/**
 * Name of an AUX field that follows SELECTDB 0. The field means that the next entries belong to the staging
 * database that it names. A staging database is an internal database for slot migration (see
 * staging-databases.ts).
 */
export const STAGING_FIELD = "slotmesh-database";
/**
 * Name of an AUX field that follows `repl-stream-db` 0. The field names the staging database that the
 * replication stream has selected. The selection lasts until the stream's next SELECT.
 */
export const STAGING_STREAM_FIELD = "slotmesh-stream-database";

/**
 * Name of an AUX field that contains a control record. A control record is slotmesh metadata, such as the
 * list of in-sync replicas or the slots that are being exported. A master normally sends these records in the
 * replication stream. A replica that starts from this RDB has missed the earlier stream, so the RDB includes
 * the records that are still in effect.
 */
export const CONTROL_RECORD_FIELD = "slotmesh-remark";

/** Name of the AUX field for `replication.ackText`. */
export const ACK_STATE_FIELD = "slotmesh-acks";

/** Updates the CRC-64 `crc` with `bytes`. Implemented by the engine. */
export type Checksum = (crc: bigint, bytes: Uint8Array) => bigint;

/** Metadata for the RDB header. */
export interface RdbOrigin {
  readonly createdAtMs: number;
  readonly usedMemory: number;
  /** True if the RDB is the base file of an AOF. */
  readonly aofBase: boolean;
  /** Replication ID and offset of the data, which allow a partial resync after a restart. */
  readonly replication?: {
    readonly database: number;
    readonly replId: string;
    readonly offset: number;
    /** In a shard with replicas, the text of log/aof-ack-state.ts for that offset. */
    readonly ackText?: string | undefined;
  };
  /**
   * Called after the last key. Returns a replication ID that overrides the header's, to prevent a partial
   * resync. As in redis-server, the last AUX field of a name counts.
   */
  readonly finalReplId?: () => string | undefined;
  /**
   * Fingerprint of outdated AOF files in the same directory, for example if the AOF was turned off before
   * this RDB was saved. If the AOF still has this fingerprint at startup, the server loads this RDB instead
   * of the AOF.
   */
  readonly newerThan?: string;
  readonly controlRecords?: readonly string[];
  /** Source code of the function libraries, each already encoded as an RDB string. */
  readonly libraries?: readonly Uint8Array[];
  /** The definitions and tombstones of the search indexes. */
  readonly indexes?: readonly StoredIndex[];
}

/** Name of the AUX field for `newerThan`. redis-server ignores unknown AUX fields. */
export const NEWER_THAN = "newer-than-aof";

const encoder = new TextEncoder();

export class RdbWriter {
  #crc = 0n;
  #database = -1;
  #finalReplId: RdbOrigin["finalReplId"];

  /**
   * @param checksum undefined to write the file without a checksum
   * @param write receives each chunk as a view that is valid only during the call
   * @param version an RDB version that can hold all entries
   */
  constructor(
    private readonly checksum: Checksum | undefined,
    private readonly write: (bytes: Uint8Array) => void,
    readonly version: number = RDB_VERSION,
  ) {}

  head(origin: RdbOrigin): void {
    this.#put(encodeHeader(this.version));
    this.#aux("redis-ver", WRITER_VERSION);
    this.#aux("redis-bits", 64);
    this.#aux("ctime", Math.floor(origin.createdAtMs / 1000));
    this.#aux("used-mem", origin.usedMemory);
    if (origin.replication !== undefined) {
      const staging = stagingName(origin.replication.database);
      this.#aux("repl-stream-db", liveDatabase(origin.replication.database));
      if (staging !== undefined) this.#aux(STAGING_STREAM_FIELD, staging);
      if (origin.replication.ackText) this.#aux(ACK_STATE_FIELD, origin.replication.ackText);
      this.#aux("repl-id", origin.replication.replId);
      this.#aux("repl-offset", origin.replication.offset);
      this.#finalReplId = origin.finalReplId;
    }
    this.#aux("aof-base", origin.aofBase ? 1 : 0);
    if (origin.newerThan !== undefined) this.#aux(NEWER_THAN, origin.newerThan);
    for (const record of origin.controlRecords ?? []) this.#aux(CONTROL_RECORD_FIELD, record);
    for (const index of origin.indexes ?? []) this.#aux(...formatIndexField(index));
    for (const library of origin.libraries ?? []) {
      this.#put(Uint8Array.of(RDB_FUNCTION2));
      this.#put(library);
    }
  }

  /**
   * Writes entries of one database that the engine has serialized.
   * @param sizes number of keys and of keys with an expiry, written as the RESIZEDB hint
   */
  entries(database: number, sizes: { keys: number; expires: number }, bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    if (database !== this.#database) {
      this.#database = database;
      const staging = stagingName(database);
      this.#put(
        Uint8Array.of(RDB_SELECTDB, ...rdbLength(staging === undefined ? database : liveDatabase(database))),
      );
      this.#put(Uint8Array.of(RDB_RESIZEDB, ...rdbLength(sizes.keys), ...rdbLength(sizes.expires)));
      if (staging !== undefined) this.#aux(STAGING_FIELD, staging);
    }
    this.#put(bytes);
  }

  end(): void {
    const replId = this.#finalReplId?.();
    if (replId !== undefined) this.#aux("repl-id", replId);
    this.#put(Uint8Array.of(RDB_EOF));
    const tail = new Uint8Array(8);
    new DataView(tail.buffer).setBigUint64(0, this.#crc, true);
    this.write(tail);
  }

  #aux(name: string, value: string | number): void {
    this.#put(Uint8Array.from([RDB_AUX, ...rdbString(name), ...rdbString(value)]));
  }

  #put(bytes: Uint8Array): void {
    if (this.checksum !== undefined) this.#crc = this.checksum(this.#crc, bytes);
    this.write(bytes);
  }
}

/** Encodes a length in the shortest RDB length encoding. */
export function rdbLength(value: number): number[] {
  if (value < 64) return [value];
  if (value < 16384) return [0x40 | (value >> 8), value & 255];
  const wide = value > 0xffffffff;
  const bytes = new Uint8Array(wide ? 8 : 4);
  const view = new DataView(bytes.buffer);
  if (wide) view.setBigUint64(0, BigInt(value));
  else view.setUint32(0, value);
  return [wide ? RDB_LENGTH_64 : RDB_LENGTH_32, ...bytes];
}

function rdbString(value: string | number): number[] {
  if (typeof value === "number") {
    const integer = rdbInteger(value);
    if (integer !== undefined) return integer;
  }
  const bytes = encoder.encode(String(value));
  return [...rdbLength(bytes.length), ...bytes];
}

function rdbInteger(value: number): number[] | undefined {
  const encoded = (encoding: number, size: number): number[] => {
    const bytes = new Uint8Array(4);
    new DataView(bytes.buffer).setInt32(0, value, true);
    return [(RDB_ENCODED << 6) | encoding, ...bytes.subarray(0, size)];
  };
  if (value >= -128 && value <= 127) return encoded(RDB_ENCODED_INT8, 1);
  if (value >= -32768 && value <= 32767) return encoded(RDB_ENCODED_INT16, 2);
  if (value >= -2147483648 && value <= 2147483647) return encoded(RDB_ENCODED_INT32, 4);
  return undefined;
}
