// SIMD distance functions for the quantized vectors of vector sets.
//
//   8 bits per component  | components i8, padded with zeros to a multiple of 16 | Scale |
//   1 bit per component   | bits, padded with zeros to a multiple of 64 |
/** The greatest component of an 8-bit vector. */
export const INT8_MAX: f32 = 127;

/** The end of an 8-bit vector. */
@unmanaged
export class Scale {
  /** The value of the component INT8_MAX. */
  range: f32;
  /** The squared length of the vector that the components stand for. */
  square: f32;

  @inline static of(vector: usize, bytes: u32): Scale {
    return changetype<Scale>(vector + bytes - offsetof<Scale>());
  }
}

export function int8Bytes(dimensions: u32): u32 {
  return ((dimensions + 15) & ~15) + offsetof<Scale>();
}

export function bitsBytes(dimensions: u32): u32 {
  return ((dimensions + 63) >> 6) << 3;
}

/** Completes an 8-bit vector whose components are written. */
export function setRange(vector: usize, bytes: u32, range: f32): void {
  const scale = Scale.of(vector, bytes);
  scale.range = range;
  scale.square = Products.scale(sumOfProducts(vector, vector, bytes), scale, scale);
}

/** Returns the squared L2 distance, or the cosine distance of vectors that were normalized before the quantization. */
export function int8Distance(isL2: bool, a: usize, b: usize, bytes: u32): f32 {
  return Products.distance(isL2, sumOfProducts(a, b, bytes), a, b, bytes);
}

export function int8DistancesToFour(
  isL2: bool,
  target: usize,
  a: usize,
  b: usize,
  c: usize,
  d: usize,
  bytes: u32,
): v128 {
  const zero = i32x4.splat(0);
  let aSums = zero,
    bSums = zero,
    cSums = zero,
    dSums = zero;
  for (let at: u32 = 0; at + 16 <= bytes; at += 16) {
    const low = v128.load8x8_s(target + at);
    const high = v128.load8x8_s(target + at, 8);
    aSums = Products.add(aSums, low, high, a + at);
    bSums = Products.add(bSums, low, high, b + at);
    cSums = Products.add(cSums, low, high, c + at);
    dSums = Products.add(dSums, low, high, d + at);
  }
  return f32x4(
    Products.distance(isL2, Products.total(aSums), target, a, bytes),
    Products.distance(isL2, Products.total(bSums), target, b, bytes),
    Products.distance(isL2, Products.total(cSums), target, c, bytes),
    Products.distance(isL2, Products.total(dSums), target, d, bytes),
  );
}

/** Returns the number of bits that differ. */
export function hammingDistance(a: usize, b: usize, bytes: u32): f32 {
  let count: u64 = 0;
  for (let at: u32 = 0; at < bytes; at += 8) count += popcnt(load<u64>(a + at) ^ load<u64>(b + at));
  return <f32>(<i32>count);
}

/** With 65 536 components, the sum is at most 2^30. */
function sumOfProducts(a: usize, b: usize, bytes: u32): i32 {
  let sums = i32x4.splat(0);
  for (let at: u32 = 0; at + 16 <= bytes; at += 16)
    sums = Products.add(sums, v128.load8x8_s(a + at), v128.load8x8_s(a + at, 8), b + at);
  return Products.total(sums);
}

abstract class Products {
  /** Adds the products of the 16 components in `low` and `high` with those at `other`. */
  @inline static add(sums: v128, low: v128, high: v128, other: usize): v128 {
    const lowProducts = i32x4.dot_i16x8_s(low, v128.load8x8_s(other));
    return i32x4.add(sums, i32x4.add(lowProducts, i32x4.dot_i16x8_s(high, v128.load8x8_s(other, 8))));
  }

  @inline static total(lanes: v128): i32 {
    const sums = i32x4.add(lanes, v128.shuffle<i32>(lanes, lanes, 2, 3, 0, 1));
    return i32x4.extract_lane(sums, 0) + i32x4.extract_lane(sums, 1);
  }

  /** The order of the operations gives the bits of Redis's scores. */
  @inline static scale(sum: i32, a: Scale, b: Scale): f32 {
    return <f32>sum * ((a.range / INT8_MAX) * (b.range / INT8_MAX));
  }

  @inline static distance(isL2: bool, sum: i32, a: usize, b: usize, bytes: u32): f32 {
    const aScale = Scale.of(a, bytes);
    const bScale = Scale.of(b, bytes);
    const product = Products.scale(sum, aScale, bScale);
    const distance = isL2 ? aScale.square + bScale.square - 2 * product : 1 - product;
    if (!isFinite(distance)) return Infinity;
    return distance < 0 ? 0 : !isL2 && distance > 2 ? 2 : distance;
  }
}
