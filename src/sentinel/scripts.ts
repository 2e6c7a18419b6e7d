// The queue of a sentinel's notification and client reconfiguration scripts. At most 16 scripts run at a
// time, oldest first. A script that exits with code 1 or is killed by a signal is retried with exponential
// backoff. A script that exits with a higher code is not retried.
const MAX_QUEUED = 256;
const MAX_RUNNING = 16;
const MAX_TRIES = 10;

export interface ScriptJob {
  readonly id: number;
  /** The script's path and arguments. */
  readonly command: readonly string[];
  tries: number;
  /** Start time and process of the current run. Undefined while the job is waiting. */
  running: { readonly sinceMs: number; pid: number; isKilled: boolean } | undefined;
  /** Earliest time of the next run. 0 means immediately. */
  dueAtMs: number;
}

/** Exit status of a script's process. A script that could not be started is reported with code 2. */
export interface ScriptExit {
  readonly code: number;
  /** Number of the signal that killed the process, or 0 if none did. */
  readonly signal: number;
}

export class ScriptQueue {
  /** Running and waiting jobs, oldest first. */
  readonly jobs: ScriptJob[] = [];
  #lastId = 0;

  get runningCount(): number {
    return this.jobs.filter(({ running }) => running !== undefined).length;
  }

  /** Queues a script. If the queue is full, drops the oldest job that is not running. */
  add(command: readonly string[]): void {
    this.jobs.push({ id: ++this.#lastId, command, tries: 0, running: undefined, dueAtMs: 0 });
    if (this.jobs.length <= MAX_QUEUED) return;
    const oldest = this.jobs.findIndex(({ running }) => running === undefined);
    if (oldest >= 0) this.jobs.splice(oldest, 1);
  }

  /** Returns the jobs to start now and marks them as running. */
  startDueJobs(nowMs: number): readonly ScriptJob[] {
    const freeSlots = MAX_RUNNING - this.runningCount;
    const due = this.jobs
      .filter((job) => job.running === undefined && job.dueAtMs <= nowMs)
      .slice(0, freeSlots);
    for (const job of due) {
      job.running = { sinceMs: nowMs, pid: 0, isKilled: false };
      job.tries++;
    }
    return due;
  }

  started(id: number, pid: number): void {
    const running = this.#job(id)?.running;
    if (running !== undefined) running.pid = pid;
  }

  /**
   * Returns the jobs that have exceeded their maximum run time, and marks them as killed so that each is
   * returned only once.
   */
  takeTimedOutJobs(nowMs: number, maxRuntimeMs: number): readonly ScriptJob[] {
    const found = this.jobs.filter(
      ({ running }) => running !== undefined && !running.isKilled && nowMs - running.sinceMs > maxRuntimeMs,
    );
    for (const { running } of found) if (running !== undefined) running.isKilled = true;
    return found;
  }

  /**
   * Records a job's exit and schedules a retry if appropriate. Returns the job if it has failed permanently.
   */
  ended(
    id: number,
    { code, signal }: ScriptExit,
    nowMs: number,
    retryDelayMs: number,
  ): ScriptJob | undefined {
    const job = this.#job(id);
    if (job === undefined) return undefined;
    job.running = undefined;
    if ((signal !== 0 || code === 1) && job.tries < MAX_TRIES) {
      job.dueAtMs = nowMs + retryDelayMs * 2 ** (job.tries - 1);
      return undefined;
    }
    this.jobs.splice(this.jobs.indexOf(job), 1);
    return signal === 0 && code === 0 ? undefined : job;
  }

  #job(id: number): ScriptJob | undefined {
    return this.jobs.find((job) => job.id === id);
  }
}
