// Virtual time, and one simulated event loop per process.
//
// Each process has its own clock, which runs ahead of the global one while the process is busy. A process
// that blocks therefore delays only its own events. Reading the clock costs a little time, so code that works
// until a time budget is used up behaves as on a real machine.
import { drainMicrotasks } from "bun:jsc";
import type { RealTimeout } from "../../../src/io/time/real-time.ts";
import { replaceWriteBatch, WriteBatch } from "../../../src/io/output/write-batch.ts";
import { EventQueue } from "../event-queue.ts";

/** Time that one event-loop iteration takes, apart from its clock readings. */
const ITERATION_MS = 0.02;
/** Default time that passes with each reading of the clock. */
export const READING_MS = 0.002;

/** One callback that takes longer than this is an endless loop. */
const HANG_MS = 120_000;

export class Scheduler {
  readonly #queue = new EventQueue();
  #eventAtMs = 0;
  /** The process whose code is running. Undefined while the network or a timer is being advanced. */
  current: Process | undefined;

  /** Milliseconds since the start of the simulation, for the running process. */
  get nowMs(): number {
    return this.current?.localMs ?? this.#eventAtMs;
  }

  /** Runs `run` outside any process. */
  at(atMs: number, run: () => void): void {
    this.#queue.add(Math.max(atMs, this.#eventAtMs), run);
  }

  step(): void {
    const { atMs, run } = this.#queue.take();
    this.#eventAtMs = atMs;
    run();
  }
}

export class Process {
  localMs: number;
  isAlive = true;
  /** True if the process was killed inside a system call. The rest of its callback still runs, without any effect. */
  wasKilledInCall = false;
  /** Time that passes with each reading of the clock. A higher value simulates a slower CPU. */
  readingMs = READING_MS;
  /** Extra time that each event-loop iteration takes. */
  lagMs = 0;
  /** Time that the monotonic clock has missed because the machine was suspended. */
  suspendedMs = 0;
  /** Number of background disk operations, such as fsyncs, whose completion the process has not seen yet. */
  pendingDiskOperations = 0;
  readonly #batch = new WriteBatch();
  #events: (() => void)[] = [];
  #immediates: (() => void)[] = [];
  #isScheduled = false;
  #isPaused = false;
  #enteredAtMs = 0;

  constructor(
    private readonly scheduler: Scheduler,
    /** The address of the process's machine. */
    readonly host: string,
  ) {
    this.localMs = scheduler.nowMs;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Pauses and resumes the process, like SIGSTOP and SIGCONT. */
  set isPaused(isPaused: boolean) {
    this.#isPaused = isPaused;
    this.#wake();
  }

  /** Advances this process's clock and returns it. Throws if the process never returns to its event loop. */
  spend(ms: number): number {
    if (this.localMs - this.#enteredAtMs > HANG_MS) throw new Error("the event loop is blocked for good");
    return (this.localMs += ms);
  }

  /** Queues an event for the next event-loop iteration. */
  post(run: () => void): void {
    if (!this.isAlive) return;
    this.#events.push(run);
    this.#wake();
  }

  setImmediate(run: () => void): void {
    this.#immediates.push(run);
    this.#wake();
  }

  startTimeout(run: () => void, delayMs: number): RealTimeout {
    let isCancelled = false;
    const fire = (): void => void (isCancelled || run());
    // The runtimes round a timeout up to one millisecond.
    this.scheduler.at(this.localMs + Math.max(1, delayMs), () => isCancelled || this.post(fire));
    return { cancel: () => void (isCancelled = true), unref: () => {} };
  }

  /** Runs `work` now as code of this process. */
  within<T>(work: () => T): T {
    const outer = this.#enter();
    try {
      return work();
    } finally {
      this.#leave(outer);
    }
  }

  #enter(): Process | undefined {
    const outer = this.scheduler.current;
    this.#enteredAtMs = this.localMs = Math.max(this.localMs, this.scheduler.nowMs);
    this.scheduler.current = this;
    replaceWriteBatch(this.#batch);
    return outer;
  }

  #leave(outer: Process | undefined): void {
    this.scheduler.current = outer;
    if (outer !== undefined) replaceWriteBatch(outer.#batch);
  }

  #wake(): void {
    if (this.#isScheduled || this.#isPaused || !this.isAlive) return;
    this.#isScheduled = true;
    this.scheduler.at(this.localMs, this.#iterate);
  }

  readonly #iterate = (): void => {
    if (!this.#isPaused && this.isAlive) {
      this.#enter();
      this.#runAll(this.#events.splice(0));
      this.#runAll(this.#immediates.splice(0));
      this.localMs += ITERATION_MS + this.lagMs;
      this.#leave(undefined);
    }
    this.#isScheduled = false;
    if (this.#events.length + this.#immediates.length > 0) this.#wake();
  };

  #runAll(callbacks: readonly (() => void)[]): void {
    for (const run of callbacks) {
      if (!this.isAlive) return;
      try {
        run();
      } catch (error) {
        if (!this.wasKilledInCall) throw error;
      }
      drainMicrotasks(); // promise callbacks belong to the process that resolved the promise
    }
  }
}
