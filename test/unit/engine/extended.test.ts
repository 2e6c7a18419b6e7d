// Tests the extended type through the debug engine's sample kind: its RDB form, its command, and what the
// contract test (test/sim/contract/) cannot know about a kind. Also tests that an unknown type traps.
import "../../support/debug-engine.ts";
import { describe, expect, test } from "bun:test";
import * as abi from "../../../assembly/abi.ts";
import * as codes from "../../../assembly/status.ts";
import { chooseEngine } from "../../../src/engine/binary.ts";
import type { EngineName } from "../../../src/engine/exports.ts";
import { Rdb } from "../../../src/engine/rdb.ts";
import { InProcess } from "../../support/engine/inprocess.ts";
import { bytesOf, Keyspace } from "../../support/engine/keyspace.ts";
import {
  doubleField,
  integerField,
  loadFile,
  logForm,
  moduleForm,
  textField,
} from "../../support/rdb/module-forms.ts";
import { payload } from "../../support/rdb/rdbforms.ts";
import { type Argument, plain } from "../../support/resp.ts";

const LOG_APPEND = "logAppend" as EngineName;
const LOG_LINE = "logLine" as EngineName;
const unsupported = (name: string) => `slotmesh does not support a module's value (type ${name})`;

const call = (engine: InProcess, ...args: Argument[]) => plain(engine.run(...args).reply.value);
const restore = (engine: InProcess, form: number[]) =>
  call(engine, "RESTORE", "k", 0, payload(form), "REPLACE");

function dumpOf({ memory, keys }: Pick<Keyspace, "memory" | "keys">): Uint8Array {
  return memory.copy(new Rdb(memory).dump(keys.copyIn(bytesOf("k")), abi.LOOKUP_PEEK)!);
}

test("a command creates and changes a value, which is saved as a module's value", () => {
  const space = new Keyspace(1);
  expect(space.run(LOG_APPEND, "k", "1.5", "first")).toBe(":1\r\n");
  expect(space.run(LOG_APPEND, "k", "2", "")).toBe(":2\r\n");
  expect(space.run("type", "k")).toBe("+SampleLog\r\n");
  expect(dumpOf(space)).toEqual(payload(logForm(3.5, ["first", ""])));
  space.put("string", "text");
  expect(space.run(LOG_APPEND, "string", "1", "line")).toBe(codes.REFUSED_WRONG_TYPE);
});

test("a read command replies with a line, with null, or with a refusal", () => {
  const space = new Keyspace(1);
  space.must(LOG_APPEND, "k", "1", "first");
  space.put("string", "text");
  expect(space.run(LOG_LINE, "k", "0")).toBe("$5\r\nfirst\r\n");
  for (const index of ["1", "-1", "4294967296"]) expect(space.run(LOG_LINE, "k", index)).toBe("$-1\r\n");
  expect(space.run(LOG_LINE, "missing", "0")).toBe("$-1\r\n");
  expect(space.run(LOG_LINE, "k", "x")).toBe(codes.REFUSED_NOT_INTEGER);
  expect(space.run(LOG_LINE, "string", "0")).toBe(codes.REFUSED_WRONG_TYPE);
});

test("a command that runs out of memory creates no key", () => {
  const space = new Keyspace(1, 6 * 2 ** 20);
  expect(space.run(LOG_APPEND, "k", "1", "x".repeat(3 * 2 ** 20))).toBe(codes.REFUSED_OUT_OF_MEMORY);
  expect(space.names()).toEqual([]);
});

test.each([
  [64, 0],
  [65, 1],
])("deleting a value of %d blocks leaves %d to lazy freeing", (count, pending) => {
  const engine = new InProcess();
  expect(restore(engine, logForm(0, Array(count).fill("line")))).toBe("OK");
  expect(call(engine, "DEL", "k")).toBe(1);
  expect(engine.keys.reclaim.lazyFreePendingObjects).toBe(pending);
});

