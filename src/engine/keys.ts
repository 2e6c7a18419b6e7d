// The keyspace API for TypeScript. The keyspace is stored in the engine (a WebAssembly module). `Keys` has
// the operations on a single key, and one member for each other group of callers (see keyspace/). Methods
// operate on the selected database unless they take a database number.
//
// A key or value is passed either as a Slice of the engine's linear memory (for example, a request argument)
// or as a JavaScript buffer. A buffer is first copied into scratch space in linear memory. A returned Slice
// points into linear memory and is valid only until the next keyspace change, so reply with it or copy it
// immediately.
import {
  EXPIRED_ALIVE,
  EXPIRED_HIDDEN,
  LOOKUP_PEEK,
  LOOKUP_COUNTED,
  LOOKUP_READ,
  LOOKUP_NO_TOUCH,
  TYPE_NONE,
} from "../../assembly/abi.ts";
import type { Slice } from "../resp/reply.ts";
import { AccessClocks } from "./keyspace/access-clocks.ts";
import { Databases } from "./keyspace/databases.ts";
import { Expiry } from "./keyspace/expiry.ts";
import { Inspection } from "./keyspace/inspection.ts";
import type { LookupMode } from "./keyspace/lookup-mode.ts";
import { Reclaim } from "./keyspace/reclaim.ts";
import { Slots } from "./keyspace/slots.ts";
import { StreamSteps } from "./keyspace/stream-steps.ts";
import type { TypeCode } from "./keyspace/value-types.ts";
import { Values } from "./keyspace/values.ts";
import type { Memory } from "./memory.ts";
import { MovingKeys } from "./moving-keys.ts";
import { orThrow } from "./refused.ts";
import { type Bytes, Scratch } from "./scratch.ts";
import { PinnedDatabases } from "./keyspace/pinned-databases.ts";

export { LOOKUP_PEEK, LOOKUP_COUNTED, LOOKUP_READ, LOOKUP_NO_TOUCH };

export interface SetOptions {
  /** Expiry time in Unix milliseconds. Default: no expiry. */
  readonly expireAtMs?: number;
  /** True to keep the existing expiry. */
  readonly keepTtl?: boolean;
  /**
   * True to store the value as text even if it looks like an integer. OBJECT ENCODING shows the difference.
   */
  readonly plain?: boolean;
}

export class Keys {
  readonly values: Values;
  readonly inspection: Inspection;
  readonly clocks: AccessClocks;
  readonly slots: Slots;
  readonly databases: Databases;
  readonly pinned: PinnedDatabases;
  readonly expiry: Expiry;
  readonly reclaim: Reclaim;
  readonly streamSteps: StreamSteps;
  readonly #keys: Scratch;
  readonly #values: Scratch;

