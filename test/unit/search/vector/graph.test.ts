// The recall and the invariants of HNSW graphs that are too large for an exact search.
import { expect, test } from "bun:test";
import { type Random, seeded } from "../../../support/random.ts";
import { repetitions } from "../../../support/repetitions.ts";
import { TestVectors } from "../../../support/search/vector-index.ts";
import { clustered, normalVector } from "../../../support/search/vectors.ts";

const COUNT = repetitions(2000, 10_000);
const EF = 40;
/** Far below the usual recall of these indexes, which is above 0.99. */
const MIN_RECALL = 0.9;

const drawFrom = (random: Random): (() => Float32Array) =>
  clustered(random, { dimensions: 8, count: 20, spread: 0.5 });
const queriesOf = (draw: () => Float32Array): Float32Array[] => Array.from({ length: 40 }, draw);

function expectHealthy(index: TestVectors, draw: () => Float32Array): void {
  index.check();
  expect(index.unreachable()).toBe(0);
  expect(index.recall(queriesOf(draw), EF)).toBeGreaterThan(MIN_RECALL);
}

test.each(["L2", "IP", "COSINE"] as const)("%s finds the nearest documents, also with a filter", (metric) =>
  seeded((random) => {
    const [index, draw] = [new TestVectors({ metric }), drawFrom(random)];
    index.fill(COUNT, draw);
    expectHealthy(index, draw);
    expect(index.recall(queriesOf(draw), 20, { modulus: 3 })).toBeGreaterThan(MIN_RECALL);
    const [query, few] = [draw(), { modulus: COUNT / 5 }];
    expect(index.search(query, EF, few).map(({ doc }) => doc % few.modulus)).toEqual([0, 0, 0, 0, 0]);
  }),
);

test("IP finds the nearest documents among vectors of very different lengths", () =>
  seeded((random) => {
    const index = new TestVectors({ metric: "IP", dimensions: 32 });
    const draw = clustered(random, { dimensions: 32, count: 20, spread: 1 });
    index.fill(COUNT, (doc) => {
      const scale = doc === 0 ? 0 : Math.exp(normalVector(random, 1)[0]!);
      return draw().map((x) => x * scale);
    });
    for (let doc = 1; doc < COUNT; doc += 4) index.remove(doc);
    expectHealthy(index, draw);
  }));

test("recall survives the replacement of all documents, and the removal of most", () =>
  seeded((random) => {
    const index = new TestVectors();
    let draw = drawFrom(random);
    index.fill(2 * COUNT, draw);
    for (let round = 0; round < repetitions(1, 10); round++) {
      draw = drawFrom(random);
      for (const doc of random.shuffle([...index.documents.keys()])) index.set(doc, draw());
      expectHealthy(index, draw);
    }
    for (const doc of random.shuffle([...index.documents.keys()]).slice(1200)) index.remove(doc);
    expectHealthy(index, draw);
  }));

test("a sliding window over separate clusters leaves no node unreachable", () =>
  seeded((random) => {
    const index = new TestVectors({ dimensions: 32, m: 4, efConstruction: 16 });
    for (let cluster = 0, doc = 0; cluster < 60; cluster++) {
      const draw = clustered(random, { dimensions: 32, count: 1, spread: 0.1 });
      for (let i = 0; i < 40; i++) index.set(doc++ % 400, draw());
      index.check();
      expect(index.unreachable()).toBe(0);
    }
  }));

test("equal and non-finite vectors do not trap a search", () =>
  seeded((random) => {
    const [index, draw] = [new TestVectors(), drawFrom(random)];
    const common = [draw(), draw(), new Float32Array(8)];
    const broken = new Float32Array(8).fill(NaN);
    index.fill(2 * COUNT, (doc) => (doc % 2 === 1 ? draw() : doc % 10 === 0 ? broken : random.pick(common)));
    for (let doc = 0; doc < COUNT; doc += 4) index.remove(doc);
    index.check();
    expect(index.unreachable()).toBe(0);
    expect(index.search(common[0]!, 200).filter(({ distance }) => distance === 0)).toHaveLength(200);
    const others = random.shuffle([...index.documents].filter(([doc]) => doc % 2 === 1)).slice(0, 100);
    const found = others.filter(([doc, [vector]]) => index.search(vector!, EF)[0]!.doc === doc);
    expect(found.length).toBeGreaterThan(100 * MIN_RECALL);
    expect(index.search(broken, EF)).toHaveLength(EF);
  }));

test("a document with several vectors is offered once, with its least distance", () =>
  seeded((random) => {
    const [index, draw] = [new TestVectors(), drawFrom(random)];
    for (let doc = 0; doc < COUNT / 2; doc++)
      index.set(doc, ...Array.from({ length: random.between(1, 5) }, draw));
    expectHealthy(index, draw);
    // The walk's number overflows during these searches.
    index.wasm.setWalkNumber(index.address, 2 ** 32 - 5);
    for (const query of queriesOf(draw)) {
      const offers = index.search(query, EF);
      expect(offers).toHaveLength(EF);
      for (const { doc, distance } of offers) expect(distance).toBe(index.distance(doc, query));
    }
  }));

test("the same vectors give the same graph, also if a document gets them in several writes", () =>
  seeded((random) => {
    const vectors = Array.from({ length: 1100 }, () => normalVector(random, 32));
    const [atOnce, appended] = [[100], [50, 51, 100]].map((counts) => {
      const index = new TestVectors({ dimensions: 32, m: 4, efConstruction: 8 });
      index.fill(1000, (doc) => vectors[doc]!);
      for (const count of counts) index.set(1000, ...vectors.slice(1000, 1000 + count));
      return vectors.slice(0, 50).map((query) => index.search(query, 5));
    });
    expect(appended).toEqual(atOnce!);
  }));

test("a hub that is every node's nearest neighbour leaves no node unreachable", () =>
  seeded((random) => {
    const index = new TestVectors({ dimensions: 64, m: 4, efConstruction: 4 });
    index.fill(500, (doc) => (doc === 0 ? new Float32Array(64) : normalVector(random, 64)));
    index.check();
    expect(index.unreachable()).toBe(0);
  }));

test("a long search stops when it is overdue", () =>
  seeded((random) => {
    const index = new TestVectors({ dimensions: 2, m: 4, efConstruction: 4 });
    index.fill(10_000, () => normalVector(random, 2));
    const query = normalVector(random, 2);
    expect(index.search(query, 10, { maxSteps: 4000 })).toHaveLength(10);
    expect(() => index.search(query, 10, { maxSteps: 4000, modulus: 5000 })).toThrow("status -2");
    expect(() => index.search(query, 2 ** 32 - 1, { maxSteps: 4000 })).toThrow("status -2");
  }));

test.each(["FLAT", "HNSW"] as const)("%s counts every vector of a document as work", (algorithm) =>
  seeded((random) => {
    const index = new TestVectors({ algorithm, dimensions: 2, m: 4, efConstruction: 4 });
    for (let doc = 0; doc < 20; doc++)
      index.set(doc, ...Array.from({ length: 250 }, () => normalVector(random, 2)));
    expect(() => index.search(normalVector(random, 2), 10, { maxSteps: 2000 })).toThrow("status -2");
  }),
);
