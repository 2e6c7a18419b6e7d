// Tests lazy freeing: flushed keys disappear at once, and later calls of `release` free their memory in small
// steps.
import { expect, test } from "bun:test";
import { bytesOf, Keyspace } from "../../support/engine/keyspace.ts";
import { seeded } from "../../support/random.ts";

const MIB = 1 << 20;

function drain(space: Keyspace, budget: number): number {
  let steps = 1;
  while (space.keys.reclaim.release(budget)) steps++;
  return steps;
}

test("a flushed database is empty immediately, and its memory is freed in small steps", () => {
  const space = new Keyspace(1);
  space.keys.databases.flushAll();
  drain(space, 1000);
  const before = space.memory.usedBytes;
  for (let i = 0; i < 20_000; i++) space.put(i % 2 === 0 ? `k${i}` : `{tag}${i}`, "v".repeat(i % 99), i % 3);
  const full = space.memory.usedBytes;
  expect(space.keys.databases.flush()).toBe(20_000);
  expect(space.names()).toEqual([]);
  expect(space.memory.usedBytes).toBe(full);
  expect(space.keys.reclaim.lazyFreePendingObjects).toBe(20_000);
  // No call of `release` frees much more than its budget allows.
  let previous = full;
  do {
    const now = space.memory.usedBytes;
    expect(previous - now).toBeLessThan(64 * 1024);
    previous = now;
  } while (space.keys.reclaim.release(64));
  expect(space.memory.usedBytes).toBe(before);
  expect(space.keys.reclaim.lazyFreePendingObjects).toBe(0);
  expect(space.keys.reclaim.lazyFreedObjects).toBe(20_000);
  space.keys.reclaim.resetLazyFreed();
  expect(space.keys.reclaim.lazyFreedObjects).toBe(0);
});

test("new keys can be written while flushed slots and databases are being freed", async () => {
  await seeded((random) => {
    const space = new Keyspace(random.seed);
    const model = new Map<string, string>();
    space.put("x", "");
    space.keys.databases.flush();
    drain(space, 1000);
    const before = space.memory.usedBytes;
    for (let i = 0; i < 60_000; i++) {
      const key = random.chance(0.5) ? `{tag}${random.below(9000)}` : `{x}${random.below(5000)}`;
      const act = random.below(1000);
      if (act < 900) {
        space.put(key, String(i));
        model.set(key, String(i));
      } else if (act < 990) {
        expect(space.keys.delete(bytesOf(key))).toBe(model.delete(key));
      } else if (act === 990) {
        expect(space.keys.databases.flush()).toBe(model.size);
        model.clear();
      } else if (act === 991) {
        space.request("get", "{tag}");
        const slot = space.keys.slotOf(space.args.at(1));
        const gone = [...model.keys()].filter((name) => name.startsWith("{tag}"));
        for (const name of gone) model.delete(name);
        expect(space.keys.slots.flushSlot(slot)).toBe(gone.length);
      }
      if (random.chance(0.5)) space.keys.reclaim.release(random.below(100));
    }
    for (const [key, value] of model) expect(space.value(key)).toBe(value);
    expect(space.names().length).toBe(model.size);
    space.keys.databases.flush();
    drain(space, 100);
    expect(space.memory.usedBytes - before).toBeLessThan(70_000); // the buffers for key names and events stay allocated
  });
});

test("memory that is queued for lazy freeing is available to new writes", () => {
  const space = new Keyspace(2, 16 * MIB);
  const fill = (name: string): number => {
    for (let i = 0; ; i++) {
      if (space.run("set", `{${name}}${i}`, "v".repeat(1000)) !== "+OK\r\n") return i;
    }
  };
  const first = fill("a");
  expect(first).toBeGreaterThan(8000);
  space.keys.databases.flush();
  expect(fill("b")).toBeGreaterThan(first - 100);
  // Also test MSET, which checks for memory before it writes, and a large value, which needs contiguous
  // pages.
  space.keys.databases.flush();
  const pairs = Array.from({ length: 2000 }, (_, i) => [`m${i}`, "v".repeat(1000)]).flat();
  expect(space.run("mset", ...pairs)).toBe("+OK\r\n");
  space.keys.databases.flush();
  expect(space.run("set", "large", "v".repeat(2 * MIB))).toBe("+OK\r\n");
});

// These tests never call `release`, like a node that replays an AOF or runs a script.
test.each([
  [1, 500],
  [5000, 100],
])("repeated flushes of %d keys do not accumulate memory", (keyCount, rounds) => {
  const space = new Keyspace(3);
  const before = space.memory.usedBytes;
  for (let round = 0; round < rounds; round++) {
    for (let i = 0; i < keyCount; i++) space.put(`k${i}`, "v");
    expect(space.keys.databases.flush()).toBe(keyCount);
  }
  expect(space.memory.usedBytes - before).toBeLessThan(2 * MIB);
});

test("repeated deletions of a large value do not accumulate memory", () => {
  const space = new Keyspace(4);
  const before = space.memory.usedBytes;
  const members = Array.from({ length: 1000 }, (_, i) => `member${i}`);
  for (let round = 0; round < 500; round++) {
    expect(space.run("sadd", "set", ...members)).toBe(":1000\r\n");
    space.keys.delete(bytesOf("set"));
  }
  expect(space.memory.usedBytes - before).toBeLessThan(2 * MIB);
});

test("a large allocation frees only a part of a long queue", () => {
  const space = new Keyspace(5);
  for (let i = 0; i < 200_000; i++) space.put(`k${i}`, "v");
  space.keys.databases.flush();
  space.put("large", "v".repeat(16 * MIB));
  expect(space.keys.reclaim.lazyFreePendingObjects).toBeWithin(100_000, 200_000);
});
