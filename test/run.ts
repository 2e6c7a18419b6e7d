// The test runner.
//
//   bun run test                   the selection in selection.ts, which needs only Node and npm (alias: `fast`)
//   bun run test all               every test outside test/soak
//   bun run test rest              `all` without the selection
//   bun run test unit sim          all tests of the named groups; after `rest`, only those outside the selection
//   bun run test e2e -t "mixed"    the first option and all later arguments are passed to `bun test`
//   bun run test long              an alias of `bun run soak all`
import { spawnSync } from "node:child_process";
import { availableParallelism } from "node:os";
import { isSelected } from "./selection.ts";
import { MANY_ENGINES, type Outcome, type TestRun, TestRunner } from "./support/runner/bun-test.ts";
import { reportCpuTimes } from "./support/runner/cpu-times.ts";
import { hasShortTimeout } from "./support/runner/short-timeouts.ts";
import { printSummary } from "./support/runner/summary.ts";
import { copyTimings, saveTimings } from "./support/runner/timings.ts";
import { ROOT } from "./support/servers.ts";
import { sourcesBelow } from "./support/sources.ts";
import { DEFAULT_RUN_TIMEOUT_MS } from "./support/timeouts.ts";
import { hasReferenceServer, provideTools } from "./support/tools.ts";

interface Group extends Pick<TestRun, "name" | "workers" | "engine" | "env"> {
  /** Default: the group's name. Relative to test/. */
  readonly folder?: string;
  /** The selection has none of this group's tests, although it may have the same files in another group. */
  readonly isOutsideSelection?: boolean;
  /** Every test compares slotmesh with redis-server. */
  readonly needsRedis?: boolean;
  /** The tests control the time, so a busy machine causes no timeout in a node. */
  readonly hasVirtualTime?: boolean;
}

/** Each of the two lanes gets half of the cores. support/ports.ts has port ranges for two to four workers per lane. */
const WORKERS = Math.min(4, Math.max(2, Math.floor(availableParallelism() / 2)));

/**
 * Two lanes run concurrently, and each takes the next group when it is free. The longest group comes first. It mostly
 * waits for servers while the next groups mostly compute, so together they keep the CPUs busy. The files with short
 * node timeouts run afterwards, in a single lane.
 */
const GROUPS: readonly Group[] = [
  { name: "e2e", workers: Math.min(4, WORKERS + 1), engine: "release" },
  { name: "unit", workers: WORKERS, engine: "debug", env: MANY_ENGINES, hasVirtualTime: true },
  { name: "sim", workers: WORKERS, engine: "debug", env: MANY_ENGINES, hasVirtualTime: true },
  { name: "conformance", workers: WORKERS, engine: "debug", needsRedis: true },
  {
    name: "no-tricks",
    folder: "e2e/story",
    isOutsideSelection: true,
    workers: WORKERS,
    engine: "release",
    env: { SLOTMESH_RUNTIME_TRICKS: "off" },
  },
  { name: "compatibility", workers: WORKERS, engine: "release" },
];
const LANES = [0, 1];

/**
 * These files need a core for minutes, and time out beside the other groups on a slow machine. They run last, because
 * they would also stall the nodes with short timeouts.
 */
const HEAVY_FILES = new Set([
  "test/e2e/connections/long-arguments.test.ts",
  "test/e2e/embed/open/workers.test.ts",
  "test/e2e/install/package-managers.test.ts",
]);

/** The seed is fixed, so that the result depends only on the code. */
const FIXED_SEED = { SLOTMESH_USUAL_SEED: "2026" };
/** With this option, `bun test` loads the files and reports all their tests as skipped. */
const SKIP_ALL = "--test-name-pattern=^$";

type Suite = "fast" | "rest" | "all";
const SUITES: readonly Suite[] = ["fast", "rest", "all"];

function fail(message: string): never {
  console.error(message);
  process.exit(1);
}

function splitArguments(args: readonly string[]): { words: string[]; options: string[] } {
  const firstOption = args.findIndex((arg) => arg.startsWith("-"));
  const words = args.slice(0, firstOption < 0 ? args.length : firstOption);
  return { words, options: args.slice(words.length) };
}

