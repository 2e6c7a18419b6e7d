// Incremental RDB parser that accepts input in chunks of any size, and passes the contents to a sink
// (`RdbSink`). A record is one opcode or key with its data. If a record is incomplete, the reader notes how
// many bytes are missing, buffers input until they have arrived, and parses the record again from its start.
// Collections and large strings are the exception: their bytes are streamed to the sink as they arrive.
import { SLOT_COUNT, DATABASE_COUNT, IMPORTING_DATABASE, EXPORTED_DATABASE } from "../../assembly/abi.ts";
import {
  RDB_AUX,
  RDB_ENCODED,
  RDB_ENCODED_INT16,
  RDB_ENCODED_INT32,
  RDB_ENCODED_INT8,
  RDB_ENCODED_LZF,
  RDB_EOF,
  RDB_EXPIRE_MS,
  RDB_EXPIRE_SECONDS,
  RDB_FREQ,
  RDB_FUNCTION2,
  RDB_FUNCTION_PRE_GA,
  RDB_HASH_TEMPLATE,
  RDB_IDLE,
  RDB_KEY_METADATA,
  RDB_LENGTH_14,
  RDB_LENGTH_32,
  RDB_LENGTH_6,
  RDB_LENGTH_64,
  RDB_MODULE_AUX,
  RDB_MODULE_DOUBLE,
  RDB_MODULE_END,
  RDB_MODULE_FLOAT,
  RDB_MODULE_TEXT,
  RDB_RESIZEDB,
  RDB_SELECTDB,
  RDB_SLOT_IMPORT,
  RDB_SLOT_INFO,
  RDB_TYPE_HASH,
  RDB_TYPE_MODULE,
  RDB_TYPE_MODULE_PRE_GA,
  RDB_TYPE_STRING,
  RDB_VERSION_TEMPLATES,
} from "../../assembly/rdb/format.ts";
import { COLLECTIONS } from "./collection-types.ts";
import { RdbError, SkippableDataError, UnsupportedDataError, unsupportedText } from "./errors.ts";
import { DRAGONFLY_JSON, foreignTypeName } from "./foreign-formats.ts";
import { HashTemplates, isTemplateType } from "./hash-templates.ts";
import { knownVersion, parseHeader, RDB_HEADER_BYTES } from "./header.ts";
import { searchDataParser } from "./indexes/redisearch.ts";
import { parseIndexField } from "./indexes/stored-index.ts";
import type { RdbCodec, RdbKey, RdbPiece, RdbSink, RdbValue } from "./sink.ts";
import { skipUnusedModule } from "./skipped-values.ts";
import {
  describeUnsupported,
  isExtendedValue,
  isUnsupportedType,
  MODULE_ID_BYTES,
  moduleIdOf,
  moduleTypeName,
  moduleVersionOf,
  unknownTypeName,
  unsupportedName,
} from "./unsupported.ts";
import { stagingDatabase } from "./staging-databases.ts";
import { ValueParser } from "./value-parser.ts";
import { STAGING_FIELD } from "./writer.ts";

const MISSING = Symbol("incomplete record");
const UNEXPECTED_EOF = "unexpected end of file";
const SCAN_HINT =
  "To copy the other keys from the running server, use slotmesh import --method scan --skip-unsupported";
/** Value types count up from 0, and opcodes down from 255. */
const FIRST_OPCODE = 200;
/** The first byte of a compressed string. */
const LZF_STRING = (RDB_ENCODED << 6) | RDB_ENCODED_LZF;
/** Size of the ID of a class of key metadata. */
const METADATA_CLASS_BYTES = 4;
/** Strings up to this many bytes are buffered completely. Longer strings are streamed to the sink. */
const MAX_BUFFERED_STRING_BYTES = 262_144;
/**
 * Extra buffer capacity, in bytes, for the chunk that completes a large record. A buffer larger than this is
 * not kept for reuse.
 */
