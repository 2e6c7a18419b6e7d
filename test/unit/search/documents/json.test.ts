// Reading JSON values as documents: the types that each field accepts, vectors, limits and returned fields.
import { describe, expect, test } from "bun:test";
import type { Checks } from "../../../../src/engine/checked.ts";
import { checkPaths } from "../../../../src/search/documents/paths.ts";
import { Documents } from "../../../support/search/documents.ts";

const FAILS = Symbol("fails");

const vectorField = (type: string): string => `VECTOR FLAT 6 TYPE ${type} DIM 2 DISTANCE_METRIC L2`;
const vectors = (...arrays: number[][]): Float32Array[] => arrays.map((array) => Float32Array.from(array));
const origins = (length: number): number[][] => Array.from({ length }, () => [0, 0]);

/** Returns the indexed values of the only field for the document `{"a": value}`. */
function valuesOf(documents: Documents, value: unknown): unknown {
  documents.setJson("k", { a: value });
  const result = documents.reader.read("k");
  return result.kind === "document" ? result.document.values[0] : FAILS;
}

const CASES: readonly (readonly [field: string, ...(readonly [value: unknown, values: unknown])[]])[] = [
  [
    "$.a TAG",
    [" Dark, Red ", [" dark, red "]],
    [true, ["true"]],
    [
      ["x", null, "Y", ""],
      ["x", "y"],
    ],
    [null, undefined],
    [undefined, undefined],
    [[], undefined],
    [[true], FAILS],
    [[["x"]], FAILS],
    [3, FAILS],
    [{}, FAILS],
  ],
  [
    "$.a[*] TAG SEPARATOR ;",
    [
      ["x; y", "z"],
      ["x", "y", "z"],
    ],
    [[["x", "y"]], ["x", "y"]],
    [[["x"], ["y"]], FAILS],
  ],
  [
    "$.a NUMERIC",
    [-0.25, [-0.25]],
    [
      [1e300, null, 2 ** 40],
      [1e300, 2 ** 40],
    ],
    ["1", FAILS],
    [true, FAILS],
  ],
  ["$.a GEO", [["1,2"], [{ longitude: 1, latitude: 2 }]], [[1, 2], FAILS], ["1", FAILS]],
  ["$.a TEXT", ["word", undefined], [false, FAILS], [["word", 1], FAILS]],
  [
    `$.a ${vectorField("FLOAT32")}`,
    [[1, 0.1], vectors([1, 0.1])],
    [[[1, 2], null, [3, 4]], vectors([1, 2], [3, 4])],
    [null, undefined],
    [[], FAILS],
    [[1], FAILS],
    [[1, true], FAILS],
    [[1, "2"], FAILS],
    ["12345678", FAILS],
    [origins(1024), vectors(...origins(1024))],
    [origins(1025), FAILS],
  ],
  [
    `$.a[*].v ${vectorField("INT8")}`,
    [[{ v: [-128, 127] }, { v: [0, 1] }], vectors([-128, 127], [0, 1])],
    [[{ v: [128, 0] }], FAILS],
  ],
  [`$.a ${vectorField("FLOAT16")}`, [[0.1, 2049], vectors([0.0999755859375, 2048])]],
  ["$.a[ TAG", ["x", undefined]],
];

test.each(CASES.map(([field, ...pairs]) => [field, pairs] as const))("%s", (field, pairs) => {
  const documents = new Documents(`ON JSON SCHEMA ${field}`);
  for (const [value, values] of pairs) expect([value, valuesOf(documents, value)]).toEqual([value, values]);
});

test("an invalid path is refused for a VECTOR field, and for a TEXT field with an alias", () => {
  const check = (schema: string): void => {
    const { engine, definition } = new Documents(`ON JSON SCHEMA ${schema}`);
    checkPaths(engine.memory, definition);
  };
  check(`$.t[ TEXT $.g[ AS g TAG $.ok[*] TEXT $.v ${vectorField("FLOAT32")}`);
  expect(() => check("$.t[ AS t TEXT")).toThrow("Invalid JSONPath '$.t[' in attribute 't' in index 'index'");
  expect(() => check(`$.v[ ${vectorField("FLOAT32")}`)).toThrow("Invalid JSONPath");
});

test("the vector fields of a document share one limit", () => {
  const field = vectorField("FLOAT32");
  const documents = new Documents(`ON JSON SCHEMA $.a ${field} $.b ${field}`);
  documents.setJson("k", { a: origins(1024), b: origins(1) });
  expect(documents.reader.read("k")).toMatchObject({ field: 1, isOverLimit: true });
});

test("a hash is absent from an index of JSON", () => {
  const { engine, reader } = new Documents("ON JSON SCHEMA $.a TAG");
  engine.must("HSET", "k", "a", "x");
  expect(reader.read("k")).toEqual({ kind: "absent" });
});

test("an array sorts by its first item, and text as it is stored", () => {
  const documents = new Documents("ON JSON SCHEMA $.t TEXT SORTABLE $.n NUMERIC $.g TAG");
  documents.setJson("k", { t: ["Plum", "apple"], n: [5, 1], g: "Stone" });
  expect(documents.document("k").sortValues).toEqual(["Plum", 5, undefined]);
  expect(documents.reader.sortValue("k", 2)).toBe("Stone");
});

test("a path with many matches reports a lack of memory, and leaks nothing", () => {
  const documents = new Documents("ON JSON SCHEMA $[*] NUMERIC");
  const { memory } = documents.engine;
  documents.setJson("k", Array(5000).fill(1));
  const usedBytes = memory.usedBytes;
  expect(documents.document("k").values[0]).toHaveLength(5000);
  (memory.wasm as unknown as Checks).failAllocationsAfter(1);
  expect(documents.reader.read("k")).toEqual({ kind: "outOfMemory" });
  expect(memory.usedBytes).toBe(usedBytes);
});

describe("returned fields", () => {
  const documents = new Documents(
    "ON JSON SCHEMA $.list AS list TAG $.list[*] AS items TAG $.list AS sorted TAG SORTABLE $.on AS on TAG " +
      "$.at AS at NUMERIC $.none AS none TEXT",
  );
  const value = { list: ["p", "q"], on: true, at: 1234567890.0625, none: null, more: { n: 2 ** 60 } };
  documents.setJson("k", value);
  const content = (options: string): unknown =>
    Object.fromEntries(documents.content("k", options.split(" ")));
  const text = JSON.stringify(value);

  test.each<[string, object]>([
    ["*", { $: text }],
    ["* SORTBY at", { at: "1234567890.06", $: text }],
    [
      "* RETURN 5 list items sorted on none",
      { list: '["p","q"]', items: "p", sorted: "p", on: "1", none: null },
    ],
    ["* RETURN 6 $.more.n AS n $.missing more $[", { n: "1152921504606846976" }],
  ])("%s", (options, expected) => expect(content(options)).toEqual(expected));

  test("a document is returned whole if its text has several pieces", () => {
    const long = { list: Array.from({ length: 3000 }, (_, i) => `"${i}\n`) };
    documents.setJson("long", long);
    expect(documents.content("long", ["*"])).toEqual([["$", JSON.stringify(long)]]);
  });
});
