// Tests the table of soaks, the arguments of `bun run soak`, and how a soak spends its time.
import { afterEach, expect, setSystemTime, test } from "bun:test";
import { readFileSync } from "node:fs";
import { Random } from "../../support/random.ts";
import { timedLoops } from "../../support/repetitions.ts";
import { ROOT } from "../../support/servers.ts";
import { parseSoakArguments } from "../../support/soak/arguments.ts";
import { DEFAULT_LOOP_MS, scheduleRound } from "../../support/soak/schedule.ts";
import { filesOf, isListed, SOAKS } from "../../support/soak/table.ts";
import { sourcesBelow } from "../../support/sources.ts";

/** test/form/ belongs to `bun run check`. */
const TEST_FILES = sourcesBelow("test").filter(
  (file) => file.endsWith(".test.ts") && !file.startsWith("test/form/"),
);
const chosenFiles = (line: string): string[] =>
  parseSoakArguments(line.split(" "))!.soaks.flatMap(({ files }) => files);

afterEach(() => void setSystemTime());

test("every test file belongs to exactly one soak", () => {
  expect(SOAKS.flatMap(filesOf).toSorted()).toEqual(TEST_FILES);
});

test("every file with a timed loop gets a deadline", () => {
  const loops = SOAKS.flatMap((soak) => soak.loops ?? []);
  const unlisted = TEST_FILES.filter((file) => !isListed(file, loops) && ROOT + file !== import.meta.path);
  expect(
    unlisted.filter((file) => /\b(timedLoops|testSeeds)\(/.test(readFileSync(ROOT + file, "utf8"))),
  ).toEqual([]);
});

test("the weekly workflow runs every soak", () => {
  const workflow = readFileSync(`${ROOT}.github/workflows/soaks.yml`, "utf8");
  expect(Array.from(workflow.matchAll(/\{ soak: (\w+)/g), ([, name]) => name)).toEqual(
    SOAKS.map(({ name }) => name),
  );
});

test("groups, paths and shards select files", () => {
  expect(chosenFiles("all sim")).toEqual(TEST_FILES.filter((file) => file.startsWith("test/sim/")));
  expect(chosenFiles("kills ./test/soak/kills/aof.test.ts")).toEqual(["test/soak/kills/aof.test.ts"]);
  expect([1, 2, 3].flatMap((i) => chosenFiles(`all --shard=${i}/3`)).toSorted()).toEqual(TEST_FILES);
});

test.each([
  ["kill", "unknown soak 'kill'"],
  ["--minutes 5", "the name of a soak is missing"],
  ["kills --minutes 0", "--minutes takes a positive number"],
  ["kills --minutes ten", "--minutes takes a positive number"],
  ["kills --hours 1", "--hours"],
  ["kills sim", "'sim' is not a group, folder or file of this soak"],
  ["all --shard=4/3", "--shard takes I/N"],
])("the arguments '%s' are refused", (line, message) => {
  expect(() => chosenFiles(line)).toThrow(message);
});

/** Returns the duration of each turn of a round. A file of a fixed size takes 100 ms. */
function durationsOf(files: readonly string[], endAtMs: number | undefined): number[] {
  let nowMs = 0;
  const turns = scheduleRound(
    files,
    (file) => file === "loop",
    endAtMs,
    new Random(1),
    () => nowMs,
  );
  return Array.from(turns, ({ deadlineAtMs = nowMs + 100 }) => {
    const durationMs = deadlineAtMs - nowMs;
    nowMs = deadlineAtMs;
    return durationMs;
  });
}

test("looping files share the time, and leave half of it to other files", () => {
  expect(durationsOf(["loop", "loop"], 1000)).toEqual([500, 500]);
  expect(durationsOf(["fixed", "loop", "loop"], 1000)).toEqual([250, 250, 100]);
  expect(durationsOf(["fixed", "loop"], undefined)).toEqual([DEFAULT_LOOP_MS, 100]);
});

test("no file starts after the deadline", () => {
  expect(durationsOf(["fixed", "fixed", "fixed"], 200)).toEqual([100, 100]);
  expect(durationsOf(["fixed", "fixed", "fixed"], 201)).toEqual([100, 100, 100]);
});

test("the loops of a file share its time, and each runs at least once", () => {
  setSystemTime(1000);
  const rounds = timedLoops(3, 1900);
  const countRounds = (roundMs: number): number =>
    Array.from(rounds(50), () => setSystemTime(Date.now() + roundMs)).length;
  expect([100, 1000, 100].map(countRounds)).toEqual([3, 1, 1]);
});
