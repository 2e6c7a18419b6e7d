// Enforces `maxmemory`, and keeps the data out of the reserve below the memory ceiling. Keys are evicted before
// each command. If that exceeds the time limit, the command runs anyway and eviction continues as a background task.
import {
  EVICT_LFU,
  EVICT_LRU,
  EVICT_NONE,
  EVICT_RANDOM,
  EVICT_TTL,
  LFU_INITIAL,
  STATE_ACCESS_CLOCK,
  STATE_LFU,
  STATE_LFU_DECAY_MINUTES,
  STATE_LFU_LOG_FACTOR,
  STATE_LRM,
} from "../../../assembly/abi.ts";
import type { Keys } from "../../engine/keys.ts";
import type { Memory } from "../../engine/memory.ts";
import { monotonicUs } from "../../io/clock.ts";
import type { BackgroundTask } from "../base/background-tasks.ts";
import type { LatencyMonitor } from "../base/latency-monitor.ts";
import type { Pauses } from "./pauses.ts";
import type { Conditions } from "../base/conditions.ts";
import type { NodeRole } from "../base/role.ts";
import type { Cron } from "../base/cron.ts";
import type { Changes } from "./changes.ts";
import type { Config } from "../../config/config.ts";

/** Keys evicted between two clock reads. */
const KEYS_PER_STEP = 16;
const RULES: Readonly<Record<string, number>> = {
  lru: EVICT_LRU,
  lrm: EVICT_LRU,
  lfu: EVICT_LFU,
  ttl: EVICT_TTL,
  random: EVICT_RANDOM,
};
/** The share of the reserve that data may take while eviction continues in the background. */
const OVERSHOOT_SHARE = 1 / 8;
/**
 * From this `maxmemory` on, a step frees BATCH_BYTES more than it must. The next small writes then need no eviction,
 * and stay on the fast path.
 */
const BATCH_FROM_BYTES = 8 * 2 ** 20;
const BATCH_BYTES = 4096;
const MAX_U32 = 2 ** 32 - 1;

interface EvictionParts {
  readonly config: Config;
  readonly memory: Memory;
  readonly keys: Keys;
  readonly changes: Changes;
  readonly role: NodeRole;
  readonly pauses: Pauses;
  readonly latencyMonitor: LatencyMonitor;
  readonly cron: Cron;
  readonly conditions: Conditions;
}

/** Returns how long a request may wait for eviction, by Redis's formula for `maxmemory-eviction-tenacity`. */
export function evictionTimeLimitUs(tenacity: number): number {
  if (tenacity <= 10) return 50 * tenacity;
  return tenacity < 100 ? 500 * 1.15 ** (tenacity - 10) : Infinity;
}

const runStep = (task: BackgroundTask): boolean => task.step();

export class Eviction {
  /** Upward link to the tasks that delete keys which the node does not serve. They run before any eviction. */
  reclaimers!: readonly BackgroundTask[];
  /** Upward link. `reclaim` frees some entries of keys that no longer exist, and returns false if there are none. */
  indexes!: { readonly isActive: boolean; update(): void; reclaim(): boolean };
  /** Total time that requests ran above `maxmemory`, without `currentExceededMs`. */
  exceededMs = 0;
  #maxMemoryBytes = 0;
  #timeLimitUs = 0;
  /** False under a volatile policy, and with exempt databases. */
  #evictsAnyKey = true;
  #overSinceUs: number | undefined;
  /** Memory used by an empty keyspace. Neither eviction nor lazy freeing can get below it. */
  readonly #emptyBytes: number;

