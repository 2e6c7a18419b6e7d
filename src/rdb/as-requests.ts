// Converts RDB contents into the commands that recreate them. The commands are used when keys arrive as an
// RDB and must be propagated to replicas, and to write an AOF base file without an RDB preamble. Strings
// become SET. Other values become RESTORE with a DUMP payload, because only the engine (the WebAssembly
// module) can decode them. Both commands overwrite an existing key.
//
// A RESTORE must be buffered completely and executes in one step. A large collection is therefore split into
// many commands that each add a few elements, so that no step takes time proportional to the size of the
// value. These commands do not overwrite, so the key of a large collection must not exist beforehand.
import { bytesOf } from "../base/byte-text.ts";
import { joinBytes } from "../base/copies.ts";
import type { Rdb } from "../engine/rdb.ts";
import { encodeAround, encodeRequest, type LongRequest, type Part } from "../resp/encode.ts";
import {
  CollectedValue,
  FIELD_EXPIRY_TYPES,
  SMALL_VALUE_BYTES,
  SPLITTABLE_TYPES,
} from "./collected-value.ts";
import { corruptValue } from "./errors.ts";
import { formatIndexChange, type StoredIndex } from "./indexes/stored-index.ts";
import type { KeyspaceSink } from "./keyspace-sink.ts";
import { PayloadBuilder } from "./payload.ts";
import type { RdbKey, RdbSink, RdbValue } from "./sink.ts";
import { CONTROL_RECORD_FIELD } from "./writer.ts";

/** Placeholder key for a command that creates no key, such as FUNCTION LOAD. */
const NO_KEY: RdbKey = {
  database: 0,
  key: new Uint8Array(0),
  expireAtMs: undefined,
  idleSeconds: undefined,
  frequency: undefined,
};

/** Encoded once, because encoding costs more than the rest of a small command. */
const SET = bytesOf("SET");
const PXAT = bytesOf("PXAT");
const RESTORE = bytesOf("RESTORE");
const NO_TTL = bytesOf("0");
const RESTORE_OPTIONS = [bytesOf("ABSTTL"), bytesOf("REPLACE")];

/** Receives a command that creates a key. The callback owns the bytes. */
export type RequestCallback = (keyInfo: RdbKey, request: Uint8Array | LongRequest) => void;

export class RequestSink implements RdbSink {
  readonly #payloads: PayloadBuilder;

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
  ) {
    this.#payloads = new PayloadBuilder(rdb);
  }

  aux(name: string, value: string): void {
    if (name === CONTROL_RECORD_FIELD) this.onRequest(NO_KEY, encodeRequest(["ECHO", value]));
    else this.keyspace.aux(name, value);
  }

  library(code: Uint8Array): void {
    this.onRequest(NO_KEY, encodeRequest(["FUNCTION", "LOAD", code]));
  }

  index(index: StoredIndex): void {
    this.onRequest(NO_KEY, encodeRequest(["ECHO", formatIndexChange({ type: "store", index })]));
  }

  string(keyInfo: RdbKey, value: Uint8Array): void {
    this.keyspace.string(keyInfo, value);
    this.onRequest(keyInfo, encodeRequest([SET, keyInfo.key, value, ...expiryOf(keyInfo)]));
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
      throw corruptValue(key);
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
    const { key, expireAtMs = NO_TTL } = keyInfo;
    const version = this.rdb.versionOfType(type);
    const converted = this.convert?.(keyInfo, version);
    const blocks = converted === undefined ? this.#payloads.build(type, pieces, version) : [converted];
    const length = blocks.reduce((sum, bytes) => sum + bytes.length, 0);
    const around = encodeAround([RESTORE, key, expireAtMs], length, RESTORE_OPTIONS);
    this.onRequest(
      keyInfo,
      length > SMALL_VALUE_BYTES ? { ...around, blocks } : joinBytes([around.head, ...blocks, around.tail]),
    );
  }
}

const expiryOf = ({ expireAtMs }: RdbKey): readonly Part[] =>
  expireAtMs === undefined ? [] : [PXAT, expireAtMs];
