// Tests the encodings of small sets and lists, from both sides of each threshold.
import { describe, expect, test } from "bun:test";
import * as abi from "../../../assembly/abi.ts";
import { RDB_TYPE_SET } from "../../../assembly/rdb/format.ts";
import { InProcess } from "../../support/engine/inprocess.ts";
import { seeded } from "../../support/random.ts";
import { type Argument, plain } from "../../support/resp.ts";

/** An engine with the default limits. */
class Space extends InProcess {
  constructor() {
    super();
    this.memory.setU32(abi.STATE_SET_MAX_INTSET, 512);
    this.memory.setU32(abi.STATE_SET_MAX_ENTRIES, 128);
    this.memory.setU32(abi.STATE_SET_MAX_VALUE, 64);
    this.memory.setU32(abi.STATE_LIST_MAX_LISTPACK_SIZE, -2);
  }

  result(...args: readonly Argument[]): unknown {
    return plain(this.run(...args).reply.value);
  }

  encoding(key = "k"): string | undefined {
    return this.keys.inspection.encoding(Buffer.from(key));
  }

  /** Copies the key `k` to the key `restored` through DUMP and RESTORE. Returns the payload. */
  restore(): Buffer {
    const { value } = this.run("DUMP", "k").reply;
    if (value.kind !== "bulk") throw new Error("DUMP returned no payload");
    this.must("RESTORE", "restored", 0, value.bytes, "REPLACE");
    return value.bytes;
  }
}

const integers = (count: number): string[] => Array.from({ length: count }, (_, i) => String(i));
const strings = (count: number): string[] => integers(count).map((i) => `m${i}`);

describe("a set", () => {
  test.each([
    ["128 strings", "listpack", strings(128)],
    ["129 strings", "hashtable", strings(129)],
    ["a member of 64 bytes", "listpack", ["a", "x".repeat(64)]],
    ["a member of 65 bytes", "hashtable", ["a", "x".repeat(65)]],
    ["127 integers and a string", "listpack", [...integers(127), "a"]],
    ["128 integers and a string", "hashtable", [...integers(128), "a"]],
    ["512 integers", "intset", integers(512)],
    ["513 integers", "hashtable", integers(513)],
  ])("with %s has the encoding %s", (_, encoding, members) => {
    const space = new Space();
    for (const member of members) space.must("SADD", "k", member);
    space.restore();
    space.must("SUNIONSTORE", "union", "k");
    space.must("SINTERSTORE", "intersection", "k");
    for (const key of ["k", "restored", "union", "intersection"]) {
      expect([key, space.encoding(key)]).toEqual([key, encoding]);
      expect(space.result("SORT", key, "ALPHA")).toEqual(members.toSorted());
    }
  });

  test.each([
    [65_536, "listpack"],
    [65_537, "hashtable"],
  ])("of %d encoded bytes is a %s, even if the directives allow more", (bytes, encoding) => {
    const overheadBytes = 15;
    const space = new Space();
    space.memory.setU32(abi.STATE_SET_MAX_VALUE, 1e6);
    space.must("SADD", "k", "x".repeat(bytes - overheadBytes));
    expect(space.encoding()).toBe(encoding);
  });

  test.each([31, 32, 128])("in a listpack of %d members is intersected and subtracted", async (size) => {
    await seeded((random) => {
      const space = new Space();
      const [a, b] = ["a", "b"].map((key) => {
        const members = [key].concat(
          random.shuffle([...integers(size), ...strings(size)]).slice(0, size - 1),
        );
        space.must("SADD", key, ...members);
        return members;
      });
      expect(space.result("SINTER", "a", "b")).toEqual(a!.filter((member) => b!.includes(member)));
      expect(space.result("SDIFF", "a", "missing", "b")).toEqual(a!.filter((member) => !b!.includes(member)));
    });
  });

  test("keeps its expiry through both conversions", () => {
    const space = new Space();
    space.must("SADD", "k", 1);
    space.must("EXPIRE", "k", 100);
    space.must("SADD", "k", "a", "x".repeat(65));
    expect(space.result("TTL", "k")).toBe(100);
  });

  test("in a listpack is dumped in the format of Redis 7.0", () => {
    const space = new Space();
    space.must("SADD", "k", "a");
    expect([...space.restore().subarray(0, -8)]).toEqual([RDB_TYPE_SET, 1, 1, 97, 10, 0]);
  });

  test("in a listpack does not mistake the inside of a member for a member", async () => {
    await seeded((random) => {
      const space = new Space();
      space.must("SADD", "k", "first");
      // The encoded forms of "a", 1 and the empty string, and parts of them.
      const parts = ["\x81a\x02", "\x01\x01", "\x80\x01", "\x01", "\x81", "a", "1", "2"];
      const model = new Set<string>();
      for (let i = 0; i < 3000; i++) {
        const member = Array.from({ length: random.below(3) }, () => random.pick(parts)).join("");
        const isPresent = model.delete(member);
        if (!isPresent) model.add(member);
        expect(space.result(isPresent ? "SREM" : "SADD", "k", Buffer.from(member, "latin1"))).toBe(1);
      }
      expect(space.encoding()).toBe("listpack");
    });
  });
});

describe("a list", () => {
  test.each([1, 500])("of %d-byte elements converts above the limit, and back at half of it", (bytes) => {
    const space = new Space();
    space.memory.setU32(abi.STATE_LIST_MAX_LISTPACK_SIZE, 4);
    for (let count = 1; count <= 5; count++) {
      space.must("RPUSH", "k", "x".repeat(bytes));
      expect(space.encoding()).toBe(count <= 4 ? "listpack" : "quicklist");
    }
    for (let count = 4; count >= 1; count--) {
      space.must("RPOP", "k");
      space.must("COPY", "k", "copy", "REPLACE");
      space.restore();
      expect(space.encoding()).toBe(count <= 2 ? "listpack" : "quicklist");
      expect(space.encoding("copy")).toBe(space.encoding());
      expect(space.encoding("restored")).toBe("listpack");
    }
  });

  test("stores a large element in a node of its own", () => {
    const space = new Space();
    const large = "x".repeat(9000);
    space.must("RPUSH", "k", "a", "b", "c", "d");
    space.must("LSET", "k", 1, large);
    space.must("LINSERT", "k", "BEFORE", "d", large);
    expect(space.result("LRANGE", "k", 0, -1)).toEqual(["a", large, "c", large, "d"]);
    expect(space.keys.inspection.listNodes(Buffer.from("k"))).toHaveLength(5);
  });
});

test("a set listpack has no hashtable statistics", () => {
  const space = new Space();
  space.must("SADD", "k", ...strings(20));
  expect(space.keys.inspection.valueShape(Buffer.from("k"))).toBeUndefined();
});

test.each([
  ["listpack", strings(128)],
  ["hashtable", strings(129)],
  ["hashtable", [...strings(100), "x".repeat(65)]],
])("a union of overlapping sets is stored as a %s", (encoding, members) => {
  const space = new Space();
  space.must("SADD", "a", ...members.slice(0, 90));
  space.must("SADD", "b", ...members.slice(10));
  expect(space.result("SUNIONSTORE", "k", "a", "b")).toBe(members.length);
  expect(space.encoding()).toBe(encoding);
});
