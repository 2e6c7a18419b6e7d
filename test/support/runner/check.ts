// Runs `bun run check` beside the tests.
import { ROOT } from "../servers.ts";
import type { Outcome } from "./bun-test.ts";

/** Counts as one test. The output is printed only if the check fails. */
export async function runCheck(): Promise<Outcome> {
  const startedAtMs = performance.now();
  const { exitCode, stdout } = await Bun.$`${process.execPath} run check 2>&1`.cwd(ROOT).quiet().nothrow();
  const failures = exitCode === 0 ? [] : [`failed: bun run check\n${stdout.toString()}`];
  for (const failure of failures) console.log(failure);
  return {
    name: "check",
    passed: 1 - failures.length,
    failed: failures.length,
    skipped: 0,
    seconds: (performance.now() - startedAtMs) / 1000,
    failures,
    skippedFiles: [],
    cpuTimes: [],
  };
}
