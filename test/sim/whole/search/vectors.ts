// The binary forms of vectors, and their distances.
import type { Field, VectorFormat } from "./schemas.ts";

/** A bfloat16 is the upper half of a 32-bit float. */
const ARRAYS = {
  FLOAT32: Float32Array,
  FLOAT64: Float64Array,
  FLOAT16: Float16Array,
  BFLOAT16: Uint16Array,
  INT8: Int8Array,
  UINT8: Uint8Array,
};

export function encodeVector(vector: readonly number[], { elementType }: VectorFormat): Uint8Array {
  const floatBits = new Uint32Array(Float32Array.from(vector).buffer);
  const elements = elementType === "BFLOAT16" ? [...floatBits].map((bits) => bits >>> 16) : [...vector];
  return new Uint8Array(new ARRAYS[elementType](elements).buffer);
}

/** Returns undefined if the length is wrong. */
export function decodeVector(
  bytes: Uint8Array,
  { elementType, dimensions }: VectorFormat,
): number[] | undefined {
  if (bytes.length !== dimensions * ARRAYS[elementType].BYTES_PER_ELEMENT) return undefined;
  const elements = [...new ARRAYS[elementType](Uint8Array.from(bytes).buffer)];
  if (elementType !== "BFLOAT16") return elements;
  return [...new Float32Array(Uint32Array.from(elements, (bits) => bits << 16).buffer)];
}

const dot = (a: readonly number[], b: readonly number[]): number =>
  a.reduce((sum, x, i) => sum + x * b[i]!, 0);

export function distanceBetween(a: readonly number[], b: readonly number[], { metric }: Field): number {
  if (metric === "L2") return dot(a, a) - 2 * dot(a, b) + dot(b, b);
  return 1 - dot(a, b) / (metric === "IP" ? 1 : Math.sqrt(dot(a, a) * dot(b, b)));
}
