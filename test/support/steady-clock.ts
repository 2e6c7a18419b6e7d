// Controls the clock of a node's timeouts, for tests that call the node's periodic tasks themselves.
import { spyOn } from "bun:test";
import * as clock from "../../src/io/clock.ts";

/** Advances `steadyMs` by `afterMs` and stops it there, until `resumeSteadyClock`. */
export function stopSteadyClock(afterMs = 0): void {
  const atMs = clock.steadyMs() + afterMs;
  spyOn(clock, "steadyMs").mockReturnValue(atMs);
}

export function resumeSteadyClock(): void {
  spyOn(clock, "steadyMs").mockRestore();
}
