// The memory of the engine's search index: its size, failed allocations, release and defragmentation.
import { expect, test } from "bun:test";
import { EngineIndex } from "../../../../src/engine/search/index.ts";
import type { Query } from "../../../../src/engine/search/model.ts";
import { OUT_OF_MEMORY } from "../../../../src/resp/errors.ts";
import { type Random, seeded } from "../../../support/random.ts";
import {
  ALL,
  EVERYTHING,
  FIELD,
  IndexFixture,
  LAYOUTS,
  documentOf,
  or,
  queryOf,
  range,
  term,
} from "../../../support/search/index/fixture.ts";
import { randomContent } from "../../../support/search/index/random.ts";

function filled(random: Random, count: number): IndexFixture {
  const fixture = new IndexFixture();
  for (let i = 0; i < count; i++) fixture.add(`k${i}`, randomContent(random));
  return fixture;
}

/** Lets each allocation of `attempt` fail in turn, until it succeeds. Returns the number of failures. */
function failEach({ checks }: IndexFixture, attempt: () => boolean, afterFailure: () => void): number {
  for (let allowed = 0; ; allowed++) {
    checks.failAllocationsAfter(allowed);
    const isDone = attempt();
    checks.failAllocationsAfter(-1);
    if (isDone) return allowed;
    afterFailure();
  }
}

function hasMemoryFor(work: () => unknown): boolean {
  try {
    work();
    return true;
  } catch (error) {
    if (error !== OUT_OF_MEMORY) throw error;
    return false;
  }
}

test("an index returns to its small empty size, and its removals need no memory", () =>
  seeded((random) => {
    const emptyBytes = new IndexFixture().usedBytes;
    expect(emptyBytes).toBeLessThan(1024);
    const fixture = filled(random, 600);
    fixture.checks.failAllocationsAfter(0);
    for (let i = 0; i < 600; i++) fixture.index.remove(`k${i}`);
    fixture.checks.checkAll();
    expect(fixture.index.stats()).toMatchObject({ documents: 0, terms: 0, records: 0, postingBytes: 0 });
    expect(fixture.usedBytes).toBe(emptyBytes);
  }));

test("an occurrence of a word takes about 10 bytes, and the statistics account for it", () => {
  const fixture = new IndexFixture();
  for (let i = 0; i < 2000; i++)
    fixture.add(`k${i}`, {
      texts: [Array.from({ length: 50 }, (_, place) => `w${(i * 31 + place * 7) % 500}`)],
    });
  const { records, terms, documents, totalBytes } = fixture.index.stats();
  expect({ records, terms, documents }).toEqual({ records: 100_000, terms: 500, documents: 2000 });
  const fingerprintBytes = documents * LAYOUTS.length * 8;
  expect((fixture.usedBytes - fingerprintBytes) / records).toBeLessThan(12);
  expect(totalBytes / fixture.usedBytes).toBeCloseTo(1, 1);
});

test("a failed creation leaks nothing", () => {
  const fixture = new IndexFixture();
  while (!fixture.index.release(100));
  const create = (): boolean => hasMemoryFor(() => new EngineIndex(fixture.memory, LAYOUTS));
  expect(failEach(fixture, create, () => expect(fixture.usedBytes).toBe(0))).toBeGreaterThan(3);
});

test("a failed write leaves the key absent, and the index consistent", () =>
  seeded((random) => {
    const fixture = new IndexFixture();
    const { index } = fixture;
    for (let i = 0; i < 300; i++) {
      const key = `k${random.below(200)}`;
      const old = random.chance(0.5) ? randomContent(random) : undefined;
      const document = documentOf(randomContent(random));
      const prepare = (): void => (old === undefined ? index.remove(key) : fixture.add(key, old));
      prepare();
      failEach(
        fixture,
        () => index.put(key, document, 1),
        () => {
          expect(fixture.search(ALL, {}, { slots: undefined, keyPatterns: [key] }).total).toBe(0);
          prepare();
        },
      );
      if (i % 10 === 0) fixture.checks.checkAll();
    }
    while (!index.release(1));
    expect(fixture.usedBytes).toBe(0);
  }));

