// The test runner: installs the Redis tools that the tests need, runs the test groups, and prints
// progress, failures and a summary.
//
//   bun run test                   all groups except `long`
//   bun run test unit sim          the named groups
//   bun run test long              all groups with every repetition and new seeds, then test/long
//   bun run test long e2e          only the named groups, with every repetition and new seeds
//   bun run test fast              the quick unit and sim tests that do not need redis-server
//   bun run test e2e -t "mixed"    the first option and all later arguments are passed to `bun test`
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import { precompileMain } from "./support/precompile.ts";
import { Progress } from "./support/runner/progress.ts";
import {
  type Counts,
  formatCounts,
  readCounts,
  readFailures,
  readSkippedFiles,
} from "./support/runner/report.ts";
import { sourcesBelow } from "./support/sources.ts";
import { DEFAULT_RUN_TIMEOUT_MS, LONG_RUN_TIMEOUT_MS } from "./support/timeouts.ts";
import { provideTools } from "./support/tools.ts";

const ROOT = fileURLToPath(new URL("..", import.meta.url));

interface Group {
  readonly name: string;
  /** Number of `bun test` worker processes. */
  readonly workers: number;
  /** The debug build of the engine has assertions enabled. */
  readonly engine: "debug" | "release";
  readonly env?: Readonly<Record<string, string>>;
}

/**
 * For groups that create thousands of nodes in the test process. By default, JavaScriptCore has only a few
 * guarded WebAssembly memories, and runs a full garbage collection whenever they are all in use.
 */
const MANY_ENGINES = { BUN_JSC_maxNumWasmFastMemories: "512" } as const;

/**
 * The default groups. The lanes run concurrently, and the groups of a lane run in order. The first lane mostly
 * computes and the second mostly waits for servers, so together they keep two CPUs busy. A group has at most
 * four workers, because support/ports.ts reserves four port ranges per lane.
 */
const LANES: readonly (readonly Group[])[] = [
  [
    { name: "unit", workers: 2, engine: "debug", env: MANY_ENGINES },
    { name: "sim", workers: 2, engine: "debug", env: MANY_ENGINES },
    { name: "conformance", workers: 3, engine: "debug" },
  ],
  [
    { name: "e2e", workers: 4, engine: "release" },
    { name: "compatibility", workers: 2, engine: "release" },
  ],
];
const LONG: Group = { name: "long", workers: 1, engine: "debug" };
const FAST: Group = { name: "fast", workers: 3, engine: "release", env: MANY_ENGINES };

/**
 * The default run has a fixed seed, so that the result depends only on the code. The long run, and a file that
 * is run directly with `bun test`, use a new seed each time.
 */
const DEFAULT_RUN = { env: { SLOTMESH_USUAL_SEED: "2026" }, timeoutMs: DEFAULT_RUN_TIMEOUT_MS } as const;
const LONG_RUN = {
  env: { SLOTMESH_LONG: "1", SLOTMESH_STREAMS: "200000", SLOTMESH_KEYS: "100000" },
  timeoutMs: LONG_RUN_TIMEOUT_MS,
} as const;

/** Duration of each test file. Workers start the slowest files first. `--update-timings` refreshes the file. */
const TIMINGS = join(ROOT, "test/timings.json");
/** The `fast` group omits files that take longer than this. */
const FAST_FILE_MS = 3000;
/** Matches the source of a test that starts redis-server or runs redis-cli. */
const NEEDS_REDIS = /\b(startRedis|startPeer|startSubject|redisCli)\b|"redis-/;

/** Interval between two progress lines. */
const PROGRESS_MS = 30_000;

interface Outcome extends Counts {
  readonly group: string;
  readonly seconds: number;
  /** Name and message of each failed test. They are printed again at the end of the run. */
  readonly failures: readonly string[];
  /** The file of each skipped test. */
  readonly skippedFiles: readonly string[];
}

function readTimings(path: string): Record<string, number> {
  return (JSON.parse(readFileSync(path, "utf8")) as { files: Record<string, number> }).files;
}

/** Each group updates its own copy of the timings, because groups run concurrently. */
const timingsOf = (group: string): string => join(scratch, `${group}.json`);

/** Merges the groups' new timings into test/timings.json, and drops files that no longer exist. */
function saveTimings(groups: readonly string[]): void {
  const merged = readTimings(TIMINGS);
  for (const group of groups)
    for (const [file, ms] of Object.entries(readTimings(timingsOf(group))))
      if (file.startsWith(`test/${group}/`)) merged[file] = ms;
  const files = Object.entries(merged)
    .filter(([file]) => existsSync(join(ROOT, file)))
    .toSorted(([, a], [, b]) => b - a);
  writeFileSync(
    TIMINGS,
    `${JSON.stringify({ version: 1, files: Object.fromEntries(files) }, undefined, 2)}\n`,
  );
}

function fastFiles(): string[] {
  const timings = readTimings(TIMINGS);
  return [...sourcesBelow("test/unit"), ...sourcesBelow("test/sim")]
    .filter((file) => file.endsWith(".test.ts") && (timings[file] ?? 0) <= FAST_FILE_MS)
    .filter((file) => !NEEDS_REDIS.test(readFileSync(join(ROOT, file), "utf8")))
    .map((file) => `./${file}`);
}

const running = new Set<Progress>();

function printProgress(): void {
  console.log(`${(performance.now() / 1000).toFixed(0).padStart(5)} s  ${[...running].join("; ")}`);
}

