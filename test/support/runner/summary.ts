// Prints the end of a test run. `.ci/run` reads the last line.
import type { Outcome } from "./bun-test.ts";
import { type Counts, formatCounts } from "./report.ts";

/**
 * Prints the skipped tests, the failures, a line per name and the total.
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
  for (const [name, named] of Map.groupBy(outcomes, (outcome) => outcome.name))
    console.log(
      `${name.padEnd(19)} ${formatCounts(countsOf(named))} in ${sum(named, "seconds").toFixed(1)} s`,
    );
  const total = countsOf(outcomes);
  console.log(formatCounts(total));
  return total.failed === 0 && total.passed > 0 ? 0 : 1;
}

const sum = (outcomes: readonly Outcome[], field: keyof Counts | "seconds"): number =>
  outcomes.reduce((total, outcome) => total + outcome[field], 0);

const countsOf = (outcomes: readonly Outcome[]): Counts => ({
  passed: sum(outcomes, "passed"),
  failed: sum(outcomes, "failed"),
  skipped: sum(outcomes, "skipped"),
});
