// The keys of one hash slot, for the cluster and for slot migration.
import * as abi from "../../../assembly/abi.ts";
import type { Slice } from "../../resp/reply.ts";
import type { Memory } from "../memory.ts";
import { orThrow } from "../refused.ts";
import { type KeyVisitor, visitKeyList } from "./key-list.ts";
import { pinnedDatabaseOf } from "../pinned-slots.ts";

/** Bitmaps of slots. An importing database counts as its live database. */
interface UnreportedSlots {
  /** The slots that have changed in database 0. */
  readonly changed: Uint8Array;
  /** The slots that have moved from the importing database to database 0. */
  readonly arrived: Uint8Array;
  /** The slots that have changed in any of `otherDatabases`. */
  readonly changedElsewhere: Uint8Array;
  /** Bit n stands for database n. */
  readonly otherDatabases: number;
}

export class Slots {
  constructor(private readonly memory: Memory) {}

  /** The number of keys that one step of a slot's deletion handles. See assembly/keyspace/steps.ts. */
  get stepKeys(): number {
    return this.memory.wasm.stepItems();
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

  /** Replaces the set of slots whose keys neither expire nor are evicted. See assembly/keyspace/transfers.ts. */
  setFrozen(slots: Iterable<number>): void {
    this.memory.wasm.unfreezeSlots();
    for (const slot of slots) this.memory.wasm.freezeSlot(slot, pinnedDatabaseOf(slot) ?? 0);
  }

  /** Visits up to `limit` keys of a slot. */
  keysInSlot(slot: number, limit: number, visit: KeyVisitor): void {
    visitKeyList(this.memory, orThrow(this.memory.wasm.listSlot(slot, Math.min(limit, 0xffffffff))), visit);
  }

  /**
   * Lists about `count` keys of a slot, including expired keys. Like SCAN, a full iteration returns every key that
   * exists throughout, and may return a key twice.
   * @returns the keys, which are valid until the next engine call, and the next cursor, which is 0 at the end
   */
  scan(
    slot: number,
    cursor: number,
    count: number,
  ): { readonly keys: readonly Slice[]; readonly cursor: number } {
    const keys: Slice[] = [];
    visitKeyList(this.memory, orThrow(this.memory.wasm.scanSlot(slot, cursor, count)), (key) =>
      keys.push(key),
    );
    return { keys, cursor: this.memory.getF64(abi.STATE_RESULT_NUMBER) };
  }

  /** Starts to collect the keys that are inserted into one slot. NO_SLOT ends the collection. */
  collectNewKeys(database: number, slot: number): void {
    this.memory.wasm.collectNewKeys(database, slot);
  }

  /** Returns the keys collected since the last call as RESP bulk strings, or undefined if one may be missing. */
  takeNewKeys(): { readonly count: number; readonly bulks: Slice } | undefined {
    const count = this.memory.wasm.takeNewKeys();
    return count < 0 ? undefined : { count, bulks: this.memory.result() };
  }

  /** Returns what has changed without key events since the last call. */
  takeUnreported(): UnreportedSlots | undefined {
    const ptr = this.memory.wasm.takeUnreportedSlots() >>> 0;
    if (ptr === 0) return undefined;
    const length = abi.SLOT_COUNT >> 3;
    return {
      changed: this.memory.copy({ ptr, length }),
      arrived: this.memory.copy({ ptr: ptr + length, length }),
      changedElsewhere: this.memory.copy({ ptr: ptr + 2 * length, length }),
      otherDatabases: this.memory.getU32(ptr + 3 * length),
    };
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
}
