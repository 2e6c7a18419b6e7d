// Deletes expired keys and hash fields that no client accesses, like Redis's activeExpireCycle. Each cron run
// starts a cycle with a time budget, and the cycle runs as a background task.
import { ALL_DATABASES } from "../../../assembly/abi.ts";
import type { Config } from "../../config/config.ts";
import type { Keys } from "../../engine/keys.ts";
import { keyTimeMs, monotonicUs } from "../../io/clock.ts";
import type { LatencyMonitor } from "../base/latency-monitor.ts";
import type { Stats } from "../base/stats.ts";
import type { Changes } from "./changes.ts";
import type { Pauses } from "./pauses.ts";
import type { ReplicaExpiries } from "./replica-expiries.ts";

/** Bucket lines scanned per step. A step takes some tens of microseconds. */
const STEP_LINES = 1024;
/** Hash fields deleted per step. */
const STEP_FIELDS = 256;
/** Weight of one step in the moving average of the expired fraction. */
const SAMPLE_WEIGHT = 0.05;
/** Fraction of the cron period that a cycle may use, at the lowest effort. */
const TIME_FRACTION = 0.25;
/**
 * At the lowest effort, a cycle continues while this fraction of the scanned keys has expired. This keeps
 * expired keys below 10% of all keys, including those that expire before the next cycle.
 */
const MIN_EXPIRED_FRACTION = 0.05;
/** Change of the two fractions per level of `active-expire-effort`. */
const TIME_FRACTION_STEP = 0.02;
const EXPIRED_FRACTION_STEP = 0.005;
/** An idle node returns to the full cron rate this long before a key expires. Its runs are a second apart. */
const WAKE_AHEAD_MS = 2000;

interface ActiveExpiryParts {
  readonly config: Config;
  readonly keys: Keys;
  readonly changes: Changes;
  readonly stats: Stats;
  readonly latencyMonitor: LatencyMonitor;
  readonly pauses: Pauses;
  readonly replicaExpiries: ReplicaExpiries;
}

export class ActiveExpiry {
  /** Set by DEBUG SET-ACTIVE-EXPIRE. */
  isEnabled = true;
  /** Remaining time of the current cycle. Not positive once the cycle has finished. */
  #budgetUs = 0;
  /** The keys that the sweep has examined since the data last changed, and the earliest expiry among them. */
  #examinedKeys = 0;
  #earliestAtMs = Infinity;

  constructor(private readonly parts: ActiveExpiryParts) {}

  /** False once a whole sweep has found that no key expires soon. */
  get needsFullRate(): boolean {
    const { expiry } = this.parts.keys;
    if (expiry.hasExpiringFields || this.#earliestAtMs - keyTimeMs() <= WAKE_AHEAD_MS) return true;
    let unexamined = -this.#examinedKeys;
    for (let database = 0; database < ALL_DATABASES && unexamined <= 0; database++)
      unexamined += expiry.expiring(database);
    return unexamined > 0;
  }

  tick(hasWorked = true): void {
    if (hasWorked || this.#earliestAtMs <= keyTimeMs()) {
      this.#examinedKeys = 0;
      this.#earliestAtMs = Infinity;
    }
    const { config, pauses, replicaExpiries, stats } = this.parts;
    if (replicaExpiries.isActive && this.isEnabled && !pauses.areWritesPaused) replicaExpiries.expireCycle();
    if (this.#budgetUs > 0) stats.totals.expireTimeCapCount++;
    this.#budgetUs = (1e6 / config.number("hz")) * (TIME_FRACTION + this.#effort * TIME_FRACTION_STEP);
  }

  step(): boolean {
    const { keys, changes, latencyMonitor, pauses, stats } = this.parts;
    if (this.#budgetUs <= 0 || !this.isEnabled || !pauses.allowsLocalDeletions) {
      this.#budgetUs = 0;
      return false;
    }
    const startUs = monotonicUs();
    const { expiredFields } = keys.expiry;
    const { expired, examined } = keys.expiry.expireCycle(STEP_LINES);
    this.#examinedKeys += examined;
    this.#earliestAtMs = Math.min(this.#earliestAtMs, keyTimeMs() + keys.expiry.shortestExaminedTtlMs);
    const hasDueFields = keys.expiry.expireFields(STEP_FIELDS);
    stats.totals.activelyExpiredKeys += expired;
    stats.totals.activelyExpiredFields += keys.expiry.expiredFields - expiredFields;
    changes.handleEvents();
    const us = monotonicUs() - startUs;
    stats.totals.expireCycleMs += us / 1000;
    latencyMonitor.record("expire-cycle", us / 1000);
    if (examined > 0)
      stats.totals.expiredFraction += (expired / examined - stats.totals.expiredFraction) * SAMPLE_WEIGHT;
    const isWorthwhile =
      hasDueFields ||
      (examined > 0 && expired >= examined * (MIN_EXPIRED_FRACTION - this.#effort * EXPIRED_FRACTION_STEP));
    this.#budgetUs = isWorthwhile ? this.#budgetUs - us : 0;
    if (isWorthwhile && this.#budgetUs <= 0) stats.totals.expireTimeCapCount++;
    return this.#budgetUs > 0;
  }

  get #effort(): number {
    return this.parts.config.number("active-expire-effort") - 1;
  }
}
