// Loads JSON documents from the RDB forms of RedisJSON: text (version 3) and CBOR (version 4).
import "../../support/debug-engine.ts";
import { describe, expect, test } from "bun:test";
import { UnsupportedDataError } from "../../../src/rdb/errors.ts";
import { InProcess } from "../../support/engine/inprocess.ts";
import { drainLazyFree, usedWhenEmpty } from "../../support/fuzz/fuzzer.ts";
import { mutated } from "../../support/fuzz/mutations.ts";
import { checkValue } from "../../support/fuzz/probes.ts";
import * as cbor from "../../support/json/cbor.ts";
import { pickSeed, Random } from "../../support/random.ts";
import { integerField, jsonForm, loadFile, moduleForm, textField } from "../../support/rdb/module-forms.ts";
import { payload } from "../../support/rdb/rdbforms.ts";
import { repetitions } from "../../support/repetitions.ts";
import { type Argument, plain } from "../../support/resp.ts";

const engine = new InProcess();

const call = (...args: Argument[]) => plain(engine.run(...args).reply.value);
const restore = (form: number[]) => call("RESTORE", "k", 0, payload(form), "REPLACE");
const digest = () => Buffer.from(engine.rdb.digestOf(engine.keys.copyIn(Buffer.from("k")))).toString("hex");

function bulk(...args: Argument[]): Buffer {
  const { value } = engine.must(...args).reply;
  if (value.kind !== "bulk") throw new Error(`${args[0]} replied with a ${value.kind}`);
  return value.bytes;
}

/** Also checks that the document's own payload gives the same text. */
function expectLoaded(form: number[], text: string): void {
  expect(restore(form)).toBe("OK");
  engine.must("RESTORE", "copy", 0, bulk("DUMP", "k"), "REPLACE");
  expect([bulk("JSON.GET", "k").toString(), bulk("JSON.GET", "copy").toString()]).toEqual([text, text]);
}

function expectCorrupt(form: number[]): void {
  drainLazyFree(engine);
  const { usedBytes } = engine.memory;
  expect(restore(form)).toBe("-ERR Bad data format");
  drainLazyFree(engine);
  expect(engine.memory.usedBytes).toBe(usedBytes);
}

const nested = (depth: number, inner: cbor.Encoded): cbor.Encoded =>
  depth === 0 ? inner : nested(depth - 1, depth % 2 === 0 ? cbor.array(inner) : cbor.map(["a", inner]));

test("every scalar and typed array loads from CBOR and from text, with the same digest", () => {
  const digests = cbor.LEAVES.map(({ bytes, text }) => {
    expectLoaded(jsonForm(4, bytes), text);
    const fromCbor = digest();
    expectLoaded(jsonForm(3, text), text);
    expect(digest()).toBe(fromCbor);
    return fromCbor;
  });
  expect(new Set(digests).size).toBe(cbor.LEAVES.length);
});

const seed = pickSeed();

test(`random documents load from CBOR, but not if it is cut or extended (seed ${seed})`, () => {
  const random = new Random(seed);
  for (let i = 0; i < 30; i++) {
    const { bytes, text } = cbor.randomValue(random);
    expectLoaded(jsonForm(4, bytes), text);
    expectCorrupt(jsonForm(4, bytes.slice(0, random.below(bytes.length))));
    expectCorrupt(jsonForm(4, [...bytes, 0]));
  }
});

test.each([3, 4])(
  `damaged documents of version %d are refused or valid, and leak nothing (seed ${seed})`,
  (version) => {
    const cases = repetitions(150, 10_000);
    const [first, second] = [1, 2].map(() => {
      const random = new Random(seed);
      const content = ({ text, bytes }: cbor.Encoded) =>
        version === 3 ? Buffer.from(text) : Buffer.from(bytes);
      let accepted = 0;
      for (let i = 0; i < cases; i++) {
        const [one, other] = [cbor.randomValue(random, 1), cbor.randomValue(random, 1)];
        const reply = restore(jsonForm(version, mutated(random, content(one), content(other))));
        expect(reply).toMatch(/^OK$|Bad data format|does not support/);
        if (reply !== "OK") continue;
        accepted++;
        checkValue(engine, "k");
      }
      expect(accepted).toBeGreaterThan(0);
      return usedWhenEmpty(engine); // the first round may enlarge buffers
    });
    expect(second).toBe(first!);
  },
  300_000,
);

