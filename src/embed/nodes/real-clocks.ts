// Creates clocks that a test runner cannot fake, even if the runner installed fake timers before slotmesh was
// loaded. The clocks may need a second JavaScript realm (a `node:vm` context), which is costly to create.
// Only embedded nodes (nodes in the caller's process) therefore use these clocks.
import { performance } from "node:perf_hooks";
import { runInNewContext } from "node:vm";
import { runtimeName } from "../../io/runtime.ts";
import { areBunTimersFake, type Clocks, wallMs } from "../../io/time/real-time.ts";

export function createRealClocks(): Clocks {
  // Jest and Vitest replace the global `performance`, but not the one in `node:perf_hooks`.
  const elapsedMs = performance.now.bind(performance);
  if (runtimeName === "Bun") return createBunClocks(elapsedMs);
  const isNative = String(wallMs).includes("[native code]");
  return { wallMs: isNative ? wallMs : createWallClock(), elapsedMs, originMs: performance.timeOrigin };
}

/**
 * Returns a function that calls `Date.now()` in a new realm. The call itself must be compiled in that realm:
 * if the realm's `Date.now` were returned directly, Bun's optimized code would read the caller's fake clock.
 */
const createWallClock = (): (() => number) => runInNewContext("() => Date.now()") as () => number;

/**
 * Creates the clocks for Bun, whose fake timers also affect `performance.now`. Monotonic time is normally
 * read from `performance.now`, and from the real wall clock while fake timers are installed. The time never
 * goes backwards on a switch between these two sources.
 */
function createBunClocks(performanceNow: () => number): Clocks {
  const realWallMs = createWallClock();
  let wasFake = areBunTimersFake();
  const originMs = wasFake ? realWallMs() : performance.timeOrigin;
  let lastMs = 0;
  let offsetMs = 0;
  const elapsedMs = (): number => {
    const isFake = areBunTimersFake();
    if (isFake || wasFake) {
      lastMs = Math.max(lastMs, realWallMs() - originMs);
      offsetMs = lastMs - performanceNow();
    } else {
      lastMs = performanceNow() + offsetMs;
    }
    wasFake = isFake;
    return lastMs;
  };
  return { wallMs: realWallMs, elapsedMs, originMs };
}
