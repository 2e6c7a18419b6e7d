// Tests the hash tables that store the keyspace against a Map model. Each hash slot has its own table.
import { expect, test } from "bun:test";
import { bytesOf, Keyspace } from "../../support/engine/keyspace.ts";
import { seeded, type Random } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";

/** Returns a random key. If `tag` is a hash tag, all keys are in one slot. */
function someKey(random: Random, tag: string, range: number): string {
  const n = random.below(range);
  return n % 50 === 0 ? `${tag}${"long".repeat(80)}${n}` : `${tag}${n}`;
}

function check(space: Keyspace, model: ReadonlyMap<string, string>): void {
  expect(space.keys.databases.size()).toBe(model.size);
  for (const [key, value] of model) {
    const got = space.value(key);
    if (got !== value) throw new Error(`${key}: got ${got}, expected ${value}`);
  }
  const names = space.names();
  expect(names.length).toBe(model.size);
  expect(new Set(names)).toEqual(new Set(model.keys()));
}

test.each([
  ["in many slots", "", 200],
  ["in one slot with a single block of buckets", "{tag}", 1500],
  ["in one slot with segmented buckets", "{tag}", repetitions(12_000, 30_000)],
])("the keyspace matches a Map model for keys %s", async (_, tag, range) => {
  await seeded((random) => {
    const space = new Keyspace(random.seed);
    const model = new Map<string, string>();
    // Alternate between mostly adding and mostly deleting, so that tables grow and shrink through all their
    // layouts.
    for (let phase = 0; phase < repetitions(3, 6); phase++) {
      const adds = phase % 2 === 0 ? 0.8 : 0.1;
      for (let i = 0; i < range * 1.5; i++) {
        const key = someKey(random, tag, range);
        if (random.chance(adds)) {
          const value = random.chance(0.3) ? String(random.below(1000)) : "v".repeat(random.below(100));
          space.put(key, value);
          model.set(key, value);
        } else {
          expect(space.keys.delete(bytesOf(key))).toBe(model.delete(key));
        }
      }
      check(space, model);
    }
    for (const key of model.keys()) space.keys.delete(bytesOf(key));
    check(space, new Map());
  });
});

test("deleting many keys of one slot frees all of their memory", () => {
  const count = repetitions(20_000, 200_000);
  const space = new Keyspace(7);
  const slot = space.memory.slotOf((space.request("get", "{tag}"), space.args.at(1)));
  space.put("{tag}first", "x");
  space.keys.slots.keysInSlot(slot, 1, () => undefined);
  space.keys.delete(bytesOf("{tag}first"));
  const before = space.memory.usedBytes;
  for (let i = 0; i < count; i++) space.put(`{tag}${i}`, "value");
  expect(space.keys.slots.countInSlot(slot)).toBe(count);
  let seen = 0;
  space.keys.slots.keysInSlot(slot, 50, () => seen++);
  expect(seen).toBe(50);
  for (let i = 0; i < count - 10; i++) space.keys.delete(bytesOf(`{tag}${i}`));
  expect(space.memory.usedBytes - before).toBeLessThan(4096);
  expect(space.keys.slots.flushSlot(slot)).toBe(10);
  expect(space.keys.databases.size()).toBe(0);
  while (space.keys.reclaim.release(64)) continue;
  expect(space.memory.usedBytes).toBe(before);
});

test("databases are independent, and flushing frees all memory", () => {
  const space = new Keyspace(8);
  space.put("a", "1");
  space.memory.database = 5;
  space.put("a", "1");
  space.memory.database = 0;
  space.keys.databases.flushAll();
  while (space.keys.reclaim.release(64)) continue;
  const before = space.memory.usedBytes;
  for (let i = 0; i < 20_000; i++) space.put(`k${i}`, "v".repeat(i % 90), i % 3 === 0 ? 2_000_000 : 0);
  space.memory.database = 5;
  space.put("only here", "5");
  expect(space.keys.databases.size(0)).toBe(20_000);
  expect(space.keys.databases.size()).toBe(1);
  expect(space.value("k1")).toBeUndefined();
  space.keys.databases.swap(0, 5);
  expect(space.value("k1")).toBe("v");
  expect(space.keys.expiry.expiring()).toBe(6667);
  expect(space.keys.databases.flush()).toBe(20_000);
  expect(space.keys.expiry.expiring()).toBe(0);
  expect(space.keys.databases.size(0)).toBe(1);
  space.keys.databases.flushAll();
  while (space.keys.reclaim.release(64)) continue;
  expect(space.memory.usedBytes).toBe(before);
});

test("RANDOMKEY samples uniformly", () => {
  const space = new Keyspace(9);
  // Put 50 keys in one slot and spread 50 keys over many slots.
  for (let i = 0; i < 50; i++) space.put(`{tag}${i}`, "x");
  for (let i = 0; i < 50; i++) space.put(`k${i}`, "x");
  const drawn = new Map<string, number>();
  for (let i = 0; i < 100_000; i++) {
    const key = space.text(space.keys.databases.random())!;
    drawn.set(key, (drawn.get(key) ?? 0) + 1);
  }
  expect(drawn.size).toBe(100);
  // Each key should be drawn 1000 times, with a standard deviation of about 32. Allow 7 standard deviations.
  for (const [key, count] of drawn) expect([key, Math.abs(count - 1000) < 225]).toEqual([key, true]);
});
