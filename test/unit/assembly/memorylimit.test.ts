// Tests the WebAssembly engine at its memory limit: a command that does not fit must fail without changing
// anything.
import { expect, test } from "bun:test";
import { PAGE_BYTES } from "../../../assembly/abi.ts";
import { REFUSED_OUT_OF_MEMORY } from "../../../assembly/status.ts";
import { OUT_OF_MEMORY } from "../../../src/resp/errors.ts";
import { bytesOf, Keyspace } from "../../support/engine/keyspace.ts";
import { seeded, type Random } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";

const LIMIT = 8 * 2 ** 20;

test("at the memory limit, a command fails before it changes anything and never traps", async () => {
  await seeded((random) => {
    const space = new Keyspace(random.seed, LIMIT);
    const model = new Map<string, string>();
    let refused = 0;
    for (let i = 0; i < repetitions(20_000, 60_000); i++) refused += step(space, random, model) ? 0 : 1;
    expect(refused).toBeGreaterThan(100);
    expect(space.keys.databases.size()).toBe(model.size);
    for (const [key, value] of model)
      if (space.value(key) !== value) throw new Error(`${key} has a wrong value`);
    expect(space.memory.bytes.length).toBeLessThanOrEqual(LIMIT);
  });
});

/**
 * Applies a random command to the engine and the model. Returns false, without changing the model, if the
 * engine is out of memory.
 */
function step(space: Keyspace, random: Random, model: Map<string, string>): boolean {
  const key = random.chance(0.5) ? `{tag}${random.below(3000)}` : `k${random.below(3000)}`;
  const value = "v".repeat(random.chance(0.02) ? random.below(300_000) : random.below(1500));
  const old = model.get(key);
  switch (random.below(8)) {
    case 0:
      return tryApply(
        () => space.run("append", key, value),
        () => model.set(key, (old ?? "") + value),
      );
    case 1:
      return tryApply(
        () => space.run("mset", key, value, `${key}x`, value),
        () => {
          model.set(key, value).set(`${key}x`, value);
        },
      );
    case 2:
      return tryApply(
        () => space.run("set", key, value),
        () => model.set(key, value),
      );
    case 3:
      return tryApply(
        () => space.run("setrange", key, "10", "x"),
        () => {
          model.set(key, `${(old ?? "").slice(0, 10).padEnd(10, "\0")}x${(old ?? "").slice(11)}`);
        },
      );
    case 4:
      return tryApply(
        () => space.run("del", key),
        () => model.delete(key),
      );
    default:
      return tryApply(
        () => space.run("set", key, value),
        () => model.set(key, value),
      );
  }
}

function tryApply(run: () => string | number, updateModel: () => unknown): boolean {
  let result: string | number;
  try {
    result = run();
  } catch (error) {
    // The request's arguments did not fit in memory.
    if (error !== OUT_OF_MEMORY) throw error;
    result = REFUSED_OUT_OF_MEMORY;
  }
  if (typeof result === "string") updateModel();
  else expect(result).toBe(REFUSED_OUT_OF_MEMORY);
  return typeof result === "string";
}

test("command handlers get an out-of-memory error, and deleting keys still works and frees memory", () => {
  const space = new Keyspace(1, LIMIT);
  let count = 0;
  expect(() => {
    for (; ; count++) space.put(`k${count}`, "v".repeat(200));
  }).toThrow(OUT_OF_MEMORY);
  expect(count).toBeGreaterThan(5000);
  expect(space.keys.databases.size()).toBe(count);
  for (let i = 0; i < count; i++) expect(space.keys.delete(bytesOf(`k${i}`))).toBe(true);
  space.put("k", "v".repeat(200));
  expect(space.value("k")).toBe("v".repeat(200));
});

