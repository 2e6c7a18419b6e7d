// The leak check of `deno test` reports every timer that outlives a test, even an unreferenced one. The server of
// `slotmesh/intercept` outlives the test that starts it, so it uses Deno's system timers, which the check ignores.
import { canUseTrick } from "../runtime-tricks.ts";
import { hasSetUpLine } from "../thread-state.ts";

interface Core extends Record<"cancelTimer" | "refTimer" | "unrefTimer", (timer: unknown) => void> {
  createSystemTimer(run: () => void, delayMs: number): unknown;
}

const { Deno } = globalThis as { Deno?: { internal: symbol; [key: symbol]: { core?: Core } } };
const core = canUseTrick("systemTimers") ? Deno?.[Deno.internal]?.core : undefined;

/** Returns undefined unless this is Deno, and `slotmesh/intercept` is loaded. */
export function startSystemTimeout(
  run: () => void,
  delayMs: number,
): Record<"cancel" | "unref", () => void> | undefined {
  if (core === undefined || !hasSetUpLine()) return undefined;
  const timer = core.createSystemTimer(run, delayMs);
  core.refTimer(timer);
  return { cancel: () => core.cancelTimer(timer), unref: () => core.unrefTimer(timer) };
}
