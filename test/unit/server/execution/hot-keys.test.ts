// Compares the rankings of HOTKEYS with exact counts.
import { expect, test } from "bun:test";
import { byteText, bytesOf } from "../../../../src/base/byte-text.ts";
import { KeyRankings, MAX_NAME_BYTES } from "../../../../src/server/execution/hot-keys/key-rankings.ts";
import { LEADER_COUNT, TopKeys } from "../../../../src/server/execution/hot-keys/top-keys.ts";
import { seeded } from "../../../support/random.ts";

const entriesOf = (top: TopKeys): Map<string, number> =>
  new Map(top.top(Infinity).map(({ name, weight }) => [byteText(name), weight]));

/** Feeds numbered keys to TopKeys and to an exact model. A key's number is its hash. */
class Stream {
  readonly top = new TopKeys((key) => bytesOf(`${key}`));
  readonly exact = new Map<string, number>();

  add(key: number, weight: number): void {
    this.top.add(key, key, weight);
    this.exact.set(`${key}`, (this.exact.get(`${key}`) ?? 0) + weight);
  }

  /** No weight is too high, and the `count` heaviest keys lack at most 2 %. */
  check(count: number): void {
    const found = entriesOf(this.top);
    expect(found.size).toBeLessThanOrEqual(LEADER_COUNT);
    for (const [key, weight] of found) expect(weight).toBeLessThanOrEqual(this.exact.get(key)!);
    for (const [key, weight] of [...this.exact].toSorted((a, b) => b[1] - a[1]).slice(0, count))
      expect(found.get(key)).toBeGreaterThanOrEqual(0.98 * weight);
  }
}

test("weights are exact up to the capacity, even in one bucket", () =>
  seeded((random) => {
    const stream = new Stream();
    for (let i = 0; i < 10_000; i++) stream.add(random.below(LEADER_COUNT) << 20, random.between(1, 500));
    expect(entriesOf(stream.top)).toEqual(stream.exact);
    const weights = [...stream.exact.values()].toSorted((a, b) => b - a);
    expect(stream.top.top(5).map(({ weight }) => weight)).toEqual(weights.slice(0, 5));
  }));

test("finds the head of a Zipf distribution over a million keys", () =>
  seeded((random) => {
    const stream = new Stream();
    for (let i = 0; i < 300_000; i++) stream.add(Math.floor(1e6 ** random.unit()), random.between(20, 200));
    stream.check(10);
  }));

test("finds keys that become hot late and alternate in one bucket", () =>
  seeded((random) => {
    const stream = new Stream();
    for (let i = 0; i < 100_000; i++) {
      stream.add(random.below(50_000), 1);
      if (i > 50_000 && i % 5 === 0) stream.add((1 + (i % 2)) << 20, 1);
    }
    stream.check(2);
  }));

test("a new leader must outweigh the evicted leaders", () => {
  const stream = new Stream();
  for (let key = 1; key <= LEADER_COUNT + 1; key++) stream.add(key, key);
  const lightest = Math.min(...entriesOf(stream.top).values());
  stream.add(500, lightest - 1);
  stream.add(501, lightest);
  expect(["1", "500", "501"].map((key) => entriesOf(stream.top).has(key))).toEqual([false, false, true]);
  stream.check(64);
});

test("samples keep their names, durations and bytes across full buffers", () =>
  seeded((random) => {
    const rankings = new KeyRankings(new Set(["CPU", "NET"]), random.below(2 ** 31));
    const short = [0, 1, 3, 4, 5, 16, 17].map((length) => random.bytes(length));
    const long = [MAX_NAME_BYTES, MAX_NAME_BYTES + 1, 100_000].map((length) => random.bytes(length));
    const [cpu, network] = [new Map<string, number>(), new Map<string, number>()];
    for (let batch = 0; batch < 20; batch++) {
      const us = random.between(1, 9);
      for (let i = random.below(1500); i >= 0; i--) {
        const key = random.pick(batch % 2 === 0 && random.chance(0.1) ? long : short);
        if (rankings.isFull) rankings.setDuration(us);
        rankings.add(new DataView(key.buffer), key.byteOffset, key.length, 0.5, i + 1);
        const name = byteText(key.subarray(0, MAX_NAME_BYTES));
        cpu.set(name, (cpu.get(name) ?? 0) + us / 2);
        network.set(name, (network.get(name) ?? 0) + i + 1);
      }
      rankings.setDuration(us);
    }
    rankings.flush();
    expect([entriesOf(rankings.byCpu!), entriesOf(rankings.byNetwork!)]).toEqual([cpu, network]);
  }));
