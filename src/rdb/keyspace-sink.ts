// Stores the contents of an RDB, from a file or from a full sync, in the keyspace. The keyspace is in the
// engine (the WebAssembly module). On the fast path, the engine loads keys directly from a chunk of input.
// All other keys are parsed by `RdbReader` and passed to this sink one at a time.
import { LARGEST_STRING } from "../../assembly/abi.ts";
import { RDB_TYPE_MODULE, RDB_TYPE_STRING } from "../../assembly/rdb/format.ts";
import type { IncomingValue } from "../engine/incoming.ts";
import type { Keys } from "../engine/keys.ts";
import type { Memory } from "../engine/memory.ts";
import type { Rdb } from "../engine/rdb.ts";
import type { RdbCodec, RdbKey, RdbPiece, RdbSink, RdbValue } from "./sink.ts";
import { OTHER_DATABASES_HINT, RdbError, refusedValue, UnsupportedDataError } from "./errors.ts";
import { ParkedKeys } from "./parked-keys.ts";
import type { StoredIndex } from "./indexes/stored-index.ts";
import { inStage, liveDatabase, type Stage } from "../engine/keyspace/staging.ts";

export interface KeyspaceParts {
  readonly memory: Memory;
  readonly keys: Keys;
  readonly rdb: Rdb;
  readonly loadedDatabases: number;
  /**
   * True if the server runs in cluster mode. Only selects the hint in the error message for an out-of-range
   * database. Default: false.
   */
  readonly clusterEnabled?: boolean;
  /** Called when the RDB turns out to contain a database other than 0, even if its keys are skipped. */
  onOtherDatabase?(): void;
  /** Receives each AUX field of every RDB that is loaded. */
  onAuxField?(name: string, value: string): void;
}

const NO_EXPIRY = {};

/**
 * Returns the engine functions that an RdbReader needs. The string limit is independent of
 * `proto-max-bulk-len`, so data that was saved under a higher setting still loads.
 */
export function codecOf(rdb: Rdb): RdbCodec {
  return {
    longestString: LARGEST_STRING,
    crc64: (crc, bytes) => rdb.crc64(crc, bytes),
    typeOfByte: (byte, version) => rdb.typeOfByte(byte, version),
    canLoadModule: (id) => rdb.canLoadModule(id),
    decompress: (packed, length) => rdb.decompress(packed, length),
  };
}

/** Returns true if the number is a valid database index on this server. */
export function isDatabase({ loadedDatabases }: KeyspaceParts, database: number): boolean {
  return Number.isInteger(database) && database >= 0 && database < loadedDatabases;
}

/** Receives the search indexes of one RDB. */
export interface IndexLoader {
  /** Throws RdbError. */
  add(index: StoredIndex): void;
  /** Called after the last key of a valid RDB. */
  commit(): void;
}

export interface KeyspaceSinkOptions {
  /** Receives each AUX field. */
  aux(name: string, value: string): void;
  /** Receives the source code of each function library. Default: libraries are skipped. */
  library?(code: Uint8Array): void;
  /** Default: search indexes are skipped. */
  readonly indexes?: IndexLoader | undefined;
  /** Returns false to skip a key; its value is still validated. Default: all keys are kept. */
  shouldKeep?(keyInfo: RdbKey): boolean;
  /** True if the sink may run in the middle of a command, where it must not compact memory. Default: false. */
  readonly isInsideCommands?: boolean;
  /** True if nothing else uses the keyspace until the RDB has ended (see parked-keys.ts). Default: false. */
  readonly mayParkKeys?: boolean;
  /** The stage that receives all keys. Default: the stages that the file specifies. */
  readonly stage?: Stage;
  /**
   * Enables the fast path even though `shouldKeep` is set. Normally `shouldKeep` disables the fast path,
   * because the engine stores keys without calling that function. By setting this time (Unix milliseconds),
   * the caller guarantees that `shouldKeep` would accept every key that does not expire before then.
   */
  readonly keepsFromMs?: number | undefined;
}

/**
 * Largest chunk for the fast path, in bytes. A larger chunk contains a large value, which is copied to the
 * engine incrementally instead.
 */
const MAX_CHUNK_BYTES = 262_144;

/** An RdbSink that stores keys in the keyspace. Throws RdbError and OUT_OF_MEMORY. */
export class KeyspaceSink implements RdbSink {
  /** Number of keys stored so far. */
  keys = 0;
  /** The `used-mem` AUX field: memory usage of the server that wrote the RDB, in bytes. 0 if absent. */
  usedMemory = 0;
  readonly #parked: ParkedKeys | undefined;
  #isInModuleValue = false;

