// The replies and limits of the CF commands, and the guarantee that a filter has no false negatives.
import "../../support/debug-engine.ts";
import { beforeEach, expect, test } from "bun:test";
import { BloomEngine } from "../../support/bloom/engine.ts";
import { checkFullMemory } from "../../support/bloom/sketch-checks.ts";
import { seeded } from "../../support/random.ts";
import type { Plain } from "../../support/resp.ts";

const engine = new BloomEngine();
const send = (line: string): Plain => engine.reply(...line.split(" "));
const numbers = (count: number, from = 0): number[] => Array.from({ length: count }, (_, i) => from + i);
const digest = (key: string): unknown => engine.rdb.digestOf(engine.keys.copyIn(Buffer.from(key)));

beforeEach(() => void engine.must("FLUSHALL"));

test.each([
  ["CF.RESERVE k many", "-Bad capacity"],
  ["CF.RESERVE k 5 BUCKETSIZE 3", "-Capacity must be in the range [2 * BUCKETSIZE, 1073741824]"],
  ["CF.RESERVE k 9 BUCKETSIZE 256", "-BUCKETSIZE: value must be in the range [1, 255]"],
  ["CF.RESERVE k 9 EXPANSION 32769", "-EXPANSION: value must be in the range [0, 32768]"],
  ["CF.RESERVE k 9 x MAXITERATIONS", "-Couldn't parse MAXITERATIONS"],
  ["CF.RESERVE k 9 EXPANSION", "-ERR wrong number of arguments for 'cf.reserve' command"],
  ["CF.RESERVE k 1073741824", expect.stringMatching(/^-OOM/)],
  ["CF.INSERT k CAPACITY 3 ITEMS x", "-Capacity must be in the range [cf-bucket-size * 2, 1073741824]"],
  ["CF.INSERT k NOCREATE CAPACITY", "-ERR wrong number of arguments for 'cf.insert' command"],
  ["CF.INSERT k NOCREATE ITEMS x", "-ERR not found"],
  ["CF.DEL k x", "-Not found"],
  ["CF.LOADCHUNK k 1 x", "-Invalid header"],
])("%s creates nothing", (line, reply) => {
  expect([send(line), send("EXISTS k")]).toEqual([reply, 0]);
});

test("the buckets and the expansion are rounded up to powers of two", () => {
  send("CF.RESERVE k 50 BUCKETSIZE 3 EXPANSION 5 MAXITERATIONS 9");
  expect(send("CF.DEBUG k")).toBe(
    "bktsize:3 buckets:16 items:0 deletes:0 filters:1 max_iterations:9 expansion:8",
  );
  expect(send("CF.SCANDUMP k 0")).toEqual([0, null]);
});

test("a full filter that may not grow refuses an item, and keeps the others in place", () => {
  send("CF.RESERVE k 4 EXPANSION 0");
  expect(engine.reply("CF.INSERT", "k", "ITEMS", ...numbers(50))).toContain(-1);
  const before = digest("k");
  expect([send("CF.ADD k x"), send("CF.INSERT k ITEMS x y"), digest("k")]).toEqual([
    "-Filter is full",
    [-1, -1],
    before,
  ]);
});

test("an insertion that exceeds a limit is rolled back whole", () => {
  send("CF.RESERVE k 2 BUCKETSIZE 1 MAXITERATIONS 1");
  const before = digest("k");
  const reply = engine.reply("CF.INSERT", "k", "ITEMS", ...numbers(8193).fill(7));
  expect([reply, digest("k")]).toEqual(["-Maximum expansions reached", before]);
});

test("no sequence of additions, deletions and compactions loses an item", () =>
  seeded((random) => {
    for (let run = 0; run < 20; run++) {
      engine.must("FLUSHALL");
      engine.must("CF.RESERVE", "k", 32, "BUCKETSIZE", 1 + random.below(4), "EXPANSION", 1 + random.below(2));
      const items: number[] = [];
      for (let step = 0; step < 200; step++) {
        if (random.chance(0.02)) engine.must("CF.COMPACT", "k");
        if (items.length > 0 && random.chance(0.3))
          expect(engine.reply("CF.DEL", "k", items.splice(random.below(items.length), 1)[0]!)).toBe(1);
        else if (engine.reply("CF.ADD", "k", step) === 1) items.push(step);
      }
      expect(send("CF.DEBUG k")).toContain(` items:${items.length} `);
      for (const [iterator, data] of engine.chunks("k", "CF.SCANDUMP"))
        engine.must("CF.LOADCHUNK", "copy", iterator, data);
      expect(digest("copy")).toEqual(digest("k"));
      for (const item of items) expect(engine.reply("CF.DEL", "copy", item)).toBe(1);
      expect(send("CF.DEBUG copy")).toMatch(/ items:0 .* filters:1 /);
    }
  }));

test.each(["10 x", "9 123456789", "-9223372036854775808 x", "2 "])(
  "CF.LOADCHUNK k %s is refused",
  (chunk) => {
    send("CF.RESERVE k 8");
    expect(send(`CF.LOADCHUNK k ${chunk}`)).toBe("-Couldn't load chunk!");
  },
);

test("an insertion that runs out of memory changes nothing", () =>
  seeded((random) =>
    checkFullMemory(random, ["CF.RESERVE", "k", 16, "EXPANSION", 2], (step) => [
      "CF.INSERT",
      random.pick(["k", `new${step}`]),
      "ITEMS",
      ...numbers(60, step * 60),
    ]),
  ));

test("an insertion that displaces for too long is rolled back", () => {
  send("CF.RESERVE k 510 BUCKETSIZE 255 MAXITERATIONS 65535 EXPANSION 0");
  const before = digest("k");
  const reply = engine.reply("CF.INSERT", "k", "ITEMS", ...numbers(10_000));
  expect([reply, digest("k")]).toEqual([expect.stringMatching(/^-ERR too many items/), before]);
  expect(engine.reply("CF.INSERT", "k", "ITEMS", ...numbers(511))).toContain(-1);
});

test("too many lookups in many wide sub-filters are refused", () => {
  send("CF.RESERVE small 510 BUCKETSIZE 255");
  send("CF.ADD small a");
  const header = Buffer.from(engine.chunks("small", "CF.SCANDUMP")[0]![1]);
  header.writeUInt16LE(4096, 24); // the number of sub-filters
  engine.must("CF.LOADCHUNK", "k", 1, header);
  expect(engine.reply("CF.MEXISTS", "k", ...numbers(515))).toStartWith("-ERR too many items");
  expect(send("CF.MEXISTS k a b")).toEqual([0, 0]);
});
