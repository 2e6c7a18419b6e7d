// Entry point of `bun bench`.
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { type Case, CASES, HEADLINE, selectCases } from "./cases.ts";
import { compareRuns, readSaved, type Saved } from "./compare.ts";
import { duration, withProgress } from "./progress.ts";
import { type Findings, type Options, printEnvironment, printTable, describeEnvironment } from "./report.ts";

const USAGE = `bun bench                       the headline comparison with every installed peer
bun bench --list                names and durations
bun bench all                   every benchmark
bun bench wire memory           the named benchmarks
bun bench wire --rounds 5       interleaved rounds; default: 3, and 5 for mix, peers and node
bun bench commands --only xadd  only rows whose name contains the text (peers, node, memory, commands,
                                bits, fields, elements, drops, scripts, copy, json, search, loading, replay, mix, apps,
                                proxy, survey, bucket, series, vectors, durability)
bun bench peers --keys 10000000 the size of the data sets (peers, node, memory, wire, copy, search, loading,
                                replay, mix); vectors uses a tenth of it;
                                default: 1000000
bun bench --quick               a small fraction of the work, as a smoke test
bun bench --json figures.json   the result file; default: .bench/latest.json
bun bench --compare old.json    also shows the change against a result file
bun bench compare a.json b.json compares two result files`;

const LATEST = fileURLToPath(new URL("../.bench/latest.json", import.meta.url));

const DEFAULT_ROUNDS = 3;
/** With `max` keys, the largest data set still fits in a node's 4 GiB. */
const KEYS = { min: 10_000, quick: 20_000, default: 1_000_000, max: 10_000_000 };

/** The options of the command line. Without `--rounds`, each benchmark uses its own default. */
type Settings = Omit<Options, "rounds"> & { readonly rounds: number | undefined };

const totalSeconds = (cases: readonly Case[]): number => cases.reduce((sum, { seconds }) => sum + seconds, 0);

function printList(): void {
  const row = (name: string, seconds: number, topic: string): string =>
    `${name.padEnd(12)}${duration(seconds).padStart(8)}  ${topic}`;
  const lines = [
    row("(no name)", totalSeconds(Object.values(HEADLINE)), `headline: ${Object.keys(HEADLINE).join(", ")}`),
    row("all", totalSeconds(Object.values(CASES)), "everything below"),
    ...Object.entries(CASES).map(([name, { seconds, topic }]) => row(name, seconds, topic)),
  ];
  console.log(`${lines.join("\n")}\n\nDurations are estimates for an idle machine with 2 cores.`);
}

function printChanges(before: Saved, after: Saved): void {
  const tables = compareRuns(before, after);
  tables.forEach(printTable);
  if (tables.length === 0) console.log("\nThe two runs have no figures in common.");
}

function compare([before, after, ...more]: readonly string[]): void {
  if (before === undefined || after === undefined || more.length > 0)
    throw new Error("bun bench compare takes two files that --json wrote");
  printChanges(readSaved(before), readSaved(after));
}

/**
 * Runs benchmarks, prints their tables and saves their figures. Returns false if any benchmark failed or if
 * none ran.
 */
async function measure(
  names: readonly string[],
  options: Settings,
  file: string,
  baselineFile: string | undefined,
): Promise<boolean> {
  // Read the baseline first: this run may overwrite its file.
  const baseline = baselineFile === undefined ? undefined : readSaved(baselineFile);
  const selected = selectCases(names);
  const environment = describeEnvironment();
  printEnvironment(environment);
  if (names.length === 0)
    console.log("This is the headline comparison. `bun bench --list` shows all benchmarks.");
  const results: Record<string, Findings> = {};
  const skipped: string[] = [];
  const failures: string[] = [];
  for (const [index, [name, { run, seconds, topic, needs, rounds = DEFAULT_ROUNDS }]] of selected.entries()) {
    const missing = needs.filter((program) => Bun.which(program) === null);
    if (missing.length > 0) {
      skipped.push(`${name}: needs ${missing.join(" and ")}`);
      continue;
    }
    const estimate = options.isQuick ? "" : `, about ${duration(seconds)}`;
    console.error(`\n[${index + 1}/${selected.length}] ${name}: ${topic}${estimate}`);
    try {
      const findings = await withProgress(name, () => run({ ...options, rounds: options.rounds ?? rounds }));
      for (const shown of findings.tables) printTable(shown);
      if (findings.tables.length > 0) results[name] = findings;
      else skipped.push(`${name}: no row matches --only '${options.only}'`);
    } catch (error) {
      failures.push(`${name}: ${error instanceof Error ? error.message : String(error)}`);
    }
  }
  for (const line of skipped) console.log(`\nleft out: ${line}`);
  for (const line of failures) console.error(`\nfailed: ${line}`);
  if (Object.keys(results).length === 0) return false;
  if (baseline !== undefined) printChanges(baseline, { ...environment, results });
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, `${JSON.stringify({ ...environment, options, results }, undefined, 2)}\n`);
  console.log(`\nfigures written to ${file}`);
  return failures.length === 0;
}

/** Returns the exit code. Throws an Error for an invalid command line. */
async function main(args: string[]): Promise<number> {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      help: { type: "boolean" },
      list: { type: "boolean" },
      quick: { type: "boolean" },
      rounds: { type: "string" },
      keys: { type: "string" },
      compare: { type: "string" },
      only: { type: "string", default: "" },
      json: { type: "string", default: LATEST },
    },
  });
  const rounds = values.rounds === undefined ? undefined : Number(values.rounds);
  if (rounds !== undefined && (!Number.isInteger(rounds) || rounds < 1))
    throw new Error(`--rounds takes a whole number above 0, not '${values.rounds}'`);
  const isQuick = values.quick === true;
  const keys = Number(values.keys ?? (isQuick ? KEYS.quick : KEYS.default));
  if (!Number.isInteger(keys) || keys < KEYS.min || keys > KEYS.max)
    throw new Error(`--keys takes a whole number from ${KEYS.min} to ${KEYS.max}, not '${values.keys}'`);
  const options: Settings = { isQuick, keys, rounds: isQuick ? 1 : rounds, only: values.only };
  if (values.help === true) console.log(USAGE);
  else if (values.list === true) printList();
  else if (positionals[0] === "compare") compare(positionals.slice(1));
  else if (!(await measure(positionals, options, resolve(values.json), values.compare))) return 1;
  return 0;
}

try {
  process.exit(await main(process.argv.slice(2)));
} catch (error) {
  console.error(error instanceof Error ? error.message : String(error));
  process.exit(1);
}
