// Converts RDB contents into the commands that recreate them. The commands are used when keys arrive as an
// RDB and must be propagated to replicas, and to write an AOF base file without an RDB preamble. Strings
// become SET. Other values become RESTORE with a DUMP payload, because only the engine (the WebAssembly
// module) can decode them. Both commands overwrite an existing key.
//
// A RESTORE must be buffered completely and executes in one step. A large collection is therefore split into
// many commands that each add a few elements, so that no step takes time proportional to the size of the
// value. These commands do not overwrite, so the key of a large collection must not exist beforehand.
import {
  RDB_TYPE_HASH,
  RDB_TYPE_LIST_QUICKLIST_2,
  RDB_TYPE_SET,
  RDB_TYPE_ZSET_2,
  RDB_TYPE_HASH_LISTPACK_EX,
  RDB_TYPE_HASH_METADATA,
  RDB_TYPE_HASH_VALKEY,
} from "../../assembly/rdb/format.ts";
import type { Rdb } from "../engine/rdb.ts";
import { joinBytes } from "../resp/copies.ts";
import { encodeAround, encodeRequest, type LongRequest, type Part } from "../resp/encode.ts";
import type { KeyspaceSink } from "./keyspace-sink.ts";
import { keyText, RdbError } from "./errors.ts";
import { payloadFooter } from "./payload.ts";
import type { RdbKey, RdbSink, RdbValue } from "./reader.ts";

/**
 * Size limit in bytes. Up to this size, a command is joined into one contiguous buffer and a collection
 * becomes a single command.
 */
const SMALL_VALUE_BYTES = 65_536;

/** The RDB types in which snapshots store large collections. */
const SPLITTABLE_TYPES: ReadonlySet<number> = new Set([
  RDB_TYPE_HASH,
  RDB_TYPE_LIST_QUICKLIST_2,
  RDB_TYPE_SET,
  RDB_TYPE_ZSET_2,
]);

/** Hashes with expiring fields are always split, because Redis and Valkey have no RDB type for them in common. */
const FIELD_EXPIRY_TYPES: ReadonlySet<number> = new Set([
  RDB_TYPE_HASH_LISTPACK_EX,
  RDB_TYPE_HASH_METADATA,
  RDB_TYPE_HASH_VALKEY,
]);

/** Placeholder key for a command that creates no key, such as FUNCTION LOAD. */
const NO_KEY: RdbKey = {
  database: 0,
  key: new Uint8Array(0),
  expireAtMs: undefined,
  idleSeconds: undefined,
  frequency: undefined,
};

/** Receives a command that creates a key. The callback owns the bytes. */
export type RequestCallback = (keyInfo: RdbKey, request: Uint8Array | LongRequest) => void;

export class RequestSink implements RdbSink {
  /**
   * @param keyspace parses each value and so finds where the value ends. It receives each key before the
   * key's command is emitted, and may store or discard the key.
   * @param add receives the commands that build a large collection. Such a collection is not stored through
   * `keyspace`.
   * @param isWanted returns true if `onRequest` currently uses the commands that it receives
   * @param convert returns a payload to use instead of one with the given RDB version, or undefined to keep it
   */
  constructor(
    private readonly keyspace: KeyspaceSink,
    private readonly rdb: Rdb,
    private readonly onRequest: RequestCallback,
    private readonly add: (keyInfo: RdbKey, request: Uint8Array) => void = onRequest,
    private readonly isWanted = (): boolean => true,
    private readonly convert?: (keyInfo: RdbKey, version: number) => Uint8Array | undefined,
  ) {}

  aux(name: string, value: string): void {
    this.keyspace.aux(name, value);
  }

  library(code: Uint8Array): void {
    this.onRequest(NO_KEY, encodeRequest(["FUNCTION", "LOAD", code]));
  }

  string(keyInfo: RdbKey, value: Uint8Array): void {
    this.keyspace.string(keyInfo, value);
    this.onRequest(keyInfo, encodeRequest(["SET", keyInfo.key, value, ...expiryOf(keyInfo)]));
  }

