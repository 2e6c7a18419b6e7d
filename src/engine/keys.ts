// The keyspace API for command handlers written in TypeScript. The keyspace is stored in the engine (a
// WebAssembly module). Methods operate on the selected database unless they take a database number.
//
// A key or value is passed either as a Slice of the engine's linear memory (for example, a request argument)
// or as a JavaScript buffer. A buffer is first copied into scratch space in linear memory. A returned Slice
// points into linear memory and is valid only until the next keyspace change, so reply with it or copy it
// immediately.
import * as abi from "../../assembly/abi.ts";
import {
  EXPIRED_ALIVE,
  LOOKUP_PEEK,
  LOOKUP_COUNTED,
  LOOKUP_READ,
  LOOKUP_NO_TOUCH,
} from "../../assembly/abi.ts";
import type { Slice } from "../resp/reply.ts";
import { Elements, elementSize } from "./elements.ts";
import type { Memory } from "./memory.ts";
import { MovingKeys } from "./moving-keys.ts";
import { orThrow } from "./refused.ts";
import {
  databaseShape,
  listNodes,
  type ListNode,
  type PackedElement,
  packedElements,
  type TableShape,
  valueShape,
} from "./shapes.ts";
import { type Bytes, Scratch } from "./scratch.ts";

export { LOOKUP_PEEK, LOOKUP_COUNTED, LOOKUP_READ, LOOKUP_NO_TOUCH };
export type LookupMode =
  typeof LOOKUP_PEEK | typeof LOOKUP_NO_TOUCH | typeof LOOKUP_COUNTED | typeof LOOKUP_READ;

export type TypeName = "none" | "string" | "list" | "set" | "zset" | "hash" | "stream";
export type TypeCode = 0 | 1 | 2 | 3 | 4 | 5 | 6;
/** Type name for each TYPE_ constant. */
export const TYPE_NAMES: readonly TypeName[] = ["none", "string", "list", "set", "zset", "hash", "stream"];

/** Encoding name for each ENCODING_ constant. */
const ENCODING_NAMES: readonly string[] = [
  "raw", "int", "embstr", "listpack", "intset", "hashtable", "listpackex",
]; // prettier-ignore

function encodingOf(shape: number): string | undefined {
  const [type, encoding] = [shape & 7, shape >> 3];
  if (type === abi.TYPE_LIST && encoding === abi.ENCODING_RECORD) return "quicklist";
  if (type === abi.TYPE_STREAM) return "stream";
  return type === abi.TYPE_ZSET && encoding === abi.ENCODING_RECORD ? "skiplist" : ENCODING_NAMES[encoding];
}

/** Formats a type and encoding, as returned by the engine's `typeAndEncodingOf` and `inspect`. */
export function shapeText(shape: number): string {
  return shape === 0 ? "no value" : `${TYPE_NAMES[shape & 7]}, ${encodingOf(shape)}`;
}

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

/**
 * Returns the hash slot at which a SCAN cursor continues. SCAN goes through the keyspace slot by slot, and
 * stores the slot in the lowest 14 bits of the cursor.
 */
export const slotAt = (cursor: bigint): number => Number(cursor & BigInt(abi.SLOT_COUNT - 1));

export class Keys {
  readonly #keys: Scratch;
  readonly #values: Scratch;

  /**
   * @param randomNumber source of randomness for choosing keys; returns a number in [0, 1), like Math.random
   */
  constructor(
    private readonly memory: Memory,
    private readonly randomNumber: () => number,
  ) {
    this.#keys = new Scratch(memory);
    this.#values = new Scratch(memory);
  }

  /** Returns the key's TYPE_ constant, or TYPE_NONE if the key does not exist. */
  type(key: Bytes, mode: LookupMode = LOOKUP_NO_TOUCH): TypeCode {
    const { ptr, length } = this.#keys.copyIn(key);
    return this.memory.wasm.typeOf(ptr, length, mode) as TypeCode;
  }

  has(key: Bytes, mode: LookupMode = LOOKUP_NO_TOUCH): boolean {
    return this.type(key, mode) !== abi.TYPE_NONE;
  }

