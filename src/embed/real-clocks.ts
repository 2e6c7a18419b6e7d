// Clocks that a test runner cannot fake, even if it installed fake timers before the library was loaded. Only
// embedded nodes use them, so that a server process avoids the cost of creating a second JavaScript realm.
import { performance } from "node:perf_hooks";
import { runInNewContext } from "node:vm";
import { runtimeName } from "../io/runtime.ts";
import { areBunTimersFake, type Clocks, wallMs } from "../io/time/real-time.ts";

export function createRealClocks(): Clocks {
  // Jest and Vitest replace the global `performance`, but not the one in `node:perf_hooks`.
  const elapsedMs = performance.now.bind(performance);
  if (runtimeName === "Bun") return createBunClocks(elapsedMs);
  const isNative = String(wallMs).includes("[native code]");
  return { wallMs: isNative ? wallMs : createWallClock(), elapsedMs, originMs: performance.timeOrigin };
}

/**
 * Returns the `Date.now` of a new realm. The call must be compiled in that realm: if `Date.now` itself were
 * returned, Bun's optimized code would read the caller's fake clock.
 */
const createWallClock = (): (() => number) => runInNewContext("() => Date.now()") as () => number;

/**
 * Creates the clocks for Bun. Monotonic time follows `performance.now`, or the real wall clock while fake
 * timers are installed. It never goes backwards when the source changes.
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
