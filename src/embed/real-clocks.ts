// Clocks that a test runner cannot fake, even if it installed fake timers before the library was loaded. Only embedded nodes use
// them: a server process saves the cost of a second realm.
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

/** The call is compiled in the other realm: once Bun optimizes it, that realm's bare `Date.now` reads the caller's fake clock. */
const createWallClock = (): (() => number) => runInNewContext("() => Date.now()") as () => number;

/** Monotonic time follows `performance.now`, or the wall clock while that is fake. It never goes back when the source changes. */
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
