// Tests the RDB loader's fast path, in which the engine parses many keys per call. The result must be the
// same as when the keys are loaded one by one.
import { expect, test } from "bun:test";
import type { Checks } from "../../../src/engine/checked.ts";
import { codecOf, KeyspaceSink, type KeyspaceSinkOptions } from "../../../src/rdb/keyspace-sink.ts";
import { RdbReader } from "../../../src/rdb/reader.ts";
import { isDataError } from "../../../src/server/persistence/load-errors.ts";
import { RdbFileFuzzer } from "../../support/fuzz/rdb-file-fuzzer.ts";
import { Random } from "../../support/random.ts";
import { text } from "../../support/rdb/rdbforms.ts";

const FILES = 150;

/**
 * Generates and loads complete RDB files. The files have keys of all types, with other RDB opcodes between
 * the keys.
 */
class Files extends RdbFileFuzzer {
  generate(index: number): Uint8Array {
    const body = Buffer.concat([this.body(new Random(index)), Buffer.from([255])]);
    body.write("REDIS0010");
    return this.withChecksum(body);
  }

  /**
   * Loads a file in chunks of `size` bytes. Returns "<error message, if any> <key count> <keyspace digest>".
   */
  load(file: Uint8Array, size: number, options: Partial<KeyspaceSinkOptions>): string {
    const { memory, keys, rdb } = this.executor;
    const sink = new KeyspaceSink({ memory, keys, rdb, loadedDatabases: 16 }, { aux: () => {}, ...options });
    const reader = new RdbReader(sink, codecOf(rdb));
    let outcome = "";
    try {
      for (let at = 0; at < file.length; at += size) reader.feed(file.subarray(at, at + size));
      reader.finish();
    } catch (error) {
      if (!isDataError(error)) throw error;
      outcome = error.message;
    }
    reader.abandon();
    const found = `${outcome} ${sink.keys} ${Buffer.from(rdb.digest()).toString("hex")}`;
    keys.databases.flushAll();
    return found;
  }
}

test("the fast path gives the same result as loading keys one by one", () => {
  const files = new Files(1);
  const nothing = files.load(new Uint8Array(), 1, {});
  let loaded = 0;
  for (let index = 1; index <= FILES; index++) {
    const file = files.generate(index);
    const expected = files.load(file, file.length, { shouldKeep: () => true });
    for (const size of [1, 50, 1000, file.length])
      expect(`${index} ${files.load(file, size, {})}`).toBe(`${index} ${expected}`);
    if (expected !== nothing && expected.startsWith(" ")) loaded++;
  }
  expect(loaded).toBeGreaterThan(FILES / 4);
});

test("a repeated key replaces the earlier one, within a batch and across batches", () => {
  const files = new Files(4);
  const keys = Array.from({ length: 100 }, (_, i) =>
    i % 7 === 0
      ? [2, ...text(`k${i % 11}`), 1, ...text(`${i}`)]
      : [0, ...text(`k${i % 11}`), ...text(`${i}`)],
  );
  const file = Buffer.from([...Buffer.from("REDIS0003"), ...keys.flat(), 255]);
  const expected = files.load(file, file.length, { shouldKeep: () => true });
  expect(expected).toStartWith(" 100 ");
  expect(files.load(file, file.length, {})).toBe(expected);
});

test("running out of memory keeps exactly the keys before the failure, and leaks nothing", () => {
  const { memory, keys, rdb } = new Files(5).executor;
  const { failAllocationsAfter } = memory.wasm as Partial<Checks>;
  if (failAllocationsAfter === undefined) return; // only the debug engine has it
  const records = Array.from({ length: 40 }, (_, i) => [0, ...text(`key:${100 + i}`), ...text("value")]);
  const input = rdb.copyIn(Uint8Array.from(records.flat()));
  const usedAfterFlush = (): number => {
    keys.databases.flushAll();
    while (keys.reclaim.release(1000));
    return memory.wasm.usedBytes();
  };
  const usedBytes = usedAfterFlush();
  for (let allowed = 0; allowed < 90; allowed++) {
    failAllocationsAfter(allowed);
    const { taken, count } = rdb.loadKeys(input, 0, 0, 10);
    failAllocationsAfter(-1);
    expect([taken, keys.databases.total()]).toEqual([count * records[0]!.length, count]);
    if (allowed === 89) expect(count).toBe(40);
    expect(usedAfterFlush()).toBe(usedBytes);
  }
});

test("shouldKeep is called only for keys that expire before keepsFromMs", () => {
  const files = new Files(2);
  const key = (name: string, atMs: number): Uint8Array =>
    Buffer.concat([
      Buffer.from([252]),
      new Uint8Array(new BigInt64Array([BigInt(atMs)]).buffer),
      Buffer.from([0, 1, name.charCodeAt(0), 1, 120]),
    ]);
  const keys = [key("a", 5000), key("b", 999), key("c", 1000), key("d", 1)];
  const file = Buffer.concat([Buffer.from("REDIS0003"), ...keys, Buffer.from([255])]);
  const asked: string[] = [];
  const shouldKeep: KeyspaceSinkOptions["shouldKeep"] = ({ key: name }) => {
    asked.push(Buffer.from(name).toString());
    return false;
  };
  expect(files.load(file, file.length, { shouldKeep, keepsFromMs: 1000 })).toStartWith(" 2 ");
  expect(asked).toEqual(["b", "d"]);
});

test("a long string is loaded incrementally from chunks of any size", () => {
  const files = new Files(3);
  const { keys, rdb } = files.executor;
  const length = 300_000;
  const value = Buffer.from(new Random(1).bytes(length));
  const head = Buffer.from([0, 1, 97, 0x80, 0, 0, 0, 0]);
  head.writeUInt32BE(length, 4);
  const file = Buffer.concat([Buffer.from("REDIS0003"), head, value, Buffer.from([0, 1, 98, 1, 120, 255])]);
  keys.setString(Buffer.from("a"), value);
  keys.setString(Buffer.from("b"), Buffer.from("x"));
  const expected = ` 2 ${Buffer.from(rdb.digest()).toString("hex")}`;
  keys.databases.flushAll();
  for (const size of [997, 32_768, 262_144, file.length]) expect(files.load(file, size, {})).toBe(expected);
  expect(files.load(file, 32_768, { shouldKeep: () => false })).toBe(` 0 ${"0".repeat(40)}`);
  const used = Array.from({ length: 6 }, () => {
    expect(files.load(file.subarray(0, 100_000), 32_768, {})).toStartWith("unexpected end of file 0 ");
    return files.end();
  });
  expect(used.at(-1)).toBe(used.at(-2)!); // reusable buffers grow during the first loads
});