  /**
   * @param randomNumber source of randomness for choosing keys; returns a number in [0, 1), like Math.random
   */
  constructor(
    private readonly memory: Memory,
    randomNumber: () => number,
  ) {
    this.#keys = new Scratch(memory);
    this.#values = new Scratch(memory);
    this.values = new Values(memory, this.#keys, this.#values);
    this.inspection = new Inspection(memory, this.#keys);
    this.clocks = new AccessClocks(memory, this.#keys);
    this.slots = new Slots(memory);
    this.databases = new Databases(memory, randomNumber);
    this.pinned = new PinnedDatabases(this.slots, this.databases);
    this.expiry = new Expiry(memory);
    this.reclaim = new Reclaim(memory);
    this.streamSteps = new StreamSteps(memory, this.#keys, this.#values);
  }

  /** Returns the key's type, or TYPE_NONE if the key does not exist. */
  type(key: Bytes, mode: LookupMode = LOOKUP_NO_TOUCH): TypeCode {
    const { ptr, length } = this.#keys.copyIn(key);
    return this.memory.wasm.typeOf(ptr, length, mode);
  }

  has(key: Bytes, mode: LookupMode = LOOKUP_NO_TOUCH): boolean {
    return this.type(key, mode) !== TYPE_NONE;
  }

  /** Like `has`, in the given database. */
  hasIn(database: number, key: Bytes, mode: LookupMode = LOOKUP_NO_TOUCH): boolean {
    return this.typeIn(database, key, mode) !== TYPE_NONE;
  }

  /** Like `type`, in the given database. */
  typeIn(database: number, key: Bytes, mode: LookupMode = LOOKUP_NO_TOUCH): TypeCode {
    const selected = this.memory.database;
    this.memory.database = database;
    try {
      return this.type(key, mode);
    } finally {
      this.memory.database = selected;
    }
  }

  /** Returns the key as a slice of linear memory, valid until the next key is copied in. */
  copyIn(key: Bytes): Slice {
    return this.#keys.copyIn(key);
  }

  /**
   * The linear memory that slices refer to. Read this property again after every engine call, because growing
   * the memory replaces the array.
   */
  get linear(): Uint8Array {
    return this.memory.bytes;
  }

  /** Returns a copy of a slice's bytes. */
  bytesOf(slice: Slice): Uint8Array {
    return this.memory.copy(slice);
  }

  /** Returns a string value, or undefined if the key does not exist. Throws WRONG_TYPE. */
  string(key: Bytes, mode: LookupMode = LOOKUP_READ): Slice | undefined {
    const { ptr, length } = this.#keys.copyIn(key);
    const found = orThrow(this.memory.wasm.stringOf(ptr, length, mode));
    return found === 0 ? undefined : this.memory.result();
  }

  /** Sets a key to a string, replacing any existing value. Throws OUT_OF_MEMORY before making any change. */
  setString(key: Bytes, value: Bytes, options: SetOptions = {}): void {
    const at = this.#keys.copyIn(key);
    const bytes = this.#values.copyIn(value);
    const expireAtMs = options.keepTtl === true ? -1 : (options.expireAtMs ?? 0);
    const { wasm } = this.memory;
    const isPlain = options.plain === true ? 1 : 0;
    orThrow(wasm.setString(at.ptr, at.length, bytes.ptr, bytes.length, expireAtMs, isPlain));
  }

  /** Deletes a key. Returns true if it existed. */
  delete(key: Bytes): boolean {
    const { ptr, length } = this.#keys.copyIn(key);
    return this.memory.wasm.deleteKey(ptr, length) !== 0;
  }

  /**
   * Returns the expiry time in Unix milliseconds, 0 if the key has no expiry, or undefined if the key does
   * not exist.
   */
  expireAtMs(key: Bytes, mode: LookupMode = LOOKUP_NO_TOUCH): number | undefined {
    const { ptr, length } = this.#keys.copyIn(key);
    const atMs = this.memory.wasm.expireAtOf(ptr, length, mode);
    return atMs === -1 ? undefined : atMs;
  }

  /**
   * Sets the expiry time, which may be in the past. Returns false if the key does not exist. Throws
   * OUT_OF_MEMORY.
   */
  setExpire(key: Bytes, atMs: number): boolean {
    const { ptr, length } = this.#keys.copyIn(key);
    return orThrow(this.memory.wasm.setExpiry(ptr, length, atMs)) !== 0;
  }

  /** Removes the expiry. Returns true if the key had an expiry. Throws OUT_OF_MEMORY. */
  persist(key: Bytes): boolean {
    const { ptr, length } = this.#keys.copyIn(key);
    if (this.memory.wasm.expireAtOf(ptr, length, LOOKUP_NO_TOUCH) <= 0) return false;
    return orThrow(this.memory.wasm.setExpiry(ptr, length, 0)) !== 0;
  }

  /**
   * Renames a key, keeping its expiry and overwriting the destination. Returns false if the key does not
   * exist. Throws OUT_OF_MEMORY.
   */
  rename(from: Bytes, to: Bytes): boolean {
    const source = this.#keys.copyIn(from);
    const target = this.#values.copyIn(to);
    const { wasm } = this.memory;
    return orThrow(wasm.renameKey(source.ptr, source.length, target.ptr, target.length)) !== 0;
  }

  /**
   * Moves a key and its expiry to another database, overwriting the destination. Returns false if the key
   * does not exist.
   */
  move(key: Bytes, toDatabase: number): boolean {
    const { ptr, length } = this.#keys.copyIn(key);
    return orThrow(this.memory.wasm.moveKey(ptr, length, toDatabase)) !== 0;
  }

  /**
   * Copies a value and its expiry to a key in any database, overwriting the destination. Returns false if the
   * source does not exist.
   */
  copy(from: Bytes, toDatabase: number, to: Bytes): boolean {
    const source = this.#keys.copyIn(from);
    const target = this.#values.copyIn(to);
    const { wasm } = this.memory;
    return orThrow(wasm.copyKey(source.ptr, source.length, toDatabase, target.ptr, target.length)) !== 0;
  }

  /** Runs `work` with expired keys treated as existing until they are actually deleted. */
  asStored<T>(work: () => T): T {
    return this.memory.withExpired(EXPIRED_ALIVE, work);
  }

  /** Runs `work` with expired keys treated as missing, but not deleted. */
  hidingExpired<T>(work: () => T): T {
    return this.memory.withExpired(EXPIRED_HIDDEN, work);
  }

  /** Returns true if the database contains the key, even if it has expired. */
  isStored(database: number, key: Bytes): boolean {
    return this.asStored(() => this.hasIn(database, key, LOOKUP_PEEK));
  }

  /**
   * Collects the existing keys among the request's arguments `from` to `to`, for MIGRATE. Returns undefined
   * if none exists. Throws OUT_OF_MEMORY.
   */
  moving(from: number, to: number): MovingKeys | undefined {
    return MovingKeys.fromArguments(this.memory, from, to);
  }

  slotOf(key: Bytes): number {
    return this.memory.slotOf(this.#keys.copyIn(key));
  }

  /** Returns the slot whose owner serves a key: that of its pinned database, or else its hash slot. */
  clusterSlotOf(database: number, key: Bytes): number {
    return this.pinned.slotOf(database) ?? this.slotOf(key);
  }
}
