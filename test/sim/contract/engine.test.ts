// The contract of a data type with the engine, for each sample. node.test.ts has the contract with a whole
// node.
import "../../support/debug-engine.ts";
import { describe, expect, test } from "bun:test";
import * as abi from "../../../assembly/abi.ts";
import { Config } from "../../../src/config/config.ts";
import type { Checks } from "../../../src/engine/checked.ts";
import { encodingName, typeName } from "../../../src/engine/keyspace/value-types.ts";
import { NOT_COPYABLE, OUT_OF_MEMORY, PAYLOAD_DAMAGED } from "../../../src/resp/errors.ts";
import { watchEngineSettings } from "../../../src/server/writes/engine-settings.ts";
import { InProcess } from "../../support/engine/inprocess.ts";
import { MemoryPressure } from "../../support/engine/memory-pressure.ts";
import { Random } from "../../support/random.ts";
import { readAll } from "../../support/rdb/restores.ts";
import { type Argument, type Plain, plain } from "../../support/resp.ts";
import {
  creationOf,
  EXPIRE_AT_MS,
  LARGE_BYTES,
  nameOf,
  on,
  probesOf,
  type Sample,
  SAMPLES,
} from "./samples.ts";

const STEP_BYTES = 16_384;

// The handler of TS.ADD serves only a missing key, so the shortcuts run first, as on a server.
const engine = new InProcess({ limitBytes: 48 * 2 ** 20, shortcuts: true });
const { keys, memory, rdb } = engine;
const checks = memory.wasm as typeof memory.wasm & Checks;
watchEngineSettings(new Config(), memory);

const call = (...args: Argument[]): Plain => plain(engine.run(...args).reply.value);

function must(...args: Argument[]): Plain {
  const { value } = engine.run(...args).reply;
  if (value.kind === "error") throw new Error(`${args[0]}: ${value.text}`);
  return plain(value);
}

const sliceOf = (key: string) => keys.copyIn(Buffer.from(key));
const stateOf = (sample: Sample, key = "key") => probesOf(sample, key).map((probe) => must(...probe));
const dumpOf = (key: string) => memory.copy(rdb.dump(sliceOf(key), abi.LOOKUP_PEEK)!);

/** Returns the memory in use once lazy freeing has finished. */
function usedBytes(): number {
  while (keys.reclaim.release(1000));
  return memory.usedBytes;
}

/** Replaces all data with the sample under "key", and returns its state. */
function create(sample: Sample): Plain[] {
  must("FLUSHALL");
  for (const request of creationOf(sample, "key")) must(...request);
  must("PEXPIREAT", "key", EXPIRE_AT_MS);
  return stateOf(sample);
}

/** Adds a key that keeps the tables of the slot allocated when "key" is deleted. */
function addNeighbour(): void {
  must("HSETEX", "{key}other", "PXAT", EXPIRE_AT_MS, "FIELDS", 1, "field", 1);
}

/** Runs `work` twice. The first run may enlarge buffers, but the second must leave no block behind. */
function withoutLeak(work: () => void): void {
  const [first, second] = [1, 2].map(() => {
    work();
    checks.checkAll();
    must("FLUSHALL");
    return usedBytes();
  });
  expect(second).toBe(first!);
  for (const { type } of SAMPLES) expect(rdb.kindCounts(type).existing).toBe(0);
}

/** Calls `use` with a copy of the bytes in the engine's memory. */
function withSlice(bytes: Uint8Array, use: (slice: { ptr: number; length: number }) => void): void {
  const ptr = memory.alloc(bytes.length);
  memory.bytes.set(bytes, ptr);
  use({ ptr, length: bytes.length });
  memory.free(ptr);
}

function restore(key: string, payload: { ptr: number; length: number }): void {
  readAll(rdb.beginRestore(sliceOf(key), payload, EXPIRE_AT_MS)).store(0);
}

/** Moves every block that can move, in short steps. Returns the number of large blocks. */
function moveEverything(): number {
  const largeBlocks = checks.moveLargeBlocks();
  checks.beginFullDefrag();
  while (memory.defrag(100));
  return largeBlocks;
}

