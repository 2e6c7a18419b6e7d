// Active expiry of keys and hash fields, and its statistics.
import * as abi from "../../../assembly/abi.ts";
import type { Memory } from "../memory.ts";

export class Expiry {
  constructor(private readonly memory: Memory) {}

  /** Returns the number of keys with an expiry in a database. */
  expiring(database: number = this.memory.database): number {
    return this.memory.wasm.databaseExpiring(database) >>> 0;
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

  /** The shortest TTL among the keys that `expireCycle` has just examined; 0 if one had expired. */
  get shortestExaminedTtlMs(): number {
    return this.memory.getU32(abi.STATE_RESULT_LENGTH);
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
}
