// The encoding of chunks, untrusted payloads, and writes that run out of memory. The debug engine traps on a broken
// invariant.
import "../../support/debug-engine.ts";
import { expect, test } from "bun:test";
import { finish, Output } from "../../../src/commands/series/output.ts";
import { parseRange } from "../../../src/commands/series/range.ts";
import { Words } from "../../../src/commands/series/words.ts";
import type { Checks } from "../../../src/engine/checked.ts";
import { AGGREGATORS, MAX_TIME } from "../../../src/engine/series/model.ts";
import { Reading } from "../../../src/engine/series/reading.ts";
import { mutated } from "../../support/fuzz/mutations.ts";
import { Random, seeded } from "../../support/random.ts";
import { payload } from "../../support/rdb/rdbforms.ts";
import { repetitions } from "../../support/repetitions.ts";
import type { Argument } from "../../support/resp.ts";
import { listOf, SeriesEngine } from "../../support/series/engine.ts";

/** The RDB version and the checksum. */
const FOOTER_BYTES = 10;

const samplesOf = (key: string, count: number, timeAt = (i: number) => 10 * i): Argument[] =>
  Array.from({ length: count }, (_, i) => [key, timeAt(i), (i * i) / 7]).flat();

test("steps at the edges of each time code, and any bits of a value, are read back and survive a payload", () =>
  seeded((random) => {
    const engine = new SeriesEngine();
    engine.create("k");
    const expected: number[][] = [];
    const changes = [5, 8, 11, 15, 32].flatMap((bits) => [-1, 0, 1].map((by) => 2 ** (bits - 1) + by));
    let time = 0;
    for (const step of [0, ...changes.flatMap((change) => [1, 1 + change]), 1, 2 ** 52, 1]) {
      time += step;
      // The second value replaces the first, which rewinds the encoder.
      const values = [1, 2].map(() => [random.bytes(8).readDoubleLE(), 5e-324].find(Number.isFinite)!);
      engine.must("TS.MADD", ...values.flatMap((value) => ["k", time, String(value)]));
      expected.push([time, values[1]!]);
      if (random.chance(0.3)) engine.must("RESTORE", "k", 0, engine.dump("k"), "REPLACE");
    }
    engine.must("TS.MADD", "k", String(MAX_TIME), 1);
    expect(engine.range("k")).toEqual([...expected, [2 ** 63, 1]]);
    expect(engine.range("k", `- + AGGREGATION count ${MAX_TIME}`).map(([, count]) => count)).toEqual([
      expected.length,
      1,
    ]);
  }));

test("retention frees whole chunks, and hides the expired samples of the first one", () => {
  const engine = new SeriesEngine();
  engine.create("k", "RETENTION 100 CHUNK_SIZE 256");
  engine.must("TS.MADD", ...samplesOf("k", 5000));
  expect(engine.range("k").map(([time]) => time)).toEqual(
    Array.from({ length: 11 }, (_, i) => 49_890 + 10 * i),
  );
  expect(engine.dump("k").length).toBeLessThan(1000);
});

test("the count from a time on equals the length of the range", () => {
  const engine = new SeriesEngine();
  engine.create("k", "RETENTION 1500 CHUNK_SIZE 256");
  expect(engine.store.countFrom(engine.entry("k"), 0n)).toBe(0);
  engine.must("TS.MADD", ...samplesOf("k", 200));
  for (let from = 0; from <= 2000; from += 5)
    expect(engine.store.countFrom(engine.entry("k"), BigInt(from))).toBe(
      engine.range("k", `${from} +`).length,
    );
});

test("a huge number of empty buckets is refused, unless COUNT limits it", () => {
  const engine = new SeriesEngine();
  engine.create("k");
  engine.must("TS.MADD", "k", 0, 1, "k", 2 ** 50, 2);
  const options = `- + AGGREGATION ${Array(16).fill("count").join()} 1 EMPTY`;
  expect(() => engine.range("k", options)).toThrow("the result exceeds 128 MiB");
  // With a filter, a reverse range does not know where its last buckets are.
  expect(() => engine.range("k", `${options} COUNT 1 FILTER_BY_VALUE 0 5`, "ts.revrange")).toThrow(
    "the result exceeds 128 MiB",
  );
  expect(engine.range("k", "- + AGGREGATION sum 1 EMPTY COUNT 2", "ts.revrange")).toEqual([
    [2 ** 50 - 1, 0],
    [2 ** 50, 2],
  ]);
});

