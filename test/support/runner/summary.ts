// Prints the end of a test run. `.ci/run` reads the last line.
import type { Outcome } from "./bun-test.ts";
import { type Counts, formatCounts } from "./report.ts";

/**
 * Prints the skipped tests, the failures, a line per outcome and the total.
 * @param options the options that were passed to `bun test`
 * @param isSelection true if only the selection ran
 * @returns the exit code: 0 if a test passed and none failed
 */
export async function printSummary(
  outcomes: readonly Outcome[],
  options: readonly string[],
  isSelection = false,
): Promise<number> {
  const skippedFiles = outcomes.flatMap((outcome) => outcome.skippedFiles);
  // The report also lists the tests that a name filter leaves out.
  const isFiltered = options.some((option) => /^(-t|--test-name-pattern)/.test(option));
  if (skippedFiles.length > 0 && !isFiltered) {
    // Loading this module probes the machine, which takes about a second.
    const { explainSkipped } = await import("./skipped.ts");
    console.log(`\n${await explainSkipped(skippedFiles, isSelection)}`);
  }
  for (const { failures } of outcomes) for (const failure of failures) console.log(`\n${failure}`);
  console.log();
  for (const outcome of outcomes)
    console.log(`${outcome.name.padEnd(19)} ${formatCounts(outcome)} in ${outcome.seconds.toFixed(1)} s`);
  const sum = (field: keyof Counts): number => outcomes.reduce((total, outcome) => total + outcome[field], 0);
  console.log(formatCounts({ passed: sum("passed"), failed: sum("failed"), skipped: sum("skipped") }));
  return sum("failed") === 0 && sum("passed") > 0 ? 0 : 1;
}
