// Slabs of several pages, which hold values from 8 KiB to 480 KiB: defragmentation, compaction and returned pages.
import { expect, test } from "bun:test";
import { STATE_EVICTION_BYTES } from "../../../assembly/abi.ts";
import type { Checks } from "../../../src/engine/checked.ts";
import type { EngineName } from "../../../src/engine/exports.ts";
import { bytesOf, Keyspace } from "../../support/engine/keyspace.ts";
import { type Random, seeded } from "../../support/random.ts";

const MIB = 2 ** 20;
type Request = readonly [EngineName, ...string[]];

/** The requests that write and read a value. The key follows the command, and a write ends with the value. */
const TYPES = {
  string: [["set"], ["get"]],
  hash: [["hset", "field"], ["hgetall"]],
  list: [["rpush"], ["lrange", "0", "-1"]],
  stream: [
    ["xadd", "*", "field"],
    ["xrange", "-", "+"],
  ],
  zset: [
    ["zadd", "1"],
    ["zrange", "0", "-1"],
  ],
} satisfies Record<string, readonly [Request, Request]>;
type Type = keyof typeof TYPES;

const valueOf = (key: string, size: number): string => Buffer.alloc(size, key).toString("latin1");

class Data {
  readonly space;
  readonly values = new Map<string, { type: Type; size: number }>();
  #count = 0;

  constructor(private readonly random: Random) {
    this.space = new Keyspace(random.seed, 96 * MIB);
    this.space.memory.setF64(STATE_EVICTION_BYTES, 1); // enables wide slabs under this low limit
  }

  write(types: readonly Type[], maxSize: number): void {
    while (this.space.memory.ceiling.hasContiguous(16 * MIB)) {
      const [key, type] = [`{t}${this.#count++};`, this.random.pick(types)];
      const size = Math.floor(4000 * (maxSize / 4000) ** this.random.unit());
      const [name, ...args] = TYPES[type][0];
      this.space.must(name, key, ...args, valueOf(key, size));
      this.values.set(key, { type, size });
    }
  }

  deleteShare(share: number): void {
    for (const key of this.values.keys()) {
      if (!this.random.chance(share)) continue;
      this.space.keys.delete(bytesOf(key));
      this.values.delete(key);
    }
    while (this.space.keys.reclaim.release(1000));
  }

  /** Overwrites the free pages first, because their contents are undefined once the OS has them. */
  expectIntact(): void {
    const { memory } = this.space;
    for (let run; (run = memory.takeIdle(MIB)) !== undefined;)
      memory.bytes.fill(0xaa, run.ptr, run.ptr + run.length);
    for (const [key, { type, size }] of this.values) {
      const [name, ...args] = TYPES[type][1];
      expect(this.space.must(name, key, ...args).endsWith(`\n${valueOf(key, size)}\r\n`), key).toBe(true);
    }
    (memory.wasm as Partial<Checks>).checkAll?.();
  }
}

test("defragmentation frees the pages of sparse slabs", async () => {
  await seeded((random) => {
    const data = new Data(random);
    const { memory } = data.space;
    data.write(["string", "hash", "list", "stream", "zset"], 100_000);
    data.deleteShare(0.7);
    const { sparseBytes } = memory;
    expect(memory.beginDefrag()).toBe(true);
    while (memory.defrag(256));
    memory.wasm.endQuarantine();
    expect(memory.sparseBytes).toBeLessThan(sparseBytes / 2);
    data.expectIntact();
  });
});

test("moved blocks keep their sizes after eviction is turned off", async () => {
  await seeded((random) => {
    const data = new Data(random);
    const { memory } = data.space;
    data.write(["string", "hash", "list", "stream", "zset"], 100_000);
    data.deleteShare(0.7);
    memory.setF64(STATE_EVICTION_BYTES, 0);
    const { usedBytes } = memory;
    expect(memory.beginDefrag()).toBe(true);
    while (memory.defrag(256));
    memory.wasm.endQuarantine();
    expect(memory.usedBytes).toBe(usedBytes);
    data.expectIntact();
  });
});

test.each([
  ["slides slabs", ["string", "hash", "list", "stream"], 600_000],
  ["empties the slabs of sorted set members, which cannot slide", ["string", "zset"], 30_000],
] as const)("compaction %s", async (_, types, maxSize) => {
  await seeded((random) => {
    const data = new Data(random);
    const { ceiling } = data.space.memory;
    for (let round = 0; round < 3; round++) {
      data.write(types, maxSize);
      data.deleteShare(0.5);
      data.space.request("ping"); // frees the last request's buffer, which cannot move
      expect(ceiling.compact(28 * MIB, true, ceiling.availableBytes + ceiling.surplusBytes / 2)).toBe(true);
      data.expectIntact();
    }
  });
});