const BUFFER_SLACK_BYTES = 1 << 20;
/** The buffer for a large record grows to at most this multiple of the bytes received so far. */
const MAX_GROWTH_FACTOR = 16;
const NOTHING = new Uint8Array(0);
const encoder = new TextEncoder();
const decoder = new TextDecoder();

export class RdbReader {
  /** The `knownVersion` of the header; 0 until the header has been read. */
  version = 0;
  /** True once the EOF opcode and the checksum have been read. */
  done = false;
  #bytes: Uint8Array = NOTHING;
  #view: DataView = new DataView(new ArrayBuffer(0));
  #at = 0;
  /** Buffer with the start of an incomplete record, and the number of bytes in it. */
  #kept: Uint8Array = NOTHING;
  #keptLength = 0;
  #needed = RDB_HEADER_BYTES;
  /** Total size of the input in bytes; Infinity if unknown. */
  #inputBytes = Infinity;
  /** Number of input bytes that precede `#bytes`. */
  #consumedBytes = 0;
  #crc = 0n;
  #isNewer = false;
  #database = 0;
  #isStaged: true | undefined;
  #expireAtMs: number | undefined;
  #idleSeconds: number | undefined;
  #frequency: number | undefined;
  /** The value that is being loaded incrementally, if any. */
  #value: RdbValue | undefined;
  #templates: HashTemplates | undefined;

  constructor(
    private readonly sink: RdbSink,
    private readonly codec: RdbCodec,
    /** True to verify the checksum at the end of the input. */
    private readonly verifiesChecksum = true,
    /**
     * Receives the bytes after the end of the RDB, as a temporary view. If undefined, such bytes are an
     * error.
     */
    private readonly takeRest?: (bytes: Uint8Array) => void,
  ) {}

  /**
   * Sets the total input size. A record that claims to extend past it is rejected without waiting or
   * allocating.
   */
  expect(bytes: number): void {
    this.#inputBytes = bytes;
  }

