// Tests indexes under `maxmemory` and at the memory ceiling. The documents' entries are larger than their values.
import { expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { searchNode } from "../../../support/search/bare-node.ts";

const scope = fileScope();

const CREATE_WORDS = "FT.CREATE i SCHEMA words TAG";
const ADD_WORDS =
  "local t = {} for w = 1, 40 do t[w] = n .. '.' .. w end redis.call('HSET', 'd:' .. n, 'words', table.concat(t, ','))";

/** The index stores each 8-bit element in 32 bits. */
const DIMENSIONS = 8192;
const CREATE_VECTORS = `FT.CREATE i SCHEMA v VECTOR FLAT 6 TYPE UINT8 DIM ${DIMENSIONS} DISTANCE_METRIC L2`;
const addVectors = (prefix: string): string =>
  `redis.call('HSET', '${prefix}' .. n, 'v', string.rep('a', ${DIMENSIONS}))`;
const CEILING = { "memory-ceiling": "32mb", save: "" };

test("eviction counts the memory that a key's entries free", () => {
  const { node, must, count, repeat } = searchNode(scope, { "maxmemory-policy": "allkeys-random" });
  must(CREATE_WORDS);
  repeat(500, ADD_WORDS);
  const indexBytes = node.layers.search.maintenance.usedBytes;
  must(`CONFIG SET maxmemory-eviction-tenacity 100 maxmemory ${node.memory.usedBytes - (indexBytes >> 3)}`);
  const remaining = must("DBSIZE");
  expect(remaining).toBeWithin(350, 490);
  expect(count()).toBe(remaining);
});

test.each(["FLAT", "HNSW"])("under a small maxmemory, %s vectors are evicted in proportion", (algorithm) => {
  const { node, must, repeat } = searchNode(scope, { "maxmemory-policy": "allkeys-random" });
  must(`FT.CREATE i SCHEMA v VECTOR ${algorithm} 6 TYPE UINT8 DIM 4096 DISTANCE_METRIC L2`);
  const emptyBytes = node.memory.usedBytes;
  repeat(100, "redis.call('HSET', 'd:' .. n, 'v', string.rep(string.char(n), 4096))");
  const bytesPerKey = (node.memory.usedBytes - emptyBytes) / 100;
  for (const keys of [80, 60, 40]) {
    const limitBytes = Math.round(emptyBytes + keys * bytesPerKey);
    must(`CONFIG SET maxmemory-eviction-tenacity 100 maxmemory ${limitBytes}`);
    expect(must("DBSIZE")).toBeWithin(keys - 25, keys + 10);
  }
});

test("a dropped index is freed before any key is evicted", () => {
  const { node, must, repeat, settle } = searchNode(scope, { "maxmemory-policy": "allkeys-random" });
  repeat(200, ADD_WORDS);
  const dataBytes = node.memory.usedBytes;
  must(CREATE_WORDS);
  settle();
  const limitBytes = (dataBytes + node.memory.usedBytes) >> 1;
  must(`FT.DROPINDEX i; CONFIG SET maxmemory-eviction-tenacity 100 maxmemory ${limitBytes}`);
  expect(must("DBSIZE")).toBe(200);
  expect(node.memory.usedBytes).toBeLessThanOrEqual(limitBytes);
});

test("an index that does not fit gives an error, and completes when keys are deleted", () => {
  const { ask, must, count, repeat, settle } = searchNode(scope, CEILING);
  repeat(800, addVectors("d:"));
  must(CREATE_VECTORS);
  settle();
  expect(ask("MULTI; FT.SEARCH i *; EXEC")).toEqual([expect.stringMatching(/^-OOM Index i is incomplete/)]);
  expect(must("INFO search")).toContain("search_number_of_indexes_out_of_memory:1");
  expect(must("DEBUG RELOAD; DBSIZE")).toBe(800);
  repeat(700, "redis.call('DEL', 'd:' .. n)");
  expect(must("MULTI; FT.SEARCH i * LIMIT 0 0; EXEC")).toEqual([[100]]);
  expect(count()).toBe(100);
});

test("an index gives way to data that is loaded", () => {
  const { must, count, repeat } = searchNode(scope, CEILING);
  repeat(1600, addVectors("loaded:"));
  must("SAVE; FLUSHALL");
  must(CREATE_VECTORS);
  repeat(400, addVectors("d:"));
  expect(count()).toBe(400);
  expect(must("DEBUG RELOAD NOSAVE NOFLUSH MERGE; DBSIZE")).toBe(2000);
});
