// SIMD distance functions for vectors of 32-bit floats, of any dimension and alignment.
//
// Both kernels add in the same order, so a distance has the same bits whichever kernel computed it. No distance is
// NaN: a sum that is not finite becomes +Infinity, which keeps every comparison a total order.
import { VECTOR_COSINE } from "../abi";

/** The bytes of each vector that one loop iteration reads. */
const STRIDE: u32 = 32;

/** Returns the squared L2 distance between two vectors of `bytes` bytes, or else 1 minus their inner product. */
export function floatDistance(isL2: bool, a: usize, b: usize, bytes: u32): f32 {
  return isL2 ? inline.always(measureOne(true, a, b, bytes)) : inline.always(measureOne(false, a, b, bytes));
}

export function floatDistancesToFour(
  isL2: bool,
  target: usize,
  a: usize,
  b: usize,
  c: usize,
  d: usize,
  bytes: u32,
): v128 {
  return isL2
    ? inline.always(measureFour(true, target, a, b, c, d, bytes))
    : inline.always(measureFour(false, target, a, b, c, d, bytes));
}

/** Scales a vector to length 1 if the metric is COSINE. A zero vector stays as it is. */
export function prepareVector(metric: u32, vector: usize, bytes: u32): void {
  if (metric != VECTOR_COSINE) return;
  const length = Math.sqrt(squaredLength(vector, bytes));
  if (length == 0) return;
  const scale = 1 / length;
  for (let at = vector; at < vector + bytes; at += 4) store<f32>(at, <f32>(scale * load<f32>(at)));
}

/** The result is finite if all components are: the square of an f32 neither overflows nor underflows in an f64. */
export function squaredLength(vector: usize, bytes: u32): f64 {
  let sum: f64 = 0;
  for (let at = vector; at < vector + bytes; at += 4) sum += <f64>load<f32>(at) * load<f32>(at);
  return sum;
}

function measureOne(isL2: bool, target: usize, a: usize, bytes: u32): f32 {
  let low = f32x4.splat(0);
  let high = low;
  let at: u32 = 0;
  for (; at + STRIDE <= bytes; at += STRIDE) {
    low = Terms.add(isL2, low, v128.load(target + at), v128.load(a + at));
    high = Terms.add(isL2, high, v128.load(target + at, 16), v128.load(a + at, 16));
  }
  return Terms.finish(isL2, f32x4.add(low, high), target, a, at, bytes);
}

function measureFour(isL2: bool, target: usize, a: usize, b: usize, c: usize, d: usize, bytes: u32): v128 {
  const zero = f32x4.splat(0);
  let aLow = zero,
    bLow = zero,
    cLow = zero,
    dLow = zero;
  let aHigh = zero,
    bHigh = zero,
    cHigh = zero,
    dHigh = zero;
  let at: u32 = 0;
  for (; at + STRIDE <= bytes; at += STRIDE) {
    const low = v128.load(target + at);
    aLow = Terms.add(isL2, aLow, low, v128.load(a + at));
    bLow = Terms.add(isL2, bLow, low, v128.load(b + at));
    cLow = Terms.add(isL2, cLow, low, v128.load(c + at));
    dLow = Terms.add(isL2, dLow, low, v128.load(d + at));
    const high = v128.load(target + at, 16);
    aHigh = Terms.add(isL2, aHigh, high, v128.load(a + at, 16));
    bHigh = Terms.add(isL2, bHigh, high, v128.load(b + at, 16));
    cHigh = Terms.add(isL2, cHigh, high, v128.load(c + at, 16));
    dHigh = Terms.add(isL2, dHigh, high, v128.load(d + at, 16));
  }
  return f32x4(
    Terms.finish(isL2, f32x4.add(aLow, aHigh), target, a, at, bytes),
    Terms.finish(isL2, f32x4.add(bLow, bHigh), target, b, at, bytes),
    Terms.finish(isL2, f32x4.add(cLow, cHigh), target, c, at, bytes),
    Terms.finish(isL2, f32x4.add(dLow, dHigh), target, d, at, bytes),
  );
}

/** The terms of a distance: squared differences for L2, and products otherwise. */
abstract class Terms {
  @inline static add(isL2: bool, sums: v128, x: v128, y: v128): v128 {
    if (!isL2) return f32x4.add(sums, f32x4.mul(x, y));
    const difference = f32x4.sub(x, y);
    return f32x4.add(sums, f32x4.mul(difference, difference));
  }

  /** Adds the terms from offset `from` on, and returns the distance. */
  @inline static finish(isL2: bool, lanes: v128, a: usize, b: usize, from: u32, bytes: u32): f32 {
    let sums = lanes;
    for (let at = from; at < bytes; at += 4)
      sums = Terms.add(isL2, sums, v128.load32_zero(a + at), v128.load32_zero(b + at));
    sums = f32x4.add(sums, v128.shuffle<f32>(sums, sums, 2, 3, 0, 1));
    const sum = f32x4.extract_lane(sums, 0) + f32x4.extract_lane(sums, 1);
    if (!isFinite(sum)) return Infinity;
    return isL2 ? sum : 1 - sum;
  }
}
