// Wraps the RDB functions of the engine (the WebAssembly module that contains the keyspace): checksums, LZF
// compression, and the serialization of values for DUMP, RESTORE and snapshots.
import {
  EXPIRED_ALIVE,
  STATE_SKIP_CHECKSUM,
  STATE_RESULT_NUMBER,
  LARGEST_STRING,
} from "../../assembly/abi.ts";
import { REFUSED_OUT_OF_MEMORY } from "../../assembly/status.ts";
import { RDB_VERSION_NEWEST } from "../../assembly/rdb/format.ts";
import { OUT_OF_MEMORY } from "../resp/errors.ts";
import type { Slice } from "../resp/reply.ts";
import { Additions } from "./additions.ts";
import { IncomingValue, type RefuseValue } from "./incoming.ts";
import type { LookupMode } from "./keyspace/lookup-mode.ts";
import { kindIndex } from "./keyspace/value-types.ts";
import type { Memory } from "./memory.ts";
import { Scratch } from "./scratch.ts";
import { SlotWriter } from "./slot-writer.ts";
import { SteppedDump } from "./stepped-dump.ts";
import { type Conversion, SteppedRestore } from "./stepped-restore.ts";

/** Bytes of a JavaScript buffer that are checksummed per engine call. */
const SCRATCH = 8192;
/** The low bits of a module ID are the version of the RDB form. */
export const MODULE_VERSION_MASK = 1023n;

export class Rdb {
  /** By name. INFO counts the values of each module type. */
  readonly #kindIndexes = new Map<string, number | undefined>();
  /**
   * Address of the buffer into which `crc64` copies its input. The buffer is allocated only once: an
   * allocation in `crc64` could grow linear memory, which would invalidate the caller's views of the data
   * being written.
   */
  readonly #scratch: number;
  readonly #keys: Scratch;
  readonly #pieces: Scratch;

  constructor(private readonly memory: Memory) {
    this.#keys = new Scratch(memory);
    this.#pieces = new Scratch(memory);
    this.#scratch = memory.alloc(SCRATCH);
  }

  /** Enables or disables string compression (`rdbcompression`). */
  set compression(isOn: boolean) {
    this.memory.wasm.setRdbCompression(isOn);
  }

  /** True if the checksums of DUMP payloads and RDB files are not verified. */
  get skipsChecksums(): boolean {
    return this.memory.getU32(STATE_SKIP_CHECKSUM) !== 0;
  }

  set skipsChecksums(skips: boolean) {
    this.memory.setU32(STATE_SKIP_CHECKSUM, skips ? 1 : 0);
  }

  /** Returns true if the footer of a DUMP payload may have this RDB version. */
  isReadable(version: number): boolean {
    return this.memory.wasm.rdbIsReadable(version) !== 0;
  }

  /** Returns the RDB_TYPE_ constant for a type byte in a file of the given version. */
  typeOfByte(byte: number, version: number): number {
    return this.memory.wasm.rdbTypeOfByte(byte, version);
  }

  /** Returns true if an extended kind can load the values that have this module ID. */
  canLoadModule(id: bigint): boolean {
    return this.memory.wasm.kindOfModule(id) >= 0;
  }

  /** Returns true if an extended kind loads the values that have this module ID, and writes an older version. */
  isNewerModuleForm(id: bigint): boolean {
    const { wasm } = this.memory;
    const index = wasm.kindOfModule(id);
    return index >= 0 && Number(id & MODULE_VERSION_MASK) > wasm.kindVersion(index);
  }

