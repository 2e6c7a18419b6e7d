// Applies `memory-ceiling`, and makes room when an allocation has failed although its request was admitted. That
// happens if free memory is fragmented, or if a command creates more data than its request contains.
import type { CommandSpec } from "../../commands/row.ts";
import type { Config } from "../../config/config.ts";
import type { Args } from "../../engine/args.ts";
import type { Ceiling, Shortage } from "../../engine/ceiling.ts";
import type { Memory } from "../../engine/memory.ts";
import type { Log } from "../../io/serving/log.ts";
import type { Conditions } from "../base/conditions.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Eviction } from "./eviction.ts";

const RESERVE_SHARE = 1 / 32;
/** Before it changes a collection, a command may require a free page for each of about 100 size classes. */
const MIN_RESERVE_BYTES = 12 * 2 ** 20;
/** The share of the reserve that is evicted beyond a shortage, so that a compaction is worth its time. */
const EXTRA_EVICTION_SHARE = 1 / 8;
/** Enough for `#withRollback` to grow from the size of the reserve to that of the ceiling. */
const MAX_ATTEMPTS = 12;

interface MemoryCeilingParts {
  readonly config: Config;
  readonly log: Log;
  readonly memory: Memory;
  readonly conditions: Conditions;
  readonly eviction: Eviction;
}

export class MemoryCeiling {
  readonly #ceiling: Ceiling;
  readonly #eviction: Eviction;

  constructor({ config, log, memory: { ceiling }, conditions, eviction }: MemoryCeilingParts) {
    this.#ceiling = ceiling;
    this.#eviction = eviction;
    const bytes = config.number("memory-ceiling");
    ceiling.onNear = () => (conditions.isNearMemoryCeiling.value = true);
    ceiling.set(bytes, Math.max(MIN_RESERVE_BYTES, bytes * RESERVE_SHARE));
    const capacityBytes = ceiling.heapBytes - ceiling.reserveBytes;
    config.watch("maxmemory", (limit) => {
      if (limit > capacityBytes)
        log.warn(
          `WARNING: maxmemory is ${limit} bytes, but this node stores at most ${capacityBytes} (memory-ceiling, ` +
            "less a reserve). maxmemory-policy applies at that size. Add masters to store more.",
        );
    });
  }

  /** Returns false if the client's current request might fail even after all keys have been evicted. */
  mayEvictFor({ decoder }: ClientConnection, { maxGrowth }: CommandSpec, args: Args): boolean {
    if (maxGrowth === undefined) return true;
    const { heapBytes, fixedReserveBytes } = this.#ceiling;
    return maxGrowth(args) * (decoder.at - decoder.start) <= heapBytes - fixedReserveBytes;
  }

  /**
   * Call after an operation has failed for lack of memory and has changed nothing. Returns true if it is worth
   * repeating. Values may move.
   * @param addsData true if the operation justifies evicting keys
   * @param attempt the number of earlier calls for this operation
   */
  makeRoom(
    client: Pick<ClientConnection, "isMaster" | "isExecuting">,
    addsData: boolean,
    attempt: number,
  ): boolean {
    const ceiling = this.#ceiling;
    const shortage = ceiling.takeShortage();
    if (shortage === undefined || attempt >= MAX_ATTEMPTS) return false;
    const { contiguousBytes, totalBytes } = this.#withRollback(shortage);
    const { availableBytes } = ceiling;
    if (ceiling.compact(contiguousBytes, client.isMaster, totalBytes)) return true;
    // The estimate may be too high, so a partial success is worth an early attempt.
    if (attempt <= 1 && ceiling.availableBytes > availableBytes) return true;
    // No key may disappear in the middle of a transaction or a script.
    if (!addsData || client.isMaster || client.isExecuting) return false;
    const neededBytes = Math.max(contiguousBytes, totalBytes);
    // If enough is free, blocks that cannot move divide it. Only deleting some of them helps.
    const missingBytes = neededBytes > availableBytes ? neededBytes - availableBytes : contiguousBytes;
    if (!this.#eviction.evictNow(missingBytes, ceiling.fixedReserveBytes * EXTRA_EVICTION_SHARE))
      return false;
    ceiling.compact(contiguousBytes, false, totalBytes);
    return true;
  }

  /** A failed command frees its earlier allocations. If that has ended the shortage, the command needs more. */
  #withRollback({ contiguousBytes, totalBytes }: Shortage): Shortage {
    const { availableBytes } = this.#ceiling;
    if (totalBytes > 0)
      return { contiguousBytes, totalBytes: totalBytes > availableBytes ? totalBytes : availableBytes * 1.5 };
    let larger = contiguousBytes;
    while (this.#ceiling.hasContiguous(larger)) larger *= 2;
    const isWhole = this.#ceiling.hasContiguous(availableBytes);
    return { contiguousBytes: isWhole ? larger : Math.min(larger, availableBytes), totalBytes };
  }
}
