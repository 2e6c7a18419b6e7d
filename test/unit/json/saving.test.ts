// Saves large JSON documents in steps, and tests how much memory their blocks take.
import "../../support/debug-engine.ts";
import { beforeEach, describe, expect, test } from "bun:test";
import { LOOKUP_PEEK } from "../../../assembly/abi.ts";
import type { Checks } from "../../../src/engine/checked.ts";
import { InProcess } from "../../support/engine/inprocess.ts";
import { usedWhenEmpty } from "../../support/fuzz/fuzzer.ts";
import { jsonForm } from "../../support/rdb/module-forms.ts";
import { payload } from "../../support/rdb/rdbforms.ts";
import { plain } from "../../support/resp.ts";

const STEP_BYTES = 16_384;
/** A piece may exceed the budget by this much. */
const PIECE_BYTES = 32_768;

const engine = new InProcess();
const { memory, rdb } = engine;
const key = () => engine.keys.copyIn(Buffer.from("k"));
const set = (value: unknown) => engine.must("JSON.SET", "k", "$", JSON.stringify(value));
const usage = () => plain(engine.must("MEMORY", "USAGE", "k").reply.value) as number;
const records = (count: number) => Array.from({ length: count }, (_, id) => ({ id, name: `name ${id}\n` }));

beforeEach(() => engine.must("FLUSHALL"));

describe("a dump in steps", () => {
  test.each([
    ["many values", records(9000)],
    ["one string", "\u0001é".repeat(35_000)],
  ])("of %s has bounded steps, and equals a whole dump", (_, value) => {
    set(value);
    const textBytes = Buffer.byteLength(JSON.stringify(value));
    const dump = rdb.beginDump(key())!;
    const pieces: Uint8Array[] = [];
    while (dump.state === "open") pieces.push(dump.step(STEP_BYTES));
    dump.close();
    const expected = Buffer.from(payload(jsonForm(3, JSON.stringify(value))));
    expect(expected.equals(Buffer.concat(pieces))).toBe(true);
    expect(expected.equals(memory.copy(rdb.dump(key(), LOOKUP_PEEK)!))).toBe(true);
    expect(Math.max(...pieces.map((piece) => piece.length))).toBeLessThan(STEP_BYTES + PIECE_BYTES);
    // The text is counted in steps too.
    expect(pieces.length).toBeGreaterThan((2 * textBytes) / (STEP_BYTES + PIECE_BYTES));
  });

  test.each([65_533, 65_534, 65_535])(
    "of a string of %d bytes, around the size of one step, is restored",
    (length) => {
      set("x".repeat(length));
      const dump = rdb.beginDump(key())!;
      const pieces: Uint8Array[] = [];
      while (dump.state === "open") pieces.push(dump.step(1));
      dump.close();
      engine.must("RESTORE", "k", 0, Buffer.concat(pieces), "REPLACE");
      expect(plain(engine.must("JSON.STRLEN", "k").reply.value)).toBe(length);
    },
  );

  test("leaks nothing if it is abandoned after any step", () => {
    const [first, second] = [1, 2].map(() => {
      set(records(2500));
      for (let steps = 0; steps < 9; steps++) {
        const dump = rdb.beginDump(key())!;
        for (let i = 0; i < steps && dump.state === "open"; i++) dump.step(STEP_BYTES);
        dump.close();
      }
      return usedWhenEmpty(engine);
    });
    expect(second).toBe(first!);
  });

  test.each([
    ["JSON.NUMINCRBY", ["$[0].id", "1"]],
    ["JSON.SET", ["$", "[]"]],
    ["JSON.DEL", ["$[1:]"]],
    ["JSON.MSET", ["$[0]", "1"]],
  ])("ends if %s changes the document", (command, args) => {
    set(records(2500));
    const dump = rdb.beginDump(key())!;
    for (let i = 0; i < 3; i++) dump.step(STEP_BYTES);
    expect(dump.state).toBe("open");
    engine.must(command, "k", ...args);
    dump.step(STEP_BYTES);
    dump.close();
    expect(dump.state).toBe("gone");
  });
});

test.each([
  ["JSON.ARRAPPEND", [], '"an item"'],
  ["JSON.STRAPPEND", "", '"a suffix"'],
])("many calls of %s waste little memory", (command, empty, addition) => {
  set(empty);
  for (let i = 0; i < 1500; i++) engine.must(command, "k", "$", addition);
  const grown = usage();
  engine.must("RESTORE", "k", 0, memory.copy(rdb.dump(key(), LOOKUP_PEEK)!), "REPLACE");
  expect(usage()).toBeLessThanOrEqual(grown);
  expect(grown).toBeLessThan(2.5 * usage());
});

test("JSON.STRAPPEND rarely copies a long string", () => {
  const checks = memory.wasm as typeof memory.wasm & Checks;
  const expected = { short: "s".repeat(120), long: "l".repeat(50_000) };
  set(expected);
  for (let i = 0; i < 100; i++) {
    const suffix = i === 50 ? "\n" : "x".repeat(i % 4);
    for (const name of ["short", "long"] as const) {
      // After the first copy, only the parsed argument gets memory, so no compaction can hide further copies.
      if (i > 1 && name === "long") checks.failAllocationsAfter(2);
      const { reply } = engine.run("JSON.STRAPPEND", "k", `.${name}`, JSON.stringify(suffix));
      checks.failAllocationsAfter(-1);
      expected[name] += suffix;
      expect(plain(reply.value)).toBe(expected[name].length);
    }
  }
  expect(usage()).toBeLessThan(3 * expected.long.length);
  expect(plain(engine.must("JSON.GET", "k").reply.value)).toBe(JSON.stringify(expected));
});

test("the reserve follows the largest document", () => {
  const { ceiling } = memory;
  const empty = ceiling.reserveBytes;
  const escaped = "\u0001".repeat(70_000);
  set([escaped]);
  // The fixed part of the reserve covers a document that fits in a slab.
  for (let i = 0; i < 7; i++) engine.must("JSON.ARRAPPEND", "k", "$", JSON.stringify(escaped));
  engine.must("COPY", "k", "copy");
  engine.must("JSON.DEL", "k", "$[1:]");
  expect(ceiling.reserveBytes).toBeGreaterThan(2 * 8 * 6 * escaped.length);
  engine.must("JSON.CLEAR", "copy");
  engine.must("JSON.CLEAR", "k");
  expect(ceiling.reserveBytes).toBe(empty);
});
