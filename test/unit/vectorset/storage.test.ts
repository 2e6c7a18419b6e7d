// The stored form of a vector set: its distance kernels, the graph after a load, failed allocations and the limits.
import "../../support/debug-engine.ts";
import { describe, expect, test } from "bun:test";
import type { Checks } from "../../../src/engine/checked.ts";
import { BloomEngine } from "../../support/bloom/engine.ts";
import { type Random, seeded } from "../../support/random.ts";
import { integerField, moduleForm, textField } from "../../support/rdb/module-forms.ts";
import { payload, string } from "../../support/rdb/rdbforms.ts";
import type { Argument } from "../../support/resp.ts";

const QUANTIZATIONS = ["Q8", "NOQUANT", "BIN"];

const blobOf = (floats: readonly number[]) => Buffer.from(Float32Array.from(floats).buffer);
const drawFloats = (random: Random, length: number) => Array.from({ length }, () => random.unit() - 0.5);
const namesOf = (engine: BloomEngine, key: string) => engine.reply("VRANGE", key, "-", "+") as string[];

function dumpOf(engine: BloomEngine, key: string): Buffer {
  const { value } = engine.must("DUMP", key).reply;
  if (value.kind !== "bulk") throw new Error("the key is missing");
  return value.bytes;
}

/** Returns the neighbours of each element on each level, the lowest level first. */
function graphOf(engine: BloomEngine, key: string): Map<string, string[][]> {
  const levelsOf = (name: string) => (engine.reply("VLINKS", key, name) as string[][]).toReversed();
  return new Map(namesOf(engine, key).map((name) => [name, levelsOf(name).map((links) => links.toSorted())]));
}

function expectConnected(graph: ReadonlyMap<string, string[][]>): void {
  const reached = new Set([graph.keys().next().value!]);
  for (const name of reached) for (const other of graph.get(name)![0]!) reached.add(other);
  expect(reached.size).toBe(graph.size);
  const oneWay = [...graph].filter(([name, levels]) =>
    levels.some((links, level) => links.some((other) => !graph.get(other)![level]!.includes(name))),
  );
  expect(oneWay).toEqual([]);
}

describe.each(QUANTIZATIONS)("%s", (quantization) => {
  test("a score is that of the stored vectors, for any number of dimensions", () =>
    seeded((random) => {
      const engine = new BloomEngine();
      for (const dimensions of [1, 2, 7, 8, 15, 16, 17, 33, 63, 64, 65, 130]) {
        engine.must("DEL", "k");
        for (let i = 0; i < 6; i++)
          engine.must("VADD", "k", "FP32", blobOf(drawFloats(random, dimensions)), `e${i}`, quantization);
        const unitOf = (name: string) => {
          const norm = Number((engine.reply("VEMB", "k", name, "RAW") as string[])[2]);
          const divisor = quantization === "BIN" ? Math.sqrt(dimensions) : norm;
          return (engine.reply("VEMB", "k", name) as string[]).map(
            (component) => Number(component) / divisor,
          );
        };
        const found = engine.reply("VSIM", "k", "ELE", "e0", "WITHSCORES") as string[];
        const linked = (engine.reply("VLINKS", "k", "e0", "WITHSCORES") as string[][]).flat();
        expect(found.length).toBe(12);
        // A query by element is normalized and quantized again, which changes an 8-bit vector's range.
        for (const [pairs, digits] of [
          [found, quantization === "Q8" ? 2 : 5],
          [linked, 5],
        ] as const) {
          for (let at = 0; at < pairs.length; at += 2) {
            const [a, b] = [unitOf("e0"), unitOf(pairs[at]!)];
            const product = a.reduce((sum, component, i) => sum + component * b[i]!, 0);
            expect(Number(pairs[at + 1])).toBeCloseTo(Math.max(0, Math.min(1, (1 + product) / 2)), digits);
          }
        }
      }
    }));

  test("a load restores the graph, also with many equal vectors", () =>
    seeded((random) => {
      const engine = new BloomEngine();
      const frequent = Array.from({ length: 5 }, () => drawFloats(random, 12));
      for (let round = 0; round < 3; round++) {
        for (let i = 0; i < 300; i++) {
          const name = `e${random.below(400)}`;
          const floats = random.chance(0.3) ? random.pick(frequent) : drawFloats(random, 12);
          if (random.chance(0.2)) engine.must("VREM", "k", name);
          else engine.must("VADD", "k", "FP32", blobOf(floats), name, quantization, "M", 4, "EF", 20);
        }
        const graph = graphOf(engine, "k");
        expectConnected(graph);
        engine.must("RESTORE", "k", 0, dumpOf(engine, "k"), "REPLACE");
        const loaded = graphOf(engine, "k");
        expectConnected(loaded);
        // The equal vectors may be chained in another order, which changes no number of links.
        const degrees = (of: typeof graph) =>
          [...of.values()].map((levels) => levels.map(({ length }) => length).join());
        expect(degrees(loaded).toSorted()).toEqual(degrees(graph).toSorted());
        expect([...loaded.values()].map((levels) => levels.slice(1))).toEqual(
          [...graph.values()].map((levels) => levels.slice(1)),
        );
      }
      engine.emptyBytes();
    }));
});

