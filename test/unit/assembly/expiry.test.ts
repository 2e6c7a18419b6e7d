// Tests key expiry in the WebAssembly engine: expiry on access, active expiry, and how a replica treats
// expired keys.
import { expect, test } from "bun:test";
import {
  EXPIRED_ALIVE,
  EXPIRED_DELETED,
  EXPIRED_HIDDEN,
  STATE_HITS,
  STATE_KEEP_EXPIRED,
  STATE_MISSES,
} from "../../../assembly/abi.ts";
import { bytesOf, Keyspace } from "../../support/engine/keyspace.ts";
import { seeded } from "../../support/random.ts";

const NOW = 1_000_000;

function takeExpired(space: Keyspace): string[] {
  const taken: string[] = [];
  space.memory.takeEvents(({ database, key }) => taken.push(`${database}:${Buffer.from(key).toString()}`));
  return taken;
}

test("a key is valid through its last millisecond and is deleted on the next access", () => {
  const space = new Keyspace(1);
  space.put("k", "v", NOW);
  expect(space.value("k")).toBe("v");
  space.memory.nowMs = NOW + 1;
  expect(space.keys.databases.size()).toBe(1);
  expect(space.value("k")).toBeUndefined();
  expect(space.keys.databases.size()).toBe(0);
  expect(space.keys.expiry.expiring()).toBe(0);
  expect(takeExpired(space)).toEqual(["0:k"]);
  expect(takeExpired(space)).toEqual([]);
});

test("every expired key is reported with its database and name", () => {
  const space = new Keyspace(2);
  const expected: string[] = [];
  for (let i = 0; i < 5000; i++) {
    space.memory.database = i % 16;
    const key = `${"k".repeat(i % 40)}${i}`;
    space.put(key, "v", NOW - 1);
    expect(space.keys.has(bytesOf(key))).toBe(false);
    expected.push(`${i % 16}:${key}`);
  }
  expect(takeExpired(space)).toEqual(expected);
});

test("a replica hides an expired key from reads, shows the key to its master's commands, and deletes the key on a local write", () => {
  const space = new Keyspace(3);
  space.put("k", "1", NOW - 1);
  space.memory.setU32(STATE_KEEP_EXPIRED, EXPIRED_HIDDEN);
  expect(space.run("get", "k")).toBe("$-1\r\n");
  expect(space.run("exists", "k")).toBe(":0\r\n");
  expect(space.keys.databases.size()).toBe(1);
  space.memory.setU32(STATE_KEEP_EXPIRED, EXPIRED_ALIVE);
  expect(space.run("incr", "k")).toBe(":2\r\n");
  expect(space.keys.expireAtMs(bytesOf("k"))).toBe(NOW - 1);
  space.memory.setU32(STATE_KEEP_EXPIRED, EXPIRED_HIDDEN);
  expect(space.run("incr", "k")).toBe(":1\r\n");
  expect(space.keys.expireAtMs(bytesOf("k"))).toBe(0);
});

test("DEL removes and counts an expired key that a replica hides", () => {
  const space = new Keyspace(3);
  for (const key of ["a", "b"]) space.put(key, "1", NOW - 1);
  space.memory.setU32(STATE_KEEP_EXPIRED, EXPIRED_HIDDEN);
  expect(space.run("del", "a", "none")).toBe(":1\r\n");
  expect(space.keys.databases.size()).toBe(1);
  space.memory.setU32(STATE_KEEP_EXPIRED, EXPIRED_DELETED);
  expect(space.run("del", "b")).toBe(":0\r\n");
  expect(takeExpired(space)).toEqual(["0:b"]);
});

test("keyspace hits and misses are counted", () => {
  const space = new Keyspace(4);
  space.put("k", "v");
  space.must("get", "k");
  space.must("mget", "k", "none", "k");
  space.must("exists", "none");
  space.must("append", "k", "x");
  expect(space.memory.getF64(STATE_HITS)).toBe(3);
  expect(space.memory.getF64(STATE_MISSES)).toBe(2);
});

test("setting and removing an expiry leaves the value intact", async () => {
  await seeded((random) => {
    const space = new Keyspace(random.seed);
    const model = new Map<string, number>();
    for (let i = 0; i < 300; i++) {
      space.put(`k${i}`, `value ${i}`);
      model.set(`k${i}`, 0);
    }
    for (let i = 0; i < 20_000; i++) {
      const key = `k${random.below(300)}`;
      const atMs = random.chance(0.4) ? 0 : NOW + 1 + random.below(1e9);
      if (atMs === 0) expect(space.keys.persist(bytesOf(key))).toBe(model.get(key) !== 0);
      else space.keys.setExpire(bytesOf(key), atMs);
      model.set(key, atMs);
    }
    for (const [key, atMs] of model) {
      expect(space.keys.expireAtMs(bytesOf(key))).toBe(atMs);
      expect(space.value(key)).toBe(`value ${key.slice(1)}`);
    }
    expect(space.keys.expiry.expiring()).toBe([...model.values()].filter((atMs) => atMs !== 0).length);
  });
});