  text(keyInfo: RdbKey, length: number): RdbValue {
    const owned = { ...keyInfo, key: keyInfo.key.slice() };
    const around = encodeAround(["SET", owned.key], length, expiryOf(owned));
    return new CollectedValue(
      this.keyspace.text(owned, length),
      (blocks) => this.onRequest(owned, { ...around, blocks }),
      this.isWanted,
    );
  }

  collection(keyInfo: RdbKey, type: number): RdbValue {
    const owned = { ...keyInfo, key: keyInfo.key.slice() };
    if (FIELD_EXPIRY_TYPES.has(type)) return this.#splitIntoCommands(owned, type);
    return new CollectedValue(
      this.keyspace.collection(owned, type),
      (value) => this.#restore(owned, type, value),
      this.isWanted,
      SPLITTABLE_TYPES.has(type) ? () => this.#splitIntoCommands(owned, type) : undefined,
    );
  }

  #splitIntoCommands(keyInfo: RdbKey, type: number): RdbValue {
    const { key, expireAtMs } = keyInfo;
    const refuse = (): never => {
      throw new RdbError(`the value of key ${keyText(key)} is corrupt`);
    };
    const additions = this.rdb.additions(key, type, (request) => this.add(keyInfo, request), refuse);
    return {
      get needed(): number {
        return additions.needed;
      },
      feed: (bytes) => {
        const taken = additions.feed(bytes);
        if (additions.needed === 0 && expireAtMs !== undefined)
          this.add(keyInfo, encodeRequest(["PEXPIREAT", key, expireAtMs]));
        return taken;
      },
      abandon: () => {},
    };
  }

  #restore(keyInfo: RdbKey, type: number, pieces: readonly Uint8Array[]): void {
    const value = [Uint8Array.of(type), ...pieces];
    const { key, expireAtMs = 0 } = keyInfo;
    const version = this.rdb.versionOfType(type);
    const converted = this.convert?.(keyInfo, version);
    const blocks =
      converted === undefined ? [...value, payloadFooter(this.rdb, value, version)] : [converted];
    const length = blocks.reduce((sum, bytes) => sum + bytes.length, 0);
    const around = encodeAround(["RESTORE", key, expireAtMs], length, ["ABSTTL", "REPLACE"]);
    this.onRequest(
      keyInfo,
      length > SMALL_VALUE_BYTES ? { ...around, blocks } : joinBytes([around.head, ...blocks, around.tail]),
    );
  }
}

const expiryOf = ({ expireAtMs }: RdbKey): readonly Part[] =>
  expireAtMs === undefined ? [] : ["PXAT", expireAtMs];

/**
 * Wraps an RdbValue (the consumer of one value's bytes) and collects a copy of the bytes. When the value is
 * complete, the copy is passed to `onComplete`. If the value grows too large first, a replacement consumer
 * takes over and receives the copy instead.
 */
class CollectedValue implements RdbValue {
  #pieces: Uint8Array[] = [];
  #length = 0;
  #isLarge = false;

  /**
   * @param createLarge creates the replacement consumer for a value that turns out to be large; undefined if
   * the value cannot be split
   */
  constructor(
    private value: RdbValue,
    private readonly onComplete: (pieces: readonly Uint8Array[]) => void,
    private readonly isWanted: () => boolean,
    private readonly createLarge?: () => RdbValue,
  ) {}

  get needed(): number {
    return this.value.needed;
  }

  feed(bytes: Uint8Array): number {
    const taken = this.value.feed(bytes);
    if (this.#isLarge) return taken;
    // Avoid copying a possibly huge element if the result is not used.
    if (this.needed === 0 && !this.isWanted()) return taken;
    if (taken > 0) this.#pieces.push(bytes.slice(0, taken));
    this.#length += taken;
    if (this.needed === 0) this.onComplete(this.#pieces);
    else if (this.createLarge !== undefined && this.#length > SMALL_VALUE_BYTES)
      this.#switchToLarge(this.createLarge());
    return taken;
  }

  /**
   * Switches to the replacement. The collected bytes end at an element boundary, so the replacement consumes
   * all of them.
   */
  #switchToLarge(replacement: RdbValue): void {
    this.value.abandon();
    this.value = replacement;
    this.#isLarge = true;
    for (const piece of this.#pieces.splice(0)) replacement.feed(piece);
  }

  abandon(): void {
    this.value.abandon();
  }
}
