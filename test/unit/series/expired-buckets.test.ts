// A change of a bucket that has lost samples to the source's retention gives the exact result, or is refused.
import "../../support/debug-engine.ts";
import { expect, test } from "bun:test";
import { AGGREGATORS, type Aggregator } from "../../../src/engine/series/model.ts";
import { seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import { SeriesEngine } from "../../support/series/engine.ts";
import { aggregate, type Sample } from "../../support/series/model.ts";

const REFUSAL = /^-ERR TSDB: .*retention/;
const ENCODINGS = ["COMPRESSED", "UNCOMPRESSED"];

const engine = new SeriesEngine();

const reload = (): unknown => engine.must("RESTORE", "k", 0, engine.dump("k"), "REPLACE");
const setRetention = (retentionMs: number): void =>
  engine.store.alter(engine.entry("k"), { retentionMs: BigInt(retentionMs) });

/** Gives "k" a rule with buckets of 1000, and the value 10 at every tenth time up to `lastTime`. */
function fill(aggregator: Aggregator, lastTime: number, encoding = "UNCOMPRESSED"): void {
  engine.must("FLUSHALL");
  engine.create("k", `RETENTION 50 CHUNK_SIZE 48 ${encoding}`);
  engine.create("d");
  engine.link("k", "d", aggregator, 1000);
  for (let time = 0; time <= lastTime; time += 10) engine.must("TS.MADD", "k", time, 10);
}

function expectRefused(...request: [string, ...(string | number)[]]): void {
  const before = [engine.digest("k"), engine.digest("d")];
  expect(String(engine.reply(...request))).toMatch(REFUSAL);
  expect([engine.digest("k"), engine.digest("d")]).toEqual(before);
}

test("a destination has the aggregates of all accepted changes, whatever the source's retention", () =>
  seeded((random) => {
    for (let run = 0; run < repetitions(150, 5000); run++) {
      const aggregator = AGGREGATORS[run % AGGREGATORS.length]!;
      const buckets = { aggregator, size: random.pick([7, 40]), alignment: random.below(50) };
      const nanChance = random.pick([0, 0.1, 0.8]);
      const retentionMs = random.pick([5, 30, 100]);
      engine.must("FLUSHALL");
      engine.create("k", `RETENTION ${retentionMs} CHUNK_SIZE 48 ${random.pick(ENCODINGS)}`);
      engine.create("d");
      engine.link("k", "d", aggregator, buckets.size, buckets.alignment);
      const all = new Map<number, number>();
      const history: string[] = [`${aggregator} ${buckets.size} ${buckets.alignment} ${retentionMs}`];
      const changes = (...request: [string, ...(string | number)[]]): boolean => {
        const reply = String(engine.reply(...request));
        history.push(`${request.join(" ")} -> ${reply.slice(0, 4)}`);
        if (reply.startsWith("-")) expect(reply).toMatch(REFUSAL);
        return !reply.startsWith("-") && !(request[0] === "TS.DEL" && reply === "0");
      };
      for (let step = 0; step < 100; step++) {
        const last = Math.max(0, ...all.keys());
        const earlier = Math.max(0, last - random.below(random.pick([3, 30, 150])));
        if (random.chance(0.1)) {
          const digest = engine.digest("k");
          history.push("reload");
          reload();
          expect(engine.digest("k")).toEqual(digest);
        } else if (random.chance(0.02)) {
          const changed = random.pick([0, 5, 30, 100]);
          history.push(`retention ${changed}`);
          setRetention(changed);
        } else if (random.chance(0.05)) {
          const to = earlier + random.pick([0, 20]);
          if (changes("TS.DEL", "k", earlier, to))
            for (const time of all.keys()) if (time >= earlier && time <= to) all.delete(time);
        } else {
          const time = random.chance(0.3) ? earlier : last + random.pick([1, 3, 5]);
          const value = random.chance(nanChance) ? NaN : random.between(-9, 9);
          if (changes("TS.MADD", "k", time, String(value)) && !(Number.isNaN(value) && all.has(time)))
            all.set(time, value);
        }
        const samples: Sample[] = [...all].toSorted(([a], [b]) => a - b);
        expect<unknown>(engine.range("d", "- + LATEST"), history.join("\n")).toEqual(
          aggregate(samples, buckets).map(([time, value]) => [time, expect.closeTo(value!, 4)]),
        );
      }
    }
  }));

test.each(["avg", "range", "std.p", "twa"] as const)(
  "a late sample is refused if the %s of a closed bucket needs expired samples",
  (aggregator) => {
    fill(aggregator, 1000);
    expectRefused("TS.MADD", "k", 995, 3);
    expect(engine.reply("TS.MADD", "k", 995, 3, "k", 1010, 3)).toEqual([
      expect.stringMatching(REFUSAL),
      1010,
    ]);
  },
);

test.each([
  ["first", 10],
  ["last", 3],
  ["min", 3],
  ["max", 10],
] as const)("a late sample corrects the %s of a closed bucket", (aggregator, result) => {
  fill(aggregator, 1000);
  engine.must("TS.MADD", "k", 995, 3);
  expect(engine.range("d")).toEqual([[0, result]]);
});

test("a replaced sample is refused only if it may have been the extreme", () => {
  fill("max", 990);
  expect(engine.reply("TS.MADD", "k", 991, 5, "k", 991, 4, "k", 991, 24)).toEqual([991, 991, 991]);
  expectRefused("TS.MADD", "k", 991, 4);
});

test.each([false, true])("a longer retention does not hide the loss of samples (loaded: %p)", (isLoaded) => {
  fill("sum", 2990);
  if (isLoaded) reload();
  setRetention(0);
  expectRefused("TS.MADD", "k", 2985, 1);
  expectRefused("TS.DEL", "k", 2980, 2980);
  reload();
  expectRefused("TS.MADD", "k", 1500, 1);
  expectRefused("TS.DEL", "k", 1500, "+");
});

test.each(ENCODINGS)("a payload records the loss that a longer retention would hide (%s)", (encoding) => {
  fill("avg", 9990, encoding);
  setRetention(0);
  reload();
  const oldest = engine.range("k")[0]![0]!;
  expect(oldest % 1000).toBeGreaterThan(0);
  expectRefused("TS.MADD", "k", oldest + 1, 1);
  expectRefused("TS.DEL", "k", oldest, oldest);
  expect(engine.reply("TS.MADD", "k", 10_010, 1, "k", 10_000, 3)).toEqual([10_010, 10_000]);
});

test.each(ENCODINGS)("a payload records that no sample has expired (%s)", (encoding) => {
  fill("avg", -1, encoding);
  setRetention(0);
  engine.must("TS.MADD", "k", 1500, 1, "k", 2000, 1);
  reload();
  expect(engine.reply("TS.MADD", "k", 1400, 3, "k", 10, 5)).toEqual([1400, 10]);
  expect(engine.range("d")).toEqual([
    [0, 5],
    [1000, 2],
  ]);
});

test("a sample before the freed ones is refused, also if its result would expire at once", () => {
  fill("sum", 2990);
  setRetention(0);
  engine.store.alter(engine.entry("d"), { retentionMs: 1n });
  expectRefused("TS.MADD", "k", 5, 1);
});

test.each([
  [0, false],
  [0, true],
  [400, false],
  [400, true],
])("a twa line from %p continues across NaN that outlasts the retention (loaded: %p)", (from, isLoaded) => {
  fill("twa", -1);
  engine.must("TS.MADD", "k", 1000 + from, 2, "k", 1500, 8);
  for (let time = 1510; time < 3500; time += 10) engine.must("TS.MADD", "k", time, "NaN");
  if (isLoaded) reload();
  engine.must("TS.MADD", "k", 3500, 28, "k", 4000, 28);
  expect(engine.range("d")).toEqual([
    [1000, (5 * (500 - from) + 10.5 * 500) / (1000 - from)],
    [3000, 26.75],
  ]);
});

test("a series whose samples were all deleted accepts late samples again", () => {
  fill("avg", 2990);
  setRetention(0);
  engine.must("TS.DEL", "k", "-", "+");
  expect(engine.reply("TS.MADD", "k", 20, 1, "k", 10, 3)).toEqual([20, 10]);
  expect(engine.range("d", "- + LATEST")).toEqual([[0, 2]]);
});

test.each(ENCODINGS)(
  "an emptied series does not overwrite the results of its expired samples (%s)",
  (encoding) => {
    fill("sum", -1, encoding);
    for (let time = 0; time < 1000; time += 10) engine.must("TS.MADD", "k", time, Math.sin(time));
    for (let time = 5000; time < 5500; time += 10) engine.must("TS.MADD", "k", time, Math.sin(time));
    setRetention(0);
    engine.must("TS.DEL", "k", 4000, "+");
    expectRefused("TS.MADD", "k", 995, 1);
    reload();
    expectRefused("TS.MADD", "k", 995, 1);
    expect(engine.reply("TS.MADD", "k", 1000, 1)).toEqual([1000]);
  },
);

test("a late sample is refused if its twa neighbor starts before the retention", () => {
  fill("twa", -1);
  engine.must("TS.MADD", "k", 990, 4, "k", 1020, 7);
  expectRefused("TS.MADD", "k", 1010, 7);
});

test("a loaded series accepts a late sample in its first twa buckets, unless samples have expired", () => {
  fill("twa", -1);
  setRetention(5000);
  engine.must("TS.MADD", "k", 10_000, 2, "k", 11_000, 2);
  reload();
  expect(engine.reply("TS.MADD", "k", 10_500, 4, "k", 11_000, 4)).toEqual([10_500, 11_000]);
  expect(engine.range("d")).toEqual([[10_000, 3.5]]);

  fill("twa", 20);
  setRetention(5000);
  engine.must("TS.MADD", ...[10_100, 10_200, 11_000].flatMap((time) => ["k", time, 2]));
  reload();
  expect(engine.range("k")).toHaveLength(3);
  expectRefused("TS.MADD", "k", 10_500, 4);
});

test("a bucket whose only NaN is replaced has no countnan result", () => {
  fill("countnan", 980);
  engine.must("TS.MADD", "k", 990, "NaN", "k", 1000, 1, "k", 990, 1);
  expect(engine.range("d")).toEqual([]);
});

// Each payload has a twa rule, and the samples 2 at 1400, 8 at 1500 and NaN at 2000.
test.each([
  [
    "COMPRESSED",
    "B4FNIMH5Ng8QCQUBawIAAjACAgJH0AQAAAAAAAD4fwIDAgICAAIABAAAAAAAAAAAAgACAQUBZAJD6AIAAg0CR9ACAAQAAAAAAAAAAAJF3AQAAAAAAAAgQAJH0AJLuAJH0AJF3AIAAgACAAIBAggCAwJAQAKBQAAAAAAAAAACRXgCR9ACQfQCgX/4AAAAAAAAAgICMwUII1sBDzILZf8ACgDvVDFjSygg7w==",
  ],
  [
    "UNCOMPRESSED",
    "B4FNIMH5Ng8QCQUBawIAAjACAQJH0AQAAAAAAAD4fwIDAgICAAIABAAAAAAAAAAAAgACAQUBZAJD6AIAAg0CR9ACAAQAAAAAAAAAAAJF3AQAAAAAAAAgQAJH0AJLuAJH0AJF3AIAAgACAAIBAkV4AgMCMAXDGDACeAUA4AMAAUDc4AQPAyBA0AfgAx4B+H8ACgAKS+XGAwFtDA==",
  ],
])(
  "a payload that records no expiry protects its oldest bucket, and continues its line (%s)",
  (_, payload) => {
    fill("twa", -1);
    engine.must("RESTORE", "k", 0, Buffer.from(payload, "base64"), "REPLACE");
    engine.must("TS.MADD", "d", 1000, 5);
    expectRefused("TS.MADD", "k", 1450, 1);
    engine.must("TS.MADD", "k", 3500, 28);
    expect(engine.range("d")).toEqual([[1000, 5750 / 600]]);
  },
);
