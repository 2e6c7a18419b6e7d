// Time, and waiting for it.
import { contained, FaultDomain } from "./fault-domain.ts";
import {
  elapsedMs,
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

/** Unix milliseconds. */
export function nowMs(): number {
  return wallMs() + wallAheadMs;
}

/** Unix microseconds. */
export function nowUs(): number {
  return (originMs + elapsedMs() + wallAheadMs) * 1000;
}

/** Microseconds of a clock that never goes back; only differences mean something. */
export function monotonicUs(): number {
  return (elapsedMs() + aheadMs) * 1000;
}

/** The same in milliseconds. */
export const monotonicMs = (): number => elapsedMs() + aheadMs;

/** Milliseconds of a clock that `advance` leaves alone; only differences mean something. */
export const processMs = (): number => elapsedMs();

/** Holds this thread, and so everything in the process, for `ms` milliseconds. */
export function holdMs(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

export interface Timer {
  stop(): void;
}

/** What is done every so many milliseconds: the nodes of a process wake it once for all that is the same for each of them. */
class Beat {
  static readonly #byPeriod = new Map<number, Beat>();
  readonly #runs = new Set<() => void>();
  /** The same as a list, until somebody begins or stops. */
  #round: readonly (() => void)[] | undefined;
  #timeout: RealTimeout;
  #lastAtMs = monotonicMs();

  private constructor(private readonly periodMs: number) {
    Beat.#byPeriod.set(periodMs, this);
    this.#timeout = startTimeout(this.#tick, periodMs);
  }

  /** A chain of timeouts: Bun would move an interval to the fake timers of a test, and drop it with them. */
  readonly #tick = (): void => {
    this.#timeout = startTimeout(this.#tick, this.periodMs);
    this.#beat();
  };

  #beat(): void {
    this.#lastAtMs = monotonicMs();
    // Whoever begins during this round is not in it, and whoever is stopped is no more.
    const round = (this.#round ??= [...this.#runs]);
    for (const run of round) if (this.#round === round || this.#runs.has(run)) run();
  }

  /** Does what is due since time was put forward. */
  static catchUp(): void {
    for (const beat of Beat.#byPeriod.values())
      if (monotonicMs() - beat.#lastAtMs >= beat.periodMs) beat.#beat();
  }

  static of(periodMs: number): Beat {
    return Beat.#byPeriod.get(periodMs) ?? new Beat(periodMs);
  }

  add(run: () => void): void {
    this.#round = undefined;
    this.#runs.add(run);
  }

  delete(run: () => void): void {
    this.#round = undefined;
    if (!this.#runs.delete(run) || this.#runs.size > 0) return;
    this.#timeout.cancel();
    Beat.#byPeriod.delete(this.periodMs);
  }
}

/** Calls `run` every `periodMs` milliseconds until stopped, for the first time within that. */
export function every(periodMs: number, run: () => void): Timer {
  const beat = Beat.of(periodMs);
  const domain = FaultDomain.current;
  // The same function may be done for several.
  const own = domain === undefined ? () => run() : () => domain.repeat(run);
  beat.add(own);
  return owned(() => beat.delete(own));
}

/** The longest the runtime can wait at once: beyond, it would not wait at all. */
const LONGEST_MS = 2 ** 31 - 1;

/** Of each timer of `after`: waits for what is left of its time. */
const waits = new Set<() => void>();

/** Calls `run` once, `delayMs` milliseconds from now, unless stopped before. */
export function after(delayMs: number, run: () => void): Timer {
  const dueAtMs = monotonicMs() + delayMs;
  let timer: RealTimeout | undefined;
  let isOver = false;
  const end = contained(() => {
    if (isOver) return; // stopped after its time had come, in a domain that was paused
    handle.stop();
    run();
  });
  const wait = (): void => {
    timer?.cancel();
    const leftMs = Math.max(0, dueAtMs - monotonicMs());
    timer = startTimeout(leftMs > LONGEST_MS ? wait : end, Math.min(leftMs, LONGEST_MS));
  };
  wait();
  waits.add(wait);
  const handle = owned(() => {
    isOver = true;
    timer?.cancel();
    waits.delete(wait);
  });
  return handle;
}

/** Nodes of a cluster look around so often, and take much longer steps for a machine that slept. */
const STEP_MS = 100;
/** So much of the time is lived through. */
const LIVED_MS = 60_000;

/**
 * Puts time forward for all that runs in this process: by more than a minute as for a machine that slept until a minute ago, and
 * then step by step, so that all can say what they have to say in time. Resolves when that time has come.
 */
export async function advance(ms: number): Promise<void> {
  const leapMs = Math.max(0, ms - LIVED_MS);
  skip(leapMs);
  for (let left = ms - leapMs; left > 0; left -= STEP_MS) {
    skip(Math.min(left, STEP_MS));
    Beat.catchUp();
    for (const wait of waits) wait();
    await new Promise<void>((resolve) => {
      startTimeout(resolve, 1); // whoever was spoken to answers
    });
  }
}

function skip(ms: number): void {
  aheadMs += ms;
  wallAheadMs += ms;
}

/** Undoes `advance` for the wall clock. The monotonic clock stays ahead, because pending timers depend on it. */
export function restoreWallClock(): void {
  wallAheadMs = 0;
}

/** A timer that ends with the domain it was begun in. */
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

/** Resolves `ms` milliseconds from now. */
export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => {
    after(ms, resolve);
  });
}

/** Calls `run` as soon as what is ready now has been dealt with. */
export function soon(run: () => void): void {
  setImmediate(contained(run));
}

/** Resolves as soon as what is ready now has been dealt with. */
export function untilSoon(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}

/** Work that must not overlap, such as the ends and starts of a node, or changes of a configuration. */
export class Sequence {
  #last: Promise<unknown> = Promise.resolve();

  /** Begins once all that was given before has ended, well or not. */
  run<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#last.then(work);
    this.#last = done.catch(() => {}); // whoever asked for it is told
    return done;
  }
}
