// Compares the engine's search index with a scan, after random writes and defragmentation.
import { expect, test } from "bun:test";
import { WordReader } from "../../../../src/cluster/shard-queries/word-reader.ts";
import type { Hit, IndexedDocument, Order, Query, Visibility } from "../../../../src/engine/search/model.ts";
import { measuredFilter, STATISTICS, sumStatistics } from "../../../../src/search/cluster/statistics.ts";
import { slotOf } from "../../../support/load/slots.ts";
import { type Random, seeded } from "../../../support/random.ts";
import { repetitions } from "../../../support/repetitions.ts";
import { EVERYTHING, IndexFixture, documentOf, tag } from "../../../support/search/index/fixture.ts";
import { randomContent, randomQuery } from "../../../support/search/index/random.ts";
import { Scan, compare } from "../../../support/search/index/scan.ts";

type Documents = Map<string, IndexedDocument>;

const never = (): boolean => false;
const isPermitted = (key: string): boolean => /^k1|7$/.test(key);
const VIEWS: readonly (readonly [Visibility, (key: string) => boolean])[] = [
  [EVERYTHING, () => true],
  [{ slots: new Uint8Array(2048).fill(0x0f), keyPatterns: undefined }, (key) => slotOf(key) % 8 < 4],
  [{ slots: undefined, keyPatterns: ["k1*", "*7"] }, isPermitted],
];

function write({ index }: IndexFixture, documents: Documents, random: Random): void {
  const key = `k${random.below(250)}`;
  const old = documents.get(key);
  documents.delete(key);
  if (random.chance(0.25)) return index.remove(key);
  if (random.chance(0.05)) return expect(index.putExcluded(key, 5)).toBe(true);
  const fresh = documentOf(randomContent(random));
  const document = old && random.chance(0.5) ? { ...old, terms: fresh.terms, length: fresh.length } : fresh;
  documents.set(key, document);
  expect(index.put(key, document, random.pick([0, 5, 6]))).toBe(true);
}

function compareHits(order: Order, a: Hit, b: Hit): number {
  if (order.by === "score") return b.score - a.score || compare(a.key, b.key);
  const [x, y] = order.by === "distance" ? [a.distance, b.distance] : [a.sortValue, b.sortValue];
  if ((x === undefined) !== (y === undefined)) return x === undefined ? 1 : -1;
  return (compare(x ?? 0, y ?? 0) || compare(a.key, b.key)) * (order.isDescending ? -1 : 1);
}

function checkQuery(
  fixture: IndexFixture,
  documents: Documents,
  scans: { readonly all: Scan; readonly permitted: Scan },
  query: Query,
  random: Random,
): void {
  const [visibility, isVisible] = random.pick(VIEWS);
  const { order, offset, limit } = query;
  const scan = visibility.keyPatterns === undefined ? scans.all : scans.permitted;
  const expected = new Map(scan.run(query, isVisible).map((match) => [match.key, match]));
  const { hits } = fixture.search(query.filter, { ...query, offset: 0, limit: 1e6 }, visibility);
  expect(hits.map((hit) => hit.key).toSorted()).toEqual([...expected.keys()].toSorted());
  const isWrong = ({ key, score, distance, sortValue }: Hit): boolean =>
    !(Math.abs(score - expected.get(key)!.score) < 1e-4) ||
    (query.nearest !== undefined && distance !== expected.get(key)!.distance) ||
    (order.by === "field" && sortValue !== documents.get(key)!.sortValues[order.field]);
  expect(hits.filter(isWrong)).toEqual([]);
  expect(hits).toEqual(hits.toSorted((a, b) => compareHits(order, a, b)));
  const page = fixture.search(query.filter, query, visibility);
  expect(page).toEqual({ total: hits.length, hits: hits.slice(offset, offset + limit) });
  checkStatistics(fixture, query, visibility);
}

/** Three parts of the slots stand for shards. */
function checkStatistics({ index }: IndexFixture, query: Query, { keyPatterns }: Visibility): void {
  const visibility = { slots: undefined, keyPatterns };
  const parts = [0x03, 0x0c, 0xf0].map((bits) =>
    index.statistics(measuredFilter([query]), { slots: new Uint8Array(2048).fill(bits), keyPatterns }, never),
  );
  const statistics = sumStatistics(
    parts.map((part) => STATISTICS.read(new WordReader(STATISTICS.write(part)))),
  );
  expect(statistics).toEqual(sumStatistics([index.statistics(measuredFilter([query]), visibility, never)]));
  expect(index.search({ ...query, statistics }, visibility, never)).toEqual(
    index.search(query, visibility, never),
  );
}

test(
  "queries agree with a scan",
  () =>
    seeded((random) => {
      const fixture = new IndexFixture();
      const documents: Documents = new Map();
      for (let round = 0; round < repetitions(5, 100); round++) {
        fixture.checks.beginFullDefrag();
        for (let i = 0; i < 150; i++) {
          write(fixture, documents, random);
          fixture.memory.wasm.defrag(20);
        }
        fixture.memory.endDefrag();
        fixture.checks.checkAll();
        const permitted = new Scan(new Map([...documents].filter(([key]) => isPermitted(key))));
        const scans = { all: new Scan(documents), permitted };
        for (let i = 0; i < 40; i++) checkQuery(fixture, documents, scans, randomQuery(random), random);
      }
      while (!fixture.index.release(7));
      expect(fixture.usedBytes).toBe(0);
    }),
  600_000,
);

test("results do not depend on the order of the writes", () =>
  seeded((random) => {
    const contents = Array.from({ length: 100 }, (_, i) => [`k${i}`, randomContent(random)] as const);
    const [first, second] = [new IndexFixture(), new IndexFixture()];
    for (const [key, content] of contents) first.add(key, content);
    for (const [key, content] of random.shuffle(contents)) second.add(key, content);
    for (let i = 0; i < 200; i++) {
      const query = randomQuery(random);
      expect(second.search(query.filter, query)).toEqual(first.search(query.filter, query));
    }
  }));

test("long posting lists follow insertions and removals at any place", () =>
  seeded((random) => {
    const fixture = new IndexFixture();
    const keys = Array.from({ length: 3000 }, (_, i) => `k${i}`);
    for (const share of [0.005, 0.9, 0.3, 1, 0.002, 0]) {
      const tagged = new Set(keys.filter(() => random.chance(share)));
      for (const key of random.shuffle(keys))
        fixture.add(key, { values: { tag: tagged.has(key) ? ["t"] : [] } });
      fixture.checks.checkAll();
      expect(new Set(fixture.keys(tag("t")))).toEqual(tagged);
    }
  }));