  /** Parses the next chunk and passes complete records to the sink. Throws RdbError. */
  feed(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    if (this.done) return this.#emitRest(bytes);
    if (this.#keptLength + bytes.length < this.#needed) return this.#keep(bytes);
    this.#join(bytes);
    const piece = this.sink.piece?.(this.#bytes);
    let recordAt = 0;
    try {
      while (!this.done && this.#at < this.#bytes.length) {
        if (piece !== undefined && this.#isBetweenKeys && (this.#isStaged || this.#database < DATABASE_COUNT))
          recordAt = this.#at = piece.take(this.#database, this.#at, this.version);
        if (this.#at === this.#bytes.length) break;
        this.#record();
        recordAt = this.#at;
      }
    } catch (error) {
      if (error !== MISSING) throw error;
      this.#checkEnd(this.#needed);
    }
    if (!this.done) this.#updateChecksum(recordAt, piece);
    this.#keepFrom(recordAt);
  }

  /** True if the input so far ends inside a collection or a large string. */
  get isInsideValue(): boolean {
    return this.#value !== undefined;
  }

  /** True if no part of the next key has been read, including its expiry and LRU or LFU data. */
  get #isBetweenKeys(): boolean {
    if (this.version === 0 || this.#value !== undefined || this.#expireAtMs !== undefined) return false;
    return this.#idleSeconds === undefined && this.#frequency === undefined;
  }

  /** Signals the end of the input. Throws RdbError if the RDB is incomplete. */
  finish(): void {
    if (!this.done) throw new RdbError(UNEXPECTED_EOF);
  }

  /** Aborts the load and discards any incomplete value. */
  abandon(): void {
    this.#value?.abandon();
    this.#value = undefined;
  }

  /** Appends a chunk to the buffer. The chunk is copied because the caller may reuse its memory. */
  #keep(bytes: Uint8Array): void {
    const length = this.#keptLength + bytes.length;
    if (length > this.#kept.length) {
      // Grow towards the declared size only in proportion to the bytes received, so that a false length
      // cannot force a large allocation.
      const capacity =
        length < BUFFER_SLACK_BYTES
          ? length * 2
          : Math.min(this.#needed + BUFFER_SLACK_BYTES, length * MAX_GROWTH_FACTOR);
      const larger = new Uint8Array(Math.max(length, capacity));
      larger.set(this.#kept.subarray(0, this.#keptLength));
      this.#kept = larger;
    }
    this.#kept.set(bytes, this.#keptLength);
    this.#keptLength = length;
  }

  #join(bytes: Uint8Array): void {
    let all = bytes;
    if (this.#keptLength > 0) {
      this.#keep(bytes);
      all = this.#kept.subarray(0, this.#keptLength);
    }
    this.#bytes = all;
    this.#view = new DataView(all.buffer, all.byteOffset, all.byteLength);
    this.#at = 0;
    this.#keptLength = 0;
    if (this.#kept.length > BUFFER_SLACK_BYTES) this.#kept = NOTHING;
  }

  #keepFrom(from: number): void {
    const rest = this.#bytes.subarray(from);
    this.#bytes = NOTHING;
    this.#consumedBytes += from;
    if (rest.length > 0 && this.done) this.#emitRest(rest);
    if (rest.length > 0 && !this.done) {
      this.#needed = Math.max(this.#needed - from, rest.length + 1);
      this.#keep(rest);
    } else {
      this.#needed = 1;
    }
  }

  #emitRest(bytes: Uint8Array): void {
    if (this.takeRest === undefined) throw new RdbError("unexpected data after the end of the RDB");
    this.takeRest(bytes);
  }

  #record(): void {
    if (this.version === 0) return this.#head();
    if (this.#value !== undefined) return this.#feedValue(this.#value);
    const opcode = this.#byte();
    switch (opcode) {
      case RDB_EXPIRE_MS:
        this.#expireAtMs = Number(this.#view.getBigInt64(this.#take(8), true));
        return;
      case RDB_EXPIRE_SECONDS:
        this.#expireAtMs = this.#view.getInt32(this.#take(4), true) * 1000;
        return;
      case RDB_IDLE:
        this.#idleSeconds = this.#length();
        return;
      case RDB_FREQ:
        this.#frequency = this.#byte();
        return;
      case RDB_SELECTDB:
        this.#database = this.#length();
        this.#isStaged = undefined;
        if (this.#database === IMPORTING_DATABASE || this.#database === EXPORTED_DATABASE)
          throw new RdbError(`database ${this.#database} is out of range for slotmesh`);
        return;
      case RDB_RESIZEDB: {
        const keys = this.#length();
        const expires = this.#length();
        return this.sink.resize?.(this.#database, keys, expires);
      }
      case RDB_SLOT_INFO:
        // Skip the slot number, key count and expiring key count. slotmesh's tables do not need these sizing
        // hints.
        for (let i = 0; i < 3; i++) this.#length();
        return;
      case RDB_AUX: {
        const name = decoder.decode(this.#string());
        const value = decoder.decode(this.#string());
        const index = parseIndexField(name, value);
        if (index !== undefined) return this.sink.index?.(index);
        if (name === STAGING_FIELD) this.#selectStaging(value);
        return this.sink.aux(name, value);
      }
      case RDB_FUNCTION2: {
        const code = this.#string().slice();
        return this.sink.library?.(code);
      }
      case RDB_FUNCTION_PRE_GA:
        throw new UnsupportedDataError(
          "the RDB contains a function library in the pre-release format of Redis 7.0, which is not supported",
        );
      case RDB_MODULE_AUX:
        return this.#moduleAux();
      case RDB_EOF:
        return this.#end();
      default:
        return this.#entry(this.codec.typeOfByte(opcode, this.version));
    }
  }

  #head(): void {
    const version = parseHeader(this.#raw(RDB_HEADER_BYTES), this.sink.newerVersion !== undefined);
    this.version = knownVersion(version);
    this.#isNewer = version > this.version;
    if (this.#isNewer) this.sink.newerVersion!(version);
  }

  #moduleAux(): void {
    const { codec, sink } = this;
    const id = this.#raw(MODULE_ID_BYTES);
    if (moduleIdOf(id) === undefined) throw new RdbError("the data of one of the modules has no valid ID");
    const typeName = moduleTypeName(id);
    const searchData = searchDataParser(typeName, moduleVersionOf(id), codec, {
      index: (index) => sink.index?.(index),
      unsupported(error) {
        if (sink.unsupportedSearch === undefined) throw error;
        sink.unsupportedSearch(error);
      },
    });
    this.#value =
      searchData ??
      sink.moduleAux?.(typeName) ??
      new ValueParser((input) => skipUnusedModule(input, typeName));
  }

  /**
   * The keys that Valkey has imported so far load like any others. A replica needs them if the import succeeds,
   * and its master deletes them otherwise.
   */
  #slotImport(): void {
    this.#string();
    const rangeCount = this.#length();
    if (rangeCount > SLOT_COUNT) throw new RdbError(`a slot import has ${rangeCount} slot ranges`);
    const ranges = Array.from({ length: rangeCount }, () => [this.#length(), this.#length()] as const);
    for (const [firstSlot, lastSlot] of ranges) this.sink.slotImport?.(firstSlot, lastSlot);
  }

  /** Advances to the key that the metadata belongs to, and returns the type of its value. */
  #skipKeyMetadata(): number {
    for (let classCount = this.#length(); classCount > 0; classCount--) {
      this.#take(METADATA_CLASS_BYTES);
      for (let tag = this.#length(); tag !== RDB_MODULE_END; tag = this.#length()) {
        if (tag === RDB_MODULE_TEXT) this.#string();
        else if (tag === RDB_MODULE_FLOAT) this.#take(4);
        else if (tag === RDB_MODULE_DOUBLE) this.#take(8);
        else this.#skipInteger();
      }
    }
    return this.#byte();
  }

  /** Skips a number in the length encoding, which may use all 64 bits. */
  #skipInteger(): void {
    const first = this.#byte();
    if (first === RDB_LENGTH_64) this.#take(8);
    else this.#lengthFrom(first);
  }

  /** Handles a type byte that starts neither a string nor a collection. */
  #otherEntry(type: number): void {
    if (type === RDB_SLOT_IMPORT) return this.#slotImport();
    if (type === RDB_HASH_TEMPLATE && this.version === RDB_VERSION_TEMPLATES) {
      this.#value = (this.#templates ??= new HashTemplates(this.codec)).define();
      return;
    }
    if (!isUnsupportedType(type, this.version)) return this.#unknownEntry(type & 0xff);
    const valueType = type === RDB_KEY_METADATA ? this.#skipKeyMetadata() : type;
    const key = this.#string();
    const valueAt = this.#at;
    // The end marker and the checksum follow even the shortest value, so the bytes of an ID always exist.
    const start = this.#raw(MODULE_ID_BYTES);
    this.#at = valueAt;
    // Only its module can find the end of a pre-release value.
    if (this.sink.unsupported === undefined || valueType === RDB_TYPE_MODULE_PRE_GA) {
      const Refusal = valueType === RDB_TYPE_MODULE_PRE_GA ? UnsupportedDataError : SkippableDataError;
      throw new Refusal(`cannot load key ${describeUnsupported(key, type, start)}`);
    }
    const name = unsupportedName(type, start);
    this.#value = this.#open(key, valueType, (keyInfo, plain) =>
      this.sink.unsupported!(keyInfo, plain, name),
    );
  }

  /** Starts a value. The sink receives a hash with a template as a plain hash. */
  #open(key: Uint8Array, type: number, start: (keyInfo: RdbKey, type: number) => RdbValue): RdbValue {
    if (!isTemplateType(type, this.version)) return start(this.#takeKeyInfo(key), type);
    this.#templates ??= new HashTemplates(this.codec);
    return this.#templates.open(key.slice(), type, start(this.#takeKeyInfo(key), RDB_TYPE_HASH));
  }

  /** The end of an unknown value cannot be found, so the reader cannot skip it. */
  #unknownEntry(type: number): void {
    const foreignName = foreignTypeName(type, this.version);
    if (foreignName === undefined && !this.#isNewer) throw new RdbError(`unknown value type ${type}`);
    const name = foreignName ?? unknownTypeName(type);
    if (type >= FIRST_OPCODE)
      throw new UnsupportedDataError(`unknown opcode ${type} of a newer RDB version. ${SCAN_HINT}`);
    const key = this.#string();
    if (foreignName === undefined || type !== DRAGONFLY_JSON || this.sink.unsupported === undefined)
      throw new UnsupportedDataError(`cannot load key ${unsupportedText(key, name)}. ${SCAN_HINT}`);
    this.#value = this.sink.unsupported(this.#takeKeyInfo(key), RDB_TYPE_STRING, name);
  }

  /** Looks ahead at the module ID, which follows the key. */
  #startsExtendedValue(type: number): boolean {
    if (type !== RDB_TYPE_MODULE) return false;
    const from = this.#at;
    this.#string();
    const id = this.#raw(MODULE_ID_BYTES);
    this.#at = from;
    return isExtendedValue(this.codec, type, id);
  }

  #entry(type: number): void {
    const isPlain = type === RDB_TYPE_STRING || COLLECTIONS.has(type);
    if (!isPlain && !isTemplateType(type, this.version) && !this.#startsExtendedValue(type))
      return this.#otherEntry(type);
    const key = this.#string();
    if (type !== RDB_TYPE_STRING)
      this.#value = this.#open(key, type, (keyInfo, plain) => this.sink.collection(keyInfo, plain));
    else this.#value = this.#startLargeString(key);
    if (this.#value !== undefined) return;
    const value = this.#string();
    this.sink.string(this.#takeKeyInfo(key), value);
  }

  #selectStaging(name: string): void {
    const staging = stagingDatabase(name, this.#database);
    if (staging === undefined) return;
    this.#database = staging;
    this.#isStaged = true;
  }

  /** Combines a key with the records that precede it, and clears them. The key's record must be complete. */
  #takeKeyInfo(key: Uint8Array): RdbKey {
    const keyInfo: RdbKey = {
      database: this.#database,
      isStaged: this.#isStaged,
      key,
      expireAtMs: this.#expireAtMs,
      idleSeconds: this.#idleSeconds,
      frequency: this.#frequency,
    };
    this.#expireAtMs = undefined;
    this.#idleSeconds = undefined;
    this.#frequency = undefined;
    return keyInfo;
  }

  /** Starts streaming the next string to the sink. Returns undefined, and consumes nothing, if it is buffered. */
  #startLargeString(key: Uint8Array): RdbValue | undefined {
    const { sink } = this;
    const from = this.#at;
    const first = this.#byte();
    if (first >> 6 !== RDB_ENCODED && sink.text !== undefined) {
      const length = this.#lengthFrom(first);
      this.#checkLength(length);
      this.#checkEnd(this.#at + length);
      if (length > MAX_BUFFERED_STRING_BYTES) return sink.text(this.#takeKeyInfo(key), length);
    } else if (first === LZF_STRING && sink.packedText !== undefined) {
      const packedLength = this.#length();
      const length = this.#length();
      this.#checkLength(length);
      if (length > MAX_BUFFERED_STRING_BYTES)
        return sink.packedText(this.#takeKeyInfo(key), packedLength, length);
    }
    this.#at = from;
    return undefined;
  }

  /**
   * Feeds the available bytes to the current value. Consumed bytes are not buffered, so the value can be
   * arbitrarily large.
   */
  #feedValue(value: RdbValue): void {
    const taken = value.feed(this.#bytes.subarray(this.#at));
    this.#at += taken;
    if (value.needed === 0) this.#value = undefined;
    else if (taken === 0) {
      this.#needed = this.#at + value.needed;
      throw MISSING;
    }
  }

  #end(): void {
    const end = this.#at;
    if (this.version >= 5) {
      const found = this.#view.getBigUint64(this.#take(8), true);
      this.#updateChecksum(end);
      // A checksum of 0 means that the file was written with checksums disabled.
      if (this.verifiesChecksum && found !== 0n && found !== this.#crc)
        throw new RdbError("Wrong RDB checksum");
    }
    this.sink.end?.();
    this.done = true;
  }

  /** Adds the current chunk, up to `end`, to the checksum. */
  #updateChecksum(end: number, piece?: RdbPiece): void {
    if (!this.verifiesChecksum) return;
    this.#crc = piece?.crc64(this.#crc, end) ?? this.codec.crc64(this.#crc, this.#bytes.subarray(0, end));
  }

  #byte(): number {
    return this.#view.getUint8(this.#take(1));
  }

  /** Consumes `length` bytes and returns their offset. Throws MISSING if they have not arrived yet. */
  #take(length: number): number {
    const at = this.#at;
    if (at + length > this.#bytes.length) {
      this.#needed = at + length;
      throw MISSING;
    }
    this.#at = at + length;
    return at;
  }

  #length(): number {
    const first = this.#byte();
    if (first >> 6 === RDB_ENCODED)
      throw new RdbError(`expected a length, found a string encoding (${first})`);
    return this.#lengthFrom(first);
  }

  #lengthFrom(first: number): number {
    switch (first >> 6) {
      case RDB_LENGTH_6:
        return first & 63;
      case RDB_LENGTH_14:
        return ((first & 63) << 8) | this.#byte();
    }
    if (first === RDB_LENGTH_32) return this.#view.getUint32(this.#take(4));
    if (first !== RDB_LENGTH_64) throw new RdbError(`unknown length encoding ${first}`);
    const length = this.#view.getBigUint64(this.#take(8));
    if (length > BigInt(Number.MAX_SAFE_INTEGER)) throw new RdbError(`length ${length} is too large`);
    return Number(length);
  }

