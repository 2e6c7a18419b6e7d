// Clocks and timers. Tests can move the clocks forward with `advance`. Each timer belongs to the fault domain
// that was current when the timer was created, and stops when that domain ends. A fault domain is the scope
// that owns one node's timers, sockets and files (see fault-domain.ts).
import { contained, FaultDomain } from "./fault-domain.ts";
import {
  elapsedMs,
  isOneEventLoop,
  originMs,
  type RealTimeout,
  setImmediate,
  startTimeout,
  wallMs,
} from "./time/real-time.ts";

/** Milliseconds that `advance` has added to the monotonic clock. */
let aheadMs = 0;
/** Milliseconds that `advance` has added to the wall clock since `restoreWallClock`. */
let wallAheadMs = 0;
/** Milliseconds that `restoreWallClock` has taken from the wall clock, but not from `steadyMs`. */
let setBackMs = 0;

/** Returns the wall-clock time in Unix milliseconds. It can step, so use it only for timestamps. */
export function nowMs(): number {
  return wallMs() + wallAheadMs;
}

/**
 * Returns monotonic time in whole milliseconds. It starts at the wall-clock time of the process's start, so 0 can
 * mean "never" or "long ago". Neither a step of the system's clock nor `restoreWallClock` affects it.
 */
export const steadyMs = (): number => Math.floor(originMs + elapsedMs() + wallAheadMs + setBackMs);

/** Returns how far the wall clock is ahead of `steadyMs`. */
export const wallOffsetMs = (): number => nowMs() - steadyMs();

/** Converts a time of `steadyMs` to a timestamp. */
export const toWallMs = (atMs: number): number => atMs + wallOffsetMs();

const MAX_DRIFT_MS = 100;

/** Returns the wall-clock time in Unix microseconds. */
export function nowUs(): number {
  // Only the monotonic clock has microseconds, but it misses a step of the system's clock.
  const [preciseMs, systemMs] = [originMs + elapsedMs(), wallMs()];
  return ((Math.abs(preciseMs - systemMs) < MAX_DRIFT_MS ? preciseMs : systemMs) + wallAheadMs) * 1000;
}

/** The source of key time while a test controls it, and the milliseconds that `advance` has added since. */
let fake: { readonly readMs: () => number; aheadMs: number } | undefined;

/** Returns key time, in Unix milliseconds: the time for expiry, streams and TIME. Default: the wall clock. */
export function keyTimeMs(): number {
  return fake === undefined ? nowMs() : Math.floor(fake.readMs() + fake.aheadMs);
}

export const keyTimeUs = (): number => (fake === undefined ? nowUs() : keyTimeMs() * 1000);

export const isKeyTimeFake = (): boolean => fake !== undefined;

/** Replaces the source of key time until `restoreWallClock`. `readMs` must not throw. */
export function fakeKeyTime(readMs: () => number): void {
  fake = { readMs, aheadMs: 0 };
}

/** Returns monotonic time in microseconds. Only differences are meaningful. */
export function monotonicUs(): number {
  return (elapsedMs() + aheadMs) * 1000;
}

/** Returns monotonic time in milliseconds. */
export const monotonicMs = (): number => elapsedMs() + aheadMs;

/** Returns monotonic time in milliseconds, unaffected by `advance`. Only differences are meaningful. */
export const processMs = (): number => elapsedMs();

export { blockMs } from "./time/real-time.ts";

export interface Timer {
  stop(): void;
}

function schedule(run: () => void, delayMs: number, keepsProcessAlive: boolean): RealTimeout {
  const timeout = startTimeout(run, delayMs);
  if (!keepsProcessAlive) timeout.unref();
  return timeout;
}

/**
 * One timer shared by all periodic callbacks with the same period, so that many nodes in one process cause a
 * single wakeup.
 */
class SharedInterval {
  static readonly #all = new Set<SharedInterval>();
  readonly #runs = new Set<() => void>();
  /** Cached array of the callbacks; cleared when a callback is added or removed. */
  #round: readonly (() => void)[] | undefined;
  #timeout: RealTimeout;
  #lastAtMs = monotonicMs();

  private constructor(
    private readonly periodMs: number,
    private readonly keepsProcessAlive: boolean,
  ) {
    if (isOneEventLoop) SharedInterval.#all.add(this);
    this.#timeout = schedule(this.#tick, periodMs, keepsProcessAlive);
  }