test("a posting list survives a failure to grow or to split", () => {
  const fixture = new IndexFixture();
  const keys = Array.from({ length: 1600 }, (_, i) => `k${i}`);
  for (const key of keys) fixture.add(key, {});
  const document = documentOf({ texts: [["word"]] });
  for (const key of [0, 1].flatMap((parity) => keys.filter((_, i) => i % 2 === parity)))
    failEach(
      fixture,
      () => fixture.index.put(key, document, 0),
      () => fixture.add(key, {}),
    );
  fixture.checks.checkAll();
  expect(fixture.search(term("word")).total).toBe(keys.length);
});

test("a long key is removed when there is no memory to pass it to the engine", () => {
  const fixture = new IndexFixture();
  const keys = ["a", "b", "c"].map((letter) => letter.repeat(20_000));
  for (const key of keys) fixture.add(key, {});
  fixture.checks.failAllocationsAfter(0);
  fixture.index.remove(keys[1]!);
  expect(fixture.index.put(keys[2]!, documentOf({}), 0)).toBe(false);
  expect(fixture.keys(ALL)).toEqual([keys[0]!]);
});

test("a query without memory fails and leaks nothing", () =>
  seeded((random) => {
    const fixture = filled(random, 300);
    const before = fixture.usedBytes;
    const wide = or(term("", "prefix"), ...Array.from({ length: 200 }, (_, i) => range(0, i)));
    const nearest = { field: FIELD.graph, vector: Float32Array.of(1, 1), count: 200, efRuntime: 10 };
    for (const query of [queryOf(wide), queryOf(wide, { nearest })] satisfies Query[]) {
      const expected = fixture.search(query.filter, query);
      const run = (): void => expect(fixture.index.search(query, EVERYTHING, () => false)).toEqual(expected);
      const failures = failEach(
        fixture,
        () => hasMemoryFor(run),
        () => expect(fixture.usedBytes).toBe(before),
      );
      expect(failures).toBeGreaterThan(3);
    }
  }));

test("a query allocates nothing for its limit", () =>
  seeded((random) => {
    const fixture = filled(random, 20);
    fixture.checks.failAllocationsAfter(0);
    const nearest = { field: FIELD.graph, vector: Float32Array.of(1, 1), count: 2 ** 40, efRuntime: 2 ** 40 };
    expect(fixture.keys(ALL, { limit: 2 ** 40 })).toHaveLength(20);
    expect(fixture.keys(ALL, { limit: 2 ** 40, offset: 2 ** 32 })).toEqual([]);
    expect(hasMemoryFor(() => fixture.search(ALL, { nearest }))).toBe(true);
  }));

test("defragmentation and compaction move every block of an index", () =>
  seeded((random) => {
    const fixture = filled(random, 1500);
    const { checks, memory, index } = fixture;
    const expected = fixture.search(term("a"));
    expect(checks.moveLargeBlocks()).toBeGreaterThan(0);
    checks.beginFullDefrag();
    while (memory.wasm.defrag(50) !== 0);
    const unmovedBytes = checks.quarantinedBytes();
    checks.checkAll();
    expect(fixture.search(term("a"))).toEqual(expected);
    while (!index.release(100));
    expect(checks.quarantinedBytes()).toBe(unmovedBytes);
  }));

test("an index is released in steps, also during a defragmentation pass", () =>
  seeded((random) => {
    const fixture = filled(random, 500);
    let steps = 0;
    fixture.checks.beginFullDefrag();
    fixture.memory.defrag(700);
    for (; !fixture.index.release(20); steps++) fixture.memory.defrag(1);
    expect(steps).toBeGreaterThan(40);
    expect(fixture.index.release(20)).toBe(true);
    expect(fixture.usedBytes).toBe(0);
  }));