/** Returns the payload of a NOQUANT set whose elements lie on a circle, and have only level 0. */
function circlePayload(size: number, m: number, linksOf: (id: number) => number[]) {
  const fields = [2, size, m << 8, 0].map(integerField);
  for (let id = size; id > 0; id--) {
    const links = linksOf(id);
    const parameters = [id, 0, links.length, 3 * m, ...links, 0x3f80_0000];
    fields.push(textField(`e${id}`), [5, ...string([...blobOf([Math.cos(id), Math.sin(id)])])]);
    fields.push(...[parameters.length, ...parameters].map(integerField));
  }
  return payload(moduleForm("vectorset", 0, fields));
}

test.each<[string, number, (id: number) => number[]]>([
  ["no links", 16, () => []],
  ["separate pairs", 16, (id) => [id % 2 === 0 ? id - 1 : id + 1]],
  [
    "more links than slotmesh keeps",
    200,
    (id) => Array.from({ length: 299 }, (_, i) => ((id + i) % 300) + 1),
  ],
])("a saved graph with %s loads as a connected one", (_, m, linksOf) => {
  const engine = new BloomEngine();
  engine.must("RESTORE", "k", 0, circlePayload(300, m, linksOf));
  const graph = graphOf(engine, "k");
  expect(graph.size).toBe(300);
  expectConnected(graph);
  expect(engine.reply("VADD", "k", "VALUES", 2, 1, 1, "new", "NOQUANT", "M", m)).toBe(1);
  engine.emptyBytes();
});

test("a command whose allocation fails changes nothing and leaks nothing", () => {
  const engine = new BloomEngine();
  const wasm = engine.memory.wasm as unknown as { failAllocationsAfter(count: number): void };
  const contents = () =>
    namesOf(engine, "k").map((name) => ["VEMB", "VGETATTR"].map((read) => engine.reply(read, "k", name)));
  const add = (name: string, x: number): Argument[] => [
    "VADD",
    "k",
    "REDUCE",
    2,
    "VALUES",
    3,
    x,
    1,
    2,
    name,
    "SETATTR",
    `{"x":${x}}`,
  ];
  const requests = [
    ...Array.from({ length: 70 }, (_, i) => add(`e${i}`, i)),
    add("e3", -1),
    ["VSETATTR", "k", "e4", "{}"],
    ["VSIM", "k", "ELE", "e1", "COUNT", 70, "FILTER", ".x > 1"],
    ["RESTORE", "k", 0, circlePayload(20, 16, (id) => [(id % 20) + 1, ((id + 18) % 20) + 1]), "REPLACE"],
  ];
  const [first, second] = [1, 2].map(() => {
    let failures = 0;
    for (const request of requests) {
      const before = contents();
      for (let allowed = 0; ; allowed++, failures++) {
        wasm.failAllocationsAfter(allowed);
        const reply = engine.reply(...request);
        wasm.failAllocationsAfter(-1);
        if (!String(reply).startsWith("-")) break;
        expect(reply).toStartWith("-OOM");
        if (allowed % 4 === 0) expect(contents()).toEqual(before);
      }
    }
    expect(failures).toBeGreaterThan(requests.length);
    return engine.emptyBytes();
  });
  expect(second).toBe(first!);
});

