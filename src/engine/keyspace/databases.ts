// Operations on whole databases: counting, scanning, flushing and swapping, and the hit and miss statistics.
import * as abi from "../../../assembly/abi.ts";
import type { Slice } from "../../resp/reply.ts";
import type { Memory } from "../memory.ts";
import { orThrow } from "../refused.ts";
import { type KeyVisitor, visitKeyList } from "./key-list.ts";
import type { TypeCode } from "./value-types.ts";

/**
 * Returns the hash slot at which a SCAN cursor continues. SCAN goes through the keyspace slot by slot, and
 * stores the slot in the lowest 14 bits of the cursor.
 */
export const slotAt = (cursor: bigint): number => Number(cursor & BigInt(abi.SLOT_COUNT - 1));

export class Databases {
  constructor(
    private readonly memory: Memory,
    private readonly randomNumber: () => number,
  ) {}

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

  /** Returns a uniformly random key, or undefined if the database is empty. */
  random(): Slice | undefined {
    return this.memory.wasm.randomKey(this.randomNumber()) === 0 ? undefined : this.memory.result();
  }

  /**
   * Runs one SCAN iteration.
   * @param cursor 0n to start, or the cursor that the previous call returned
   * @param count approximate number of keys to visit
   * @param withExpired true to also visit expired keys, which are reported as TYPE_NONE
   * @returns the next cursor, or 0n when the scan is complete
   */
  scan(cursor: bigint, count: number, visit: KeyVisitor, withExpired = false): bigint {
    const next = this.listKeys(Number(BigInt.asUintN(53, cursor)), count, withExpired);
    visitKeyList(this.memory, this.memory.getU32(abi.STATE_RESULT_LENGTH), visit);
    return BigInt(next);
  }

  /** Like `scan`, but leaves the keys in the engine for `replyScanned`. The cursor is below 2^53. */
  listKeys(cursor: number, count: number, withExpired: boolean): number {
    const budget = Math.min(Math.max(count, 1), 0xffffffff);
    const group = (cursor / abi.SLOT_COUNT) >>> 0;
    orThrow(this.memory.wasm.scan(cursor & (abi.SLOT_COUNT - 1), group, budget, withExpired));
    return this.memory.getF64(abi.STATE_RESULT_NUMBER);
  }

  /** Replies with the matches among the keys of `listKeys`, and deletes the expired matches. */
  replyScanned(pattern: Slice | undefined, type: TypeCode | undefined): void {
    orThrow(this.memory.wasm.replyScanned(pattern?.ptr ?? 0, pattern?.length ?? 0, type ?? -1));
  }

  /** Replies with all keys that match a pattern. */
  replyKeys(pattern: Slice | undefined): void {
    orThrow(this.memory.wasm.replyKeys(pattern?.ptr ?? 0, pattern?.length ?? 0));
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

  /** Swaps two databases (SWAPDB). */
  swap(a: number, b: number): void {
    this.memory.wasm.swapDatabases(a, b);
  }

  /** Keyspace hits and misses in all databases since `resetLookups`. */
  get lookups(): { readonly hits: number; readonly misses: number } {
    return { hits: this.memory.getF64(abi.STATE_HITS), misses: this.memory.getF64(abi.STATE_MISSES) };
  }

  resetLookups(): void {
    this.memory.setF64(abi.STATE_HITS, 0);
    this.memory.setF64(abi.STATE_MISSES, 0);
  }
}
