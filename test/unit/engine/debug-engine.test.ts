// Tests the consistency checks of the engine's debug build. Each deliberate corruption must fail the matching
// assertion.
import { afterAll, beforeAll, expect, test } from "bun:test";
import * as abi from "../../../assembly/abi.ts";
import type { Checks } from "../../../src/engine/checked.ts";
import { chooseEngine, chosenEngine, type EngineBuild } from "../../../src/engine/binary.ts";
import { Rdb } from "../../../src/engine/rdb.ts";
import type { Slice } from "../../../src/resp/reply.ts";
import { bytesOf, Keyspace } from "../../support/engine/keyspace.ts";
import { hashForms, payload, zsetForms } from "../../support/rdb/rdbforms.ts";
import { readAll } from "../../support/rdb/restores.ts";

let before: EngineBuild;
beforeAll(() => {
  before = chosenEngine();
  chooseEngine("debug");
});
afterAll(() => chooseEngine(before));

/** Creates a keyspace with encoding thresholds set, and values in several encodings. */
function populatedKeyspace(): Keyspace {
  const space = new Keyspace(7);
  const { memory } = space;
  memory.setU32(abi.STATE_LIST_MAX_LISTPACK_SIZE, -2 >>> 0);
  for (const state of [abi.STATE_HASH_MAX_ENTRIES, abi.STATE_ZSET_MAX_ENTRIES]) memory.setU32(state, 8);
  for (const state of [abi.STATE_HASH_MAX_VALUE, abi.STATE_ZSET_MAX_VALUE]) memory.setU32(state, 64);
  memory.setU32(abi.STATE_SET_MAX_INTSET, 512);
  space.must("set", "string", "text");
  space.must("rpush", "list", "listed", "b", "c");
  space.must("rpush", "long list", ...Array.from({ length: 900 }, (_, i) => `element ${i}`));
  space.must("sadd", "integers", "1000", "2000", "3000");
  space.must("sadd", "set", "member", "b");
  space.must("hset", "hash", "field", "b");
  space.must("hset", "big hash", "field", "x".repeat(100));
  space.must("zadd", "zset", "1", "marked", "2", "b");
  space.must("zadd", "big zset", ...Array.from({ length: 100 }, (_, i) => [String(i), `scored${i}`]).flat());
  return space;
}

/**
 * Returns the address of the last occurrence of the bytes in engine memory. An earlier occurrence may be the
 * copy in the request.
 */
function addressOf(space: Keyspace, text: string | Uint8Array): number {
  const { bytes } = space.memory;
  const sought = typeof text === "string" ? bytesOf(text) : text;
  const at = Buffer.from(bytes.buffer).lastIndexOf(sought);
  if (at < 0) throw new Error("the bytes were not found in engine memory");
  return at;
}

test("valid values pass the checks", () => {
  const space = populatedKeyspace();
  for (const key of space.names()) space.must("exists", key);
  for (let i = 0; i < 5000; i++) space.must("exists", "list");
});

function slice({ memory }: Keyspace, bytes: Uint8Array): Slice {
  const ptr = memory.alloc(bytes.length);
  memory.bytes.set(bytes, ptr);
  return { ptr, length: bytes.length };
}

test.each([
  ["hash", hashForms([["f".repeat(65), "x"], ["g", "v".repeat(300)]])], // prettier-ignore
  ["sorted set", zsetForms([["m".repeat(65), 0.5], ["n", 2]])], // prettier-ignore
] as const)("a listpack-encoded %s that was dumped under higher thresholds passes the checks", (_, forms) => {
  for (const form of forms) {
    const space = populatedKeyspace();
    const rdb = new Rdb(space.memory);
    const bytes = payload(form, 10, (crc, all) => rdb.crc64(crc, all));
    readAll(rdb.beginRestore(slice(space, bytesOf("loaded")), slice(space, bytes), 0)).store(0);
    expect(space.run("exists", "loaded")).toBe(":1\r\n");
    const other = populatedKeyspace();
    other.must("restore", "loaded", "0", bytes);
    expect(other.run("exists", "loaded")).toBe(":1\r\n");
  }
});

test("a hash that a handler wrote under a higher hash-max-listpack-value passes the checks", () => {
  const space = populatedKeyspace();
  space.memory.setU32(abi.STATE_HASH_MAX_VALUE, 200);
  space.keys.values.setField(bytesOf("hash"), slice(space, bytesOf("field")), bytesOf("x".repeat(150)));
  space.memory.setU32(abi.STATE_HASH_MAX_VALUE, 64);
  space.must("exists", "hash");
});

test("a write into a request or a payload is detected", () => {
  const space = populatedKeyspace();
  const { wasm } = space.memory;
  const checks = wasm as typeof wasm & Checks;
  space.request("get", "string");
  checks.noteRequest();
  space.memory.bytes[space.args.ptr(1)]!++;
  expect(() => checks.checkRequest()).toThrow("written into its request");
  const { ptr, length } = slice(space, bytesOf("payload"));
  checks.noteBytes(ptr, length);
  space.memory.bytes[ptr + 3]!++;
  expect(() => checks.checkBytes(ptr, length)).toThrow("modified a read-only input buffer");
});

const corruptions: readonly (readonly [
  title: string,
  key: string,
  corrupt: (space: Keyspace) => void,
  message: string,
])[] = [
  [
    "an unsorted intset",
    "integers",
    (space) => (space.memory.bytes[addressOf(space, Buffer.from([0xe8, 3, 0xd0, 7, 0xb8, 0xb])) + 1] = 0x7f),
    "an intset is not in order",
  ],
  [
    "a listpack element with a wrong length",
    "list",
    (space) => space.memory.bytes[addressOf(space, "\x86listed\x07")]!++,
    "a listpack is damaged",
  ],
  [
    "a set member that was modified in place",
    "set",
    (space) => (space.memory.bytes[addressOf(space, "\x06member") + 1] = 0x6e),
    "tag does not match its hash",
  ],
  [
    "a sorted set with scores out of order",
    "zset",
    (space) => (space.memory.bytes[addressOf(space, "\x86marked\x07\x01\x01") + 8] = 9),
    "not in order of scores",
  ],
];

test.each(corruptions)("%s is detected", (_, key, corrupt, message) => {
  const space = populatedKeyspace();
  corrupt(space);
  expect(() => space.run("exists", key)).toThrow(message);
});

test("a double free is detected", () => {
  const { memory } = new Keyspace(1);
  memory.alloc(100); // keeps the slab allocated
  const block = memory.alloc(100);
  memory.free(block);
  expect(() => memory.free(block)).toThrow("the block was already freed");
});

test("a copy of freed bytes is no double free", () => {
  const { memory } = new Keyspace(1);
  const [live, freed] = [memory.alloc(100), memory.alloc(100)];
  memory.free(freed);
  // A hashtable copies the unwritten part of its buckets when it switches to segments.
  memory.bytes.copyWithin(live, freed, freed + 100);
  expect(() => memory.free(live)).not.toThrow();
});

test("a write after free is detected", () => {
  const { memory } = new Keyspace(1);
  memory.alloc(100);
  const block = memory.alloc(100);
  memory.free(block);
  memory.bytes[block + 40] = 1;
  expect(() => memory.alloc(100)).toThrow("a block was written to after it was freed");
});

test("freeing an address inside a block is detected", () => {
  const { memory } = new Keyspace(1);
  const block = memory.alloc(100);
  expect(() => memory.free(block + 4)).toThrow("not the start of a block");
});