async function follow(progress: Progress, output: ReadableStream<Uint8Array>): Promise<void> {
  for await (const line of createInterface({ input: Readable.from(output) }))
    for (const shown of progress.take(line)) console.log(shown);
}

async function runGroup(group: Group, lane: number): Promise<Outcome> {
  const { name, workers, engine } = group;
  const report = join(scratch, `${name}.xml`);
  const startedAtMs = performance.now();
  copyFileSync(TIMINGS, timingsOf(name));
  const command = [
    process.execPath,
    "test",
    ...(group === FAST ? fastFiles() : [`./test/${name}/`]),
    ...(engine === "debug" ? ["--preload", "./test/support/debug-engine.ts"] : []),
    "--preload=./test/support/embedded-ports.ts",
    `--timeout=${settings.timeoutMs}`,
    // `--no-isolate` keeps modules loaded between files, which avoids recompiling the engine.
    ...(workers > 1 ? [`--parallel=${workers}`, "--no-isolate", `--timings=${timingsOf(name)}`] : []),
    "--reporter=junit",
    `--reporter-outfile=${report}`,
    ...extra,
  ];
  const env = {
    ...settings.env,
    ...group.env,
    SLOTMESH_TEST_MAIN: main,
    SLOTMESH_TEST_LANE: String(lane),
    ...process.env,
  };
  const child = Bun.spawn(command, { cwd: ROOT, env, stdio: ["ignore", "inherit", "pipe"] });
  const progress = new Progress(name);
  running.add(progress);
  const followed = follow(progress, child.stderr);
  const code = await child.exited;
  await Promise.race([followed, Bun.sleep(1000)]); // a leaked process may keep the pipe open
  running.delete(progress);
  if (code !== 0) console.log(progress.takeDetails().join("\n"));
  const text = existsSync(report) ? readFileSync(report, "utf8") : "";
  const counts = readCounts(text);
  const seconds = (performance.now() - startedAtMs) / 1000;
  // A crash or a file that fails to load may be missing from the report, so a nonzero exit code counts as a
  // failure.
  const failed = code !== 0 && counts.failed === 0 ? 1 : counts.failed;
  return {
    group: name,
    ...counts,
    failed,
    seconds,
    failures: readFailures(text),
    skippedFiles: readSkippedFiles(text),
  };
}

async function runLane(groups: readonly Group[], lane: number): Promise<Outcome[]> {
  const results: Outcome[] = [];
  for (const group of groups) results.push(await runGroup(group, lane));
  return results;
}

/** Runs the named groups. The long run has a single lane, because its repetitions saturate the CPUs. */
async function runGroups(): Promise<Outcome[]> {
  if (isLongRun) {
    const named = [FAST, ...LANES.flat()].filter(({ name }) => names.includes(name));
    return runLane(named.length > 0 ? named : [...LANES.flat(), LONG], 0);
  }
  const isChosen = (group: Group): boolean =>
    names.length === 0 ? group !== FAST : names.includes(group.name);
  const lanes = LANES.map((groups, lane) => (lane === 0 ? [FAST, ...groups] : groups).filter(isChosen));
  return (await Promise.all(lanes.map(runLane))).flat();
}

const args = process.argv.slice(2).filter((arg) => arg !== "--");
const firstOption = args.findIndex((arg) => arg.startsWith("-"));
const names = firstOption < 0 ? args : args.slice(0, firstOption);
const extra = firstOption < 0 ? [] : args.slice(firstOption);
const isLongRun = names.includes(LONG.name);
const settings = isLongRun ? LONG_RUN : DEFAULT_RUN;

const known = [...LANES.flat(), LONG, FAST].map(({ name }) => name);
const unknown = names.find((name) => !known.includes(name));
if (unknown !== undefined)
  throw new Error(`unknown test group '${unknown}'; valid groups: ${known.join(", ")}`);
const toolsError = names.join() === FAST.name ? undefined : provideTools();
if (toolsError !== undefined) {
  console.error(toolsError);
  process.exit(1);
}

const scratch = mkdtempSync(join(tmpdir(), "slotmesh-run-"));
process.on("exit", () => rmSync(scratch, { recursive: true, force: true }));
chmodSync(scratch, 0o755); // some tests start the precompiled program as another user
const main = await precompileMain(scratch);
setInterval(printProgress, PROGRESS_MS);
const outcomes = await runGroups();
if (extra.includes("--update-timings")) saveTimings(outcomes.map(({ group }) => group));

const skippedFiles = outcomes.flatMap((outcome) => outcome.skippedFiles);
// The report also lists the tests that a name filter leaves out.
const isFiltered = extra.some((arg) => /^(-t|--test-name-pattern)/.test(arg));
if (skippedFiles.length > 0 && !isFiltered) {
  // Loading this module probes the machine, which takes about a second.
  const { explainSkipped } = await import("./support/runner/skipped.ts");
  console.log(`\n${await explainSkipped(skippedFiles)}`);
}
for (const { failures } of outcomes) for (const failure of failures) console.log(`\n${failure}`);
console.log();
for (const outcome of outcomes)
  console.log(`${outcome.group.padEnd(13)} ${formatCounts(outcome)} in ${outcome.seconds.toFixed(1)} s`);
const sum = (field: keyof Counts): number => outcomes.reduce((total, outcome) => total + outcome[field], 0);
console.log(formatCounts({ passed: sum("passed"), failed: sum("failed"), skipped: sum("skipped") }));
process.exit(sum("failed") === 0 && sum("passed") > 0 ? 0 : 1);
