// Tests the active expiry of hash fields: bounded steps, and the schedule as keys and blocks move.
import { expect, test } from "bun:test";
import * as abi from "../../../../assembly/abi.ts";
import { RDB_VERSION_NEWEST } from "../../../../assembly/rdb/format.ts";
import { MemoryPressure } from "../../../support/engine/memory-pressure.ts";
import { seeded } from "../../../support/random.ts";
import { Engine } from "./engine.ts";

test.each([
  [1, 20_000],
  [3000, 2],
])("%d hashes of %d fields expire in bounded steps and leak nothing", (hashes, fields) => {
  const engine = new Engine();
  const usedBytes = [0, 1, 2].map(() => {
    for (let i = 0; i < hashes; i++) engine.fill(`h${i}`, "f", fields, 10);
    engine.memory.nowMs += 11;
    for (let hasMore = true; hasMore;) {
      engine.keys.expiry.resetExpiredFields();
      hasMore = engine.keys.expiry.expireFields(100);
      expect(engine.keys.expiry.expiredFields).toBeLessThanOrEqual(100);
      engine.memory.takeEvents(() => {});
    }
    expect([engine.keys.databases.size(0), engine.keys.expiry.hasExpiringFields]).toEqual([0, false]);
    return engine.memory.usedBytes;
  });
  expect(usedBytes[2]).toBe(usedBytes[1]!);
});

test("one small step finds the only due field in a large hash among many hashes", () => {
  const engine = new Engine();
  for (let i = 0; i < 1000; i++) engine.fill(`h${i}`, "f", i === 500 ? 20_000 : 1, 1000);
  engine.must("HPEXPIRE", "h500", 5, "FIELDS", 1, "f777");
  engine.memory.nowMs += 5;
  expect(engine.expireAll()).toEqual([]);
  engine.memory.nowMs += 1;
  expect(engine.keys.expiry.expireFields(10)).toBe(false);
  expect(engine.run("DBSIZE").records).toEqual([["HDEL", "h500", "f777"]]);
});

test("HRANDFIELD finds the live field without deleting all expired ones", () => {
  const engine = new Engine();
  engine.fill("h", "f", 10_000, 1);
  engine.must("HSET", "h", "live", 1);
  engine.memory.nowMs += 2;
  expect(engine.ask("HRANDFIELD", "h", -3)).toEqual(["live", "live", "live"]);
  expect(engine.ask("HLEN", "h")).toBeGreaterThan(5000);
});

test("SORT does not see an expired field", () => {
  const engine = new Engine();
  engine.must("RPUSH", "l", 1, 2);
  for (const i of [1, 2]) engine.fill(`h${i}`, "f", 1, i * 10);
  engine.memory.nowMs += 11;
  expect(engine.ask("SORT", "l", "GET", "h*->f0")).toEqual([null, "value"]);
});

test("the schedule follows MOVE, SWAPDB, overwrites, key expiry and flushes", () => {
  const engine = new Engine();
  const counts = (): number[] => [0, 1, 2].map((database) => engine.keys.expiry.expiringHashes(database));
  for (const key of "abcdef") engine.fill(`{t}${key}`, "f", 200, 10);
  engine.must("SET", "{t}a", 1);
  engine.must("PEXPIRE", "{t}b", 1);
  engine.must("MOVE", "{t}c", 1);
  engine.must("MOVE", "{t}d", 2);
  engine.keys.databases.swap(0, 1);
  expect(counts()).toEqual([1, 3, 1]);
  engine.keys.databases.flush(2);
  engine.check();
  engine.memory.nowMs += 11;
  expect(engine.expireAll()).toContainEqual(["DEL", "{t}b"]);
  expect([counts(), engine.keys.databases.total(), engine.keys.expiry.expiredFields]).toEqual([
    [0, 0, 0],
    1,
    600,
  ]);
});

test("eviction removes a hash from the schedule", () => {
  const engine = new Engine();
  for (let i = 0; i < 50; i++) engine.fill(`h${i}`, "f", 1 + i * 15, 10);
  engine.keys.reclaim.setEviction(abi.EVICT_LRU, false, 5);
  while (engine.keys.reclaim.evict(1, 16));
  expect([engine.keys.databases.size(0), engine.keys.expiry.hasExpiringFields]).toEqual([0, false]);
});