/**
 * Fills the memory and then frees it piece by piece, so that `attempt` fails at later and later points until
 * it succeeds. A failure must leak nothing and leave the data unchanged. Returns the number of failures.
 */
function countFailures(attempt: () => boolean): number {
  const data = () => [keys.databases.size(), rdb.digestOf(sliceOf("key"))];
  const before = data();
  while (keys.reclaim.release(1000));
  const pages = [];
  for (let page; (page = memory.wasm.alloc(abi.PAGE_BYTES)) !== 0;) pages.push(page);
  const pressure = new MemoryPressure(memory, new Random(1));
  pressure.fill();
  let failures = 0;
  try {
    for (; !attempt(); failures++) {
      expect(data()).toEqual(before);
      expect(pages.length).toBeGreaterThan(0);
      for (const page of pages.splice(0, 1 + (failures >> 1))) memory.free(page);
    }
  } finally {
    pressure.release();
    for (const page of pages) memory.free(page);
  }
  return failures;
}

function unlessOutOfMemory(work: () => void): boolean {
  try {
    work();
    return true;
  } catch (error) {
    if (error !== OUT_OF_MEMORY) throw error;
    return false;
  }
}

test("every type has a large sample, and every encoding has a sample", () => {
  const large = SAMPLES.filter((sample) => create(sample) && dumpOf("key").length > LARGE_BYTES);
  const encodings = Object.entries(abi).filter(([name]) => name.startsWith("ENCODING_"));
  for (let type = abi.TYPE_STRING; typeName(memory, type) !== undefined; type++) {
    expect(large.map((sample) => sample.type)).toContain(typeName(memory, type)!);
    for (const [, encoding] of encodings) {
      const name = encodingName(memory, type | (Number(encoding) << 8));
      if (name !== undefined) expect(SAMPLES.map((sample) => sample.encoding)).toContain(name);
    }
  }
});