test("keys, labels and replies that would exceed the limits of the runtime are refused", () => {
  const engine = new SeriesEngine();
  engine.create("k", `LABELS a ${"x".repeat(2 ** 20)}`);
  expect(() => engine.store.headsOf(Array(500).fill(engine.entry("k")))).toThrow("exceed 500 MiB");
  const { reply } = new Output(new Reading(engine.store), 2);
  expect(() => reply.raw(new Uint8Array(2 ** 29 + 1))).toThrow("the reply exceeds 512 MiB");
});

test("a reverse range with COUNT neither keeps nor counts the earlier rows of its chunk", () => {
  const engine = new SeriesEngine();
  engine.create("k", "CHUNK_SIZE 1048576");
  engine.must("TS.MADD", ...samplesOf("k", 5000));
  const reading = new Reading(engine.store);
  // The request has room for 1000 more rows.
  reading.charge(128 * 2 ** 20 - 16_000);
  const [range] = parseRange(new Words("ts.revrange", ["-", "+", "COUNT", "3"]), { at: 0 }).ranges;
  const rows = finish(reading.rows(reading.view(engine.entry("k")), range));
  reading.close();
  expect(listOf(rows).map(([time]) => time)).toEqual([49_970, 49_980, 49_990]);
  expect(rows.bytes.buffer.byteLength).toBeLessThan(1000);
});

test("the undo log of TS.MADD does not grow with samples times rules", () => {
  const engine = new SeriesEngine();
  engine.create("k");
  for (let i = 0; i < 100; i++) {
    engine.create(`d${i}`);
    engine.link("k", `d${i}`, "sum", 1_000_000);
  }
  const before = engine.memory.bytes.length;
  engine.must("TS.MADD", ...samplesOf("k", 3000));
  // A copy of each rule for each sample would take 80 MB.
  expect(engine.memory.bytes.length - before).toBeLessThan(16 * 2 ** 20);
});

test("a payload keeps its rule only under its own key", () => {
  const engine = new SeriesEngine();
  for (const key of ["k", "d"]) engine.create(key);
  engine.link("k", "d", "sum", 10);
  const dump = engine.dump("k");
  engine.must("DEL", "k");
  engine.must("RESTORE", "other", 0, dump);
  engine.must("RENAME", "other", "k");
  engine.must("TS.MADD", "k", 1, 5, "k", 10, 0);
  expect(engine.range("d")).toEqual([]);
  engine.must("RESTORE", "k", 0, dump, "REPLACE");
  engine.must("TS.MADD", "k", 1, 5, "k", 10, 0);
  expect(engine.range("d")).toEqual([[0, 5]]);
});

test.each([
  ["source", "old", "d", "k"],
  ["destination", "k", "old", "d"],
])("a rule ends when a former %s is renamed over its key", (_, source, destination, replaced) => {
  const engine = new SeriesEngine();
  const other = replaced === "k" ? "d" : "k";
  for (const key of ["k", "d", "old"]) engine.create(key);
  engine.link(source, destination, "max", 10);
  engine.must("DEL", other);
  engine.create(other);
  engine.link("k", "d", "sum", 10);
  engine.must("RENAME", "old", replaced);
  engine.must("TS.MADD", "k", 1, 5, "k", 10, 0);
  expect(engine.range("d")).toEqual([]);
});

