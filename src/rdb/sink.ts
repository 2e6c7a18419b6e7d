// The interfaces through which `RdbReader` passes on what it has parsed, and the functions that it needs for parsing.
import type { Checksum } from "./writer.ts";
import type { StoredIndex, UnsupportedSearchError } from "./indexes/stored-index.ts";

export interface RdbKey {
  readonly database: number;
  /** True if `database` is a staging database. Another server's file may use the same number for a regular one. */
  readonly isStaged?: true | undefined;
  /**
   * The key name. Like a string value, it is a view into the reader's buffer and must be copied to be
   * retained.
   */
  readonly key: Uint8Array;
  /** Expiry time in Unix milliseconds; undefined if the key does not expire. */
  readonly expireAtMs: number | undefined;
  readonly idleSeconds: number | undefined;
  readonly frequency: number | undefined;
}

/** Receives the parsed contents. Any method may throw an RdbError to reject the input. */
export interface RdbSink {
  aux(name: string, value: string): void;
  /** Receives a version that slotmesh does not know. Without this method, it is an UnsupportedDataError. */
  newerVersion?(version: number): void;
  /** Receives the source code of a function library. The sink owns the bytes. */
  library?(code: Uint8Array): void;
  /** Receives the definition or the tombstone of a search index, which slotmesh or RediSearch has saved. */
  index?(index: StoredIndex): void;
  /** Receives data of RediSearch that slotmesh cannot use. Without this method, the error is thrown. */
  unsupportedSearch?(error: UnsupportedSearchError): void;
  /**
   * Receives the RESIZEDB hint: the expected number of keys. A sink whose tables grow incrementally does not
   * need the hint.
   */
  resize?(database: number, keys: number, expires: number): void;
  string(key: RdbKey, value: Uint8Array): void;
  /**
   * Starts a string of `length` bytes that is too large to buffer. Without this method, the string is
   * buffered and passed to `string`.
   */
  text?(key: RdbKey, length: number): RdbValue;
  /** Like `text`, for a string that LZF has compressed to `packedLength` bytes. */
  packedText?(key: RdbKey, packedLength: number, length: number): RdbValue;
  /**
   * Optional fast path: lets the sink load keys directly from a chunk of input. The result is valid until the
   * next call.
   */
  piece?(bytes: Uint8Array): RdbPiece | undefined;
  /**
   * Starts a collection or an extended value.
   * @param type the RDB type byte (see assembly/rdb/format.ts)
   */
  collection(key: RdbKey, type: number): RdbValue;
  /**
   * Starts a value that slotmesh cannot store. Without this method, such a value is an UnsupportedDataError.
   * @param type the RDB type of the value, which can be any type if a module has attached metadata to the key
   * @param description such as "an array"
   */
  unsupported?(key: RdbKey, type: number, description: string): RdbValue;
  /**
   * Starts the fields that a module other than RediSearch stores outside the keyspace. Without this method, they
   * are an UnsupportedDataError, except for the few numbers that a module writes even if it was never used.
   */
  moduleAux?(typeName: string): RdbValue;
  /** Receives a range of slots that Valkey was importing. The keys of these slots follow like any others. */
  slotImport?(firstSlot: number, lastSlot: number): void;
  /** Called after the last key of a valid RDB. */
  end?(): void;
}

/** A chunk of input from which the sink loads keys directly. */
export interface RdbPiece {
  /**
   * Loads consecutive keys that need no special handling, starting at offset `from`. Returns the offset at
   * which loading stopped.
   */
  take(database: number, from: number, version: number): number;
  /** Updates the CRC-64 `start` with the first `length` bytes, without copying them again. */
  crc64(start: bigint, length: number): bigint;
}

/**
 * The consumer of a collection or large string that is being loaded incrementally. The reader does not keep
 * consumed bytes, so the consumer must copy whatever it needs. Methods throw RdbError.
 */
export interface RdbValue {
  /**
   * Consumes bytes from the start of the input, at most to the end of the value. Returns the number consumed.
   */
  feed(bytes: Uint8Array): number;
  /** Minimum number of bytes that the next `feed` needs to make progress; 0 once the value is complete. */
  readonly needed: number;
  /** Discards the incomplete value. */
  abandon(): void;
}

/**
 * The checksum and decompression functions that the reader uses, and the string length limit. The engine (the
 * WebAssembly module) provides them.
 */
export interface RdbCodec {
  /** Maximum string length in bytes. A longer declared length is rejected without waiting for the data. */
  readonly longestString: number;
  readonly crc64: Checksum;
  /** Returns the RDB_TYPE_ constant for a type byte, whose meaning depends on the version. */
  typeOfByte(byte: number, version: number): number;
  /** Returns true if an extended kind can load the values that have this module ID. */
  canLoadModule(id: bigint): boolean;
  /**
   * Decompresses LZF data. Returns undefined if the input is corrupt or does not expand to `length` bytes.
   */
  decompress(packed: Uint8Array, length: number): Uint8Array | undefined;
}