  constructor(
    private readonly parts: KeyspaceParts,
    private readonly options: KeyspaceSinkOptions,
  ) {
    this.#parked = options.mayParkKeys === true ? new ParkedKeys(parts) : undefined;
  }

  aux(name: string, value: string): void {
    if (name === "used-mem") {
      this.usedMemory = Number(value) || 0;
      this.parts.memory.wasm.reserve(this.usedMemory);
    }
    this.parts.onAuxField?.(name, value);
    this.options.aux(name, value);
  }

  library(code: Uint8Array): void {
    this.options.library?.(code);
  }

  index(index: StoredIndex): void {
    this.options.indexes?.add(index);
  }

  piece(bytes: Uint8Array): RdbPiece | undefined {
    const { parts, options } = this;
    if (bytes.length > MAX_CHUNK_BYTES) this.#shrinkScratches();
    this.#makeRoom(bytes.length);
    const liveFromMs = options.shouldKeep === undefined ? 0 : options.keepsFromMs;
    if (liveFromMs === undefined || bytes.length > MAX_CHUNK_BYTES) return undefined;
    const { ptr, length } = parts.rdb.copyIn(bytes);
    return {
      take: (fileDatabase, from, version) => {
        if (!admitDatabase(parts, liveDatabase(fileDatabase))) return from;
        const database = this.#targetOf(fileDatabase);
        const rest = { ptr: ptr + from, length: length - from };
        const { taken, count } = parts.rdb.loadKeys(rest, database, liveFromMs, version);
        this.keys += count;
        return from + taken;
      },
      crc64: (start, end) => parts.rdb.crc64(start, parts.memory.bytes.subarray(ptr, ptr + end)),
    };
  }

  string(keyInfo: RdbKey, value: Uint8Array): void {
    if (!this.#shouldKeep(keyInfo)) return;
    if (value.length > MAX_CHUNK_BYTES) this.#makeRoom(value.length);
    storeString(this.parts, this.#withTargetDatabase(keyInfo), value);
    this.keys++;
  }

  text(keyInfo: RdbKey, length: number): RdbValue {
    return new LargeStringSink(
      this.parts,
      this.#withTargetDatabase(keyInfo),
      length,
      this.#shouldKeep(keyInfo),
      () => this.keys++,
    );
  }

  collection(keyInfo: RdbKey, type: number): RdbValue {
    const target = { ...this.#withTargetDatabase(keyInfo), key: keyInfo.key.slice() }; // the reader reuses its buffer
    this.#parked?.beginCollection(target);
    this.#isInModuleValue = type === RDB_TYPE_MODULE;
    return new CollectionSink(this.parts, target, type, this.#shouldKeep(keyInfo), () => {
      this.#parked?.endCollection();
      this.#isInModuleValue = false;
      this.keys++;
    });
  }

  end(): void {
    this.#shrinkScratches();
    this.#parked?.restore();
    this.options.indexes?.commit();
  }

  /** Shrinks the scratch spaces, one of which has the last chunk, unless a command may be using them. */
  #shrinkScratches(): void {
    if (this.options.mayParkKeys === true)
      for (const scratch of this.parts.memory.scratches) scratch.shrink();
  }

  /** A value that runs out of memory cannot be loaded again, so fragmented memory is compacted beforehand. */
  #makeRoom(inputBytes: number): void {
    if (this.options.isInsideCommands === true) return;
    const { ceiling } = this.parts.memory;
    ceiling.shrinkEncodings();
    if (inputBytes <= MAX_CHUNK_BYTES) return ceiling.keepWorkingRoom();
    this.#parked?.noteLargeElement(inputBytes);
    while (!ceiling.compactForInput(inputBytes, true) && this.#parked?.park(inputBytes) === true);
    if (this.#isInModuleValue) ceiling.compactForModuleValue(inputBytes);
  }

  #withTargetDatabase(keyInfo: RdbKey): RdbKey {
    const database = this.#targetOf(keyInfo.database);
    return database === keyInfo.database ? keyInfo : { ...keyInfo, database };
  }

  #targetOf(database: number): number {
    const { stage } = this.options;
    return stage === undefined ? database : inStage(stage, liveDatabase(database));
  }

  #shouldKeep(keyInfo: RdbKey): boolean {
    const database = keyInfo.isStaged === true ? liveDatabase(keyInfo.database) : keyInfo.database;
    if (!admitDatabase(this.parts, database)) throw databaseRangeError(this.parts, database);
    return this.options.shouldKeep?.(keyInfo) ?? true;
  }
}

