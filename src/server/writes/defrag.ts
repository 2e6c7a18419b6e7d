// Active defragmentation (`activedefrag`). Moves blocks out of sparsely used pages, so that these can be
// released. It runs as a background task, and its share of the time grows with the fragmentation.
//
// Without the directive, it runs only if fragmentation is using up the reserve below the memory ceiling. A
// request would otherwise have to wait for a whole pass.
import type { Keys } from "../../engine/keys.ts";
import type { Memory } from "../../engine/memory.ts";
import { monotonicUs } from "../../io/clock.ts";
import type { Config } from "../../config/config.ts";

/** Keys and elements scanned per step. A step takes some tens of microseconds. */
const STEP = 256;
const CHECK_INTERVAL_MS = 1000;
/** A pass that frees less than this fraction of the sparse bytes delays the next one by `BACKOFF_MS`. */
const MIN_GAIN_FRACTION = 0.2;
const BACKOFF_MS = 60_000;
/** The share of the reserve that a pass near the ceiling must be able to free. */
const MIN_PACKING_SHARE = 1 / 8;

interface DefragParts {
  readonly config: Config;
  readonly memory: Memory;
  readonly keys: Keys;
}

export class Defrag {
  /** Counters since the last CONFIG RESETSTAT. */
  movedBlocks = 0;
  totalMs = 0;
  /** Percentage of the time that the current pass may use; 0 if no pass is running. */
  percent = 0;
  #nextCheckAtMs = 0;
  /** Reclaimable bytes at the start of the pass. */
  #sparseBytes = 0;
  #dueUs = 0;

  constructor(private readonly parts: DefragParts) {
    parts.config.watch("activedefrag", (isOn) => {
      if (isOn) this.#nextCheckAtMs = 0;
      else if (this.percent > 0) this.#end();
    });
  }

  get needsFullRate(): boolean {
    return this.percent > 0;
  }

  tick(): void {
    const { config, memory } = this.parts;
    if (!config.flag("activedefrag") && !memory.ceiling.isNear) return;
    if (this.percent === 0 && memory.steadyMs >= this.#nextCheckAtMs) this.#startIfNeeded();
    this.#dueUs = (1e6 / config.number("hz")) * (this.percent / 100);
  }

  step(): boolean {
    if (this.#dueUs <= 0 || this.percent === 0) return false;
    const { memory } = this.parts;
    const startUs = monotonicUs();
    const hasMore = memory.defrag(STEP);
    const us = monotonicUs() - startUs;
    this.totalMs += us / 1000;
    this.#dueUs -= us;
    if (!hasMore) this.#finish();
    return hasMore && this.#dueUs > 0;
  }

  resetStatistics(): void {
    this.movedBlocks = 0;
    this.totalMs = 0;
  }

  /** Waits until lazy freeing has finished, because blocks that are about to be freed need not move. */
  #startIfNeeded(): void {
    const { config, memory, keys } = this.parts;
    this.#nextCheckAtMs = memory.steadyMs + CHECK_INTERVAL_MS;
    if (keys.reclaim.lazyFreePendingObjects > 0) return;
    if (this.#isUsingReserve) {
      this.#sparseBytes = memory.sparseBytes;
      this.percent = config.number("active-defrag-cycle-max");
      return memory.beginPacking();
    }
    if (!config.flag("activedefrag")) return;
    const sparse = memory.sparseBytes;
    const percent = (sparse / Math.max(memory.usedBytes, 1)) * 100;
    const lower = config.number("active-defrag-threshold-lower");
    if (sparse < config.number("active-defrag-ignore-bytes") || percent < lower) return;
    if (!memory.beginDefrag()) return;
    this.#sparseBytes = sparse;
    this.percent = this.#effort(percent, lower);
  }

  get #isUsingReserve(): boolean {
    const { ceiling } = this.parts.memory;
    const worthwhileBytes = ceiling.fixedReserveBytes * MIN_PACKING_SHARE;
    return ceiling.availableBytes < ceiling.reserveBytes && ceiling.surplusBytes >= worthwhileBytes;
  }

  /** Interpolates from `active-defrag-cycle-min` at the lower threshold to `-max` at the upper one. */
  #effort(percent: number, lower: number): number {
    const { config } = this.parts;
    const min = config.number("active-defrag-cycle-min");
    const max = Math.max(min, config.number("active-defrag-cycle-max"));
    const upper = Math.max(config.number("active-defrag-threshold-upper"), lower + 1);
    return min + (max - min) * Math.min(1, (percent - lower) / (upper - lower));
  }

  #finish(): void {
    const { memory } = this.parts;
    const gained = this.#sparseBytes - memory.sparseBytes;
    if (gained < this.#sparseBytes * MIN_GAIN_FRACTION) this.#nextCheckAtMs = memory.steadyMs + BACKOFF_MS;
    this.#end();
  }

  #end(): void {
    const { memory } = this.parts;
    memory.endDefrag();
    this.movedBlocks += memory.takeMovedCount();
    this.percent = 0;
  }
}