  #string(): Uint8Array {
    const first = this.#byte();
    if (first >> 6 !== RDB_ENCODED) return this.#raw(this.#lengthFrom(first));
    switch (first & 63) {
      case RDB_ENCODED_INT8:
        return encoder.encode(String(this.#view.getInt8(this.#take(1))));
      case RDB_ENCODED_INT16:
        return encoder.encode(String(this.#view.getInt16(this.#take(2), true)));
      case RDB_ENCODED_INT32:
        return encoder.encode(String(this.#view.getInt32(this.#take(4), true)));
      case RDB_ENCODED_LZF: {
        const packedLength = this.#length();
        const length = this.#length();
        this.#checkLength(length);
        const whole = this.codec.decompress(this.#raw(packedLength), length);
        if (whole === undefined) throw new RdbError("invalid LZF compressed string");
        return whole;
      }
      default:
        throw new RdbError(`unknown string encoding ${first & 63}`);
    }
  }

  /** Rejects an excessive string length before any of its bytes are buffered. */
  #checkLength(length: number): void {
    if (length > this.codec.longestString) throw new RdbError(`string length ${length} exceeds the limit`);
  }

  /**
   * Throws if the current record would extend past the known input size.
   * @param end end of the record, relative to the start of `#bytes`
   */
  #checkEnd(end: number): void {
    if (this.#consumedBytes + end > this.#inputBytes) throw new RdbError(UNEXPECTED_EOF);
  }

  #raw(length: number): Uint8Array {
    this.#checkLength(length);
    const at = this.#take(length);
    return this.#bytes.subarray(at, at + length);
  }
}
