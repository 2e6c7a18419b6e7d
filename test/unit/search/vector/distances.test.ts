// The distance kernels, and the exact search of FLAT and of small HNSW indexes.
import { expect, test } from "bun:test";
import { VECTOR_MAX_DIMENSIONS } from "../../../../assembly/abi.ts";
import { seeded } from "../../../support/random.ts";
import { TestVectors } from "../../../support/search/vector-index.ts";
import { exactDistance, normalVector } from "../../../support/search/vectors.ts";

const METRICS = ["L2", "IP", "COSINE"] as const;
const of = (...components: number[]): Float32Array => Float32Array.from(components);

test.each([...METRICS])("%s is accurate in any dimension, with the same bits from both kernels", (metric) =>
  seeded((random) => {
    for (const dimensions of [1, 3, 7, 8, 9, 23, 384, VECTOR_MAX_DIMENSIONS]) {
      const index = new TestVectors({ algorithm: "FLAT", metric, dimensions });
      const draw = (): Float32Array => normalVector(random, dimensions).map((x) => x / Math.sqrt(dimensions));
      index.fill(random.between(4, 7), draw);
      const query = draw();
      const offers = index.search(query, 1);
      expect(offers).toHaveLength(index.documents.size);
      for (const { doc, distance } of offers) {
        const exact = exactDistance(metric, query, index.documents.get(doc)![0]!);
        expect(Math.abs(distance - exact)).toBeLessThan(1e-5 * Math.max(1, exact));
        expect(index.distance(doc, query)).toBe(distance);
      }
    }
  }),
);

test("COSINE has distance 1 to a zero vector, and ignores extreme lengths", () => {
  const index = new TestVectors({ metric: "COSINE", dimensions: 2 });
  index.fill(3, (doc) => [of(0, 0), of(3e38, 0), of(-1e-44, 0)][doc]!);
  const distances = (query: Float32Array): number[] => [0, 1, 2].map((doc) => index.distance(doc, query));
  expect(distances(of(5, 0))).toEqual([1, 0, 2]);
  expect(distances(of(0, 0))).toEqual([1, 1, 1]);
});

test.each([...METRICS])("%s reports a distance that is not finite as infinity", (metric) => {
  const index = new TestVectors({ metric, dimensions: 2 });
  index.fill(4, (doc) => of([NaN, Infinity, -Infinity, 1][doc]!, 0));
  index.check();
  const distances = (query: Float32Array): number[] => index.search(query, 4).map(({ distance }) => distance);
  expect(distances(of(1, 0))).toEqual([0, Infinity, Infinity, Infinity]);
  expect(distances(of(NaN, 0))).toEqual([Infinity, Infinity, Infinity, Infinity]);
  expect(index.distance(4, of(1, 0))).toBeNaN();
});

test.each(["FLAT", "HNSW"] as const)(
  "a small %s index equals an exhaustive search after any writes",
  (algorithm) =>
    seeded((random) => {
      // Small integers give exact distances, and many equal vectors.
      const index = new TestVectors({ algorithm, metric: random.pick(["L2", "IP"]), dimensions: 3, m: 2 });
      const draw = (): Float32Array => of(random.below(7) - 3, random.below(7) - 3, random.below(3));
      for (let step = 0; step < 1500; step++) {
        const doc = random.below(step % 500 < 400 ? 100 : 4);
        if (random.chance(0.3)) index.remove(doc);
        else index.set(doc, ...Array.from({ length: random.pick([0, 1, 1, 1, 2, 5]) }, draw));
        index.check();
        if (step % 10 !== 0) continue;
        const [query, options] = [draw(), { modulus: random.between(1, 3) }];
        expect(index.search(query, 1, options)).toEqual(index.exact(query, options));
      }
    }),
);

test("a document keeps its vectors only if all of them are equal", () => {
  const index = new TestVectors({ dimensions: 1 });
  for (const values of [[1, 2], [1, 2], [1], [1, 2, 1, 2], [1, 2, 1, 3], [1, 2]]) {
    index.set(0, ...values.map((value) => of(value)));
    expect(index.search(of(9), 1)).toEqual(index.exact(of(9)));
  }
});
