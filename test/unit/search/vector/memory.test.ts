// Vector indexes when allocations fail, when documents are removed, and during defragmentation.
import { expect, test } from "bun:test";
import { seeded } from "../../../support/random.ts";
import { TestVectors } from "../../../support/search/vector-index.ts";
import { normalVector } from "../../../support/search/vectors.ts";

const ALGORITHMS = ["FLAT", "HNSW"] as const;
const RELOCATED = -1;

test("a failed creation leaks nothing", () => {
  const index = new TestVectors();
  const before = index.usedBytes;
  for (const allowed of [0, 1, 2]) {
    index.wasm.failAllocationsAfter(allowed);
    expect([index.create(), index.usedBytes]).toEqual([0, before]);
  }
});

test.each([...ALGORITHMS])(
  "%s: a failed write leaves no vector, and a removal needs no memory",
  (algorithm) =>
    seeded((random) => {
      const index = new TestVectors({ algorithm, m: 4 });
      const draw = (): Float32Array => normalVector(random, 8);
      let failures = 0;
      for (let step = 0; step < 800; step++) {
        const doc = random.below(200);
        index.wasm.failAllocationsAfter(step === 0 ? 0 : random.below(3));
        if (!index.set(doc, ...Array.from({ length: random.between(1, 3) }, draw))) failures++;
        index.wasm.failAllocationsAfter(0);
        if (random.chance(0.3)) index.remove(random.below(200));
        index.check();
        expect(Number.isNaN(index.distance(doc, draw()))).toBe(!index.documents.has(doc));
      }
      expect(failures).toBeGreaterThan(0);
      expect(index.search(draw(), 1)).toHaveLength(index.documents.size);
      index.release();
      expect(index.usedBytes).toBe(0);
    }),
);

test("a wide search without memory fails and leaks nothing, and an insertion succeeds", () =>
  seeded((random) => {
    const index = new TestVectors({ dimensions: 2, m: 4, efConstruction: 4 });
    index.fill(6000, () => normalVector(random, 2));
    const [query, before] = [normalVector(random, 2), index.usedBytes];
    expect(index.search(query, 700)).toHaveLength(700);
    index.wasm.failAllocationsAfter(0);
    expect(() => index.search(query, 700)).toThrow("status -1");
    expect(index.usedBytes).toBe(before);
    expect(index.set(6000, query)).toBe(true);
    expect(index.release()).toBeGreaterThan(10);
    expect(index.usedBytes).toBe(0);
  }));

test.each([...ALGORITHMS])("%s: removals in any order free memory", (algorithm) =>
  seeded((random) => {
    const index = new TestVectors({ algorithm, dimensions: 4096, m: 4, efConstruction: 4 });
    const empty = index.usedBytes;
    index.fill(400, () => new Float32Array(4096).fill(random.unit()));
    const full = index.usedBytes;
    expect(index.wasm.vectorBytes(index.address) / full).toBeCloseTo(1, 1);
    const docs = random.shuffle([...index.documents.keys()]);
    for (const doc of docs.slice(50)) index.remove(doc);
    expect(index.usedBytes).toBeLessThan(full / 2);
    for (const doc of docs) index.remove(doc);
    expect(index.usedBytes).toBe(empty);
  }),
);

test.each([...ALGORITHMS])("%s: defragmentation moves all small blocks, and changes no result", (algorithm) =>
  seeded((random) => {
    const index = new TestVectors({ algorithm, dimensions: 2, m: 4, efConstruction: 8 });
    index.fill(1200, () => normalVector(random, 2));
    const query = normalVector(random, 2);
    const [offers, usedBytes] = [index.search(query, 10), index.usedBytes];
    index.wasm.beginFullDefrag();
    const quarantined = index.wasm.quarantinedBytes();
    for (let cursor = 0; cursor !== RELOCATED;)
      cursor = index.wasm.relocateVectors(index.address, cursor, 20);
    index.check();
    expect([index.search(query, 10), index.usedBytes]).toEqual([offers, usedBytes]);
    // The index's own record stays, and so may the large block of the links of level 0.
    const largeBytes = usedBytes - (usedBytes % 65_536);
    expect(quarantined - index.wasm.quarantinedBytes()).toBeGreaterThanOrEqual(usedBytes - largeBytes - 8);
  }),
);
