// The node's periodic timer, like Redis's serverCron. Each run calls the periodic tasks in order and then
// wakes the background tasks. It runs `hz` times per second, or once per second while the node is idle.
import type { CommandTable } from "../../commands/table.ts";
import type { Config } from "../../config/config.ts";
import type { Memory } from "../../engine/memory.ts";
import { every, isKeyTimeFake, steadyMs, type Timer } from "../../io/clock.ts";
import { type BackgroundTask, BackgroundTasks, type Frame } from "./background-tasks.ts";
import { IdleDetector } from "./idle-detector.ts";
import type { Stats } from "./stats.ts";

interface PeriodicTask {
  /**
   * Called once per cron run, inside an execution frame.
   * @param hasWorked true if a request arrived or `wake` was called since the last run
   */
  tick(hasWorked: boolean): void;
  /** True while the task has work although no requests arrive. The node then does not become idle. */
  readonly needsFullRate?: boolean;
}

interface CronParts {
  readonly config: Config;
  readonly table: CommandTable;
  readonly memory: Memory;
  readonly stats: Stats;
  readonly frame: Frame;
}

export class Cron {
  /** Set by DEBUG PAUSE-CRON. */
  isPaused = false;
  #timer: Timer | undefined;
  readonly #periodic: PeriodicTask[] = [];
  readonly #background: BackgroundTasks;
  readonly #idleDetector: IdleDetector;
  /** Time of the last tick, in seconds of `steadyMs`. */
  #second = 0;

  constructor(private readonly parts: CronParts) {
    this.#idleDetector = new IdleDetector(parts.stats, parts.table);
    this.#background = new BackgroundTasks(parts.frame);
  }

  addPeriodic(...tasks: PeriodicTask[]): void {
    this.#periodic.push(...tasks);
  }

  addBackground(...tasks: BackgroundTask[]): void {
    this.#background.tasks.push(...tasks);
  }

  /** Runs once now, and then periodically. */
  start(): void {
    this.run();
    this.parts.config.watch("hz", (hz) => {
      this.#timer?.stop();
      this.#timer = every(1000 / hz, () => this.tick(steadyMs()));
    });
  }

  stop(): void {
    this.#timer?.stop();
    this.#background.stop();
  }

  get isIdle(): boolean {
    return this.#idleDetector.isIdle;
  }

  /** An idle node runs only on the first tick of each second, which advances the LRU clock. */
  tick(atMs: number): void {
    if (this.isPaused) return;
    this.parts.stats.sample(atMs);
    this.#idleDetector.update(atMs);
    const second = Math.floor(atMs / 1000);
    // Fake time can jump past an expiry or a timeout at any moment.
    if (second !== this.#second || !this.isIdle || isKeyTimeFake()) this.run();
    this.#second = second;
  }

  run(): void {
    if (this.isPaused) return;
    const { frame, memory, stats } = this.parts;
    frame.run(() => {
      stats.observeMemory(memory.usedBytes, memory.nowMs);
      const hasWorked = this.#idleDetector.takeHasWorked();
      for (const task of this.#periodic) task.tick(hasWorked);
      if (!hasWorked && this.#needsFullRate) this.#idleDetector.stayAwake();
      this.#background.wake();
    });
  }

  /** Schedules the background tasks. Call it when one of them has new work. */
  wake(): void {
    this.#idleDetector.noteWork();
    this.#background.wakeSoon();
  }

  /** These directives set deadlines for writes to reach the replicas. */
  get #needsFullRate(): boolean {
    const { config } = this.parts;
    if (config.number("min-replicas-to-write") > 0 || config.number("cluster-write-acks") > 0) return true;
    return this.#periodic.some((task) => task.needsFullRate === true);
  }
}
