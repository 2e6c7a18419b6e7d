// What is read from an RDB, be it a file or a master's copy, on its way into the keyspace.
import { LARGEST_STRING } from "../../assembly/abi.ts";
import { RDB_TYPE_STRING } from "../../assembly/rdb/format.ts";
import type { Incoming } from "../engine/incoming.ts";
import type { Keys } from "../engine/keys.ts";
import type { Memory } from "../engine/memory.ts";
import type { Rdb } from "../engine/rdb.ts";
import { hiddenName } from "./hidden-databases.ts";
import {
  keyText,
  RdbError,
  type RdbCodec,
  type RdbKey,
  type RdbPiece,
  type RdbSink,
  type RdbValue,
} from "./reader.ts";

export interface KeyspaceParts {
  readonly memory: Memory;
  readonly keys: Keys;
  readonly rdb: Rdb;
  readonly loadedDatabases: number;
  /** True if cluster mode is the reason for a single database. Default: false. */
  readonly clusterEnabled?: boolean;
}

const FOR_EVER = {};

/** What an RdbReader needs of the engine. What was written while proto-max-bulk-len was larger is read all the same. */
export function codecOf(rdb: Rdb): RdbCodec {
  return {
    longestString: LARGEST_STRING,
    crc64: (crc, bytes) => rdb.crc64(crc, bytes),
    decompress: (packed, length) => rdb.decompress(packed, length),
  };
}

/** Whether this server has such a database. */
export function isDatabase({ loadedDatabases }: KeyspaceParts, database: number): boolean {
  return Number.isInteger(database) && database >= 0 && database < loadedDatabases;
}

export interface KeyspaceSinkOptions {
  /** A fact about the file. */
  aux(name: string, value: string): void;
  /** The text of a library of functions; they are passed over unless told. */
  library?(code: Uint8Array): void;
  /** False = the key is left out, but looked through for faults. Every key is kept unless told. */
  keeps?(about: RdbKey): boolean;
  /** Where all keys go; undefined = into the databases the file says. */
  readonly database?: number;
  /** `keeps` is asked only about keys that expire before this moment, Unix milliseconds. */
  readonly keepsFromMs?: number | undefined;
}

/** Longer pieces hold long values, which are brought to the engine bit by bit. */
const LONGEST_PIECE = 262_144;

/** Puts all that is read into the keyspace. Throws RdbErrors, and OUT_OF_MEMORY. */
export class KeyspaceSink implements RdbSink {
  /** How many keys there are now that came through here. */
  keys = 0;
  /** What the data took in memory where they were written, if that is said. */
  usedMemory = 0;

  constructor(
    private readonly parts: KeyspaceParts,
    private readonly options: KeyspaceSinkOptions,
  ) {}

  aux(name: string, value: string): void {
    if (name === "used-mem") {
      this.usedMemory = Number(value) || 0;
      this.parts.memory.wasm.reserve(this.usedMemory);
    }
    this.options.aux(name, value);
  }

  library(code: Uint8Array): void {
    this.options.library?.(code);
  }

  piece(bytes: Uint8Array): RdbPiece | undefined {
    const { parts, options } = this;
    const liveFromMs = options.keeps === undefined ? 0 : options.keepsFromMs;
    if (liveFromMs === undefined || bytes.length > LONGEST_PIECE) return undefined;
    const { ptr, length } = parts.rdb.bring(bytes);
    return {
      take: (said, from) => {
        const database = options.database ?? said;
        if (!holdsKeys(parts, database)) return from;
        const rest = { ptr: ptr + from, length: length - from };
        const { taken, count } = parts.rdb.loadKeys(rest, database, liveFromMs);
        this.keys += count;
        return from + taken;
      },
    };
  }

  string(about: RdbKey, value: Uint8Array): void {
    if (!this.#keeps(about)) return;
    storeString(this.parts, this.#placed(about), value);
    this.keys++;
  }

  text(about: RdbKey, length: number): RdbValue {
    return new TextSink(this.parts, this.#placed(about), length, this.#keeps(about), () => this.keys++);
  }

  collection(about: RdbKey, type: number): RdbValue {
    return new CollectionSink(this.parts, this.#placed(about), type, this.#keeps(about), () => this.keys++);
  }

  #placed(about: RdbKey): RdbKey {
    const { database } = this.options;
    return database === undefined ? about : { ...about, database };
  }

  #keeps(about: RdbKey): boolean {
    if (!holdsKeys(this.parts, about.database)) throw beyond(this.parts, about.database);
    return this.options.keeps?.(about) ?? true;
  }
}

function holdsKeys(parts: KeyspaceParts, database: number): boolean {
  return hiddenName(database) !== undefined || isDatabase(parts, database);
}

/** What a number names that is no database of this server's. */
export function beyond({ loadedDatabases, clusterEnabled }: KeyspaceParts, database: number): RdbError {
  const cause =
    clusterEnabled === true ? "other databases need 'cluster-enabled no'" : "see the 'databases' directive";
  return new RdbError(`database ${database} is beyond the ${loadedDatabases} this server has (${cause})`);
}

/** Puts a string into the keyspace with the expiry and the age it had. */
function storeString(parts: KeyspaceParts, about: RdbKey, value: Uint8Array): void {
  const { memory, keys } = parts;
  const { database, key, expireAtMs } = about;
  memory.database = database;
  const options = expireAtMs === undefined ? FOR_EVER : { expireAtMs };
  const clock = keys.clockFor(about);
  const store = (): void => memory.unheard(() => keys.setString(key, value, options));
  if (clock === undefined) store();
  else keys.stamped(clock, store);
}

/** Puts a value that is whole under its key, with the age it had. */
function storeValue({ keys, memory }: KeyspaceParts, about: RdbKey, incoming: Incoming): void {
  const clock = keys.clockFor(about);
  const store = (): void => memory.unheard(() => incoming.store(about.database));
  if (clock === undefined) store();
  else keys.stamped(clock, store);
}

/** A long string on its way into the keyspace: its bytes go where they are to stay as they come. */
class TextSink implements RdbValue {
  readonly #incoming: Incoming | undefined;
  #left: number;

  constructor(
    private readonly parts: KeyspaceParts,
    private readonly about: RdbKey,
    private readonly length: number,
    isKept: boolean,
    private readonly stored: () => void,
  ) {
    this.#left = length;
    if (!isKept) return;
    this.#incoming = parts.rdb.incoming(about.key, RDB_TYPE_STRING, about.expireAtMs ?? 0, true, () => {
      throw new RdbError("a string is damaged");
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
      storeValue(this.parts, this.about, this.#incoming);
      this.stored();
    }
    return piece.length;
  }

  abandon(): void {
    this.#incoming?.abandon();
  }
}

/** A collection on its way into the keyspace, with the expiry and the age it had. One without elements is left out. */
class CollectionSink implements RdbValue {
  readonly #incoming: Incoming;

  /** @param isKept false: it is only looked through for faults */
  constructor(
    private readonly parts: KeyspaceParts,
    private readonly about: RdbKey,
    type: number,
    private readonly isKept: boolean,
    private readonly stored: () => void,
  ) {
    const key = about.key.slice(); // the reader's own dies
    this.#incoming = parts.rdb.incoming(about.key, type, about.expireAtMs ?? 0, isKept, () => {
      throw new RdbError(`the value of key ${keyText(key)} is damaged`);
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
    storeValue(this.parts, this.about, this.#incoming);
    this.stored();
  }
}