  constructor(private readonly parts: EvictionParts) {
    const { config, memory } = parts;
    this.#emptyBytes = memory.usedBytes;
    config.watch("maxmemory", (bytes) => (this.#maxMemoryBytes = bytes));
    config.onChange("maxmemory", () => parts.cron.wake());
    config.watch("maxmemory-eviction-tenacity", (level) => (this.#timeLimitUs = evictionTimeLimitUs(level)));
    config.watch("lfu-log-factor", (n) => memory.setU32(STATE_LFU_LOG_FACTOR, Math.min(n, MAX_U32)));
    config.watch("lfu-decay-time", (n) => memory.setU32(STATE_LFU_DECAY_MINUTES, Math.min(n, MAX_U32)));
    config.watch("maxmemory-policy", () => this.#applyPolicy());
    config.watch("maxmemory-samples", () => this.#applyPolicy());
    config.watch("maxmemory-exempt-databases", () => this.#applyPolicy());
  }

  /** Updates the LRU or LFU clock, with which the engine stamps accessed keys. */
  tick(): void {
    const { memory, keys } = this.parts;
    const seconds = Math.floor(memory.steadyMs / 1000);
    const clock = keys.clocks.isLfu
      ? ((Math.floor(seconds / 60) & 0xffff) << 8) | LFU_INITIAL
      : seconds & 0xffffff;
    memory.setU32(STATE_ACCESS_CLOCK, clock);
  }

  /**
   * Evicts keys before a command. Returns false if the command must be rejected with -OOM.
   * @param requestBytes an estimate of the data that the command adds. It counts only at the ceiling.
   */
  freeMemory(requestBytes = 0): boolean {
    if (this.#excessBytes(requestBytes) <= 0 || !this.#isAllowed) return true;
    const { ceiling, wasm } = this.parts.memory;
    if (ceiling.isNear) {
      wasm.trimBuffers();
      if (!this.#canFree(requestBytes - ceiling.headroomBytes)) return false;
    }
    const startUs = monotonicUs();
    const isWithinLimit = this.#evictUntil(startUs + this.#timeLimitUs, requestBytes);
    this.parts.latencyMonitor.record("eviction-cycle", (monotonicUs() - startUs) / 1000);
    if (isWithinLimit !== undefined) return isWithinLimit;
    this.#overSinceUs ??= monotonicUs();
    this.parts.cron.wake();
    // Let the request run, unless the limit can never be reached.
    return this.#maxMemoryBytes === 0 || this.#maxMemoryBytes >= this.#emptyBytes;
  }

  /** Evicts `bytes` and, if there are enough keys, `extraBytes`. Returns false if it has freed nothing. */
  evictNow(bytes: number, extraBytes: number): boolean {
    if (!this.#isAllowed || !this.#canFree(bytes)) return false;
    const { memory } = this.parts;
    const { usedBytes } = memory;
    const limitBytes = usedBytes - bytes - extraBytes;
    while (memory.usedBytes > limitBytes && this.#evict(memory.usedBytes - limitBytes));
    return memory.usedBytes < usedBytes;
  }

  /** A request that would not fit in an empty node must not evict anything. */
  #canFree(bytes: number): boolean {
    return bytes <= this.parts.memory.ceiling.dataBytes;
  }

  /** Returns whether memory is within the limit, or undefined if eviction has to continue later. */
  #evictUntil(endUs: number, requestBytes: number): boolean | undefined {
    const { keys, memory } = this.parts;
    const { ceiling } = memory;
    const overshootBytes = ceiling.fixedReserveBytes * OVERSHOOT_SHARE;
    const minHeadroomBytes = requestBytes - overshootBytes;
    do {
      const hasMore = this.#evict(this.#excessBytes(requestBytes));
      if (this.#excessBytes(requestBytes) <= 0) return true;
      if (hasMore) continue;
      // A transfer can stall, so limit the data written meanwhile if that data may never be evictable.
      const mayOvershoot = this.#evictsAnyKey || this.#excessBytes(0) <= overshootBytes;
      const isDelayed = mayOvershoot && keys.reclaim.isEvictionDelayed;
      return isDelayed && ceiling.headroomBytes >= minHeadroomBytes ? undefined : false;
    } while (monotonicUs() < endUs || ceiling.headroomBytes < minHeadroomBytes);
    return undefined;
  }

  step(): boolean {
    const hasMore =
      this.isOverLimit && this.#isAllowed && this.#evict(this.#excessBytes(0)) && this.isOverLimit;
    if (!hasMore) {
      this.exceededMs += this.currentExceededMs;
      this.#overSinceUs = undefined;
    }
    return hasMore;
  }

  /** Time since requests began to run above `maxmemory`; 0 if they do not. */
  get currentExceededMs(): number {
    return this.#overSinceUs === undefined ? 0 : (monotonicUs() - this.#overSinceUs) / 1000;
  }

  /** By default a replica leaves eviction to its master. Nothing may be logged during a pause. */
  get #isAllowed(): boolean {
    const { config, pauses, role, conditions } = this.parts;
    if (conditions.isLoading || pauses.areWritesPaused) return false;
    return !role.isReplica || !config.flag("replica-ignore-maxmemory");
  }

  get isOverLimit(): boolean {
    return this.#excessBytes(0) > 0;
  }

  /** Returns the bytes to free for the stricter of the two limits; 0 or less if neither is exceeded. */
  #excessBytes(requestBytes: number): number {
    const { memory } = this.parts;
    const excess = this.#maxMemoryBytes > 0 ? memory.usedBytes - this.#maxMemoryBytes : 0;
    return memory.ceiling.isNear ? Math.max(excess, requestBytes - memory.ceiling.headroomBytes) : excess;
  }

  #evict(bytes: number): boolean {
    const { keys, changes, memory } = this.parts;
    if (this.#deleteUnserved() || this.indexes.reclaim()) return true;
    const extraBytes = this.#maxMemoryBytes >= BATCH_FROM_BYTES ? BATCH_BYTES : 0;
    const hasMore = keys.reclaim.evict(memory.usedBytes - bytes - extraBytes, KEYS_PER_STEP);
    changes.handleEvents();
    if (this.indexes.isActive) this.indexes.update(); // an evicted key's entries may be larger than its value
    return hasMore;
  }

  /** Deletes keys of exported slots and of cancelled imports. Returns true if more remain. */
  #deleteUnserved(): boolean {
    const { memory } = this.parts;
    const { database, slot } = memory; // restored for the waiting request
    const hasMore = this.reclaimers.some(runStep);
    memory.database = database;
    memory.slot = slot;
    return hasMore;
  }

  #applyPolicy(): void {
    const { config, memory, keys } = this.parts;
    const policy = config.text("maxmemory-policy");
    const [scope, rule = ""] = policy.split("-");
    const samples = config.number("maxmemory-samples");
    const exempt = config.value("maxmemory-exempt-databases");
    const isVolatile = scope === "volatile";
    this.#evictsAnyKey = !isVolatile && exempt.length === 0;
    keys.reclaim.setEviction(RULES[rule] ?? EVICT_NONE, isVolatile, samples, exempt);
    memory.setU32(STATE_LFU, rule === "lfu" ? 1 : 0);
    memory.setU32(STATE_LRM, rule === "lrm" ? 1 : 0);
    this.tick();
  }
}