test("active expiry deletes all expired keys and no others, in small steps", async () => {
  await seeded((random) => {
    const space = new Keyspace(random.seed);
    const due = new Set<string>();
    const liveCounts = new Map<number, number>();
    for (let i = 0; i < 30_000; i++) {
      const database = random.chance(0.1) ? 3 : 0;
      space.memory.database = database;
      const key = random.chance(0.5) ? `{tag}${i}` : `k${i}`;
      const kind = random.below(3);
      space.put(key, "v", kind === 0 ? 0 : kind === 1 ? NOW - 1 - random.below(1000) : NOW + 50_000);
      if (kind === 1) due.add(`${database}:${key}`);
      else liveCounts.set(database, (liveCounts.get(database) ?? 0) + 1);
    }
    space.memory.database = 7;
    const reported = new Set<string>();
    let idle = 0;
    for (let calls = 0; idle < 2000 && calls < 100_000; calls++) {
      const { expired, examined } = space.keys.expiry.expireCycle(40);
      expect(expired).toBeLessThanOrEqual(examined);
      expect(examined).toBeLessThan(400);
      for (const record of takeExpired(space)) reported.add(record);
      idle = expired === 0 ? idle + 1 : 0;
    }
    expect(space.memory.database).toBe(7);
    expect(reported).toEqual(due);
    for (const database of [0, 3]) {
      expect(space.keys.databases.size(database)).toBe(liveCounts.get(database) ?? 0);
      space.memory.database = database;
      expect(space.names().length).toBe(liveCounts.get(database) ?? 0);
      expect(space.keys.expiry.averageTtlMs()).toBeGreaterThan(49_000);
      expect(space.keys.expiry.averageTtlMs()).toBeLessThan(51_000);
    }
  });
});

test("active expiry terminates when there is nothing to delete", () => {
  const space = new Keyspace(5);
  expect(space.keys.expiry.expireCycle(1e9)).toEqual({ expired: 0, examined: 0 });
  space.put("k", "v", NOW + 5);
  expect(space.keys.expiry.expireCycle(1e9).expired).toBe(0);
  space.memory.nowMs = NOW + 6;
  expect(space.keys.expiry.expireCycle(1e9).expired).toBe(1);
});

test("RANDOMKEY never returns an expired key", () => {
  const space = new Keyspace(6);
  for (let i = 0; i < 100; i++) space.put(`k${i}`, "v", i === 50 ? 0 : NOW - 1);
  for (let i = 0; i < 20; i++) expect(space.text(space.keys.databases.random())).toBe("k50");
  space.keys.delete(bytesOf("k50"));
  expect(space.keys.databases.random()).toBeUndefined();
  expect(space.keys.databases.size()).toBe(0);
});

test("expired keys stay below 10% of all keys if active expiry repeats until less than 5% of the examined keys are expired", async () => {
  await seeded((random) => {
    const space = new Keyspace(random.seed);
    const startMs = space.memory.nowMs;
    const keys = 60_000;
    const spanMs = 30_000;
    const expiryTimes = Float64Array.from({ length: keys }, () => startMs + random.unit() * spanMs);
    expiryTimes.forEach((atMs, i) => space.put(`${i % 3 === 0 ? "{tag}" : ""}${i}`, "x", atMs));
    expiryTimes.sort();
    let expiredCount = 0;
    // Run ten cycles per second, like the server cron, until 10% of the keys remain.
    for (let nowMs = startMs; expiredCount < keys * 0.9; nowMs += 100) {
      space.memory.nowMs = nowMs;
      for (let shouldContinue = true; shouldContinue;) {
        const { expired, examined } = space.keys.expiry.expireCycle(1024);
        // The budget bounds each step, however many keys have expired.
        expect(expired).toBeLessThan(130);
        shouldContinue = examined > 0 && expired >= examined * 0.05;
      }
      space.memory.takeEvents(() => undefined);
      while (expiredCount < keys && expiryTimes[expiredCount]! < nowMs) expiredCount++;
      const size = space.keys.databases.size();
      expect((size - (keys - expiredCount)) / size).toBeLessThan(0.1);
    }
  });
});
