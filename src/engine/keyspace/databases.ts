// Operations on whole databases: counting, scanning, flushing and swapping, and the hit and miss statistics.
import * as abi from "../../../assembly/abi.ts";
import type { Slice } from "../../resp/reply.ts";
import type { Memory } from "../memory.ts";
import { orThrow } from "../refused.ts";
import { type KeyVisitor, visitKeyList } from "./key-list.ts";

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
    const at = BigInt.asUintN(53, cursor);
    const slot = slotAt(at);
    const place = Number(BigInt.asUintN(32, at >> 14n));
    const budget = Math.min(Math.max(count, 1), 0xffffffff);
    const found = orThrow(this.memory.wasm.scan(slot, place, budget, withExpired));
    const next = BigInt(this.memory.getF64(abi.STATE_RESULT_NUMBER));
    visitKeyList(this.memory, found, visit);
    return next;
  }

  /** Visits every non-expired key once. */
  keys(visit: KeyVisitor): void {
    let cursor = 0n;
    do cursor = this.scan(cursor, 4096, visit);
    while (cursor !== 0n);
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
}
