// The test runner: installs the Redis tools that the tests need, runs each test group and prints a summary.
//
//   bun run test                   all groups except `long`
//   bun run test unit sim          the named groups
//   bun run test long              tests that take minutes
//   bun run test fast              the quick unit and sim tests that do not need redis-server
//   bun run test e2e -t "mixed"    the first option and all later arguments are passed to `bun test`
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { sourcesBelow } from "./support/sources.ts";
import { provideTools } from "./support/tools.ts";

const ROOT = fileURLToPath(new URL("..", import.meta.url));
/** The default groups, fastest first. */
const GROUPS = ["unit", "sim", "conformance", "compatibility", "e2e"] as const;
/** Groups that run only when they are named on the command line. */
const LONG = "long";
const FAST = "fast";
/**
 * Fixed seed for the randomized tests of a default run, so that the result depends only on the code. The
 * `long` group, and a file that is run directly with `bun test`, use a new seed each time.
 */
const DEFAULT_SEED = "2026";
const USES_RANDOM = /\b(seeded|pickSeed)\(/;

/** Settings of the `long` group: higher iteration counts for the randomized tests, and a longer timeout. */
const LONG_RUN = {
  env: { SLOTMESH_STREAMS: "200000", SLOTMESH_KEYS: "100000" },
  timeoutMs: 600_000,
} as const;

/** Unit test files that take several seconds. The `fast` group skips them. */
const SLOW = new Set([
  "assembly/double",
  "assembly/lists",
  "assembly/memorypressure",
  "assembly/scan",
  "assembly/sets",
  "cluster/fuzz",
  "commands/generic/restore",
  "engine/rdb",
  "engine/rdb-collections",
  "engine/rdb-fuzzing",
  "engine/stepped-dump",
  "server/migration/import-full-sync",
  "server/migration/import-staging",
  "server/migration/migration",
  "server/persistence/postponed-writes",
  "server/replication/faulty-master",
  "server/replication/full-sync-scheduler",
  "server/replication/replica",
  "server/writes/eviction",
  "server/execution/stepped-restores",
]);

/** The test file that simulates hundreds of clusters. The `fast` group skips this file. */
const CHAOS_TEST = "./test/sim/chaos.test.ts";

/** Matches the source of a test that starts redis-server or runs redis-cli. */
const NEEDS_REDIS = /\b(startRedis|startSubject|redisCli)\b|"redis-/;

/**
 * Groups that use the debug build of the engine, which has assertions enabled. The other groups use the
 * release build.
 */
const DEBUG_ENGINE_GROUPS: ReadonlySet<string> = new Set(["unit", "sim", "conformance", "long"]);

/**
 * Flags of `bun test` that run a group's files in three processes. They are tuned for two CPUs: tests often
 * wait for servers, so the third process can use the idle time. `--no-isolate` keeps modules loaded between
 * files, which avoids recompiling the engine. `--timings` starts the slowest files first, so that all
 * processes finish at about the same time. Refresh the timings with `--update-timings`.
 */
const PARALLEL_FLAGS = ["--parallel=3", "--no-isolate", "--timings=./test/timings.json"] as const;

/** Maximum number of characters shown of a failure message. */
const FAILURE_LENGTH = 2000;

interface Outcome {
  readonly group: string;
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
  readonly seconds: number;
  /** Name and message of each failed test. They are printed again at the end of the run. */
  readonly failures: readonly string[];
}

function chooseGroups(names: readonly string[]): readonly string[] {
  const all: readonly string[] = [...GROUPS, LONG, FAST];
  const unknown = names.find((name) => !all.includes(name));
  if (unknown !== undefined)
    throw new Error(`unknown test group '${unknown}'; valid groups: ${all.join(", ")}`);
  if (names.length > 0) return names;
  return GROUPS.filter((group) => hasTests(`${ROOT}test/${group}`));
}

function hasTests(path: string): boolean {
  if (!existsSync(path)) return false;
  return readdirSync(path, { recursive: true }).some((file) => String(file).endsWith(".test.ts"));
}

/**
 * Returns the folders and files to run for a group. `long` also reruns the randomized tests of other groups.
 */
function pathsOf(group: string): readonly string[] {
  if (group === FAST) return testsOf(["unit", "sim"]).filter(isFast);
  const folder = `./test/${group}/`;
  return group === LONG
    ? [folder, ...testsOf(["unit", "sim", "conformance"]).filter((file) => USES_RANDOM.test(textOf(file)))]
    : [folder];
}

const testsOf = (groups: readonly string[]): readonly string[] =>
  groups
    .flatMap((group) => sourcesBelow(`test/${group}`))
    .filter((file) => file.endsWith(".test.ts"))
    .map((file) => `./${file}`);

const textOf = (file: string): string => readFileSync(join(ROOT, file), "utf8");

function isFast(file: string): boolean {
  const name = file.slice("./test/unit/".length, -".test.ts".length);
  return !SLOW.has(name) && file !== CHAOS_TEST && !NEEDS_REDIS.test(textOf(file));
}

async function runGroup(group: string, extra: readonly string[], reports: string): Promise<Outcome> {
  const report = join(reports, `${group}.xml`);
  const startedAtMs = performance.now();
  console.log(`\n== ${group}`);
  const command = [
    process.execPath,
    "test",
    ...pathsOf(group),
    ...(DEBUG_ENGINE_GROUPS.has(group) ? ["--preload", "./test/support/debug-engine.ts"] : []),
    ...(group === "e2e" ? [] : ["--timeout", String(group === LONG ? LONG_RUN.timeoutMs : 60_000)]),
    ...(group === LONG ? [] : PARALLEL_FLAGS),
    "--reporter=junit",
    `--reporter-outfile=${report}`,
    ...extra,
  ];
  const groupEnv = group === LONG ? LONG_RUN.env : { SLOTMESH_USUAL_SEED: DEFAULT_SEED };
  const env = { ...groupEnv, ...process.env };
  const child = Bun.spawn(command, { cwd: ROOT, env, stdio: ["ignore", "inherit", "inherit"] });
  const code = await child.exited;
  const text = existsSync(report) ? readFileSync(report, "utf8") : "";
  const counts = readCounts(text);
  const seconds = (performance.now() - startedAtMs) / 1000;
  // A crash or a file that fails to load may be missing from the report, so a nonzero exit code counts as a
  // failure.
  const failed = code !== 0 && counts.failed === 0 ? 1 : counts.failed;
  return { group, ...counts, failed, seconds, failures: readFailures(text) };
}

function readCounts(report: string): { passed: number; failed: number; skipped: number } {
  const head = /<testsuites [^>]*>/.exec(report)?.[0];
  const count = (name: string): number =>
    Number(new RegExp(`\\b${name}="(\\d+)"`).exec(head ?? "")?.[1] ?? 0);
  const [failed, skipped] = [count("failures"), count("skipped")];
  return { passed: count("tests") - failed - skipped, failed, skipped };
}

function readFailures(report: string): string[] {
  const failed =
    /<testcase name="([^"]*)" classname="([^"]*)"[^>]* file="([^"]*)"[^>]*>\s*<failure[^>]*>([^<]*)/g;
  return Array.from(report.matchAll(failed), ([, name = "", group = "", file = "", message = ""]) => {
    const title = [file, group, name].filter((part) => part !== "").join(" > ");
    return unescapeXml(`failed: ${title}\n${message.slice(0, FAILURE_LENGTH)}`);
  });
}

