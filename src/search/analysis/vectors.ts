// Converts the vectors that clients send to the 32-bit floats that an index stores.
import { Buffer } from "node:buffer";
import type { ElementType, VectorField } from "../definition/model.ts";

const ELEMENT_BYTES: Readonly<Record<ElementType, number>> = {
  FLOAT32: 4,
  FLOAT64: 8,
  FLOAT16: 2,
  BFLOAT16: 2,
  INT8: 1,
  UINT8: 1,
};

/** The largest finite FLOAT16. */
const MAX_HALF = 65_504;

/** Returns the size of one vector as a client sends it. */
export const vectorBytes = (field: VectorField): number =>
  field.dimensions * ELEMENT_BYTES[field.elementType];

/** Decodes little-endian elements. The caller checks that there are `vectorBytes(field)` bytes. */
export function decodeVector(field: VectorField, bytes: string | Uint8Array): Float32Array {
  // The copy is aligned, and does not refer to the engine's memory.
  const buffer = new ArrayBuffer(bytes.length);
  if (typeof bytes === "string") Buffer.from(buffer).write(bytes, "latin1");
  else new Uint8Array(buffer).set(bytes);
  switch (field.elementType) {
    case "FLOAT32":
      return new Float32Array(buffer);
    case "FLOAT64":
      return new Float32Array(new Float64Array(buffer));
    case "FLOAT16":
      return Float32Array.from(new Uint16Array(buffer), decodeHalf);
    case "BFLOAT16":
      return new Float32Array(Uint32Array.from(new Uint16Array(buffer), (bits) => bits << 16).buffer);
    case "INT8":
      return new Float32Array(new Int8Array(buffer));
    case "UINT8":
      return new Float32Array(new Uint8Array(buffer));
  }
}

/** Decodes an IEEE 754 binary16. */
function decodeHalf(bits: number): number {
  const sign = bits & 0x8000 ? -1 : 1;
  const [exponent, fraction] = [(bits >> 10) & 31, bits & 1023];
  if (exponent === 31) return fraction === 0 ? sign * Infinity : NaN;
  return sign * (exponent === 0 ? fraction * 2 ** -24 : (1024 + fraction) * 2 ** (exponent - 25));
}

/**
 * Rounds a number of a JSON array to the precision of the element type, so that the vector is equal to its binary
 * form in a query. Returns NaN if an integer type cannot represent the number.
 */
export function roundElement(type: ElementType, value: number): number {
  switch (type) {
    case "FLOAT32":
    case "FLOAT64":
      return value;
    case "FLOAT16": {
      const rounded = roundToBits(value, 10, -14);
      return Math.abs(rounded) > MAX_HALF ? rounded * Infinity : rounded;
    }
    case "BFLOAT16":
      return roundToBits(value, 7, -126);
    case "INT8":
      return value === (value << 24) >> 24 ? value : NaN;
    case "UINT8":
      return value === (value & 255) ? value : NaN;
  }
}

/** Rounds to the nearest float with `fractionBits`, and to the even one of two. */
function roundToBits(value: number, fractionBits: number, minExponent: number): number {
  const unit = 2 ** (Math.max(Math.floor(Math.log2(Math.abs(value))), minExponent) - fractionBits);
  const units = value / unit;
  return unit * (Math.abs(units % 1) === 0.5 ? 2 * Math.round(units / 2) : Math.round(units));
}
