// 128-bit multiplication of 64-bit integers. WebAssembly has no such instruction, so the product is
// computed from 32-bit halves.
const HALF: u64 = 0xffffffff;

/** The upper 64 bits of the product. Set by `multiply`, and valid until its next call. */
export let productHigh: u64 = 0;

/** Returns the lower 64 bits of a * b and stores the upper 64 bits in `productHigh`. */
export function multiply(a: u64, b: u64): u64 {
  const low = (a & HALF) * (b & HALF);
  const left = (a >> 32) * (b & HALF) + (low >> 32);
  const right = (a & HALF) * (b >> 32) + (left & HALF);
  productHigh = (a >> 32) * (b >> 32) + (left >> 32) + (right >> 32);
  return (right << 32) | (low & HALF);
}
