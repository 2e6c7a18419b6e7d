// Random writes, rules, ranges and filters against a model.
import "../../support/debug-engine.ts";
import { expect, test } from "bun:test";
import { finish } from "../../../src/commands/series/output.ts";
import { parseRange } from "../../../src/commands/series/range.ts";
import { Words } from "../../../src/commands/series/words.ts";
import { AGGREGATORS } from "../../../src/engine/series/model.ts";
import { Reading } from "../../../src/engine/series/reading.ts";
import { type Random, seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import { listOf, SeriesEngine } from "../../support/series/engine.ts";
import { aggregate, type Buckets, bucketStart, type Sample } from "../../support/series/model.ts";

const engine = new SeriesEngine();

const near = (rows: number[][]): unknown[] =>
  rows.map(([time, value]) => [time, Number.isNaN(value) ? NaN : expect.closeTo(value!, 4)]);

const drawBuckets = (random: Random): Buckets => ({
  aggregator: random.pick(AGGREGATORS),
  size: random.pick([1, 7, 40, 300]),
  alignment: random.below(50),
});

/** The series "k", with small chunks, and its samples. */
class Subject {
  readonly #samples = new Map<number, number>();

  constructor(private readonly random: Random) {
    engine.must("FLUSHALL");
    engine.create("k", `CHUNK_SIZE ${random.pick([48, 256])} ${random.pick(["COMPRESSED", "UNCOMPRESSED"])}`);
  }

  get samples(): Sample[] {
    return [...this.#samples].toSorted(([a], [b]) => a - b);
  }

  write(): void {
    const { random, samples } = this;
    const last = samples.at(-1)?.[0] ?? 0;
    if (random.chance(0.06)) {
      const from = random.below(last + 1);
      const to = from + random.pick([0, 20, 200]);
      const removed = samples.filter(([time]) => time >= from && time <= to);
      for (const [time] of removed) this.#samples.delete(time);
      return expect(engine.reply("TS.DEL", "k", from, to)).toBe(removed.length);
    }
    const time = random.chance(0.2) ? random.below(last + 1) : last + random.pick([0, 1, 1, 5, 5, 60]);
    const value = random.chance(0.1) ? NaN : random.between(-9999, 9999) / random.pick([1, 100]);
    expect(engine.reply("TS.MADD", "k", time, String(value))).toEqual([time]);
    if (!Number.isNaN(value) || !this.#samples.has(time)) this.#samples.set(time, value);
  }
}

test("a range equals its definition", () =>
  seeded((random) => {
    for (let run = 0; run < repetitions(20, 500); run++) {
      const subject = new Subject(random);
      for (let left = random.below(250); left > 0; left--) subject.write();
      const all = subject.samples;
      expect(engine.range("k")).toEqual(all.map((sample) => [...sample]));
      for (let query = 0; query < 25; query++) {
        const from = random.below((all.at(-1)?.[0] ?? 0) + 20);
        const to = from + random.below(600);
        const times = all.filter(() => random.chance(0.4)).map(([time]) => time);
        const [filter, samples] = random.pick<[string, Sample[]]>([
          ["", all],
          ["", all],
          [" FILTER_BY_VALUE -50 50", all.filter(([, value]) => Math.abs(value) <= 50)],
          [` FILTER_BY_TS ${[99_999, ...times].join(" ")}`, all.filter(([time]) => times.includes(time))],
        ]);
        const buckets = random.chance(0.8)
          ? { ...drawBuckets(random), fillsEmpty: random.chance(0.5) }
          : undefined;
        const rows =
          buckets === undefined
            ? samples.filter(([time]) => time >= from && time <= to).map((sample) => Array.from(sample))
            : aggregate(samples, buckets, from, to);
        const count = random.pick([1, 3, 30, 9999]);
        let options = `${from} ${to}${filter} COUNT ${count}`;
        if (buckets !== undefined)
          options += ` ALIGN ${buckets.alignment} AGGREGATION ${buckets.aggregator} ${buckets.size}${buckets.fillsEmpty ? " EMPTY" : ""}`;
        expect<unknown>(engine.range("k", options), options).toEqual(near(rows.slice(0, count)));
        expect<unknown>(engine.range("k", options, "ts.revrange"), options).toEqual(near(rows.slice(-count)));
      }
    }
  }));

test("a destination has the closed buckets of its source, also if both are saved and loaded in between", () =>
  seeded((random) => {
    for (let run = 0; run < repetitions(45, 1000); run++) {
      const subject = new Subject(random);
      const buckets = { ...drawBuckets(random), aggregator: AGGREGATORS[run % AGGREGATORS.length]! };
      engine.create("d", "CHUNK_SIZE 48");
      engine.link("k", "d", buckets.aggregator, buckets.size, buckets.alignment);
      for (let step = 0; step < 80; step++) {
        subject.write();
        if (random.chance(0.15)) {
          const key = random.pick(["k", "d"]);
          const digest = engine.digest(key);
          engine.must("RESTORE", key, 0, engine.dump(key), "REPLACE");
          expect(engine.digest(key)).toEqual(digest);
        }
        const { samples } = subject;
        const rows = aggregate(samples, buckets);
        const open = bucketStart(buckets, samples.at(-1)?.[0] ?? 0);
        expect<unknown>(engine.range("d", "- + LATEST"), buckets.aggregator).toEqual(near(rows));
        expect<unknown>(engine.range("d")).toEqual(near(rows.filter(([time]) => time! < open)));
      }
    }
  }));

test("a view keeps its samples while the series changes or is deleted, and then leaves no block behind", () =>
  seeded((random) => {
    const [range] = parseRange(new Words("ts.range", ["-", "+"]), { at: 0 }).ranges;
    const usedBytes = [1, 2].map(() => {
      const subject = new Subject(random);
      const reading = new Reading(engine.store);
      const views = Array.from({ length: 30 }, () => {
        for (let i = 0; i < 10; i++) subject.write();
        return [reading.view(engine.entry("k")), engine.range("k")] as const;
      });
      engine.emptyBytes();
      for (const [view, rows] of views) expect(listOf(finish(reading.rows(view, range)))).toEqual(rows);
      reading.close();
      return engine.emptyBytes();
    });
    expect(usedBytes[1]).toBe(usedBytes[0]!);
  }));

test("a filter finds the series of its database with matching labels, after any renaming, copying and deleting", () =>
  seeded((random) => {
    engine.must("FLUSHALL");
    const model = new Map<string, Record<string, string>>();
    const drawValue = (): string => `v${random.below(20)}`;
    for (let step = 0; step < 400; step++) {
      const [key, other] = [`k${random.below(60)}`, `k${random.below(60)}`];
      const labels = model.get(key);
      const action = random.pick(["RENAME", "COPY", "MOVE", "DEL", "SET"]);
      if (labels === undefined) {
        const drawn = { site: drawValue(), ...(random.chance(0.5) && { rack: drawValue() }) };
        engine.must("DEL", key);
        engine.create(key, `LABELS ${Object.entries(drawn).flat().join(" ")}`);
        model.set(key, drawn);
      } else if (key !== other) {
        const rest = { RENAME: [other], COPY: [other, "REPLACE"], MOVE: [1], DEL: [], SET: ["text"] }[
          action
        ]!;
        if (engine.reply(action, key, ...rest) === 0) continue;
        if (action !== "COPY") model.delete(key);
        if (action === "RENAME" || action === "COPY") model.set(other, labels);
      }
      const sites = Array.from({ length: random.pick([1, 3, 18]) }, drawValue);
      const rack = drawValue();
      const [filter, passes] = random.pick<[string, (value: string | undefined) => boolean]>([
        ["rack=", (value) => value === undefined],
        ["rack!=", (value) => value !== undefined],
        [`rack=${rack}`, (value) => value === rack],
        [`rack!=${rack}`, (value) => value !== rack],
      ]);
      const expected = [...model].filter(([, its]) => sites.includes(its["site"]!) && passes(its["rack"]));
      expect(engine.matching(`site=(${sites.join()})`, filter)).toEqual(
        expected.map(([name]) => name).toSorted(),
      );
    }
  }));
