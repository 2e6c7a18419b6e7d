// Tests the prefetching of a pipeline's keys and collection members into the CPU cache. It must not change any data or
// read out of bounds.
import { expect, test } from "bun:test";
import { MAX_LOOKAHEAD, STATE_STREAM_MAX_ENTRIES } from "../../../assembly/abi.ts";
import { commandTable } from "../../../src/commands/families.ts";
import { RequestArena } from "../../../src/engine/request-memory.ts";
import { Lookahead } from "../../../src/server/execution/pipeline/lookahead.ts";
import { Keyspace } from "../../support/engine/keyspace.ts";
import { encodeRequest } from "../../support/resp.ts";

const createLookahead = ({ memory }: Keyspace): Lookahead =>
  new Lookahead(commandTable, new RequestArena(memory));

/** Prefetches for a pipeline, and returns the number of requests that the lookahead has taken. */
function lookAhead(space: Keyspace, ...requests: readonly (readonly string[])[]): number {
  const { memory } = space;
  const lookahead = createLookahead(space);
  const bytes = Buffer.concat(requests.map((words) => encodeRequest(words)));
  const ptr = memory.alloc(bytes.length);
  memory.bytes.set(bytes, ptr);
  const used = memory.usedBytes;
  expect(memory.wasm.isWorthPrefetching()).toBe(memory.database === 0 ? 1 : 0);
  lookahead.fill(ptr, ptr + bytes.length);
  expect(memory.usedBytes).toBe(used);
  memory.free(ptr);
  return lookahead.count;
}

const members = (count: number): string[] => Array.from({ length: count }, (_, i) => `member ${i}`);

test("prefetching existing and missing keys changes nothing", () => {
  const space = new Keyspace(1);
  for (let i = 0; i < 40_000; i++) space.put(`{tag}${i}`, "v");
  const requests = Array.from({ length: 10 }, (_, i) => ["GET", i % 3 === 0 ? `key:${i}` : `{tag}${i}`]);
  for (const database of [0, 1]) {
    space.memory.database = database;
    expect(lookAhead(space, ...requests)).toBe(10);
  }
  space.memory.database = 0;
  expect(space.names()).toHaveLength(40_000);
});

test("prefetching members changes nothing, whatever the key's type and encoding", () => {
  const space = new Keyspace(2);
  const all = members(20_000);
  space.must("sadd", "set", ...all);
  space.must("hset", "hash", ...all.flatMap((member) => [member, "v"]));
  space.must("zadd", "zset", ...all.flatMap((member, i) => [String(i), member]));
  space.must("sadd", "small", "a", "b");
  space.must("sadd", "integers", "1", "2");
  space.must("rpush", "list", ...all);
  space.put("string", "v");
  const keys = ["set", "hash", "zset", "small", "integers", "list", "string", "none"];
  const requests = [
    [],
    ["member 7"],
    ["no member"],
    ["9", "member 9"],
    ["9", "member 9", "10", ""],
    ["FIELDS", "1", "member 7"],
    ["FIELDS", "1"],
  ].flatMap((words) => keys.map((key) => ["SREM", key].concat(words)));
  const seen = (): unknown[] => [
    space.run("sismember", "set", "member 7"), // enables member prefetching
    space.run("scard", "set"),
    space.run("hget", "hash", "member 7"),
    space.run("zscore", "zset", "member 9"),
    space.run("scard", "small"),
    space.run("llen", "list"),
    space.value("string"),
  ];
  const before = seen();
  for (let i = 0; i < requests.length; i += 8) expect(lookAhead(space, ...requests.slice(i, i + 8))).toBe(8);
  expect(seen()).toEqual(before);
  expect(before.slice(0, 4)).toEqual([":1\r\n", ":20000\r\n", "$1\r\nv\r\n", "$1\r\n9\r\n"]);
});

