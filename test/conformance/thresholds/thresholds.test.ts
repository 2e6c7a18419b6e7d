// Compares write commands with redis-server's on values just below, at and just above each size at which the
// encoding changes. A script is a short sequence of requests that builds such a value, runs commands that may
// cross the threshold, and reads the value back after each one. SLOTMESH_STEPS overrides the number of scripts
// per data type.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { pickSeed, Random } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import { judgedWrites } from "../harness/judged-rows.ts";
import { hashes } from "./hashes.ts";
import { hyperLogLogs } from "./hyperloglogs.ts";
import { keys } from "./keys.ts";
import { lists } from "./lists.ts";
import { Runner } from "./runner.ts";
import { type Script, generateScript, type ScriptGenerator } from "./script.ts";
import { sets } from "./sets.ts";
import { sortedSets } from "./sortedsets.ts";
import { streams } from "./streams.ts";
import { strings } from "./strings.ts";

/**
 * Script generator and script count per data type. Each count is large enough to run every command at every
 * size. Outside a soak, the test takes a random eighth of the scripts.
 */
const WALKS: readonly (readonly [walk: ScriptGenerator, scripts: number])[] = [
  [lists, 900],
  [hashes, 400],
  [sets, 400],
  [sortedSets, 700],
  [strings, 2000],
  [hyperLogLogs, 150],
  [streams, 400],
  [keys, 500],
];

/** Number of scripts generated per batch. This limits memory use, because arguments can be large. */
const BATCH_SIZE = 500;
const RARE_SIZE_PROBABILITY = 0.04;
const SCRIPT_MS = 200;

const scope = fileScope();
let runner: Runner;

beforeAll(async () => {
  runner = await Runner.start(scope);
}, 60_000);
afterAll(() => runner.close());

test("the generators cover every write command except MIGRATE", async () => {
  const covered = new Set(WALKS.flatMap(([{ commands }]) => Object.keys(commands)));
  const missing = (await judgedWrites(runner.judge)).filter((name) => !covered.has(name));
  expect(missing).toEqual(["migrate"]); // MIGRATE needs a second server: openslots/digest.test.ts migrates values of all sizes
});

for (const [walk, longCount] of WALKS) {
  const count = Number(process.env["SLOTMESH_STEPS"] ?? repetitions(Math.ceil(longCount / 16), longCount));
  test(
    `${walk.name}, ${count} scripts`,
    async () => {
      const seed = pickSeed();
      const random = new Random(seed);
      await runner.begin();
      const pairs = pairsOf(random, walk);
      for (let left = count; left > 0 && !runner.hasReachedFailureLimit; left -= BATCH_SIZE) {
        const scripts: Script[] = Array.from({ length: Math.min(left, BATCH_SIZE) }, () => {
          const [command, size] = pairs.next().value;
          const chosen = random.chance(RARE_SIZE_PROBABILITY) ? random.pick(walk.rareSizes) : size;
          return generateScript(random, walk, command, chosen);
        });
        await runner.run(scripts);
      }
      if (runner.failures.length > 0)
        throw new Error(`${runner.failures.join("\n\n")}\nrepeat with SLOTMESH_SEED=${seed}`);
    },
    60_000 + count * SCRIPT_MS,
  );
}

/** Yields every combination of command and size endlessly, in a new random order on each pass. */
function* pairsOf(
  random: Random,
  { commands, sizes }: ScriptGenerator,
): Generator<readonly [command: string, size: number], never> {
  for (;;) {
    const pairs = Object.keys(commands).flatMap((command) => sizes.map((size) => [command, size] as const));
    yield* random.shuffle(pairs);
  }
}

/**
 * Fixed test cases for LREM. A small list is stored as one listpack in the same allocation as its key. These
 * lists are close to the size limit for that layout.
 */
const FIXED_CASES: Readonly<Record<string, readonly (readonly (string | number)[])[]>> = {
  ...Object.fromEntries(
    [1014, 1015, 1016].map((size) => [
      `LREM from the tail removes the only element, of ${size} bytes`,
      [
        ["RPUSH", "k", "x".repeat(size)],
        ["LREM", "k", -2, "x".repeat(size)],
      ],
    ]),
  ),
  "LREM removes 45 elements of 20 bytes": [
    ...Array.from({ length: 45 }, () => ["RPUSH", "k", "twenty bytes of text"]),
    ["RPUSH", "k", "abcd"],
    ["RPUSH", "k", "twenty more of text."],
    ["LREM", "k", 0, "twenty bytes of text"],
  ],
};

for (const [name, requests] of Object.entries(FIXED_CASES)) {
  test(name, async () => {
    await runner.begin();
    const looks = [
      ["LLEN", "k"],
      ["EXISTS", "k"],
      ["DEBUG", "DIGEST"],
    ];
    const script = { name, settings: {}, dumped: undefined, requests: [...requests, ...looks].map((args) => ({ args })) }; // prettier-ignore
    await runner.run([{ ...script, settings: { "list-max-listpack-size": "-2" } }]);
    expect(runner.failures).toEqual([]);
  });
}
