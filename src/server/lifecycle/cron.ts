// What a node does by itself, `hz` times a second: it keeps the access clock, samples rates, closes idle clients, and
// wakes the background tasks, which delete expired keys and free memory. None keeps requests waiting for long.
// While there is nothing to do, once a second is enough (idle-detector.ts).
import { ALL_DATABASES } from "../../../assembly/abi.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { Keys } from "../../engine/keys.ts";
import type { Memory } from "../../engine/memory.ts";
import { every, monotonicUs, nowMs, type Timer } from "../../io/clock.ts";
import type { Changes } from "../writes/changes.ts";
import { BackgroundTasks } from "../base/background-tasks.ts";
import type { LatencyMonitor } from "../base/latency-monitor.ts";
import type { Pauses } from "../writes/pauses.ts";
import type { NodeAof } from "../persistence/aof/aof.ts";
import type { NodePersistence } from "../persistence/persistence.ts";
import type { ExecutionFrame } from "../writes/frame.ts";
import type { Clients } from "../connections/clients.ts";
import type { SlotKeyInvalidator } from "../writes/slot-key-invalidator.ts";
import type { SlotDeletions } from "../migration/atomic/slot-deletions.ts";
import type { ImportStaging } from "../migration/atomic/import-staging.ts";
import type { NodeSlotStats } from "../cluster/slot-stats.ts";
import type { Config } from "../../config/config.ts";
import { Defrag } from "../writes/defrag.ts";
import type { ReplicaExpiries } from "../writes/replica-expiries.ts";
import type { Eviction } from "../writes/eviction.ts";
import type { ImportInvalidations } from "../migration/atomic/import-invalidations.ts";
import type { KeyTracking } from "../pubsub/tracking.ts";
import { IdleMemory } from "../writes/idle-memory.ts";
import { IdleDetector } from "../base/idle-detector.ts";
import type { Stats } from "../base/stats.ts";

/** What one call of the expiry sweep may cost, in bucket lines looked at: some tens of microseconds. */
const SWEEP_LINES = 1024;
/**
 * Blocks of deleted things given back at a time: some tens of microseconds, and some hundred where nothing of them is in the
 * processor's caches any more, as of a long stream.
 */
const RELEASE_BLOCKS = 128;
/** What one look counts for in the share of keys past their time. */
const SAMPLE_WEIGHT = 0.05;
/** At the least effort: the share of the time between two rounds the sweep may take. */
const SWEEP_TIME_FRACTION = 0.25;
/**
 * At the least effort: the sweep goes on while this share of the keys it looked at had expired. With those that die until
 * the next round, fewer than a tenth of the keys held are dead at any time.
 */
const MIN_EXPIRED_FRACTION = 0.05;
/** What each further step of `active-expire-effort` adds to the former and takes from the latter. */
const TIME_FRACTION_STEP = 0.02;
const EXPIRED_FRACTION_STEP = 0.005;

export interface CronParts {
  readonly config: Config;
  readonly table: CommandTable;
  readonly memory: Memory;
  readonly keys: Keys;
  readonly changes: Changes;
  readonly clients: Clients;
  readonly tracking: KeyTracking;
  readonly stats: Stats;
  readonly eviction: Eviction;
  readonly replicaExpiries: ReplicaExpiries;
  readonly slotDeletions: SlotDeletions;
  readonly disownedKeys: SlotKeyInvalidator;
  readonly importInvalidations: ImportInvalidations;
  readonly importStaging: ImportStaging;
  readonly slotStats: NodeSlotStats;
  readonly frame: ExecutionFrame;
  readonly pauses: Pauses;
  readonly latencyMonitor: LatencyMonitor;
  readonly persistence: NodePersistence;
  readonly aof: NodeAof;
}

export class Cron {
  /** DEBUG SET-ACTIVE-EXPIRE. */
  activeExpire = true;
  /** DEBUG PAUSE-CRON. */
  isPaused = false;
  readonly idleMemory: IdleMemory;
  readonly defrag: Defrag;
  #timer: Timer | undefined;
  readonly #tasks: BackgroundTasks;
  readonly #idleDetector: IdleDetector;
  /** When a round was last due, unix seconds. */
  #second = 0;
  /** Time the sweep of this round may still take; 0 = it is done. */
  #sweepUs = 0;