test("many JSON documents are prefetched in a small keyspace", () => {
  const space = new Keyspace(2);
  space.must("jsonSet", "large", "$", JSON.stringify(members(500)));
  space.must("bfReserve", "filter", "0.01", "100");
  const requests = Array.from({ length: 32 }, (_, i) => [
    "JSON.GET",
    ["large", "filter", "none"][i] ?? `${i}`,
  ]);
  for (let i = 0; i < 4094; i++) space.must("jsonSet", `${i}`, "$", `[${i}]`);
  expect(space.memory.wasm.isWorthPrefetching()).toBe(0);
  space.must("jsonSet", "last", "$", "null");
  expect(lookAhead(space, ...requests, ...requests)).toBe(MAX_LOOKAHEAD);
  expect(space.run("jsonGet", "7")).toBe("$3\r\n[7]\r\n");
});

test("prefetching does not read a large stream as a hashtable", () => {
  const space = new Keyspace(2);
  space.must("sadd", "set", ...members(20_000));
  // One entry per listpack, so that the stream has as many listpacks as a large table has members.
  space.memory.setU32(STATE_STREAM_MAX_ENTRIES, 1);
  for (let i = 1; i <= 17_000; i++) space.must("xadd", "stream", `${i}-1`, "field", "value");
  for (let i = 0; i < 100; i++) {
    space.must("sismember", "set", "member 7"); // enables member prefetching
    const request = ["XADD", "stream", `${20_000 + i}-1`, "field", "value"];
    expect(lookAhead(space, request, request)).toBe(2);
  }
});

test("prefetching does not read the members of an incomplete request", () => {
  const space = new Keyspace(3);
  space.must("sadd", "set", ...members(20_000));
  const { memory } = space;
  const lookahead = createLookahead(space);
  const bytes = Buffer.from(
    "*3\r\n$4\r\nSADD\r\n$3\r\nset\r\n$8\r\nmember 1\r\n".repeat(2) +
      "*3\r\n$4\r\nSADD\r\n$3\r\nset\r\n$65000\r\nm",
  );
  // Place the input at the very end of memory, so that an out-of-bounds read traps.
  const ptr = memory.bytes.length - bytes.length;
  const covered = memory.bytes.slice(ptr);
  memory.bytes.set(bytes, ptr);
  space.must("sismember", "set", "member 7");
  memory.bytes.set(bytes, ptr);
  lookahead.fill(ptr, ptr + bytes.length);
  expect(lookahead.count).toBe(2);
  memory.bytes.set(covered, ptr);
});

test("prefetching is skipped while the data is small enough for the CPU caches", () => {
  const space = new Keyspace(4);
  space.must("sadd", "set", "a");
  expect(space.memory.wasm.isWorthPrefetching()).toBe(0);
  space.must("sadd", "set", ...members(20_000));
  space.must("sismember", "set", "a");
  expect(space.memory.wasm.isWorthPrefetching()).toBe(1);
});

test("commands with many members return correct replies for large collections", () => {
  const space = new Keyspace(5);
  const all = members(20_000);
  const asked = members(100).flatMap((member, i) => [member, `no ${i}`]);
  const pairs = asked.flatMap((member, i) => [member, String(i)]);
  const scores = asked.flatMap((member, i) => [String(i), member]);
  space.must("sadd", "set", ...all);
  space.must("hset", "hash", ...all.flatMap((member) => [member, member]));
  space.must("zadd", "zset", ...all.flatMap((member) => ["1", member]));
  expect(space.run("smismember", "set", ...asked)).toBe(`*200\r\n${":1\r\n:0\r\n".repeat(100)}`);
  const found = members(100).map((member) => `$${member.length}\r\n${member}\r\n$-1\r\n`);
  expect(space.run("hmget", "hash", ...asked)).toBe(`*200\r\n${found.join("")}`);
  expect(space.run("sadd", "set", ...asked)).toBe(":100\r\n");
  expect(space.run("hset", "hash", ...pairs)).toBe(":100\r\n");
  expect(space.run("zadd", "zset", ...scores)).toBe(":100\r\n");
  expect(space.run("srem", "set", ...asked, "none")).toBe(":200\r\n");
  expect(space.run("hdel", "hash", ...asked, "none")).toBe(":200\r\n");
  expect(space.run("zrem", "zset", ...asked, "none")).toBe(":200\r\n");
  for (const [count, key] of [
    ["scard", "set"],
    ["hlen", "hash"],
    ["zcard", "zset"],
  ] as const)
    expect(space.run(count, key)).toBe(":19900\r\n");
});