function unescapeXml(text: string): string {
  const entities: Readonly<Record<string, string>> = {
    lt: "<",
    gt: ">",
    quot: '"',
    apos: "'",
    amp: "&",
    "#10": "\n",
  };
  return text.replace(/&([a-z]+|#10);/g, (whole, name: string) => entities[name] ?? whole);
}

function sum(outcomes: readonly Outcome[], field: "passed" | "failed" | "skipped" | "seconds"): number {
  return outcomes.reduce((total, outcome) => total + outcome[field], 0);
}

function line({ group, passed, failed, skipped, seconds }: Outcome): string {
  const extra = skipped > 0 ? `, ${skipped} skipped` : "";
  return `${group.padEnd(12)} ${passed} passed, ${failed} failed${extra} in ${seconds.toFixed(1)} s`;
}

const args = process.argv.slice(2).filter((arg) => arg !== "--");
const firstOption = args.findIndex((arg) => arg.startsWith("-"));
const names = firstOption < 0 ? args : args.slice(0, firstOption);
const extra = firstOption < 0 ? [] : args.slice(firstOption);

const groups = chooseGroups(names);
const toolsError = groups.every((group) => group === FAST) ? undefined : provideTools();
if (toolsError !== undefined) {
  console.error(toolsError);
  process.exit(1);
}
const reports = mkdtempSync(join(tmpdir(), "slotmesh-reports-"));
const outcomes: Outcome[] = [];
try {
  for (const group of groups) outcomes.push(await runGroup(group, extra, reports));
} finally {
  rmSync(reports, { recursive: true, force: true });
}
for (const { failures } of outcomes) for (const failure of failures) console.log(`\n${failure}`);
console.log(`\n${outcomes.map(line).join("\n")}`);
console.log(`${sum(outcomes, "passed")} passed, ${sum(outcomes, "failed")} failed`);
process.exit(sum(outcomes, "failed") === 0 && sum(outcomes, "passed") > 0 ? 0 : 1);
