// Selects the layout and the kernels of a metric. Search indexes have the VECTOR_ metrics of abi.ts, and vector sets
// have those of this file.
import { VECTOR_COSINE, VECTOR_L2 } from "../abi";
import { floatDistance, floatDistancesToFour, squaredLength } from "./kernels";
import { Scale, bitsBytes, hammingDistance, int8Bytes, int8Distance, int8DistancesToFour } from "./quantized";

/** Like VECTOR_COSINE, for vectors that the caller has normalized. */
export const UNIT_COSINE: u32 = 3;
export const INT8_COSINE: u32 = 4;
const INT8_L2: u32 = 5;
export const HAMMING: u32 = 6;

function hasFloats(metric: u32): bool {
  return metric <= UNIT_COSINE;
}

/** True if a vector of this metric has the length 1, unless it is a zero vector. */
export function isNormalized(metric: u32): bool {
  return metric == VECTOR_COSINE || metric == UNIT_COSINE || metric == INT8_COSINE;
}

export function vectorBytesOf(metric: u32, dimensions: u32): u32 {
  if (hasFloats(metric)) return dimensions << 2;
  return metric == HAMMING ? bitsBytes(dimensions) : int8Bytes(dimensions);
}

/** Returns the metric that gives the squared L2 distance between vectors of the same layout. */
export function l2MetricOf(metric: u32): u32 {
  if (hasFloats(metric)) return VECTOR_L2;
  return metric == HAMMING ? HAMMING : INT8_L2;
}

/** The result is finite if all components are. */
export function squareOf(metric: u32, vector: usize, bytes: u32): f64 {
  if (hasFloats(metric)) return squaredLength(vector, bytes);
  return metric == HAMMING ? 1 : Scale.of(vector, bytes).square;
}

/** Returns the distance between two vectors of `bytes` bytes. It is never NaN. */
export function distanceBetween(metric: u32, a: usize, b: usize, bytes: u32): f32 {
  if (hasFloats(metric)) return floatDistance(metric == VECTOR_L2, a, b, bytes);
  return metric == HAMMING ? hammingDistance(a, b, bytes) : int8Distance(metric == INT8_L2, a, b, bytes);
}

/** Returns the distances from `target` to four vectors. Reading them together overlaps their cache misses. */
export function distancesToFour(
  metric: u32,
  target: usize,
  a: usize,
  b: usize,
  c: usize,
  d: usize,
  bytes: u32,
): v128 {
  if (hasFloats(metric)) return floatDistancesToFour(metric == VECTOR_L2, target, a, b, c, d, bytes);
  if (metric != HAMMING) return int8DistancesToFour(metric == INT8_L2, target, a, b, c, d, bytes);
  return f32x4(
    hammingDistance(target, a, bytes),
    hammingDistance(target, b, bytes),
    hammingDistance(target, c, bytes),
    hammingDistance(target, d, bytes),
  );
}
