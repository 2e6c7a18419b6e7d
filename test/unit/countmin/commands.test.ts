// The replies, limits and decoder of the count-min sketch.
import "../../support/debug-engine.ts";
import { beforeEach, expect, test } from "bun:test";
import { BloomEngine } from "../../support/bloom/engine.ts";
import { checkFullMemory, checkMutations } from "../../support/bloom/sketch-checks.ts";
import { seeded } from "../../support/random.ts";
import { integerField, moduleForm, textField } from "../../support/rdb/module-forms.ts";
import { payload } from "../../support/rdb/rdbforms.ts";
import type { Plain } from "../../support/resp.ts";

const engine = new BloomEngine();
const send = (line: string): Plain => engine.reply(...line.split(" "));
const TOO_LARGE = "-CMS: sketch would exceed the maximum of 2 GiB or 4096 rows";

const rdbForm = (width: number, depth: number, bytes: number): Buffer =>
  Buffer.from(
    moduleForm("CMSk-TYPE", 0, [...[width, depth, 7].map(integerField), textField("a".repeat(bytes))]),
  );

beforeEach(() => {
  engine.must("FLUSHALL");
  engine.must("CMS.INITBYDIM", "k", 100, 4);
  engine.must("CMS.INCRBY", "k", "a", 4, "b", 9);
});

test.each([
  ["CMS.INITBYDIM new 0 1", "-CMS: invalid width"],
  ["CMS.INITBYDIM new 1 4097", TOO_LARGE],
  ["CMS.INITBYDIM new 4611686018427387904 4", TOO_LARGE],
  ["CMS.INITBYDIM new 536870912 1", expect.stringMatching(/^-OOM/)],
  ["CMS.INITBYPROB new 1e-12 0.5", TOO_LARGE],
  ["CMS.INITBYPROB new 0.5 1e-300", "-CMS: invalid init arguments"],
  ["CMS.INCRBY k a 1 b -1", "-CMS: Number cannot be negative"],
  ["CMS.INCRBY k a 1 b", "-ERR wrong number of arguments for 'cms.incrby' command"],
  ["CMS.MERGE k x k", "-CMS: invalid numkeys"],
  ["CMS.MERGE k 0 k", "-CMS: Number of keys must be positive"],
  ["CMS.MERGE k 2 k", "-CMS: wrong number of keys"],
  ["CMS.MERGE k 1 k WEIGHTS x", "-CMS: invalid weight value"],
  ["CMS.MERGE k 1 k WEIGHTS -1", "-CMS: MERGE overflow"],
  ["CMS.MERGE k 1 k WEIGHTS 500000000", "-CMS: MERGE overflow"],
  ["CMS.MERGE k 2 k k WEIGHTS -9223372036854775808 -9223372036854775808", "-CMS: MERGE overflow"],
])("%s changes nothing", (line, reply) => {
  expect([send(line), send("EXISTS new"), send("CMS.QUERY k a b")]).toEqual([reply, 0, [4, 9]]);
});

test.each([
  [0.5, 1],
  [0.125, 3],
  [0.124, 4],
])("a probability of %p needs %p rows", (probability, depth) => {
  send(`CMS.INITBYPROB new 0.3 ${probability}`);
  expect(send("CMS.INFO new")).toEqual(["width", 7, "depth", depth, "count", 0]);
});

test("a counter saturates", () => {
  expect(send("CMS.INCRBY k a 4294967290 a 1 b 1")).toEqual([2 ** 32 - 2, "-CMS: INCRBY overflow", 10]);
  send("CMS.INCRBY k b 9223372036854775807");
  expect(send("CMS.QUERY k a b")).toEqual([2 ** 32 - 1, 2 ** 32 - 1]);
});

test("items that take too long to hash in every row are refused", () => {
  send("CMS.INITBYDIM deep 1 4096");
  const long = "x".repeat(2 ** 18);
  for (const line of [`INCRBY deep a 1 ${long} 1`, `QUERY deep ${long}`, `QUERY deep${" a".repeat(16_000)}`])
    expect(send(`CMS.${line}`)).toStartWith("-CMS: too many items or bytes");
  expect([send("CMS.QUERY deep a"), send(`CMS.INCRBY k ${long} 1`)]).toEqual([[0], [1]]);
});

test("a merge that repeats a large source too often is refused", () => {
  send("CMS.INITBYDIM large 1048576 1");
  expect(send(`CMS.MERGE large 1025${" large".repeat(1025)}`)).toStartWith("-CMS: sources exceed");
});

test("a merge equals the weighted increments, and no estimate is too low", () =>
  seeded((random) => {
    for (const key of ["x", "y", "sum"]) engine.must("CMS.INITBYDIM", key, 16, 3);
    const counts = Array.from({ length: 40 }, () => 0);
    for (let step = 0; step < 200; step++) {
      const [item, amount, weight] = [random.below(40), random.below(1000), random.pick([2, 3])];
      engine.must("CMS.INCRBY", weight === 2 ? "x" : "y", item, amount);
      engine.must("CMS.INCRBY", "sum", item, amount * weight);
      counts[item]! += amount * weight;
    }
    expect(send("CMS.MERGE x 3 x y y WEIGHTS 2 4 -1")).toBe("OK");
    expect(send("DUMP x")).toEqual(send("DUMP sum"));
    const estimates = engine.reply("CMS.QUERY", "x", ...counts.keys()) as number[];
    for (const [item, count] of counts.entries()) expect(estimates[item]).toBeGreaterThanOrEqual(count);
  }));

test.each([
  [0, 3, 0],
  [3, 0, 0],
  [2, 3, 20],
  [2, 3, 28],
])("a payload of %p by %p counters in %p bytes is refused", (width, depth, bytes) => {
  expect(engine.reply("RESTORE", "new", 0, payload(rdbForm(width, depth, bytes)))).toBe(
    "-ERR Bad data format",
  );
});

test("mutated RDB values neither trap nor leak", () =>
  seeded(({ seed }) =>
    checkMutations(seed, [rdbForm(2, 3, 24), rdbForm(1, 1, 4)], (small, input) => {
      if (small.reply("RESTORE", "k", 0, payload(input)) !== "OK") return false;
      if (small.reply("TYPE", "k") !== "CMSk-TYPE") return false;
      expect(small.reply("CMS.INCRBY", "k", "a", 1)).toHaveLength(1);
      return true;
    }),
  ));

test("a creation or a merge that runs out of memory changes nothing", () =>
  seeded((random) =>
    checkFullMemory(random, ["CMS.INITBYDIM", "k", 10, 2], (step) =>
      random.pick([
        ["CMS.INITBYDIM", `new${step}`, 1 + step, 5],
        `CMS.MERGE k 30${" k".repeat(30)}`.split(" "),
      ]),
    ),
  ));
