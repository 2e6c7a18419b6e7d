// Numbers, points and vectors.
import { expect, test } from "bun:test";
import { formatValue, parseNumeric, parsePoint } from "../../../../src/search/analysis/numbers.ts";
import { decodeVector, roundElement, vectorBytes } from "../../../../src/search/analysis/vectors.ts";
import type { VectorField } from "../../../../src/search/definition/model.ts";
import { parseDefinition } from "../../../../src/search/definition/parse.ts";
import { seeded } from "../../../support/random.ts";

test("a NUMERIC value is a whole number text, within the range of a double", () => {
  const valid = ["+7", "-.5", "5.", "007", "1E3", "0x1f", "0e9", "-INF", "infinity"];
  expect(valid.map(parseNumeric)).toEqual([7, -0.5, 5, 7, 1000, 31, 0, -Infinity, Infinity]);
  for (const text of ["", " 1", "1 ", "1\n", "1e", ".", "nan", "1e999", "1e-999", "0b1", "1_0"])
    expect([text, parseNumeric(text)]).toEqual([text, NaN]);
});

test("a point is two numbers", () => {
  for (const text of ["1.5,-2", "1.5 -2", "1.5, -2"])
    expect(parsePoint(text)).toEqual({ longitude: 1.5, latitude: -2 });
  for (const text of ["", "1", "1,", "1,2,3", "nan,1", " 1,2"]) expect(parsePoint(text)).toBeUndefined();
});

test.each([
  [-0, "0"],
  [1 / 3, "0.333333333333"],
  [2 ** 62, "4611686018427387904"],
  [2 ** 63, "9.22337203685e+18"],
  [0.0001, "0.0001"],
  [-0.00002, "-2e-05"],
  [999999999999.75, "1e+12"],
  [10000000000.25, "10000000000.2"],
  [10000000000.75, "10000000000.8"],
  [10000000000.2501, "10000000000.3"],
  [-Infinity, "-inf"],
])("%d is returned as %s", (value, text) => expect(formatValue(value)).toBe(text));

function vectorField(type: string, dimensions: number): VectorField {
  const words = `i SCHEMA v VECTOR FLAT 6 TYPE ${type} DIM ${dimensions} DISTANCE_METRIC IP`.split(" ");
  return parseDefinition(words).fields[0] as VectorField;
}

test.each([
  ["FLOAT32", Float32Array.of(-2, 0.5), [-2, 0.5]],
  ["FLOAT64", Float64Array.of(-2, 0.1), [-2, Math.fround(0.1)]],
  ["FLOAT16", Uint16Array.of(0xc000, 1), [-2, 2 ** -24]],
  ["BFLOAT16", Uint16Array.of(0xc000, 0x3f00), [-2, 0.5]],
  ["INT8", Int8Array.of(-2, 127), [-2, 127]],
  ["UINT8", Uint8Array.of(254, 0), [254, 0]],
] as const)("decodes %s", (type, elements, expected) => {
  const field = vectorField(type, 2);
  expect(vectorBytes(field)).toBe(elements.byteLength);
  expect([...decodeVector(field, Buffer.from(elements.buffer).toString("latin1"))]).toEqual([...expected]);
});

test("FLOAT16 agrees with the runtime's Float16Array", () =>
  seeded((random) => {
    const values = Array.from(
      { length: 2000 },
      () => random.between(-5000, 5000) * 2 ** random.between(-30, 6),
    );
    const halves = Float16Array.from(values);
    expect(values.map((value) => roundElement("FLOAT16", value))).toEqual([...halves]);
    const decoded = decodeVector(vectorField("FLOAT16", values.length), new Uint8Array(halves.buffer));
    expect([...decoded]).toEqual([...halves]);
  }));