test("a document is saved as text in version 3", () => {
  const { bytes, text } = cbor.map(["b", cbor.typed(72, 1, [4n, -4n])], ["a", cbor.constant(null)]);
  expect(restore(jsonForm(4, bytes))).toBe("OK");
  engine.rdb.compression = false;
  const saved = bulk("DUMP", "k");
  engine.rdb.compression = true;
  expect([...saved]).toEqual([...payload(jsonForm(3, text))]);
});

test("a duplicate key keeps its first position and its last value", () => {
  const { bytes, text } = cbor.map(["a", cbor.string("old")], ["b", cbor.integer(1n)], ["a", cbor.array()]);
  expectLoaded(jsonForm(4, bytes), '{"a":[],"b":1}');
  expectLoaded(jsonForm(3, text), '{"a":[],"b":1}');
});

test("the digest depends on the order of members, but not on earlier writes", () => {
  restore(jsonForm(3, '{"a":["text",1],"b":2}'));
  const loaded = digest();
  restore(jsonForm(3, '{"b":2,"a":["text",1]}'));
  expect(digest()).not.toBe(loaded);
  restore(jsonForm(3, '{"a":["a longer \\"text\\""]}'));
  engine.must("JSON.SET", "k", "$.b", 2);
  engine.must("JSON.ARRAPPEND", "k", "$.a", 1);
  engine.must("JSON.SET", "k", "$.a[0]", '"text"');
  expect(digest()).toBe(loaded);
});

test.each([
  ["nothing", ""],
  ["an integer below an i64", "3b8000000000000000"],
  ["a reserved argument size", "1c" + "00".repeat(16)],
  ["a half NaN", "f97e00"],
  ["a single infinity", "fa7f800000"],
  ["a double infinity", "fbfff0000000000000"],
  ["an infinity in a typed array", "d85442007c"],
  ["a bfloat16 NaN", "da0001000042c07f"],
  ["undefined", "f7"],
  ["a simple value", "f8f4"],
  ["a byte string", "4161"],
  ["a string that is not UTF-8", "62c328"],
  ["a surrogate", "63eda080"],
  ["a key that is not UTF-8", "a161ff00"],
  ["a key that is a number", "a10102"],
  ["an indefinite length", "9f01ff"],
  ["a string of 2^32 + 1 bytes", "7b000000010000000161"],
  ["an array of 2^32 items", "9b0000000100000000"],
  ["a map of 2^31 members", "ba80000000"],
  ["a typed array of 2^32 bytes", "d8485b0000000100000000"],
  ["a partial item of a typed array", "d84d43010203"],
  ["a big-endian typed array", "d841420001"],
  ["a typed array of 128-bit floats", "d85750" + "00".repeat(16)],
  ["an unknown tag", "c24101"],
  ["a tag before an array", "d8488101"],
])("CBOR with %s is corrupt", (_, hex) => expectCorrupt(jsonForm(4, Buffer.from(hex, "hex"))));

test.each([
  ["an empty text", [textField("")]],
  ["a syntax error", [textField('{"a":[1,}')]],
  ["trailing characters", [textField("{} x")]],
  ["invalid UTF-8", [textField('"\xff"')]],
  ["an infinite number", [textField("1e999")]],
  ["no field", []],
  ["an integer field", [integerField(1)]],
  ["two texts", [textField("[]"), textField("[]")]],
])("version 3 with %s is corrupt", (_, fields) => expectCorrupt(moduleForm("ReJSON-RL", 3, fields)));

test.each([0, 2, 5])("encoding %d is unsupported, not corrupt", (version) => {
  const cause = `key k: slotmesh does not support a JSON document in encoding ${version} (type ReJSON-RL)`;
  expect(restore(jsonForm(version, "{}"))).toBe(`-ERR cannot restore ${cause}`);
  expect(() => loadFile(engine, jsonForm(version, "{}"), 1000)).toThrow(`cannot load ${cause}`);
});

describe.each([
  ["an array", cbor.array()],
  ["a typed array", cbor.typed(72, 1, [1n])],
])("with %s as the innermost container", (_, inner) => {
  test("127 levels load", () => {
    const { bytes, text } = nested(126, inner);
    expectLoaded(jsonForm(3, text), text);
    expectLoaded(jsonForm(4, bytes), text);
  });

  test("128 levels are unsupported, not corrupt", () => {
    const { bytes, text } = nested(127, inner);
    const cause = "key k: slotmesh does not support a JSON document with more than 127 levels of nesting";
    for (const form of [jsonForm(3, text), jsonForm(4, bytes)]) {
      expect(restore(form)).toBe(`-ERR cannot restore ${cause}`);
      expect(() => loadFile(engine, form, 1000)).toThrow(new UnsupportedDataError(`cannot load ${cause}`));
    }
  });
});