test("a series whose payload names itself as source and destination can be renamed", () => {
  const engine = new SeriesEngine();
  for (const key of ["k", "d"]) engine.create(key);
  engine.link("k", "d", "sum", 10);
  const [source, destination] = ["k", "d"].map((key) => engine.dump(key).toString("latin1"));
  // A text is the opcode 5, its length and its bytes. The source's key follows the flag that announces it.
  const sourceField = "\x02\x01\x05\x01k";
  const at = destination!.indexOf(sourceField);
  expect(at).toBeGreaterThan(0);
  const body = source!.slice(0, at) + sourceField + source!.slice(at + 2, -FOOTER_BYTES);
  const linked = payload(Buffer.from(body.replace("\x05\x01d", "\x05\x01k"), "latin1"));
  const [first, second] = [1, 2].map(() => {
    engine.must("RESTORE", "k", 0, linked, "REPLACE");
    engine.must("RENAME", "k", "other");
    engine.must("TS.MADD", "other", 1, 5, "other", 10, 0);
    expect(engine.range("other")).toHaveLength(2);
    return engine.emptyBytes();
  });
  expect(second).toBe(first!);
});

test("mutated payloads neither trap nor leak", () =>
  seeded(({ seed }) => {
    const engine = new SeriesEngine();
    const inputs = ["COMPRESSED", "UNCOMPRESSED"].map((encoding) => {
      engine.must("FLUSHALL");
      engine.create("k", `${encoding} CHUNK_SIZE 48 RETENTION 900 LABELS site oslo`);
      for (const aggregator of encoding === "COMPRESSED" ? (["twa"] as const) : AGGREGATORS) {
        engine.create(aggregator);
        engine.link("k", aggregator, aggregator, 25);
      }
      engine.must("TS.MADD", ...samplesOf("k", 30));
      return engine.dump("k").subarray(0, -FOOTER_BYTES);
    });
    const destination = engine.dump("twa");
    // The first run may enlarge buffers, but its repetition must leave no block behind.
    const [first, second] = [1, 2].map(() => {
      const random = new Random(seed);
      let loaded = 0;
      for (let i = 0; i < repetitions(1500, 100_000); i++) {
        const input = payload(mutated(random, random.pick(inputs), random.pick(inputs)));
        if (engine.reply("RESTORE", "k", 0, input, "REPLACE") !== "OK" || engine.entry("k") === undefined)
          continue;
        loaded++;
        engine.must("RESTORE", "twa", 0, destination, "REPLACE");
        // A mutation can change the retention or the duplicate policy, so the series may refuse a sample.
        engine.reply("TS.MADD", "k", 45, 1, "k", 290, 2, "k", 400, 3);
        engine.reply("TS.DEL", "k", 100, 150);
        const times = engine.range("k").map(([time]) => time!);
        expect(times).toEqual(times.toSorted((a, b) => a - b));
        engine.must("RESTORE", "k", 0, engine.dump("k"), "REPLACE");
        engine.must("TS.INFO", "k", "DEBUG");
      }
      expect(loaded).toBeGreaterThan(0);
      return engine.emptyBytes();
    });
    expect(second).toBe(first!);
  }));

test.each<Argument[]>([
  ["TS.MADD", ...samplesOf("k", 25, (i) => 600 + 9 * i)],
  ["TS.MADD", ...samplesOf("k", 12, (i) => 301 - i)],
  ["TS.DEL", "k", 95, 480],
  ["TS.DEL", "k", 333, "+"],
  ["RENAME", "k", "other"],
  ["RENAME", "twa", "other"],
  ["RENAME", "twa", "sum"],
  ["COPY", "k", "other"],
])("%s %s changes all series or none, whichever allocation fails", (...request) => {
  const engine = new SeriesEngine();
  const { failAllocationsAfter } = engine.memory.wasm as typeof engine.memory.wasm & Checks;
  const setUp = (): void => {
    engine.create("k", "CHUNK_SIZE 48 LABELS site oslo");
    for (const aggregator of ["twa", "sum"] as const) {
      engine.create(aggregator, "CHUNK_SIZE 48");
      engine.link("k", aggregator, aggregator, 20);
    }
    engine.must("TS.MADD", ...samplesOf("k", 60));
  };
  const state = (): unknown => [
    ["k", "twa", "sum", "other"].map((key) => engine.digest(key)),
    engine.matching("site=oslo"),
  ];
  setUp();
  const before = state();
  engine.must(...request);
  const [after, emptyBytes] = [state(), engine.emptyBytes()];
  setUp();
  let allowed = 0;
  for (; ; allowed++) {
    failAllocationsAfter(allowed);
    const reply = engine.reply(...request);
    failAllocationsAfter(-1);
    if (!String(reply).startsWith("-OOM")) break;
    expect(state()).toEqual(before);
  }
  expect(allowed).toBeGreaterThan(0);
  expect([state(), engine.emptyBytes()]).toEqual([after, emptyBytes]);
});

