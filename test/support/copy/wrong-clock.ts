// Starts Bun processes whose system clock is wrong.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Scope } from "../cleanup.ts";
import { tempDir } from "../temp.ts";

/** Returns the options of a server or a command. Only the wall clock moves, as when the system's clock is set. */
export function wrongClock(scope: Scope, aheadMs: number): { runtime: "bun"; env: Record<string, string> } {
  const path = join(tempDir(scope), "clock.js");
  writeFileSync(path, `const { now } = Date; Date.now = () => now() + ${aheadMs};`);
  return { runtime: "bun", env: { BUN_OPTIONS: `--preload=${path}` } };
}