/** Returns false if this server lacks the database. Otherwise reports the use of a database other than 0. */
function admitDatabase(parts: KeyspaceParts, database: number): boolean {
  if (database === 0) return true;
  if (!isDatabase(parts, database)) return false;
  parts.onOtherDatabase?.();
  return true;
}

/** Returns the error for a database index that this server does not have. */
export function databaseRangeError(
  { loadedDatabases, clusterEnabled }: KeyspaceParts,
  database: number,
): RdbError {
  const cause =
    clusterEnabled === true && loadedDatabases === 1 ? OTHER_DATABASES_HINT : "see the 'databases' directive";
  return new UnsupportedDataError(
    `database ${database} is out of range: this server has ${loadedDatabases} (${cause})`,
  );
}

/** Stores a string with its expiry time and its LRU or LFU data. */
function storeString(parts: KeyspaceParts, keyInfo: RdbKey, value: Uint8Array): void {
  const { memory, keys } = parts;
  const { database, key, expireAtMs } = keyInfo;
  memory.database = database;
  const options = expireAtMs === undefined ? NO_EXPIRY : { expireAtMs };
  const clock = keys.clocks.clockFor(keyInfo);
  const store = (): void => memory.withoutEvents(() => keys.setString(key, value, options));
  if (clock === undefined) store();
  else keys.clocks.withAccessClock(clock, store);
}

/** Stores a completely loaded value with its LRU or LFU data. */
function storeValue({ keys, memory }: KeyspaceParts, keyInfo: RdbKey, incoming: IncomingValue): void {
  const clock = keys.clocks.clockFor(keyInfo);
  const store = (): void => memory.withoutEvents(() => incoming.store(keyInfo.database));
  if (clock === undefined) store();
  else keys.clocks.withAccessClock(clock, store);
}

/** Loads a large string incrementally, copying each chunk directly to its final location. */
class LargeStringSink implements RdbValue {
  readonly #incoming: IncomingValue | undefined;
  #left: number;

  constructor(
    private readonly parts: KeyspaceParts,
    private readonly keyInfo: RdbKey,
    private readonly length: number,
    isKept: boolean,
    private readonly onStored: () => void,
  ) {
    this.#left = length;
    if (!isKept) return;
    // Allocate the slot table first: it cannot move, so after the string it would split the free memory.
    parts.memory.wasm.prepareDatabase(keyInfo.database);
    parts.memory.ceiling.compact(keyInfo.key.length + length + MAX_CHUNK_BYTES, true);
    this.#incoming = parts.rdb.incoming(keyInfo.key, RDB_TYPE_STRING, keyInfo.expireAtMs ?? 0, true, () => {
      throw new RdbError("a string value is corrupt");
    });
  }

  get needed(): number {
    return Math.min(this.#left, 1);
  }

  feed(bytes: Uint8Array): number {
    const piece = bytes.subarray(0, this.#left);
    this.#left -= piece.length;
    this.#incoming?.feedBytes(piece, this.length);
    if (this.#left === 0 && this.#incoming !== undefined) {
      storeValue(this.parts, this.keyInfo, this.#incoming);
      this.onStored();
    }
    return piece.length;
  }

  abandon(): void {
    this.#incoming?.abandon();
  }
}

/** Loads a collection with its expiry time and its LRU or LFU data. An empty collection is skipped. */
class CollectionSink implements RdbValue {
  readonly #incoming: IncomingValue;

  /** @param isKept false to validate the value without storing it */
  constructor(
    private readonly parts: KeyspaceParts,
    private readonly keyInfo: RdbKey,
    type: number,
    private readonly isKept: boolean,
    private readonly onStored: () => void,
  ) {
    this.#incoming = parts.rdb.incoming(keyInfo.key, type, keyInfo.expireAtMs ?? 0, isKept, (unsupported) => {
      throw refusedValue(keyInfo.key, unsupported);
    });
  }

  get needed(): number {
    return this.#incoming.needed;
  }

  feed(bytes: Uint8Array): number {
    const taken = this.#incoming.feed(bytes);
    if (this.#incoming.needed === 0) this.#end();
    return taken;
  }

  abandon(): void {
    this.#incoming.abandon();
  }

  #end(): void {
    if (!this.isKept || this.#incoming.isEmpty) return this.abandon();
    storeValue(this.parts, this.keyInfo, this.#incoming);
    this.onStored();
  }
}