test.each([
  ["sum", 1003, 1101],
  ["count", 101, 101],
  ["max", 10, 100],
  ["last", 3, 100],
] as const)(
  "a late sample does not drop the expired samples from the %s of its bucket",
  (aggregator, closed, open) => {
    const engine = new SeriesEngine();
    engine.create("k", "RETENTION 50 CHUNK_SIZE 48");
    engine.create("d");
    engine.link("k", "d", aggregator, 1000);
    const tens = (from: number): Argument[] =>
      Array.from({ length: 100 }, (_, i) => ["k", from + 10 * i, 10]).flat();
    engine.must("TS.MADD", ...tens(0), "k", 1000, 10, "k", 995, 3);
    engine.must("TS.MADD", ...tens(1000), "k", 1985, 11);
    engine.must("RESTORE", "k", 0, engine.dump("k"), "REPLACE");
    engine.must("TS.MADD", "k", 1990, 100);
    expect(engine.range("d", "- + LATEST")).toEqual([
      [0, closed],
      [1000, open],
    ]);
  },
);

test("a chunk that one late sample has made three times as large can be loaded", () => {
  const engine = new SeriesEngine();
  engine.create("k", "CHUNK_SIZE 1048576");
  for (let from = 0; from < 1_250_000; from += 50_000)
    engine.must(
      "TS.MADD",
      ...Array.from({ length: 50_000 }, (_, i) => ["k", 2 * (from + i), 2 + (i % 2)]).flat(),
    );
  // All later values reuse the window of this one, and take 13 bits instead of 3.
  engine.must("TS.MADD", "k", 5, 2 + 2 ** -10);
  expect(engine.reply("RESTORE", "copy", 0, engine.dump("k"))).toBe("OK");
  expect(engine.range("copy", "- + AGGREGATION count 9999999")).toEqual([[0, 1_250_001]]);
});

test.each([
  ["hidden", "RETENTION 50", false],
  ["freed", "RETENTION 1000 CHUNK_SIZE 48 UNCOMPRESSED", false],
  ["still stored", "RETENTION 1000", true],
])(
  "TS.DEL of the last bucket keeps the sum of the previous one, whose expired samples are %s",
  (_, options, isDeleted) => {
    const engine = new SeriesEngine();
    engine.create("k", options);
    engine.create("d");
    engine.link("k", "d", "sum", 1000);
    const lastTime = options === "RETENTION 50" ? 1000 : 1500;
    for (let time = 0; time <= lastTime; time += 10) engine.must("TS.MADD", "k", time, 1);
    const before = engine.digest("k");
    const reply = engine.reply("TS.DEL", "k", 1000, "+");
    if (isDeleted) expect(reply).toBe(51);
    else expect([reply, engine.digest("k")]).toEqual([expect.stringContaining("retention period"), before]);
    engine.must("TS.MADD", "k", 1600, 1);
    expect(engine.range("d")).toEqual([[0, 100]]);
  },
);

test("a payload keeps the digest of a twa rule that has no samples", () => {
  const engine = new SeriesEngine();
  for (const key of ["k", "d"]) engine.create(key);
  engine.link("k", "d", "twa", 10);
  const digest = engine.digest("k");
  engine.must("RESTORE", "k", 0, engine.dump("k"), "REPLACE");
  expect(engine.digest("k")).toEqual(digest);
});
