// Tests the statistics behind DEBUG HTSTATS, DEBUG LISTPACK, DEBUG QUICKLIST and MEMORY MALLOC-STATS against
// known data.
import { expect, test } from "bun:test";
import * as abi from "../../../assembly/abi.ts";
import { heapShape } from "../../../src/engine/shapes.ts";
import { bytesOf, Keyspace } from "../../support/engine/keyspace.ts";

test("hash table statistics report elements, buckets and chain lengths", () => {
  const space = new Keyspace(1);
  for (let i = 0; i < 5000; i++) space.put(`{t}${i}`, "v");
  space.put("other", "v");
  const { tables, elements, buckets, longest, byLines } = space.keys.inspection.tableShape(0);
  expect([tables, elements]).toEqual([2, 5001]);
  expect(byLines.reduce((sum, count) => sum + count, 0)).toBe(buckets);
  expect(elements / buckets).toBeGreaterThan(7);
  expect(elements / buckets).toBeLessThan(10);
  expect(longest).toBeGreaterThanOrEqual(10);
  expect(space.keys.inspection.tableShape(3)).toEqual({
    tables: 0,
    elements: 0,
    buckets: 0,
    longest: 0,
    byLines: [0, 0, 0, 0],
  });
});

test("only hashtable-encoded values have hash table statistics", () => {
  const space = new Keyspace(1);
  const members = Array.from({ length: 1000 }, (_, i) => `member ${i}`);
  space.must("sadd", "set", ...members);
  space.must("rpush", "list", ...members);
  space.put("small", "1");
  expect(space.keys.inspection.valueShape(bytesOf("set"))?.elements).toBe(1000);
  for (const key of ["list", "small", "nosuch"])
    expect(space.keys.inspection.valueShape(bytesOf(key))).toBeUndefined();
});

test("heap statistics report blocks per size class and pages of large blocks", () => {
  const space = new Keyspace(1);
  const before = heapShape(space.memory);
  for (let i = 0; i < 10_000; i++) space.put(`key ${i}`, "x".repeat(100));
  space.put("large", "x".repeat(1_000_000));
  const after = heapShape(space.memory);
  const blocks = (shape: typeof after): number => shape.classes.reduce((sum, each) => sum + each.blocks, 0);
  expect(blocks(after) - blocks(before)).toBeGreaterThanOrEqual(10_000);
  expect(after.large.pages - before.large.pages).toBeGreaterThanOrEqual(16);
  for (const { bytes, pages, blocks: used, capacity } of after.classes) {
    expect(used).toBeLessThanOrEqual(capacity);
    expect(bytes * capacity).toBeLessThanOrEqual(pages * 65_536);
  }
});

test("listpack statistics report each element of a small hash with its offset and size", () => {
  const space = new Keyspace(1);
  space.memory.setU32(abi.STATE_HASH_MAX_ENTRIES, 128);
  space.memory.setU32(abi.STATE_HASH_MAX_VALUE, 64);
  const long = "x".repeat(60);
  space.must("hset", "hash", "field", "1000", "f", long);
  const elements = space.keys.inspection.packedElements(bytesOf("hash"));
  expect(elements.map(({ text }) => Buffer.from(text).toString())).toEqual(["field", "1000", "f", long]);
  // The header takes 6 bytes. Each element is at least one byte longer than its body.
  expect(elements.map(({ offset, bytes }) => [offset, bytes])).toEqual([
    [6, 7],
    [13, 3],
    [16, 3],
    [19, 62],
  ]);
  space.put("string", "1");
  for (const key of ["string", "nosuch"])
    expect(space.keys.inspection.packedElements(bytesOf(key))).toEqual([]);
});

test("quicklist statistics report the nodes, and show that the middle nodes are compressed", () => {
  const space = new Keyspace(1);
  space.memory.setU32(abi.STATE_LIST_MAX_LISTPACK_SIZE, -2);
  space.must("rpush", "short", "a", "b");
  expect(space.keys.inspection.listNodes(bytesOf("short"))).toEqual([
    { elements: 2, bytes: 13, compressedBytes: 0 },
  ]);
  for (let i = 0; i < 10_000; i++) space.must("rpush", "long", `element ${i} of a list`);
  const nodes = space.keys.inspection.listNodes(bytesOf("long"));
  expect(nodes.reduce((sum, { elements }) => sum + elements, 0)).toBe(10_000);
  expect(nodes[0]!.compressedBytes).toBe(0);
  const middle = nodes[nodes.length >> 1]!;
  expect(middle.compressedBytes).toBeGreaterThan(0);
  expect(middle.compressedBytes).toBeLessThan(middle.bytes);
  expect(space.keys.inspection.listNodes(bytesOf("nosuch"))).toEqual([]);
});