  /** Like `has`, in the given database. */
  hasIn(database: number, key: Bytes, mode: LookupMode = LOOKUP_NO_TOUCH): boolean {
    const selected = this.memory.database;
    this.memory.database = database;
    try {
      return this.has(key, mode);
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

  /** Throws OUT_OF_MEMORY unless the keys and values in the arguments [first, end) fit, with expiries. */
  checkRoomForPairs(first: number, end: number): void {
    orThrow(this.memory.wasm.checkRoomForPairs(first, end, true));
  }

  /** Runs the current BITOP request without replying. Returns true if it changed the destination. */
  storeBitop(): boolean {
    return orThrow(this.memory.wasm.storeBitop()) !== 0;
  }

  areEqual(a: Slice, b: Slice): boolean {
    return a.length === b.length && this.memory.wasm.equalBytes(a.ptr, b.ptr, a.length) !== 0;
  }

  /** Returns the 64-bit XXH3 hash of a slice. */
  xxh3({ ptr, length }: Slice): bigint {
    return BigInt.asUintN(64, this.memory.wasm.xxh3(ptr, length));
  }

  /**
   * Returns the value of a hash field, or undefined if the key or field does not exist. Does not count as an
   * access. Throws WRONG_TYPE.
   */
  field(key: Bytes, field: Bytes): Slice | undefined {
    const at = this.#keys.copyIn(key);
    const name = this.#values.copyIn(field);
    const found = orThrow(this.memory.wasm.fieldOf(at.ptr, at.length, name.ptr, name.length));
    return found === 0 ? undefined : this.memory.result();
  }

  /**
   * Sets a hash field and keeps its expiry, creating the hash if necessary. Returns true if the field has an
   * expiry. Throws WRONG_TYPE or OUT_OF_MEMORY before making any change.
   */
  setField(key: Bytes, field: Slice, value: Bytes): boolean {
    const at = this.#keys.copyIn(key);
    const bytes = this.#values.copyIn(value);
    const { wasm } = this.memory;
    return orThrow(wasm.setField(at.ptr, at.length, field.ptr, field.length, bytes.ptr, bytes.length)) === 1;
  }

  /**
   * Returns the last generated ID of a stream, or 0-0 if the key does not exist. Does not count as an access.
   * Throws WRONG_TYPE.
   */
  lastId(key: Bytes): Uint8Array {
    const { ptr, length } = this.#keys.copyIn(key);
    orThrow(this.memory.wasm.lastIdOf(ptr, length));
    return this.memory.copy(this.memory.result());
  }

  /**
   * Returns true if XREAD has entries after `id`, or an error, for the key. Does not count as an access.
   */
  hasNewEntries(key: Bytes, id: Bytes): boolean {
    const at = this.#keys.copyIn(key);
    const seen = this.#values.copyIn(id);
    return this.memory.wasm.hasNewEntries(at.ptr, at.length, seen.ptr, seen.length) !== 0;
  }

  /**
   * Returns true if XREADGROUP has entries or an error for the key. Does not count as an access.
   * @param minIdleMs the argument of CLAIM, or -1
   */
  hasNewEntriesForGroup(key: Bytes, group: Bytes, minIdleMs: number): boolean {
    const at = this.#keys.copyIn(key);
    const name = this.#values.copyIn(group);
    return this.memory.wasm.hasEntriesForGroup(at.ptr, at.length, name.ptr, name.length, minIdleMs) !== 0;
  }

  /**
   * Returns the type and element count of a list, set or sorted set, for SORT. The type is TYPE_NONE if the
   * key does not exist. Throws WRONG_TYPE for other types.
   */
  collection(key: Slice): { readonly type: TypeCode; readonly count: number } {
    const type = orThrow(this.memory.wasm.collectionOf(key.ptr, key.length)) as TypeCode;
    return { type, count: this.memory.getF64(abi.STATE_RESULT_NUMBER) };
  }

  /**
   * Calls `use` with copies of `count` elements of a list, set or sorted set, starting at index `from`. The
   * range must exist. The copies are freed when `use` returns. Throws OUT_OF_MEMORY.
   */
  withElements(key: Slice, from: number, count: number, use: (elements: Elements) => void): void {
    const { wasm } = this.memory;
    try {
      orThrow(wasm.listElements(key.ptr, key.length, from, count));
      use(new Elements(this.memory, this.memory.result().ptr, count));
    } finally {
      wasm.freeElements();
    }
  }

  /** Sets a key to a list, replacing any existing value. Throws OUT_OF_MEMORY before making any change. */
  setList(key: Slice, elements: readonly Uint8Array[]): void {
    const size = elements.reduce((sum, { length }) => sum + elementSize(length), 0);
    const block = this.memory.alloc(size);
    try {
      let at = block;
      for (const element of elements) {
        this.memory.setU32(at, element.length);
        this.memory.bytes.set(element, at + 4);
        at += elementSize(element.length);
      }
      orThrow(this.memory.wasm.setList(key.ptr, key.length, block, size));
    } finally {
      this.memory.free(block);
    }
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

  /** Returns statistics for the hash tables of a database, which has one table per slot. */
  tableShape(database: number): TableShape {
    return databaseShape(this.memory, database);
  }

  /** Returns hash table statistics for a value, or undefined if the value is not a hash table. */
  valueShape(key: Bytes): TableShape | undefined {
    return valueShape(this.memory, this.#keys.copyIn(key));
  }

  /**
   * Returns how many bytes a string can grow in place, or undefined if the value is not a string or is
   * integer-encoded.
   */
  stringSpareBytes(key: Bytes): number | undefined {
    const { ptr, length } = this.#keys.copyIn(key);
    const room = this.memory.wasm.stringSpareBytes(ptr, length);
    return room < 0 ? undefined : room;
  }

  /** Returns the elements of a listpack-encoded value, or an empty array for any other value. */
  packedElements(key: Bytes): readonly PackedElement[] {
    return packedElements(this.memory, this.#keys.copyIn(key));
  }

  /** Returns the quicklist nodes of a list, or an empty array for any other value. */
  listNodes(key: Bytes): readonly ListNode[] {
    return listNodes(this.memory, this.#keys.copyIn(key));
  }

  /** Maximum length of a string that a client may create, in bytes (`proto-max-bulk-len`). */
  get maxStringBytes(): number {
    return this.memory.getU32(abi.STATE_STRING_MAX);
  }

  /** Returns the name that OBJECT ENCODING reports, or undefined if the key does not exist. */
  encoding(key: Bytes, mode: LookupMode = LOOKUP_COUNTED): string | undefined {
    const { ptr, length } = this.#keys.copyIn(key);
    const shape = this.memory.wasm.typeAndEncodingOf(ptr, length, mode);
    return shape === 0 ? undefined : encodingOf(shape);
  }

  /**
   * Returns the key's 24-bit access clock, or undefined if the key does not exist. The clock contains the
   * time of the last access in seconds, or the LFU data under an LFU policy.
   */
  accessClock(key: Bytes, mode: LookupMode = LOOKUP_COUNTED): number | undefined {
    const { ptr, length } = this.#keys.copyIn(key);
    const clock = this.memory.wasm.clockOf(ptr, length, mode);
    return clock === -1 ? undefined : clock;
  }

  /**
   * Returns the seconds since the last access, or undefined if the key does not exist. Not meaningful under
   * an LFU policy.
   */
  idleSeconds(key: Bytes, mode: LookupMode = LOOKUP_COUNTED): number | undefined {
    const clock = this.accessClock(key, mode);
    return clock === undefined ? undefined : (this.memory.getU32(abi.STATE_ACCESS_CLOCK) - clock) & 0xffffff;
  }

  /**
   * True under an LFU policy, where access clocks contain a frequency counter instead of the last access
   * time.
   */
  get isLfu(): boolean {
    return this.memory.getU32(abi.STATE_LFU) !== 0;
  }

  /**
   * Returns the logarithmic access frequency (0 to 255), or undefined if the key does not exist. Meaningful
   * only under an LFU policy.
   */
  frequency(key: Bytes): number | undefined {
    const clock = this.accessClock(key);
    return clock === undefined ? undefined : this.memory.wasm.frequencyNow(clock);
  }

  /**
   * Converts an idle time or frequency (from RESTORE or an RDB) to an access clock. An LFU policy uses
   * `frequency`, and any other policy uses `idleSeconds`. Returns undefined if the required field is missing.
   */
  clockFor(age: {
    readonly idleSeconds: number | undefined;
    readonly frequency: number | undefined;
  }): number | undefined {
    const now = this.memory.getU32(abi.STATE_ACCESS_CLOCK);
    if (this.isLfu) return age.frequency === undefined ? undefined : (now & 0xffff00) | age.frequency;
    if (age.idleSeconds === undefined) return undefined;
    return (now - Math.min(age.idleSeconds, 0xffffff)) & 0xffffff;
  }

  /** Runs `change`. The keys that `change` writes get `clock` as their access clock. */
  withAccessClock(clock: number, change: () => void): void {
    const now = this.memory.getU32(abi.STATE_ACCESS_CLOCK);
    this.memory.setU32(abi.STATE_ACCESS_CLOCK, clock);
    try {
      change();
    } finally {
      this.memory.setU32(abi.STATE_ACCESS_CLOCK, now);
    }
  }

  /**
   * Returns the total memory usage of a key in bytes, or undefined if it does not exist.
   * @param samples number of elements of a large value that are sampled to estimate the rest; 0 for all
   */
  memoryUsage(key: Bytes, samples: number): number | undefined {
    const { ptr, length } = this.#keys.copyIn(key);
    const bytes = this.memory.wasm.memoryOf(ptr, length, Math.min(samples, 0xffffffff));
    return Math.trunc(bytes) || undefined; // the estimate is usually fractional
  }

  /** Runs `work` with expired keys treated as existing until they are actually deleted. */
  asStored<T>(work: () => T): T {
    return this.memory.withExpired(EXPIRED_ALIVE, work);
  }

  /** Returns true if the database contains the key, even if it has expired. */
  isStored(database: number, key: Bytes): boolean {
    return this.asStored(() => this.hasIn(database, key, LOOKUP_PEEK));
  }

  /** Returns a uniformly random key, or undefined if the database is empty. */
  random(): Slice | undefined {
    return this.memory.wasm.randomKey(this.randomNumber()) === 0 ? undefined : this.memory.result();
  }

  /**
   * Runs one SCAN iteration.
   * @param cursor 0n to start, or the cursor that the previous call returned
   * @param count approximate number of keys to visit
   * @param visit must not call the engine; the key is valid until the next engine call
   * @param withExpired true to also visit expired keys, which are reported as TYPE_NONE
   * @returns the next cursor, or 0n when the scan is complete
   */
  scan(
    cursor: bigint,
    count: number,
    visit: (key: Slice, type: TypeCode) => void,
    withExpired = false,
  ): bigint {
    const at = BigInt.asUintN(53, cursor);
    const slot = slotAt(at);
    const place = Number(BigInt.asUintN(32, at >> 14n));
    const budget = Math.min(Math.max(count, 1), 0xffffffff);
    const found = orThrow(this.memory.wasm.scan(slot, place, budget, withExpired));
    const next = BigInt(this.memory.getF64(abi.STATE_RESULT_NUMBER));
    this.#visit(found, visit);
    return next;
  }

  /** Visits every non-expired key once. `visit` must not call the engine. */
  keys(visit: (key: Slice, type: TypeCode) => void): void {
    let cursor = 0n;
    do cursor = this.scan(cursor, 4096, visit);
    while (cursor !== 0n);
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

  /** Returns the number of keys in a slot, including expired keys that have not been deleted yet. */
  countInSlot(slot: number, database: number = this.memory.database): number {
    return this.memory.wasm.slotKeys(database, slot) >>> 0;
  }

  /**
   * Sums the memory usage of keys in a slot, including their values and their share of the hash table.
   * @param from first bucket to examine
   * @param limit number of buckets to examine
   * @returns the bytes (estimated for large values) and the next bucket, which is 0 when the slot is complete
   */
  bytesInSlot(database: number, slot: number, from: number, limit: number): readonly [number, number] {
    const bytes = this.memory.wasm.slotBytes(database, slot, from, limit);
    return [Math.trunc(bytes), this.memory.getF64(abi.STATE_RESULT_NUMBER)];
  }

  /** Visits up to `limit` keys of a slot. `visit` must not call the engine. */
  keysInSlot(slot: number, limit: number, visit: (key: Slice, type: TypeCode) => void): void {
    this.#visit(orThrow(this.memory.wasm.listSlot(slot, Math.min(limit, 0xffffffff))), visit);
  }

  /** Deletes all keys of a slot and returns their number. */
  flushSlot(slot: number): number {
    return this.memory.wasm.flushSlot(slot) >>> 0;
  }

  /**
   * Moves all keys of a slot to another database in constant time, replacing that database's keys in the
   * slot. Throws OUT_OF_MEMORY, before making any change, if the destination is empty and its tables cannot
   * be allocated.
   */
  moveSlot(slot: number, from: number, to: number): void {
    orThrow(this.memory.wasm.moveSlot(slot, from, to));
  }

  /** Returns the number of keys in a database. Default: the selected database. */
  size(database: number = this.memory.database): number {
    return this.memory.wasm.databaseKeys(database) >>> 0;
  }

  /**
   * Returns the number of keys in all databases. This includes the staging databases, which are hidden from
   * clients and contain the keys of slots that are being imported.
   */
  total(): number {
    let keys = 0;
    for (let i = 0; i < abi.ALL_DATABASES; i++) keys += this.size(i);
    return keys;
  }

  /** Returns the number of keys with an expiry in a database. */
  expiring(database: number = this.memory.database): number {
    return this.memory.wasm.databaseExpiring(database) >>> 0;
  }

  /** Returns the number of hashes in a database that have a field with an expiry. */
  expiringHashes(database: number): number {
    return this.memory.wasm.databaseExpiringHashes(database) >>> 0;
  }

  /** True if any database, including the staging databases, has a hash field with an expiry. */
  get hasExpiringFields(): boolean {
    for (let database = 0; database < abi.ALL_DATABASES; database++)
      if (this.expiringHashes(database) > 0) return true;
    return false;
  }

  /** Deletes up to `budget` expired hash fields in any database. Returns true if more may be due. */
  expireFields(budget: number): boolean {
    return this.memory.wasm.expireFieldsCycle(budget) !== 0;
  }

  /** Number of hash fields that have expired since `resetExpiredFields`. */
  get expiredFields(): number {
    return this.memory.wasm.expiredFields();
  }

  resetExpiredFields(): void {
    this.memory.wasm.resetExpiredFields();
  }

  /** Returns the estimated average TTL of the keys with an expiry, in milliseconds. */
  averageTtlMs(database: number = this.memory.database): number {
    return this.memory.wasm.databaseAverageTtl(database);
  }

  /**
   * Continues the active expiry scan across all databases. Call this method only if this node is responsible
   * for expiring keys.
   * @param budget approximate amount of work; scanning one cache line of a hash bucket (about 20 ns) costs 1,
   * and deleting an expired key costs 10
   */
  expireCycle(budget: number): { readonly expired: number; readonly examined: number } {
    const expired = this.memory.wasm.expireCycle(budget);
    return { expired, examined: this.memory.getF64(abi.STATE_RESULT_NUMBER) };
  }

  /** Deletes all keys of a database and returns their number. */
  flush(database: number = this.memory.database): number {
    return this.memory.wasm.flushDatabase(database) >>> 0;
  }

  /** Deletes all keys of all databases that clients can access, and returns their number. */
  flushAll(): number {
    let dropped = 0;
    for (let i = 0; i < abi.DATABASE_COUNT; i++) dropped += this.flush(i);
    return dropped;
  }

  /**
   * Lazy free: continues freeing deleted data that was too large to free in one step.
   * @param budget approximate number of blocks, at 50 to 100 ns each
   * @returns true if more remains to be freed
   */
  release(budget: number): boolean {
    return this.memory.wasm.releaseWaiting(budget) !== 0;
  }

  /** Number of deleted keys and values that are waiting to be freed. */
  get lazyFreePendingObjects(): number {
    return this.memory.wasm.waitingObjects() >>> 0;
  }

  /** Number of objects freed lazily since `resetLazyFreed`. */
  get lazyFreedObjects(): number {
    return this.memory.wasm.releasedObjects();
  }

  resetLazyFreed(): void {
    this.memory.wasm.resetReleasedObjects();
  }

  /**
   * Sets the eviction policy for `evict`.
   * @param rule an EVICT_ constant
   * @param samples number of keys sampled for each eviction
   */
  setEviction(rule: number, onlyVolatile: boolean, samples: number): void {
    this.memory.wasm.setEviction(rule, onlyVolatile, samples);
  }

  /**
   * Evicts keys until at most `ceiling` bytes are in use or `steps` steps have run. Evicting one key takes
   * one or two microseconds.
   * @returns false if memory usage is still above `ceiling` and no key can be evicted
   */
  evict(ceiling: number, steps: number): boolean {
    return this.memory.wasm.evict(ceiling, steps) !== 0;
  }

  /** Keyspace hits and misses in all databases since `resetLookups`. */
  get lookups(): { readonly hits: number; readonly misses: number } {
    return { hits: this.memory.getF64(abi.STATE_HITS), misses: this.memory.getF64(abi.STATE_MISSES) };
  }

  /**
   * Adds `count` to the `keyspace_hits` statistic. For example, SCAN with the TYPE option counts one hit for
   * each key whose type it checks, as Redis does.
   */
  noteHits(count: number): void {
    this.memory.setF64(abi.STATE_HITS, this.memory.getF64(abi.STATE_HITS) + count);
  }

  resetLookups(): void {
    this.memory.setF64(abi.STATE_HITS, 0);
    this.memory.setF64(abi.STATE_MISSES, 0);
  }

  /** Swaps two databases (SWAPDB). */
  swap(a: number, b: number): void {
    this.memory.wasm.swapDatabases(a, b);
  }

  #visit(count: number, visit: (key: Slice, type: TypeCode) => void): void {
    const { u32 } = this.memory;
    let at = this.memory.getU32(abi.STATE_RESULT_PTR) >>> 2;
    for (let i = 0; i < count; i++, at += 3) {
      visit({ ptr: u32[at] as number, length: u32[at + 1] as number }, u32[at + 2] as TypeCode);
    }
  }
}