  /**
   * Counts the values of an extended kind in constant time. `existing` includes values that are being loaded or
   * freed. `created` changes whenever a value is created.
   */
  kindCounts(name: string): { readonly existing: number; readonly created: number } {
    const { wasm } = this.memory;
    if (!this.#kindIndexes.has(name)) this.#kindIndexes.set(name, kindIndex(this.memory, name));
    const index = this.#kindIndexes.get(name);
    if (index === undefined) return { existing: 0, created: 0 };
    return { existing: wasm.kindValueCount(index), created: wasm.kindCreatedCount(index) };
  }

  /** Returns the version for the footer of a DUMP payload that contains a value of this RDB type. */
  versionOfType(type: number): number {
    return this.memory.wasm.rdbVersionOfType(type);
  }

  /** Changes whenever XNACK releases an entry. */
  get nackCount(): number {
    return this.memory.wasm.nackCount();
  }

  /** Changes with each XADD … IDMP, XCFGSET and XIDMPRECORD that modifies a stream. */
  get idempotentWriteCount(): number {
    return this.memory.wasm.idempotentWriteCount();
  }

  /** The oldest RDB version that holds every detail of the streams in all databases. */
  get versionForStreams(): number {
    return this.memory.wasm.rdbVersionForStreams();
  }

  /** Updates the CRC-64 `start` with `bytes`, which may be in linear memory or in a JavaScript buffer. */
  crc64(start: bigint, bytes: Uint8Array): bigint {
    if (bytes.buffer === this.memory.bytes.buffer) {
      return BigInt.asUintN(64, this.memory.wasm.crc64(start, bytes.byteOffset, bytes.length));
    }
    let crc = start;
    for (let at = 0; at < bytes.length; at += SCRATCH) {
      const piece = bytes.subarray(at, at + SCRATCH);
      this.memory.bytes.set(piece, this.#scratch);
      crc = this.memory.wasm.crc64(crc, this.#scratch, piece.length);
    }
    return BigInt.asUintN(64, crc);
  }

  /**
   * Decompresses LZF data into a new buffer. Returns undefined if the data does not expand to `length` bytes.
   */
  decompress(packed: Uint8Array, length: number): Uint8Array | undefined {
    if (length > LARGEST_STRING) return undefined;
    const ptr = this.memory.alloc(Math.max(packed.length, 1));
    this.memory.bytes.set(packed, ptr);
    const outcome = this.memory.wasm.rdbExpand(ptr, packed.length, length);
    this.memory.free(ptr);
    if (outcome === REFUSED_OUT_OF_MEMORY) throw OUT_OF_MEMORY;
    return outcome < 0 ? undefined : this.memory.copy(this.memory.result());
  }

  /** Encodes bytes as an RDB string, compressed if that makes it smaller. Throws OUT_OF_MEMORY. */
  text(bytes: Uint8Array): Uint8Array {
    const { ptr, length } = this.copyIn(bytes);
    if (!this.memory.wasm.rdbText(ptr, length)) throw OUT_OF_MEMORY;
    return this.memory.copy(this.memory.result());
  }

  /** Copies a chunk of an RDB into linear memory for `loadKeys`. The slice is valid until the next call. */
  copyIn(bytes: Uint8Array): Slice {
    return this.#pieces.copyIn(bytes);
  }

  /**
   * Fast path of RDB loading. Loads consecutive keys from the start of the slice. Stops at the first RDB
   * record that it cannot load, such as a record that is not a key or is cut off by the end of the slice. The
   * caller must parse that record itself. Does not throw and triggers no keyspace notifications.
   * @param liveFromMs loading also stops at a key that expires before this time
   * @returns the number of bytes consumed and the number of keys loaded
   */
  loadKeys(
    { ptr, length }: Slice,
    database: number,
    liveFromMs: number,
    version: number,
  ): { taken: number; count: number } {
    const { memory } = this;
    memory.database = database;
    let taken = 0;
    memory.withoutEvents(() => (taken = memory.wasm.rdbLoadKeys(ptr, length, liveFromMs, version) >>> 0));
    return { taken, count: memory.getF64(STATE_RESULT_NUMBER) };
  }

  /** Starts serializing the keys of a slot in steps. Throws OUT_OF_MEMORY. */
  beginSlot(database: number, slot: number, version: number = RDB_VERSION_NEWEST): SlotWriter {
    return new SlotWriter(this.memory, this.#keys, database, slot, version);
  }

  /**
   * Returns the 20-byte digest of a key's value in the selected database; all zeros if the key does not
   * exist.
   */
  digestOf(key: Slice): Uint8Array {
    this.memory.wasm.digestKey(key.ptr, key.length);
    return this.memory.copy(this.memory.result());
  }

  /** Returns the 20-byte digest of all databases. */
  digest(): Uint8Array {
    this.memory.wasm.digestAll();
    return this.memory.copy(this.memory.result());
  }

  /**
   * Returns the DUMP payload of a key in the selected database, valid until the next engine call. Returns
   * undefined if the key does not exist.
   */
  dump(key: Slice, how: LookupMode): Slice | undefined {
    const found = this.memory.wasm.rdbDump(key.ptr, key.length, how);
    if (found < 0) throw OUT_OF_MEMORY;
    return found === 0 ? undefined : this.memory.result();
  }

  /** Like `dump`, for a server that reads RDB versions up to `version`. Returns a copy. */
  dumpFor(version: number, database: number, key: Uint8Array): Uint8Array | undefined {
    const { memory } = this;
    const { ptr, length } = this.#keys.copyIn(key);
    const selected = memory.database;
    memory.database = database;
    const found = memory.withExpired(EXPIRED_ALIVE, () => memory.wasm.rdbDumpFor(ptr, length, version));
    memory.database = selected;
    if (found < 0) throw OUT_OF_MEMORY;
    return found === 0 ? undefined : memory.copy(memory.result());
  }

  /**
   * Starts an incremental DUMP (see SteppedDump) of a key in the selected database. Returns undefined if the
   * key does not exist. Does not count a keyspace hit, update the key's access time or check its expiry: the
   * caller must do that. Throws OUT_OF_MEMORY.
   */
  beginDump(key: Slice, version: number = RDB_VERSION_NEWEST): SteppedDump | undefined {
    const found = this.memory.wasm.rdbDumpBegin(this.memory.slotOf(key), key.ptr, key.length, version);
    if (found < 0) throw OUT_OF_MEMORY;
    return found === 0 ? undefined : new SteppedDump(this.memory, this.memory.result().ptr);
  }

  /**
   * Starts an incremental RESTORE (see SteppedRestore). The value is invisible until it is stored. `key` and
   * `payload` must stay valid until the payload has been read.
   * @param expireAtMs 0 for no expiry
   */
  beginRestore(key: Slice, payload: Slice, expireAtMs: number, conversion?: Conversion): SteppedRestore {
    return new SteppedRestore(this.memory, key, payload, expireAtMs, conversion);
  }

  /**
   * Starts loading a value that arrives in chunks.
   * @param type RDB type byte (see assembly/rdb/format.ts)
   * @param isKept false to validate the value without building it
   */
  incoming(
    key: Uint8Array,
    type: number,
    expireAtMs: number,
    isKept: boolean,
    refuse: RefuseValue,
  ): IncomingValue {
    const incoming = new IncomingValue(this.memory, refuse);
    const ptr = this.memory.alloc(Math.max(key.length, 1));
    this.memory.bytes.set(key, ptr);
    try {
      incoming.open({ ptr, length: key.length }, type, expireAtMs, isKept);
    } finally {
      this.memory.free(ptr);
    }
    return incoming;
  }

  /** Starts converting a large collection into commands that add its elements to `key` (see Additions). */
  additions(
    key: Uint8Array,
    type: number,
    take: (request: Uint8Array) => void,
    refuse: () => never,
  ): Additions {
    return new Additions(this.memory, key, type, take, refuse);
  }
}
