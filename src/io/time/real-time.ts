// The runtime's clocks and timers, protected from the fake timers of test runners. Embedded nodes need this
// protection, because they run in the same process as tests that install fake timers.
//
// Jest, Vitest and node:test replace globals and the exports of `node:timers`, so it is enough to keep the
// original functions. Bun fakes time inside the runtime, which affects the original functions too. Only three
// things keep real time under Bun: timeouts that were already scheduled, `Atomics.waitAsync`, and the `Date`
// of another JavaScript realm.
import timers from "node:timers";
import { runtimeName } from "../runtime.ts";

const { clearTimeout, setTimeout } = timers;
export const { setImmediate } = timers;

/**
 * Returns true while Bun's `jest.useFakeTimers()` is active. Bun then adds a `clock` property to
 * `setTimeout`.
 */
export const areBunTimersFake = (): boolean => runtimeName === "Bun" && "clock" in setTimeout;

export interface Clocks {
  /** Unix milliseconds. */
  readonly wallMs: () => number;
  /** Monotonic milliseconds, with a fraction. */
  readonly elapsedMs: () => number;
  /** Unix milliseconds at which `elapsedMs` was 0. */
  readonly originMs: number;
}

export let wallMs: Clocks["wallMs"] = Date.now;
export let elapsedMs: Clocks["elapsedMs"] = performance.now.bind(performance);
export let originMs: Clocks["originMs"] = performance.timeOrigin;

/** Replaces the clocks. The embedding API (src/embed) calls this once, before its first node starts. */
export function replaceClocks(clocks: Clocks): void {
  ({ wallMs, elapsedMs, originMs } = clocks);
}

export interface RealTimeout {
  cancel(): void;
  /** Lets the process exit even if this timeout is still pending. */
  unref(): void;
}

/**
 * Calls `run` after `delayMs` milliseconds of real time. Unlike the timers of clock.ts, the timeout belongs
 * to no node, so it also fires if the node is paused or has crashed.
 */
export function startTimeout(run: () => void, delayMs: number): RealTimeout {
  if (areBunTimersFake()) return startAtomicsTimeout(run, delayMs);
  const timeout = setTimeout(run, delayMs);
  return { cancel: () => clearTimeout(timeout), unref: () => void timeout.unref() };
}

interface AsyncAtomics {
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
