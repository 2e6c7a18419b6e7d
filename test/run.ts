// The test runner. Its workers take batches of files from one queue, the longest files first.
//
//   bun run test                   the selection in selection.ts, which needs only Node and npm
//   bun run test all               the selection and every other test outside test/soak
//   bun run test all check         also `bun run check`, which counts as one test
//   bun run test unit sim          all tests of the named groups
//   bun run test e2e -t "mixed"    the first option and all later arguments are passed to `bun test`
import { availableParallelism } from "node:os";
import { isSelected } from "./selection.ts";
import { MAX_WORKERS } from "./support/ports.ts";
import { MANY_ENGINES, type Outcome, type TestRun, TestRunner } from "./support/runner/bun-test.ts";
import { runCheck } from "./support/runner/check.ts";
import { reportCpuTimes } from "./support/runner/cpu-times.ts";
import { type Batch, planBatches } from "./support/runner/queue.ts";
import { printSummary } from "./support/runner/summary.ts";
import { durationMsOf, writeTimings } from "./support/runner/timings.ts";
import { sourcesBelow } from "./support/sources.ts";
import { DEFAULT_RUN_TIMEOUT_MS } from "./support/timeouts.ts";
import { hasReferenceServer, provideTools } from "./support/tools.ts";

interface Group extends Pick<TestRun, "name" | "engine" | "env"> {
  /** Default: the group's name. Relative to test/. */
  readonly folder?: string;
  /** The selection has none of this group's tests, although it may have the same files in another group. */
  readonly isOutsideSelection?: boolean;
  /** Every test compares slotmesh with redis-server. */
  readonly needsRedis?: boolean;
}

/** A test with real servers waits for about half of its time, so two workers keep one core busy. */
const WORKER_COUNT = Math.min(MAX_WORKERS, 2 * availableParallelism());

const GROUPS: readonly Group[] = [
  { name: "e2e", engine: "release" },
  { name: "unit", engine: "debug", env: MANY_ENGINES },
  { name: "sim", engine: "debug", env: MANY_ENGINES },
  { name: "model", engine: "release" },
  { name: "conformance", engine: "debug", needsRedis: true },
  {
    name: "no-tricks",
    folder: "e2e/story",
    isOutsideSelection: true,
    engine: "release",
    env: { SLOTMESH_RUNTIME_TRICKS: "off" },
  },
  { name: "compatibility", engine: "release" },
];

/** The seed is fixed, so that the result depends only on the code. */
const FIXED_SEED = { SLOTMESH_USUAL_SEED: "2026" };
/** With this option, `bun test` loads the files and reports all their tests as skipped. */
const SKIP_ALL = "--test-name-pattern=^$";

function fail(message: string): never {
  console.error(message);
  process.exit(1);
}

/** Without a word, the run is the selection. */
function parseArguments(args: readonly string[]): { words: string[]; options: string[] } {
  const firstOption = args.findIndex((arg) => arg.startsWith("-"));
  const words = args.slice(0, firstOption < 0 ? args.length : firstOption);
  const known = ["all", "check", ...GROUPS.map(({ name }) => name)];
  const unknown = words.find((word) => !known.includes(word));
  if (unknown !== undefined)
    fail(
      `unknown test group '${unknown}'; valid groups: ${known.join(", ")}\nTo run one file: bun test --timeout 240000 ./FILE`,
    );
  return { words, options: args.slice(words.length) };
}

const { words, options } = parseArguments(process.argv.slice(2).filter((arg) => arg !== "--"));
const isSelection = words.length === 0;

function filesOf({ name, folder = name, isOutsideSelection }: Group): string[] {
  const files = sourcesBelow(`test/${folder}`).filter((file) => file.endsWith(".test.ts"));
  if (isSelection) return isOutsideSelection ? [] : files.filter(isSelected);
  return words.includes("all") || words.includes(name) ? files : [];
}

const toolsError = isSelection ? undefined : provideTools();
if (toolsError !== undefined) fail(toolsError);
const runner = await TestRunner.start();

function runBatch({ group, files }: Batch<Group>, worker: number): Promise<Outcome> {
  const isSkipped = isSelection && group.needsRedis === true && !hasReferenceServer();
  return runner.run({
    ...group,
    paths: files,
    worker,
    timeoutMs: DEFAULT_RUN_TIMEOUT_MS,
    env: { ...FIXED_SEED, ...group.env },
    options: [...(isSkipped ? [SKIP_ALL] : options), "--pass-with-no-tests"],
  });
}

const groups = GROUPS.map((group) => ({ group, files: filesOf(group) }));
const queue = planBatches(groups, durationMsOf, WORKER_COUNT).map(
  (batch) => (worker: number) => runBatch(batch, worker),
);
if (words.includes("check")) queue.unshift(runCheck);

const outcomes: Outcome[] = [];
async function work(worker: number): Promise<void> {
  for (let job = queue.shift(); job !== undefined; job = queue.shift()) outcomes.push(await job(worker));
}
await Promise.all(Array.from({ length: WORKER_COUNT }, (_, worker) => work(worker)));

const times = outcomes.flatMap(({ cpuTimes }) => cpuTimes);
reportCpuTimes(times);
writeTimings(times);
process.exit(await printSummary(outcomes, options, isSelection));
