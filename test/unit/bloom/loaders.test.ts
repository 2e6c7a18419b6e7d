// Untrusted filters, as RDB values and as headers of BF.LOADCHUNK. The debug engine traps on a broken invariant.
import "../../support/debug-engine.ts";
import { expect, test } from "bun:test";
import { BloomEngine } from "../../support/bloom/engine.ts";
import { BloomModel, type SubFilter } from "../../support/bloom/model.ts";
import { mutated } from "../../support/fuzz/mutations.ts";
import { Random, seeded } from "../../support/random.ts";
import { payload } from "../../support/rdb/rdbforms.ts";
import { repetitions } from "../../support/repetitions.ts";
import type { Plain } from "../../support/resp.ts";

const engine = new BloomEngine({ limitBytes: 16 * 2 ** 20 });
const restore = (form: ArrayLike<number>): Plain => engine.reply("RESTORE", "k", 0, payload(form));
const loadHeader = (header: Uint8Array): Plain => engine.reply("BF.LOADCHUNK", "k", 1, header);

function filterOf(items: number, options?: number): BloomModel {
  const model = new BloomModel(0.05, 3, 2, options);
  for (let i = 0; i < items; i++) model.add(Buffer.from(`item${i}`));
  return model;
}

const inNewest = (fields: Partial<SubFilter>) => (model: BloomModel) =>
  Object.assign(model.subFilters.at(-1)!, fields);
const withCount =
  (count: number) =>
  ({ subFilters }: BloomModel) => {
    while (subFilters.length < count) subFilters.push({ ...subFilters[0]!, items: 0 });
  };

test.each<[string, (model: BloomModel) => unknown]>([
  ["no sub-filter", (model) => (model.subFilters.length = model.items = 0)],
  ["too many sub-filters", withCount(1075)],
  ["a wrong total", (model) => model.items++],
  ["an unknown option", (model) => (model.options |= 16)],
  ["no bits", inNewest({ bits: 0, bitmap: Buffer.alloc(0) })],
  ["more bits than bytes", inNewest({ bits: 4096 })],
  ["a partial byte", inNewest({ bits: 65 })],
  ["a power of two beyond the bitmap", inNewest({ log2Bits: 7 })],
  ["a power of two that wraps around", inNewest({ log2Bits: 64 })],
  ["no hashes", inNewest({ hashes: 0, bitsPerItem: 0 })],
  ["too many hashes", inNewest({ hashes: 1076, bitsPerItem: 1552 })],
  ["hashes that contradict the bits per item", inNewest({ hashes: 3 })],
  ["NaN bits per item", inNewest({ bitsPerItem: Number.NaN })],
  ["an error rate of NaN", inNewest({ errorRate: Number.NaN })],
  ["an error rate of 0", inNewest({ errorRate: 0 })],
  ["an error rate of 1", inNewest({ errorRate: 1 })],
])("a filter with %s is refused", (_, damage) => {
  engine.must("FLUSHALL");
  const model = filterOf(5);
  damage(model);
  expect(restore(model.rdbForm())).toBe("-ERR Bad data format");
  expect(loadHeader(model.header())).toBe("-ERR received bad data");
  expect(engine.reply("EXISTS", "k")).toBe(0);
});

test.each<[string, (model: BloomModel) => unknown]>([
  ["no expansion", (model) => (model.expansion = 0)],
  ["no capacity", inNewest({ capacity: 0 })],
  ["the most sub-filters", withCount(1074)],
])("a loaded filter with %s stops scaling", (_, change) => {
  engine.must("FLUSHALL");
  const model = filterOf(3);
  change(model);
  expect(loadHeader(model.header())).toBe("OK");
  const replies = engine.reply("BF.MADD", "k", "a", "b", "c", "d", "e", "f") as Plain[];
  expect(replies.at(-1)).toBe("-ERR problem inserting into filter");
});

test("versions 0 and 5 are refused", () => {
  engine.must("FLUSHALL");
  for (const version of [0, 5]) expect(restore(filterOf(1).rdbForm(version))).toStartWith("-ERR");
});

test.each([
  [2n ** 31n + 8n, "-ERR Bloom filter would exceed"],
  [2n ** 60n, "-ERR Bloom filter would exceed"],
  [2n ** 31n, "-OOM"],
])("a header that declares %p bytes is refused", (bytes, error) => {
  engine.must("FLUSHALL");
  const header = filterOf(0).header();
  header.writeBigUInt64LE(bytes, 20);
  header.writeBigUInt64LE(bytes * 8n, 28);
  expect(loadHeader(header)).toStartWith(error);
});

/** A loaded filter must remember what it accepts, and must be loadable again. */
function exercise(random: Random): void {
  const items = Array.from({ length: 12 }, () => random.bytes(4));
  const replies = engine.reply("BF.MADD", "k", ...items);
  for (const [i, reply] of (Array.isArray(replies) ? replies : []).entries())
    if (typeof reply === "number") expect(engine.reply("BF.EXISTS", "k", items[i]!)).toBe(1);
  engine.must("BF.INFO", "k");
  engine.must("BF.DEBUG", "k");
  void engine.reply("BF.LOADCHUNK", "k", random.below(64), random.bytes(random.below(12)));
  if (Number(engine.reply("MEMORY", "USAGE", "k")) > 10_000) return;
  const { value } = engine.must("DUMP", "k").reply;
  if (value.kind !== "bulk") throw new Error("no payload");
  engine.must("RESTORE", "k", 0, value.bytes, "REPLACE");
}

const MODELS = [filterOf(0), filterOf(12), filterOf(12, 0), filterOf(3, 13)];

test.each([
  ["RDB values", MODELS.map((model) => Buffer.from(model.rdbForm())), restore],
  ["headers", MODELS.map((model) => model.header()), loadHeader],
])("mutated %s neither trap nor leak", (_, inputs, load) =>
  seeded(({ seed }) => {
    // The first run may enlarge buffers, but its repetition must leave no block behind.
    const [first, second] = [1, 2].map(() => {
      const random = new Random(seed);
      engine.must("FLUSHALL");
      let loaded = 0;
      for (let i = 0; i < repetitions(1500, 100_000); i++) {
        const reply = load(mutated(random, random.pick(inputs), random.pick(inputs)));
        if (reply === "OK" && engine.reply("TYPE", "k") === "MBbloom--") {
          loaded++;
          exercise(random);
        }
        engine.must("DEL", "k");
      }
      expect(loaded).toBeGreaterThan(0);
      return engine.emptyBytes();
    });
    expect(second).toBe(first!);
  }),
);
