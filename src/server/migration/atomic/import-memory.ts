// Makes room for atomic slot imports. Staged keys cannot be evicted, so an import that is too large would evict
// all of the node's own keys and then fail. The node therefore evicts only if the rest of the import will fit.
import { DATABASE_COUNT, IMPORTING_DATABASE } from "../../../../assembly/abi.ts";
import type { Config } from "../../../config/config.ts";
import type { Keys } from "../../../engine/keys.ts";
import type { Memory } from "../../../engine/memory.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { Eviction } from "../../writes/eviction.ts";

/** The source's size is an estimate, and more writes follow its snapshot. */
const SIZE_MARGIN = 1.1;
/** A snapshot may exceed the limit by this much: the staging database's slot table and buffers use memory too. */
const OVERHEAD_BYTES = 512 * 1024;
const RELEASE_BUDGET = 1000;
const SAMPLED_KEYS = 1000;
const SAMPLED_ELEMENTS = 5;

export interface ImportSize {
  /** The memory that the slots use on the source. 0 if the source is a release that does not announce it. */
  announcedBytes: number;
  stagedBytes: number;
  /** Decided when the import first reaches the memory limit. */
  canEvict: boolean | undefined;
}

export interface ImportMemoryParts {
  readonly config: Config;
  readonly eviction: Eviction;
  readonly keyspace: { readonly keys: Keys; readonly memory: Memory };
}

export class ImportMemory {
  /** The imports whose snapshots are loading. */
  readonly loading = new Set<ImportSize>();
  readonly #emptyBytes: number;

  constructor(private readonly parts: ImportMemoryParts) {
    this.#emptyBytes = parts.keyspace.memory.usedBytes;
  }

  /** Returns to the memory limit after an import has grown. Throws a ReplyError if the import must fail. */
  makeRoom(size: ImportSize, isComplete: boolean): void {
    // The expected total counts, so that the outcome does not depend on how the snapshot is split into chunks.
    const isSizeKnown = isComplete || size.announcedBytes > 0;
    if (isSizeKnown && this.#excessBytes + (isComplete ? 0 : this.#pendingBytes) <= OVERHEAD_BYTES) return;
    const { eviction } = this.parts;
    if (!eviction.isOverLimit || (this.#canEvict(size) ? eviction.freeMemory() : this.#reclaim())) return;
    const total = size.announcedBytes > 0 ? ` of about ${size.announcedBytes}` : "";
    throw new ReplyError(
      `OOM the target reached its memory limit after importing ${size.stagedBytes}${total} bytes`,
    );
  }

  /** One chunk of compressed values can take the node far beyond its limit. */
  get #excessBytes(): number {
    const { usedBytes, ceiling } = this.parts.keyspace.memory;
    return Math.max(usedBytes - (this.parts.config.number("maxmemory") || Infinity), -ceiling.headroomBytes);
  }

  /** The memory that the loading imports still need, by the sizes that their sources have announced. */
  get #pendingBytes(): number {
    return [...this.loading].reduce(
      (sum, each) => sum + Math.max(0, each.announcedBytes * SIZE_MARGIN - each.stagedBytes),
      0,
    );
  }

  #canEvict(size: ImportSize): boolean {
    const { keys } = this.parts.keyspace;
    if (size.announcedBytes > 0) return (size.canEvict ??= this.#wouldFit());
    const ownKeys = this.#evictableDatabases.reduce((sum, each) => sum + keys.databases.size(each), 0);
    return keys.pinned.countInStage(IMPORTING_DATABASE) <= ownKeys;
  }

  get #evictableDatabases(): number[] {
    const exempt = this.parts.config.value("maxmemory-exempt-databases");
    return Array.from({ length: DATABASE_COUNT }, (_, each) => each).filter((each) => !exempt.includes(each));
  }

  #wouldFit(): boolean {
    const { config, keyspace } = this.parts;
    const staged = [...this.loading].reduce((sum, { stagedBytes }) => sum + stagedBytes, 0);
    const { usedBytes } = keyspace.memory;
    const missing = this.#excessBytes + this.#pendingBytes;
    if (missing > usedBytes - this.#emptyBytes - staged) return false;
    const isVolatile = config.text("maxmemory-policy").startsWith("volatile");
    const hasExemptKeys = config
      .value("maxmemory-exempt-databases")
      .some((each) => keyspace.keys.databases.size(each) > 0);
    if (!isVolatile && !hasExemptKeys) return true;
    let evictable = 0;
    for (const each of this.#evictableDatabases) evictable += this.#evictableBytes(each, isVolatile);
    return missing <= evictable;
  }

  /** Estimates the memory of a database's keys that the policy can evict. */
  #evictableBytes(sampled: number, isVolatile: boolean): number {
    const { keys, memory } = this.parts.keyspace;
    const { database, slot } = memory;
    let [bytes, count] = [0, 0];
    memory.database = sampled;
    keys.asStored(() => {
      for (let i = 0; i < SAMPLED_KEYS; i++) {
        const found = keys.databases.random();
        if (found === undefined) return;
        const key = keys.bytesOf(found);
        memory.slot = keys.slotOf(key);
        if (isVolatile && !keys.expireAtMs(key)) continue;
        bytes += keys.inspection.memoryUsage(key, SAMPLED_ELEMENTS) ?? 0;
        count++;
      }
    });
    memory.database = database;
    memory.slot = slot;
    return (
      (bytes / Math.max(1, count)) *
      (isVolatile ? keys.expiry.expiring(sampled) : keys.databases.size(sampled))
    );
  }

  /** Frees only keys that are no longer served. Returns true if that was enough. */
  #reclaim(): boolean {
    const { eviction, keyspace } = this.parts;
    let hasMore = true;
    while (hasMore && eviction.isOverLimit)
      hasMore =
        keyspace.keys.reclaim.release(RELEASE_BUDGET) || eviction.reclaimers.some((task) => task.step());
    return !eviction.isOverLimit;
  }
}