describe.each(SAMPLES.map((sample) => [nameOf(sample), sample] as const))("%s", (_, sample) => {
  test("has its name and encoding, and a digest that follows its data", () => {
    const [type, encoding, digest] = create(sample);
    expect([type, encoding]).toEqual([sample.type, sample.encoding]);
    const scan = (name: string) => (must("SCAN", 0, "COUNT", 1e5, "TYPE", name) as Plain[])[1];
    for (const other of new Set(SAMPLES.map((one) => one.type)))
      expect(scan(other.toUpperCase())).toEqual(other === sample.type ? ["key"] : []);
    must(...on("key", sample.change));
    const [, encodingAfter, digestAfter] = stateOf(sample);
    expect(encodingAfter).toBe(sample.encoding);
    expect(digestAfter).not.toEqual(digest!);
  });

  test("is refused by the commands of other types", () => {
    const state = create(sample);
    const lengths = {
      string: "STRLEN",
      list: "LLEN",
      set: "SCARD",
      zset: "ZCARD",
      hash: "HLEN",
      stream: "XLEN",
    };
    for (const [type, command] of Object.entries(lengths))
      expect(String(call(command, "key")).startsWith("-WRONGTYPE")).toBe(type !== sample.type);
    if (!["list", "set", "zset"].includes(sample.type)) expect(call("SORT", "key")).toStartWith("-WRONGTYPE");
    if (!["set", "zset", "hash"].includes(sample.type))
      expect(call("DEBUG", "HTSTATS-KEY", "key")).toStartWith("-ERR");
    expect(stateOf(sample)).toEqual(state);
  });

  test("reports its memory, and frees it in steps", () => {
    withoutLeak(() => {
      create(sample);
      addNeighbour();
      const [reported, before] = [must("MEMORY", "USAGE", "key", "SAMPLES", 0) as number, usedBytes()];
      must("DEL", "key");
      while (keys.reclaim.release(16));
      const freed = before - memory.usedBytes;
      expect(freed).toBeGreaterThan(0);
      expect(Math.abs(reported - freed)).toBeLessThan(Math.max(freed / 10, 512));
    });
  });

  test("is copied, renamed and moved to another database", () => {
    withoutLeak(() => {
      const state = create(sample);
      expect(call("COPY", "key", "copy")).toBe(sample.refusesCopy ? `-${NOT_COPYABLE.message}` : 1);
      if (sample.refusesCopy) withSlice(dumpOf("key"), (payload) => restore("copy", payload));
      must(...on("key", sample.change));
      must("DEL", "key");
      usedBytes();
      expect(stateOf(sample, "copy")).toEqual(state);
      const name = "a name that needs a wide header".repeat(10);
      must("RENAME", "copy", name);
      expect([must("MOVE", name, 1), must("DBSIZE")]).toEqual([1, 0]);
      keys.databases.swap(0, 1);
      // The encoding of a string depends on the length of its key.
      expect(stateOf(sample, name).toSpliced(1, 1)).toEqual(state.toSpliced(1, 1));
    });
  });

  test("is dumped and restored in steps, while its blocks move", () => {
    withoutLeak(() => {
      const state = create(sample);
      const whole = dumpOf("key");
      const dump = rdb.beginDump(sliceOf("key"))!;
      const pieces = [];
      for (; dump.state === "open"; moveEverything()) pieces.push(dump.step(STEP_BYTES));
      dump.close();
      expect(Buffer.concat(pieces).equals(whole)).toBe(true);
      if (whole.length > LARGE_BYTES) expect(pieces.length).toBeGreaterThan(3);
      withSlice(whole, (payload) =>
        readAll(rdb.beginRestore(sliceOf("restored"), payload, EXPIRE_AT_MS), 100).store(0),
      );
      expect(stateOf(sample, "restored")).toEqual(state);
    });
  });

  test("is not restored from a truncated payload", () => {
    create(sample);
    const whole = dumpOf("key");
    const [value, footer] = [whole.subarray(0, -10), whole.subarray(-10)];
    rdb.skipsChecksums = true;
    withoutLeak(() => {
      for (const length of [1, value.length >> 1, value.length - 1])
        withSlice(Buffer.concat([value.subarray(0, length), footer]), (payload) =>
          expect(() => readAll(rdb.beginRestore(sliceOf("cut"), payload, 0))).toThrow(PAYLOAD_DAMAGED),
        );
    });
    rdb.skipsChecksums = false;
  });

  test("is moved by defragmentation and compaction", () => {
    withoutLeak(() => {
      const state = create(sample);
      addNeighbour();
      usedBytes();
      memory.takeMovedCount();
      const largeBlocks = moveEverything();
      expect(memory.takeMovedCount()).toBeGreaterThan(0);
      if (sample.hasLargeBlock === true) expect(largeBlocks).toBeGreaterThan(0);
      expect(stateOf(sample)).toEqual(state);
      // If the pass has moved every block of the value, then deleting it frees none in the old pages.
      checks.beginFullDefrag();
      while (memory.wasm.defrag(100) !== 0);
      const unmovedBytes = checks.quarantinedBytes();
      keys.delete(Buffer.from("key"));
      usedBytes();
      expect(checks.quarantinedBytes() < unmovedBytes).toBe(sample.hasFixedBlocks === true);
      memory.endDefrag();
    });
  });

  test("is unchanged and leaks nothing when memory runs out", () => {
    withoutLeak(() => {
      const state = create(sample);
      const isStored = (request: Argument[]) => !String(call(...request)).startsWith("-OOM");
      withSlice(dumpOf("key"), (payload) => {
        if (sample.refusesCopy) restore("copy", payload);
        else expect(countFailures(() => isStored(["COPY", "key", "copy"]))).toBeGreaterThan(0);
        expect(countFailures(() => unlessOutOfMemory(() => restore("restored", payload)))).toBeGreaterThan(0);
      });
      expect([stateOf(sample, "copy"), stateOf(sample, "restored")]).toEqual([state, state]);
      countFailures(() => isStored(on("key", sample.change))); // a change in place needs no memory
      must(...on("copy", sample.change));
      expect(stateOf(sample)).toEqual(stateOf(sample, "copy"));
    });
  });
});
