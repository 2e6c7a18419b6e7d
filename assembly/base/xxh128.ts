// The 128-bit XXH3 hash with seed 0 and the default secret, as the xxHash specification defines it, for inputs of
// at least 4 bytes. XADD … IDMPAUTO uses it.
import { multiply, productHigh } from "./wide";
import {
  PRIME32_2,
  PRIME64_1,
  PRIME64_2,
  PRIME64_4,
  PRIME_MX2,
  avalanche,
  hashLong,
  mergeAccumulators,
  mix,
  secretPair,
} from "./xxh3";

/** The high half of the last result of `xxh128`. */
export let hashHigh: u64 = 0;

/** Returns the low half of the hash, and sets `hashHigh`. */
export function xxh128(input: usize, length: u32): u64 {
  if (length <= 8) return hashUpTo8(input, length);
  if (length <= 16) return hashUpTo16(input, length);
  if (length <= 240) return hashUpTo240(input, length);
  const low = hashLong(input, length);
  hashHigh = mergeAccumulators(~(PRIME64_2 * length), 117);
  return low;
}

function hashUpTo8(input: usize, length: u32): u64 {
  const first: u64 = load<u32>(input);
  const last: u64 = load<u32>(input + length - 4);
  let low = multiply(secretPair(16) ^ (first | (last << 32)), PRIME64_1 + (length << 2));
  const high = productHigh + (low << 1);
  low ^= high >> 3;
  low = (low ^ (low >> 35)) * PRIME_MX2;
  hashHigh = avalanche(high);
  return low ^ (low >> 28);
}

function hashUpTo16(input: usize, length: u32): u64 {
  const last = load<u64>(input + length - 8);
  const keyedLast = secretPair(48) ^ last;
  const product = multiply(secretPair(32) ^ load<u64>(input) ^ last, PRIME64_1);
  const high = productHigh + keyedLast + (keyedLast & 0xffffffff) * (PRIME32_2 - 1);
  const low = multiply((product + ((<u64>(length - 1)) << 54)) ^ bswap<u64>(high), PRIME64_2);
  hashHigh = avalanche(productHigh + high * PRIME64_2);
  return avalanche(low);
}

/** The two accumulators of `hashUpTo240`. */
let lowSum: u64 = 0;
let highSum: u64 = 0;

function hashUpTo240(input: usize, length: u32): u64 {
  lowSum = PRIME64_1 * length;
  highSum = 0;
  if (length <= 128) {
    for (let at = <i32>((length - 1) >> 5) * 16; at >= 0; at -= 16)
      mixTwo(input + at, input + length - at - 16, at * 2);
  } else {
    for (let at: u32 = 0; at < 128; at += 32) mixTwo(input + at, input + at + 16, at);
    lowSum = avalanche(lowSum);
    highSum = avalanche(highSum);
    for (let at: u32 = 128; at + 32 <= length; at += 32) mixTwo(input + at, input + at + 16, at - 128 + 3);
    mixTwo(input + length - 16, input + length - 32, 103);
  }
  hashHigh = 0 - avalanche(lowSum * PRIME64_1 + highSum * PRIME64_4 + PRIME64_2 * length);
  return avalanche(lowSum + highSum);
}

/** Mixes two blocks of 16 bytes into the accumulators. */
function mixTwo(first: usize, second: usize, secretOffset: u32): void {
  lowSum = (lowSum + mix(first, secretOffset)) ^ (load<u64>(second) + load<u64>(second, 8));
  highSum = (highSum + mix(second, secretOffset + 16)) ^ (load<u64>(first) + load<u64>(first, 8));
}
