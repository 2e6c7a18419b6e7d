// Tests active defragmentation in the WebAssembly engine. A pass quarantines sparsely used memory pages, so
// that they get no new allocations, and moves their contents elsewhere.
import { expect, test } from "bun:test";
import {
  STATE_HASH_MAX_ENTRIES,
  STATE_HASH_MAX_VALUE,
  STATE_LIST_MAX_LISTPACK_SIZE,
  STATE_ZSET_MAX_ENTRIES,
  STATE_ZSET_MAX_VALUE,
} from "../../../assembly/abi.ts";
import type { EngineName } from "../../../src/engine/exports.ts";
import { bytesOf, Keyspace } from "../../support/engine/keyspace.ts";
import { seeded, type Random } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";

const READS: Readonly<Record<string, (key: string) => readonly [EngineName, ...string[]]>> = {
  string: (key) => ["get", key],
  list: (key) => ["lrange", key, "0", "-1"],
  hash: (key) => ["hgetall", key],
  zset: (key) => ["zrange", key, "0", "-1", "WITHSCORES"],
  stream: (key) => ["xrange", key, "-", "+"],
};
const KINDS = Object.keys(READS);

/** The addresses of the engine's limits for hashes and sorted sets in the listpack encoding. */
const LISTPACK_LIMITS = [
  STATE_HASH_MAX_ENTRIES,
  STATE_HASH_MAX_VALUE,
  STATE_ZSET_MAX_ENTRIES,
  STATE_ZSET_MAX_VALUE,
];

/** Adds `count` random elements to a collection of the given type, or overwrites a string. */
function grow(space: Keyspace, random: Random, kind: string, key: string, count: number): void {
  const text = (): string => "x".repeat(random.below(60)) + String(random.below(1000));
  const parts = Array.from({ length: count }, text);
  if (kind === "string") space.must("set", key, parts.join("").slice(0, random.below(300)));
  else if (kind === "list") space.must("rpush", key, ...parts);
  else if (kind === "hash") space.must("hset", key, ...parts.flatMap((part) => [part, text()]));
  else if (kind === "stream") for (const part of parts) space.must("xadd", key, "*", "field", part);
  else space.must("zadd", key, ...parts.flatMap((part) => [String(random.below(5)), part]));
}

/**
 * Returns the contents of each key as a raw reply. Defragmentation must not change the order of hash fields.
 */
function contents(space: Keyspace, keys: Iterable<string>): Map<string, string | number> {
  return new Map(
    Array.from(keys, (key) => [key, space.run(...READS[key.slice(key.indexOf(":") + 1)]!(key))]),
  );
}

test("defragmentation moves the allocations of every type and leaves the data unchanged", async () => {
  await seeded((random) => {
    const space = new Keyspace(random.seed);
    // Use low encoding thresholds so that all encodings occur.
    for (const limit of LISTPACK_LIMITS) space.memory.setU32(limit, random.below(40));
    space.memory.setU32(STATE_LIST_MAX_LISTPACK_SIZE, random.between(1, 200));
    const keys = new Set<string>();
    for (let i = 0; i < 6000; i++) {
      const kind = random.pick(KINDS);
      const key = `${random.chance(0.3) ? "{t}" : ""}${i}:${kind}`;
      keys.add(key);
      grow(space, random, kind, key, random.chance(0.02) ? 400 : random.between(1, 12));
    }
    for (const kind of ["hash", "zset", "list", "stream"]) {
      const key = `big:${kind}`;
      keys.add(key);
      for (let i = 0; i < 20; i++) grow(space, random, kind, key, 500);
    }
    // Delete most of the small keys, which leaves sparsely used pages.
    for (const key of keys) {
      if (key.startsWith("big") || random.chance(0.15)) continue;
      keys.delete(key);
      space.keys.delete(bytesOf(key));
    }
    while (space.keys.reclaim.release(1000)) continue;
    const before = contents(space, keys);
    const { wasm } = space.memory;
    const sparse = wasm.sparseBytes();
    const used = space.memory.usedBytes;
    expect(wasm.beginQuarantine()).toBeGreaterThan(10);
    wasm.beginDefrag();
    while (wasm.defrag(random.between(1, 300)) !== 0) continue;
    wasm.endQuarantine();
    expect(wasm.takeMovedCount()).toBeGreaterThan(1000);
    expect(wasm.sparseBytes()).toBeLessThan(sparse * 0.7); // some pages remain partly filled
    expect(contents(space, keys)).toEqual(before);
    expect(Math.abs(space.memory.usedBytes - used)).toBeLessThan(200_000); // allows for the engine's reply buffer and the list decompression cache
    // Every value can still be changed and deleted.
    for (const key of keys)
      if (random.chance(0.5)) grow(space, random, key.slice(key.indexOf(":") + 1), key, 3);
    for (const key of keys) expect(space.keys.delete(bytesOf(key))).toBe(true);
    while (space.keys.reclaim.release(1000)) continue;
    expect(space.keys.databases.size()).toBe(0);
  });
}, 60_000);

test("keys can be created, modified and deleted during a defragmentation pass", async () => {
  await seeded((random) => {
    const space = new Keyspace(random.seed);
    for (const limit of LISTPACK_LIMITS) space.memory.setU32(limit, 20);
    space.memory.setU32(STATE_LIST_MAX_LISTPACK_SIZE, 30);
    const values = new Map<string, string>();
    const kinds = ["list", "hash", "zset", "stream"];
    const { wasm } = space.memory;
    let isDefragRunning = false;
    for (let i = 0; i < repetitions(10_000, 30_000); i++) {
      const key = `{t}${random.below(900)}`;
      const shrinks = i % 10_000 > 5000;
      if (random.chance(shrinks ? 0.2 : 0.6)) {
        const value = "v".repeat(random.below(200));
        space.put(key, value);
        values.set(key, value);
      } else {
        expect(space.keys.delete(bytesOf(key))).toBe(values.delete(key));
      }
      const kind = random.pick(kinds);
      const big = `{t}${kind}:${kind}`;
      if (random.chance(0.3)) grow(space, random, kind, big, random.between(1, 60));
      if (random.chance(0.005)) space.keys.delete(bytesOf(big));
      if (!isDefragRunning && random.chance(0.01)) {
        isDefragRunning = wasm.beginQuarantine() > 0;
        wasm.beginDefrag();
      }
      if (isDefragRunning && random.chance(0.5)) {
        isDefragRunning = wasm.defrag(random.between(1, 200)) !== 0;
        if (!isDefragRunning) wasm.endQuarantine();
      }
      if (random.chance(0.3)) space.keys.reclaim.release(50);
    }
    for (const [key, value] of values) expect(space.value(key)).toBe(value);
    for (const kind of kinds) expect(typeof space.run(...READS[kind]!(`{t}${kind}:${kind}`))).toBe("string");
    space.keys.databases.flush();
    while (space.keys.reclaim.release(1000)) continue;
  });
}, 60_000);