test("a short request that asks for too much memory or time is refused", () => {
  const engine = new BloomEngine();
  const reduce = (inputs: number, outputs: number) =>
    engine.reply("VADD", "k", "REDUCE", outputs, "FP32", Buffer.alloc(4 * inputs), "a");
  expect(reduce(4097, 4096)).toStartWith("-ERR slotmesh does not support a projection");
  expect(reduce(4096, 4096)).toBe("-ERR the projection does not fit in this node's memory");
  expect(reduce(65_536, 2)).toBe(1);
  expect(engine.reply("VRANDMEMBER", "k", -(2 ** 24) - 1)).toBe(
    "-ERR COUNT value must be at least -16777216",
  );
  expect(engine.reply("VRANDMEMBER", "k", "-9223372036854775808")).toStartWith("-ERR COUNT value must");

  engine.must("VSETATTR", "k", "a", JSON.stringify({ text: "x".repeat(400_000) }));
  const filter = Array.from({ length: 15_000 }, () => '"y" in .text').join(" or ");
  expect(engine.reply("VSIM", "k", "ELE", "a", "FILTER", filter)).toStartWith(
    "-ERR the FILTER expression takes too long",
  );
  expect(engine.reply("VSIM", "k", "ELE", "a", "FILTER", '"x" in .text')).toEqual(["a"]);
});

test("removals free the memory of their elements", () => {
  const engine = new BloomEngine();
  const add = (i: number) => engine.must("VADD", "k", "VALUES", 2, i % 5, 1, `e${i}`, "SETATTR", i);
  for (let i = 4990; i < 5000; i++) add(i);
  const { usedBytes } = engine.memory;
  for (let i = 0; i < 4990; i++) add(i);
  for (let i = 0; i < 4990; i++) engine.must("VREM", "k", `e${i}`);
  expect(engine.memory.usedBytes - usedBytes).toBeLessThan(5000);
  for (let i = 0; i < 3; i++) add(i);
  for (const name of namesOf(engine, "k")) expect(`e${engine.reply("VGETATTR", "k", name)}`).toBe(name);
  engine.emptyBytes();
});

test.each(["Q8", "NOQUANT"])("a zero vector does not thin out the graph of a %s set", (quantization) =>
  seeded((random) => {
    const engine = new BloomEngine();
    const vectors = Array.from({ length: 200 }, () => drawFloats(random, 64));
    const linkCount = (key: string, first: number[]) => {
      for (const [i, floats] of [first, ...vectors].entries())
        engine.must("VADD", key, "FP32", blobOf(floats), `e${i}`, quantization);
      return [...graphOf(engine, key).values()].flatMap((levels) => levels[0]!).length;
    };
    const expected = linkCount("plain", drawFloats(random, 64));
    expect(linkCount("zero", Array(64).fill(0))).toBeGreaterThan(0.95 * expected);
    expectConnected(graphOf(engine, "zero"));
  }),
);

test("a loaded set needs no more memory than the saved one", () => {
  const engine = new BloomEngine();
  const add = (i: number) =>
    engine.must("VADD", "k", "FP32", blobOf(Array(512).fill(i % 2)), `e${1000 + i}`, "NOQUANT");
  // After removals, the columns grow in other steps than during a load.
  for (let i = 0; i < 200; i++) add(i);
  for (let i = 199; i >= 60; i--) engine.must("VREM", "k", `e${1000 + i}`);
  for (let i = 60; i < 200; i++) {
    add(i);
    engine.must("RESTORE", "c", 0, dumpOf(engine, "k"), "REPLACE");
    expect(engine.reply("MEMORY", "USAGE", "c")).toBeLessThanOrEqual(
      engine.reply("MEMORY", "USAGE", "k") as number,
    );
  }
});

test("writes between the steps of a defragmentation give the same set", () =>
  seeded((random) => {
    const [moved, still] = [new BloomEngine(), new BloomEngine()];
    const checks = moved.memory.wasm as typeof moved.memory.wasm & Checks;
    const write = (removalChance: number) => {
      const name = `e${random.below(500)}`;
      const vector = ["FP32", blobOf(drawFloats(random, 8))];
      const request = random.chance(removalChance)
        ? ["VREM", "k", name]
        : ["VADD", "k", ...vector, name, "M", 4, "EF", 10, "SETATTR", "x".repeat(random.below(99))];
      for (const engine of [moved, still]) engine.must(...request);
    };
    for (const removalChance of [0.1, 0.9, 0.5]) {
      for (let i = 0; i < 500; i++) write(0.1);
      checks.moveLargeBlocks();
      checks.beginFullDefrag();
      while (moved.memory.defrag(5)) write(removalChance);
      checks.checkAll();
      expect(dumpOf(moved, "k")).toEqual(dumpOf(still, "k"));
    }
    expect(moved.emptyBytes()).toBe(still.emptyBytes());
  }));