test("a dump in steps notices that its value was replaced by one of the same size", () => {
  const engine = new InProcess();
  const form = logForm(0, ["a", "b"]);
  expect(restore(engine, form)).toBe("OK");
  const dump = engine.rdb.beginDump(engine.keys.copyIn(bytesOf("k")))!;
  dump.step(1);
  expect(dump.state).toBe("open");
  expect(restore(engine, form)).toBe("OK");
  dump.step(1);
  expect(dump.state).toBe("gone");
});

describe.each([1, 1000])("a file in chunks of %d bytes", (chunkBytes) => {
  const engine = new InProcess();

  test.each([1, 2])("loads version %d, like RESTORE, and saves version 1", (version) => {
    const saved = payload(logForm(-1, ["a", "bc"]));
    engine.keys.databases.flush();
    loadFile(engine, logForm(-1, ["a", "bc"], version), chunkBytes, false);
    expect(engine.keys.databases.size()).toBe(0);
    loadFile(engine, logForm(-1, ["a", "bc"], version), chunkBytes);
    expect(dumpOf(engine)).toEqual(saved);
    expect(restore(engine, logForm(-1, ["a", "bc"], version))).toBe("OK");
    expect(dumpOf(engine)).toEqual(saved);
  });

  test.each([
    ["SampleLog", 0],
    ["SampleLog", 3],
    ["graphdata", 1],
  ])("is refused for the module type %s in version %d, like RESTORE", (name, version) => {
    const form = moduleForm(name, version, [integerField(0), doubleField(0)]);
    expect(() => loadFile(engine, form, chunkBytes)).toThrow(unsupported(name));
    expect(restore(engine, form)).toEndWith(unsupported(name));
  });

  test.each([
    ["no field", []],
    ["a field of another type", [integerField(1), doubleField(0), integerField(1)]],
    ["a missing field", [integerField(2), doubleField(0), textField("a")]],
    ["an extra field", [integerField(0), doubleField(0), textField("a")]],
    ["an unknown opcode", [integerField(0), [6, 0]]],
  ])("is corrupt with %s, like RESTORE", (_, fields) => {
    const form = moduleForm("SampleLog", 1, fields);
    expect(() => loadFile(engine, form, chunkBytes)).toThrow("is corrupt");
    expect(restore(engine, form)).toBe("-ERR Bad data format");
  });
});

test("the release engine lacks the sample kind", () => {
  chooseEngine("release");
  try {
    const engine = new InProcess();
    expect(engine.memory.wasm).not.toHaveProperty(LOG_APPEND);
    expect(restore(engine, logForm(0, []))).toEndWith(unsupported("SampleLog"));
  } finally {
    chooseEngine("debug");
  }
});

describe.each([
  ["type", (entry: number) => [entry, abi.TYPE_NONE | (abi.ENCODING_RECORD << 3)]],
  ["kind", (entry: number) => [entry + 9, 255]],
])("a value of an unknown %s", (_, damage) => {
  const key = bytesOf("k");
  test.each<[string, (engine: InProcess) => unknown]>([
    ["freed", ({ keys }) => keys.delete(key)],
    ["copied", ({ keys }) => keys.copy(key, 0, bytesOf("copy"))],
    ["measured", ({ keys }) => keys.inspection.memoryUsage(key, 0)],
    ["defragmented", ({ memory }) => [memory.beginDefrag(), memory.defrag(1000)]],
    ["digested", ({ rdb }) => rdb.digest()],
    ["saved", dumpOf],
    ["named", (engine) => engine.run("TYPE", "k")],
  ])("traps when it is %s", (_name, operation) => {
    const engine = new InProcess();
    expect(restore(engine, logForm(0, ["a"]))).toBe("OK");
    engine.keys.databases.scan(0n, Infinity, ({ ptr }) => {
      const [at, byte] = damage(ptr - 8); // the key follows a header of 8 bytes
      engine.memory.bytes[at!] = byte!;
    });
    expect(() => operation(engine)).toThrow(WebAssembly.RuntimeError);
  });
});