test("large writes of every type succeed after full memory has been freed", () => {
  const space = new Keyspace(2, LIMIT);
  const large = "v".repeat(200_000);
  let count = 0;
  expect(() => {
    for (; ; count++) space.put(`k${count}`, "v".repeat(100_000));
  }).toThrow(OUT_OF_MEMORY);
  for (let i = 0; i < count; i++) space.keys.delete(bytesOf(`k${i}`));
  const replies = [
    space.run("rpush", "list", large),
    space.run("hset", "hash", "field", large),
    space.run("sadd", "set", large),
    space.run("zadd", "zset", "1", large),
    space.run("mset", "a", large, "b", large),
  ];
  expect(replies).toEqual([":1\r\n", ":1\r\n", ":1\r\n", ":1\r\n", "+OK\r\n"]);
});

function takeAllPages({ memory }: Keyspace): number[] {
  const pages: number[] = [];
  while (memory.ceiling.availableBytes > 0) pages.push(memory.alloc(PAGE_BYTES));
  return pages;
}

test("a write with large and small elements fits in short runs of free pages, or changes nothing", async () => {
  await seeded((random) => {
    const space = new Keyspace(random.seed, 4 * LIMIT);
    const { memory } = space;
    space.put("k", "v");
    const pages = takeAllPages(space);
    const distance = random.between(40, 60);
    for (const [i, page] of pages.entries()) if (i % distance !== 0) memory.free(page);
    let count = 0;
    for (; ; count++) {
      const sizes = [70_000, 40_000, ...Array.from({ length: 8 }, () => 2 ** (12 * random.unit()))];
      const pairs = sizes.flatMap((size, i) => [`f${i}`, "v".repeat(size)]);
      const reply = space.run("hset", `hash${count}`, ...pairs);
      if (reply === REFUSED_OUT_OF_MEMORY) break;
      expect(reply).toBe(`:${sizes.length}\r\n`);
    }
    expect(count).toBeGreaterThan(10);
    expect(space.keys.databases.size()).toBe(count + 1);
  });
});

test.each([
  ["zadd", "zcard", (element: string) => ["1", element]],
  ["hset", "hlen", (element: string) => [element, "v"]],
  ["rpush", "llen", (element: string) => [element]],
  ["sadd", "scard", (element: string) => [element]],
] as const)("%s counts the memory of a long key before it changes anything", (write, count, argsOf) => {
  const space = new Keyspace(1, 5 * LIMIT);
  const { memory } = space;
  const keyPages = 120;
  const key = "k".repeat(keyPages * PAGE_BYTES - 1500);
  const args = ["a", "b", "c"].flatMap((letter) => argsOf(letter.repeat(70_000)));
  space.put("k", "v");
  for (let freePages = keyPages; freePages < keyPages + 12; freePages++) {
    space.request(write, key, ...args);
    const run = memory.alloc(freePages * PAGE_BYTES);
    const pages = takeAllPages(space);
    memory.free(run);
    const reply = space.run(write, key, ...args);
    for (const page of pages) memory.free(page);
    expect(space.run(count, key)).toBe(reply === REFUSED_OUT_OF_MEMORY ? ":0\r\n" : ":3\r\n");
    space.keys.delete(space.args.at(1));
  }
});

test("single free pages count toward a write whose large element needs a run", () => {
  const space = new Keyspace(1, 4 * LIMIT);
  const { memory } = space;
  space.put("k", "v");
  const pages: number[] = [];
  while (memory.ceiling.availableBytes > 0) pages.push(memory.alloc(PAGE_BYTES));
  for (const [i, page] of pages.entries()) if (i < 30 || i % 2 === 1) memory.free(page);
  expect(memory.ceiling.hasContiguous(32 * PAGE_BYTES)).toBe(false);
  const small = Array.from({ length: 12 }, (_, i) => [`f${i}`, "v".repeat(2 ** i)]);
  expect(space.run("hset", "hash", ...small.flat(), "large", "v".repeat(70_000))).toBe(":13\r\n");
});