  constructor(private readonly parts: CronParts) {
    const { keys, memory } = parts;
    const idle = (this.idleMemory = new IdleMemory(memory));
    const defrag = (this.defrag = new Defrag(parts));
    this.#idleDetector = new IdleDetector(parts);
    this.#tasks = new BackgroundTasks(
      [
        () => keys.release(RELEASE_BLOCKS),
        () => this.#sweep(),
        () => parts.eviction.step(),
        () => parts.slotDeletions.step(),
        () => parts.disownedKeys.step(),
        () => parts.importInvalidations.step(),
        () => parts.importStaging.step(),
        () => parts.slotStats.step(),
        () => defrag.step(),
        () => idle.step(),
      ],
      (slice) => parts.frame.run(slice),
    );
  }

  start(): void {
    this.parts.config.watch("hz", () => {
      this.#timer?.stop();
      this.#timer = every(this.#periodMs, () => this.tick(nowMs()));
    });
  }

  stop(): void {
    this.#timer?.stop();
    this.#tasks.stop();
  }

  get isIdle(): boolean {
    return this.#idleDetector.isIdle;
  }

  /** A round is due. An idle node makes the first of each second only: that one moves the access clock. */
  tick(atMs: number): void {
    if (this.isPaused) return;
    this.parts.stats.sample(atMs);
    this.#idleDetector.update(atMs);
    const second = Math.floor(atMs / 1000);
    if (second !== this.#second || !this.isIdle) this.run();
    this.#second = second;
  }

  run(): void {
    if (this.isPaused) return;
    this.parts.frame.run(() => {
      this.#round();
      if (this.#needsEveryRound) this.#idleDetector.noteWork();
      this.#tasks.wake();
    });
  }

  #round(): void {
    const { parts } = this;
    const { memory, stats } = parts;
    const now = memory.nowMs;
    parts.eviction.tick();
    stats.observeMemory(memory.usedBytes);
    this.#closeIdle(now);
    this.#checkOutputLimits(now);
    parts.clients.eviction.evictIfNeeded(parts.clients.all());
    parts.clients.resetReplyPeaksIfDue(now);
    if (parts.tracking.isActive) parts.tracking.enforceKeyLimit();
    if (parts.replicaExpiries.isActive && this.activeExpire && !parts.pauses.areWritesPaused)
      parts.replicaExpiries.expireCycle();
    parts.persistence.tick();
    parts.aof.tick();
    if (this.#sweepUs > 0) stats.totals.expireTimeCapCount++;
    this.#sweepUs = this.#periodMs * 1000 * (SWEEP_TIME_FRACTION + this.#effort * TIME_FRACTION_STEP);
    const rate = parts.config.number("hz");
    this.idleMemory.round(rate);
    this.defrag.round(rate);
  }

  /** There is work for the background tasks. */
  wake(): void {
    this.#idleDetector.noteWork();
    this.#tasks.wakeSoon();
  }

  /** Writes are promised to reach the disk or replicas in time, or there is work that no request announces. */
  get #needsEveryRound(): boolean {
    const { config, keys } = this.parts;
    if (config.flag("appendonly")) return true;
    if (config.number("min-replicas-to-write") > 0 || config.number("cluster-write-acks") > 0) return true;
    if (this.idleMemory.isDue || this.defrag.percent > 0) return true;
    for (let database = 0; database < ALL_DATABASES; database++) if (keys.expiring(database) > 0) return true;
    return false;
  }

  get #periodMs(): number {
    return 1000 / this.parts.config.number("hz");
  }

  /** Steps of `active-expire-effort` above the least. */
  get #effort(): number {
    return this.parts.config.number("active-expire-effort") - 1;
  }

  /** A step of the search for expired keys. Goes on while it is worthwhile and this round has time for it. */
  #sweep(): boolean {
    const { keys, changes, latencyMonitor, pauses, stats } = this.parts;
    if (this.#sweepUs <= 0 || !this.activeExpire || !pauses.allowsLocalDeletions) {
      this.#sweepUs = 0;
      return false;
    }
    const startUs = monotonicUs();
    const { expired, examined } = keys.expireCycle(SWEEP_LINES);
    changes.handleEvents();
    const us = monotonicUs() - startUs;
    stats.totals.expireCycleMs += us / 1000;
    latencyMonitor.record("expire-cycle", us / 1000);
    if (examined > 0)
      stats.totals.expiredFraction += (expired / examined - stats.totals.expiredFraction) * SAMPLE_WEIGHT;
    const isWorthwhile =
      examined > 0 && expired >= examined * (MIN_EXPIRED_FRACTION - this.#effort * EXPIRED_FRACTION_STEP);
    this.#sweepUs = isWorthwhile ? this.#sweepUs - us : 0;
    if (isWorthwhile && this.#sweepUs <= 0) stats.totals.expireTimeCapCount++;
    return this.#sweepUs > 0;
  }

  /** The soft limit of client-output-buffer-limit is one of time: it is reached without anything being sent. */
  #checkOutputLimits(now: number): void {
    const { clients } = this.parts;
    for (const client of clients.all()) if (client.outputBytes > 0) clients.outputLimits.check(client, now);
  }

  /** `timeout`: clients that say nothing and take nothing for that many seconds. */
  #closeIdle(now: number): void {
    const timeoutMs = this.parts.config.number("timeout") * 1000;
    if (timeoutMs === 0) return;
    for (const client of this.parts.clients.all()) {
      client.updateOutputActivity(now);
      if (client.isSubjectToTimeout && now - client.lastActiveAtMs > timeoutMs)
        client.close("idle client exceeded the configured timeout");
    }
  }
}