function parseArguments(args: readonly string[]): { suite: Suite; groups: Group[]; options: string[] } {
  const { words, options } = splitArguments(args);
  const known = [...SUITES, ...GROUPS.map(({ name }) => name)];
  const unknown = words.find((word) => !known.includes(word));
  if (unknown !== undefined)
    fail(
      `unknown test group '${unknown}'; valid groups: ${known.join(", ")}\nTo run one file: bun test --timeout 240000 ./FILE`,
    );
  const named = GROUPS.filter(({ name }) => words.includes(name));
  return {
    suite: SUITES.findLast((suite) => words.includes(suite)) ?? (named.length > 0 ? "all" : "fast"),
    groups: named.length > 0 ? named : [...GROUPS],
    options,
  };
}

function filesOf(group: Group, suite: Suite): string[] {
  const files = sourcesBelow(`test/${group.folder ?? group.name}`).filter((file) =>
    file.endsWith(".test.ts"),
  );
  if (suite === "all") return files;
  const isInSelection = (file: string): boolean => group.isOutsideSelection !== true && isSelected(file);
  return files.filter((file) => isInSelection(file) === (suite === "fast"));
}

interface Batch extends Pick<TestRun, "name" | "paths" | "workers"> {
  readonly group: Group;
}

/** Splits a group into the files that run beside other groups, and those with short timeouts, and the heavy ones. */
function batchesOf(group: Group, suite: Suite): { shared: Batch; alone: Batch; heavy: Batch } {
  const { name, workers, hasVirtualTime } = group;
  const files = Object.groupBy(filesOf(group, suite), (file) => {
    if (HEAVY_FILES.has(file)) return "heavy";
    return hasVirtualTime !== true && hasShortTimeout(file) ? "alone" : "shared";
  });
  const { shared = [], alone = [], heavy = [] } = files;
  return {
    shared: { group, name, workers, paths: shared },
    alone: { group, name: `${name} alone`, workers: WORKERS, paths: alone },
    heavy: { group, name: `${name} heavy`, workers: WORKERS, paths: heavy },
  };
}

/** Runs `bun run test long`. There, `fast` stands for the selection's unit tests and simulations. */
function runSoaks(args: readonly string[]): never {
  const { words, options } = splitArguments(args);
  const fast = GROUPS.filter(({ name }) => name === "unit" || name === "sim").flatMap((group) =>
    filesOf(group, "fast"),
  );
  const filters = words.filter((word) => word !== "long").flatMap((word) => (word === "fast" ? fast : word));
  const soak = spawnSync(process.execPath, [`${ROOT}test/soak.ts`, "all", ...filters, ...options], {
    stdio: "inherit",
  });
  process.exit(soak.status ?? 1);
}

async function runGroups(
  suite: Suite,
  groups: readonly Group[],
  options: readonly string[],
): Promise<Outcome[]> {
  const runner = await TestRunner.start();
  const outcomes: Outcome[] = [];
  const runLane = async (queue: Batch[], lane: number): Promise<void> => {
    for (let batch = queue.shift(); batch !== undefined; batch = queue.shift()) {
      const { group, ...run } = batch;
      if (run.paths.length === 0) continue;
      const timings = copyTimings(runner.scratch, group.name);
      const isSkipped = suite === "fast" && group.needsRedis === true && !hasReferenceServer();
      const outcome = await runner.run({
        ...group,
        ...run,
        lane,
        timeoutMs: DEFAULT_RUN_TIMEOUT_MS,
        env: { ...FIXED_SEED, ...group.env },
        options: [`--timings=${timings}`, ...(isSkipped ? [SKIP_ALL] : options), "--pass-with-no-tests"],
      });
      outcomes.push(outcome);
      if (options.includes("--update-timings")) saveTimings(timings, group.name);
    }
  };
  const batches = groups.map((group) => batchesOf(group, suite));
  const [shared, alone] = [batches.map((each) => each.shared), batches.map((each) => each.alone)];
  await Promise.all(LANES.map((lane) => runLane(shared, lane)));
  await runLane([...alone, ...batches.map((each) => each.heavy)], 0);
  return outcomes;
}

const args = process.argv.slice(2).filter((arg) => arg !== "--");
if (splitArguments(args).words.includes("long")) runSoaks(args);
const { suite, groups, options } = parseArguments(args);
const toolsError = suite === "fast" ? undefined : provideTools();
if (toolsError !== undefined) fail(toolsError);
const outcomes = await runGroups(suite, groups, options);
reportCpuTimes(outcomes.flatMap(({ cpuTimes }) => cpuTimes));
process.exit(await printSummary(outcomes, options, suite === "fast"));