test("fields in a staging database expire only after their slot has left it", () => {
  const engine = new Engine();
  const slot = engine.keys.slotOf(Buffer.from("h"));
  engine.fill("h", "f", 1, 10);
  engine.memory.wasm.moveSlot(slot, 0, abi.IMPORTING_DATABASE);
  engine.fill("h", "replaced", 1, 1000);
  engine.memory.nowMs += 11;
  expect(engine.expireAll()).toEqual([]);
  engine.memory.wasm.moveSlot(slot, abi.IMPORTING_DATABASE, 0);
  expect(engine.expireAll()).toEqual([["HDEL", "h", "f0"]]);
  expect(engine.keys.expiry.hasExpiringFields).toBe(false);
});

test("fields expire after defragmentation has moved them, their hashes and their queues", () => {
  const engine = new Engine();
  for (let i = 0; i < 600; i++) {
    engine.fill("large", `keep${i}:`, 5, 100 + i);
    engine.fill("large", `drop${i}:`, 40, 1);
    for (let n = 0; n < 10; n++) engine.fill(`h${i}:${n}`, "f", 1, n === 0 ? 100 + i : 1);
  }
  engine.memory.nowMs += 2;
  engine.expireAll();
  engine.defragment();
  expect(engine.memory.takeMovedCount()).toBeGreaterThan(1000);
  engine.check();
  engine.memory.nowMs += 398;
  engine.expireAll();
  expect([engine.ask("HLEN", "large"), engine.keys.databases.size(0)]).toEqual([1500, 301]);
});

test("a hash does not change while it is being dumped, but its expired fields are hidden", () => {
  const engine = new Engine();
  engine.fill("h", "f", 600, 10);
  const before = engine.dump("h", RDB_VERSION_NEWEST);
  const during = engine.dump("h", RDB_VERSION_NEWEST, () => {
    engine.memory.nowMs += 11;
    expect([engine.ask("HGET", "h", "f1"), engine.ask("HRANDFIELD", "h"), engine.expireAll()]).toEqual([
      null,
      null,
      [],
    ]);
  });
  expect(during).toEqual(before);
  engine.memory.nowMs += 1;
  engine.expireAll();
  expect(engine.keys.databases.size(0)).toBe(0);
});

test("a hash does not change while a snapshot is partway through it", () => {
  const engine = new Engine();
  engine.fill("h", "f", 20_000, 10);
  const writer = engine.rdb.beginSlot(0, engine.keys.slotOf(Buffer.from("h")));
  writer.step();
  expect(writer.isInsideValue).toBe(true);
  engine.memory.nowMs += 11;
  expect(engine.ask("HGET", "h", "f1")).toBeNull();
  expect([engine.expireAll(), engine.ask("HLEN", "h")]).toEqual([[], 20_000]);
  while (!writer.isComplete) writer.step();
  writer.close();
  engine.memory.nowMs += 1;
  engine.expireAll();
  expect(engine.keys.databases.size(0)).toBe(0);
});

test("the deletion of a field is propagated although there is no memory for its event", async () => {
  await seeded((random) => {
    const engine = new Engine({ limitBytes: 16 * 2 ** 20 });
    const prefix = "f".repeat(20_000);
    const field = `${prefix}0`;
    engine.fill("h", prefix, 1, 1);
    engine.fill("other", "f", 1, 2);
    engine.memory.nowMs += 3;
    new MemoryPressure(engine.memory, random).fill();
    expect(engine.expireAll()).toEqual([
      ["HDEL", "h", field],
      ["HDEL", "other", "f0"],
    ]);
  });
});

test("memory usage includes the expiry times", () => {
  const engine = new Engine();
  engine.fill("timed", "f", 1000, 10);
  engine.must("HSET", "plain", ...(engine.ask("HGETALL", "timed") as string[]));
  const usage = (key: string): number => Number(engine.ask("MEMORY", "USAGE", key, "SAMPLES", 0));
  expect((usage("timed") - usage("plain")) / 1000).toBeWithin(15, 19);
});
