// The runtime's clocks and timers, protected from the fake timers of test runners. Embedded nodes need this
// protection, because they run in the same process as tests that install fake timers.
//
// Jest, Vitest and node:test replace globals and the exports of `node:timers`, so it is enough to keep the
// original functions. Bun fakes time inside the runtime, which affects the original functions too. Only three
// things keep real time under Bun: timeouts that were already scheduled, `Atomics.waitAsync`, and the `Date`
// of another JavaScript realm.
import timers from "node:timers";
import { runtimeName } from "../runtime.ts";
import { threadState } from "../thread-state.ts";
import { startSystemTimeout } from "./deno-timers.ts";

// `slotmesh/intercept` loads the library at the first connection, when a test may have installed fake timers.
const realTimers = threadState("timers", () => {
  const { clearTimeout, setImmediate, setTimeout } = timers;
  return { clearTimeout, setImmediate, setTimeout };
});
const { clearTimeout, setTimeout } = realTimers;

/**
 * Returns true while Bun's `jest.useFakeTimers()` is active. Bun then adds a `clock` property to its global
 * `setTimeout`, which differs from that of `node:timers`. A library's fake function has that property too.
 */
export const areBunTimersFake = (): boolean =>
  runtimeName === "Bun" &&
  "clock" in globalThis.setTimeout &&
  String(globalThis.setTimeout).includes("[native code]");

export interface Clocks {
  /** Unix milliseconds. */
  readonly wallMs: () => number;
  /** Monotonic milliseconds, with a fraction. */
  readonly elapsedMs: () => number;
  /** Unix milliseconds at which `elapsedMs` was 0. */
  readonly originMs: number;
}

export interface Time extends Clocks {
  /**
   * Calls `run` after `delayMs` milliseconds. Unlike the timers of clock.ts, the timeout belongs to no fault
   * domain, so it also fires if the node is paused or has crashed.
   */
  readonly startTimeout: (run: () => void, delayMs: number) => RealTimeout;
  readonly setImmediate: (run: () => void) => void;
  /** Blocks this thread, and with it every node in the process. */
  readonly blockMs: (ms: number) => void;
  /** True if all nodes run on one event loop, so that they can share their periodic timers. */
  readonly isOneEventLoop: boolean;
}

let time: Time = {
  wallMs: Date.now,
  elapsedMs: performance.now.bind(performance),
  originMs: performance.timeOrigin,
  startTimeout: startRealTimeout,
  setImmediate: realTimers.setImmediate,
  blockMs: (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
  isOneEventLoop: true,
};
export let { wallMs, elapsedMs, originMs, startTimeout, setImmediate, blockMs, isOneEventLoop } = time;

/**
 * Replaces clocks or timers, and returns the previous set. The embedding API replaces the clocks before its
 * first node starts, and the simulator replaces everything.
 */
export function replaceTime(changes: Partial<Time>): Time {
  const previous = time;
  time = { ...time, ...changes };
  ({ wallMs, elapsedMs, originMs, startTimeout, setImmediate, blockMs, isOneEventLoop } = time);
  return previous;
}

export interface RealTimeout {
  cancel(): void;
  /** Lets the process exit even if this timeout is still pending. */
  unref(): void;
}

function startRealTimeout(run: () => void, delayMs: number): RealTimeout {
  if (areBunTimersFake()) return startAtomicsTimeout(run, delayMs);
  // The runtimes round a fractional delay down, which would end a blocking command early.
  const systemTimeout = startSystemTimeout(run, Math.max(1, Math.ceil(delayMs)));
  if (systemTimeout !== undefined) return systemTimeout;
  const timeout = setTimeout(run, Math.ceil(delayMs));
  return { cancel: () => clearTimeout(timeout), unref: () => void timeout.unref() };
}

export interface AsyncAtomics {
  waitAsync(cell: Int32Array, index: number, value: number, timeoutMs: number): { readonly value: unknown };
}

function startAtomicsTimeout(run: () => void, delayMs: number): RealTimeout {
  const cell = new Int32Array(new SharedArrayBuffer(4));
  let isCancelled = false;
  // A timeout of 0 would not yield to the event loop.
  const { value } = (Atomics as unknown as AsyncAtomics).waitAsync(cell, 0, 0, Math.max(1, delayMs));
  void Promise.resolve(value).then(() => isCancelled || run());
  return {
    cancel: () => {
      isCancelled = true;
      Atomics.notify(cell, 0);
    },
    unref: () => {}, // not needed: `bun test` exits when its tests have finished
  };
}