  /**
   * Schedules the next tick and runs the callbacks. Uses chained timeouts instead of `setInterval`: when a
   * test installs fake timers, Bun takes over a running interval and later discards it with the fake timers.
   */
  readonly #tick = (): void => {
    this.#timeout = schedule(this.#tick, this.periodMs, this.keepsProcessAlive);
    this.#runCallbacks();
  };

  #runCallbacks(): void {
    this.#lastAtMs = monotonicMs();
    // Callbacks added during this loop first run on the next tick. Callbacks removed during the loop are
    // skipped.
    const round = (this.#round ??= [...this.#runs]);
    for (const run of round) if (this.#round === round || this.#runs.has(run)) run();
  }

  /** Runs the periodic callbacks that are due because the clock was advanced. */
  static catchUp(): void {
    for (const interval of SharedInterval.#all)
      if (monotonicMs() - interval.#lastAtMs >= interval.periodMs) interval.#runCallbacks();
  }

  static of(periodMs: number, keepsProcessAlive: boolean): SharedInterval {
    for (const shared of isOneEventLoop ? SharedInterval.#all : [])
      if (shared.periodMs === periodMs && shared.keepsProcessAlive === keepsProcessAlive) return shared;
    return new SharedInterval(periodMs, keepsProcessAlive);
  }

  add(run: () => void): void {
    this.#round = undefined;
    this.#runs.add(run);
  }

  delete(run: () => void): void {
    this.#round = undefined;
    if (!this.#runs.delete(run) || this.#runs.size > 0) return;
    this.#timeout.cancel();
    SharedInterval.#all.delete(this);
  }
}

/**
 * Calls `run` every `periodMs` milliseconds until stopped. The first call may come sooner than a full period.
 */
export function every(periodMs: number, run: () => void): Timer {
  const domain = FaultDomain.current;
  const interval = SharedInterval.of(periodMs, domain?.keepsProcessAlive ?? true);
  // Always wrap `run`, so that the same function can be registered more than once.
  const own = domain === undefined ? () => run() : () => domain.repeat(run);
  interval.add(own);
  return owned(() => interval.delete(own));
}

/** Longest delay that `setTimeout` supports. A longer timeout would fire immediately. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

/**
 * One function for each pending `after` timer. `advance` calls the function to reschedule the timer for its
 * remaining time.
 */
const waits = new Set<() => void>();

/** Calls `run` once after `delayMs` milliseconds, unless the timer is stopped first. */
export function after(
  delayMs: number,
  run: () => void,
  keepsProcessAlive = FaultDomain.current?.keepsProcessAlive ?? true,
): Timer {
  const dueAtMs = monotonicMs() + delayMs;
  let timer: RealTimeout | undefined;
  let isOver = false;
  const end = contained(() => {
    if (isOver) return; // the timer fired while its domain was paused, and was then stopped
    handle.stop();
    run();
  });
  const wait = (): void => {
    timer?.cancel();
    const leftMs = Math.max(0, dueAtMs - monotonicMs());
    timer = schedule(
      leftMs > MAX_TIMEOUT_MS ? wait : end,
      Math.min(leftMs, MAX_TIMEOUT_MS),
      keepsProcessAlive,
    );
  };
  wait();
  if (isOneEventLoop) waits.add(wait); // the set would keep simulated processes alive
  const handle = owned(() => {
    isOver = true;
    timer?.cancel();
    waits.delete(wait);
  });
  return handle;
}

/**
 * Step size of `advance`. It equals the interval of the cluster's periodic timer. If the clock jumps much
 * further between two ticks, a node assumes that the machine was suspended.
 */
const STEP_MS = 100;
/** `advance` simulates at most this much time step by step, and jumps over the rest. */
const STEPPED_MS = 60_000;

/**
 * Advances the clocks of everything in this process by `ms`. The last minute of that time passes in small
 * steps, so that nodes can exchange heartbeats before they time out. Any time before that minute is skipped
 * in one jump, as on a suspended machine. Resolves when the target time is reached.
 */
export async function advance(ms: number): Promise<void> {
  const leapMs = Math.max(0, ms - STEPPED_MS);
  skip(leapMs);
  for (let left = ms - leapMs; left > 0; left -= STEP_MS) {
    skip(Math.min(left, STEP_MS));
    SharedInterval.catchUp();
    for (const wait of waits) wait();
    await new Promise<void>((resolve) => {
      startTimeout(resolve, 1); // let peers receive and answer messages
    });
  }
}

function skip(ms: number): void {
  aheadMs += ms;
  wallAheadMs += ms;
  if (fake !== undefined) fake.aheadMs += ms;
}

/**
 * Undoes `advance` for the wall clock, and returns the milliseconds by which that clock was ahead. The monotonic
 * clock and `steadyMs` stay ahead, because pending timers and timeouts depend on them. Also undoes `fakeKeyTime`.
 */
export function restoreWallClock(): number {
  const ms = wallAheadMs;
  wallAheadMs = 0;
  fake = undefined;
  setBackMs += ms;
  return ms;
}

/** Undoes `advance` for `steadyMs` too, after `restoreWallClock`. No node may be running. */
export function restoreSteadyClock(): void {
  setBackMs = 0;
}

/** Moves the clocks forward in one jump, unless the wall clock is already `ms` or more ahead of real time. */
export const ensureAhead = (ms: number): void => skip(Math.max(0, ms - wallAheadMs));

/** Returns a timer that stops when the current fault domain ends. */
function owned(clear: () => void): Timer {
  const domain = FaultDomain.current;
  if (domain === undefined) return { stop: clear };
  const resource = { abort: clear };
  domain.own(resource);
  return {
    stop: () => {
      clear();
      domain.disown(resource);
    },
  };
}

/** Resolves after `ms` milliseconds. */
export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => {
    after(ms, resolve);
  });
}

/** Waits for `work`, but no longer than `ms` milliseconds. Leaves no timer behind. */
export function waitAtMost(ms: number, work: Promise<unknown>): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = after(ms, resolve);
    work.finally(() => timer.stop()).then(() => resolve(), reject);
  });
}

/** Calls `run` after the I/O events that are ready now have been handled (`setImmediate`). */
export function soon(run: () => void): void {
  setImmediate(contained(run));
}

/** Resolves after the I/O events that are ready now have been handled. */
export function untilSoon(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}

/**
 * Serializes asynchronous operations that must not overlap, such as node restarts or configuration changes.
 */
export class Sequence {
  #last: Promise<unknown> = Promise.resolve();

  /** Starts `work` once all earlier operations have resolved or rejected. */
  run<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#last.then(work);
    this.#last = done.catch(() => {}); // the caller receives the rejection through `done`
    return done;
  }
}
