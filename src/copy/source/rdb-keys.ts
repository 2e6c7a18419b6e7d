// Parses a streamed RDB, from a file or from a full sync, and passes its keys to a KeySink.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { bytesOf, byteText } from "../../base/byte-text.ts";
import { plainBytes } from "../../base/copies.ts";
import { slotOf } from "../../client/slots.ts";
import { stageOf } from "../../engine/keyspace/staging.ts";
import { SMALL_VALUE_BYTES } from "../../rdb/collected-value.ts";
import { RdbError } from "../../rdb/errors.ts";
import { KEYDB_EXPIRIES_LOST, KEYDB_EXPIRY_FIELD } from "../../rdb/foreign-formats.ts";
import { RdbReader } from "../../rdb/reader.ts";
import type { RdbKey, RdbSink, RdbValue } from "../../rdb/sink.ts";
import { skipModuleFields } from "../../rdb/skipped-values.ts";
import { type Parse, type TextHead, ValueParser } from "../../rdb/value-parser.ts";
import type { KeySink, SourceKey } from "../model.ts";
import { stringPieces } from "./value-pieces.ts";
import { asOperatorError, newerVersionWarning, type ValueDecoder } from "./values.ts";

/** `redis-cli --rdb -` leaves the end marker of a diskless transfer, 40 hexadecimal digits, after the RDB. */
const END_MARKER = /^[0-9a-f]{0,40}$/;

export const AOF_ADVICE = "To read the whole AOF, name the directory that contains its manifest.";
/** These AUX fields describe the server or the file, and contain no data. */
const DESCRIPTIVE_AUX =
  /^(\w+-ver|redis-bits|\w+-mem|(repl|aof|shard|slotmesh)-.*|newer-than-aof|slot-info|mvcc-tstamp)$/;

/** All methods throw an OperatorError that names the input, or the sink's error. */
export class RdbKeys {
  readonly #reader: RdbReader;
  /** 1 for each slot that Valkey was importing, in all of its databases. Undefined if there is none. */
  #importedSlots: Uint8Array | undefined;
  #trailer = "";
  /** The time of the snapshot in Unix seconds, once its AUX field has been read. */
  createdAtSecond: number | undefined;
  /** Receives the bytes after the RDB. Default: they are an error. */
  onRest = (bytes: Uint8Array): void => this.#checkTrailer(bytes);

  /**
   * @param name the input as errors call it, such as a path
   * @param sizeBytes the size of the input, if known. A false length in a damaged file then fails before it is buffered.
   */
  constructor(
    private readonly decoder: ValueDecoder,
    private readonly sink: KeySink,
    private readonly name: string,
    sizeBytes?: number,
  ) {
    this.#reader = new RdbReader(this.#rdbSink(), decoder.codec, true, (rest) => this.onRest(rest));
    if (sizeBytes !== undefined) this.#reader.expect(sizeBytes);
  }

  /**
   * Does not retain the chunk. Compressed data can expand 88-fold before the caller can await the sink, so a
   * chunk should not exceed 256 KiB.
   */
  feed(chunk: Uint8Array): void {
    const bytes = plainBytes(chunk);
    try {
      for (let at = 0; at < bytes.length; at += SMALL_VALUE_BYTES)
        this.#reader.feed(bytes.subarray(at, at + SMALL_VALUE_BYTES));
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Signals the end of the input. Throws if the RDB is incomplete. */
  finish(): void {
    try {
      this.#reader.finish();
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Frees the value that is being read. Call it if the input ends early. */
  abandon(): void {
    this.#reader.abandon();
  }

  #fail(error: unknown): never {
    this.abandon();
    throw asOperatorError(error, this.name);
  }

  #checkTrailer(bytes: Uint8Array): void {
    this.#trailer += byteText(bytes);
    if (!END_MARKER.test(this.#trailer))
      throw new RdbError(`unexpected data after the end of the RDB, as in an AOF. ${AOF_ADVICE}`);
  }

  #rdbSink(): RdbSink {
    const { decoder, sink } = this;
    return {
      aux: (name, value) => this.#aux(name, value),
      newerVersion: (version) => sink.warning?.(newerVersionWarning(version)),
      library: (code) => sink.library(code),
      index: (index) => (stageOf(index.database) === 0 ? sink.index?.(index) : undefined),
      unsupportedSearch: (error) => sink.unsupportedSearch?.(error),
      string: (key, value) => {
        if (this.#isWanted(key)) sink.string(key, value);
      },
      text: (rdbKey, length) => this.#largeString(rdbKey, { length }),
      packedText: (rdbKey, packedLength, length) => this.#largeString(rdbKey, { length, packedLength }),
      collection: (rdbKey, type) => {
        const key = ownedKey(rdbKey);
        return this.#isWanted(rdbKey) ? decoder.collection(key, type, sink) : decoder.skip(key.key, type);
      },
      unsupported: (key, type, description) => {
        if (this.#isWanted(key)) sink.unsupported(key, description);
        return decoder.skip(key.key.slice(), type);
      },
      moduleAux: (typeName) => new ValueParser((input) => this.#moduleAux(input, typeName)),
      slotImport: (first, last) =>
        void (this.#importedSlots ??= new Uint8Array(SLOT_COUNT)).fill(1, first, last + 1),
    };
  }

  #aux(name: string, value: string): void {
    const { sink } = this;
    if (name === "ctime") this.createdAtSecond = /^\d{1,11}$/.test(value) ? Number(value) : undefined;
    else if (name === "aof-base" && value === "1")
      sink.gap?.(
        `${this.name} is the base file of an AOF, and lacks the writes in the AOF's incremental files. ${AOF_ADVICE}`,
      );
    else if (name === KEYDB_EXPIRY_FIELD) {
      sink.skipped?.("memberExpiries");
      sink.loss?.(KEYDB_EXPIRIES_LOST);
    } else if (name.startsWith("search-")) {
      sink.skipped?.("auxFields");
      sink.loss?.("Dragonfly's search indexes are left out. Repeat FT.CREATE on the target.");
    } else if (name !== "keydb-subexpire-key" && !DESCRIPTIVE_AUX.test(name)) sink.skipped?.("auxFields");
  }

  /** Skips the keys of an atomic slot migration, which clients of the server could not see, without asking the sink. */
  #isWanted(key: RdbKey): boolean {
    if (!key.isStaged && this.#importedSlots?.[slotOf(key.key, 0, key.key.length)] !== 1)
      return this.sink.wants(key);
    this.sink.skipped?.("hiddenKeys");
    return false;
  }

  #largeString(rdbKey: RdbKey, head: TextHead): RdbValue {
    const key = ownedKey(rdbKey);
    const isWanted = this.#isWanted(rdbKey);
    return new ValueParser((input) =>
      isWanted ? stringPieces(input, key, head, this.sink) : input.stream(head.packedLength ?? head.length),
    );
  }

  /**
   * The modules that are built into Redis 8 write a few numbers even if they were never used. Real content
   * includes names. It is reported like a key that has the name of the module's type.
   */
  *#moduleAux(input: ValueParser, typeName: string): Parse {
    if (!(yield* skipModuleFields(input))) return this.sink.skipped?.("auxFields");
    const key = { database: 0, key: bytesOf(typeName), expireAtMs: undefined };
    this.sink.unsupported(key, `a module's data outside the keyspace (type ${typeName})`);
  }
}

/** The reader reuses its buffer before a streamed value ends. */
const ownedKey = ({ database, key, expireAtMs }: RdbKey): SourceKey => ({
  database,
  key: key.slice(),
  expireAtMs,
});
