// The 64-bit XXH3 hash with seed 0 and the default secret, as the xxHash specification defines it. DIGEST and
// the IFDEQ and IFDNE conditions use it. Each class of input lengths has its own algorithm.
import { multiply, productHigh } from "./wide";

const PRIME32_1: u64 = 0x9e3779b1;
export const PRIME32_2: u64 = 0x85ebca77;
const PRIME32_3: u64 = 0xc2b2ae3d;
export const PRIME64_1: u64 = 0x9e3779b185ebca87;
export const PRIME64_2: u64 = 0xc2b2ae3d27d4eb4f;
const PRIME64_3: u64 = 0x165667b19e3779f9;
export const PRIME64_4: u64 = 0x85ebca77c2b2ae63;
const PRIME64_5: u64 = 0x27d4eb2f165667c5;
const PRIME_MX1: u64 = 0x165667919e3779f9;
export const PRIME_MX2: u64 = 0x9fb21c651e98df25;

const SECRET_BYTES: u32 = 192;
const SECRET: usize = memory.data<u8>([
  0xb8, 0xfe, 0x6c, 0x39, 0x23, 0xa4, 0x4b, 0xbe, 0x7c, 0x01, 0x81, 0x2c, 0xf7, 0x21, 0xad, 0x1c,
  0xde, 0xd4, 0x6d, 0xe9, 0x83, 0x90, 0x97, 0xdb, 0x72, 0x40, 0xa4, 0xa4, 0xb7, 0xb3, 0x67, 0x1f,
  0xcb, 0x79, 0xe6, 0x4e, 0xcc, 0xc0, 0xe5, 0x78, 0x82, 0x5a, 0xd0, 0x7d, 0xcc, 0xff, 0x72, 0x21,
  0xb8, 0x08, 0x46, 0x74, 0xf7, 0x43, 0x24, 0x8e, 0xe0, 0x35, 0x90, 0xe6, 0x81, 0x3a, 0x26, 0x4c,
  0x3c, 0x28, 0x52, 0xbb, 0x91, 0xc3, 0x00, 0xcb, 0x88, 0xd0, 0x65, 0x8b, 0x1b, 0x53, 0x2e, 0xa3,
  0x71, 0x64, 0x48, 0x97, 0xa2, 0x0d, 0xf9, 0x4e, 0x38, 0x19, 0xef, 0x46, 0xa9, 0xde, 0xac, 0xd8,
  0xa8, 0xfa, 0x76, 0x3f, 0xe3, 0x9c, 0x34, 0x3f, 0xf9, 0xdc, 0xbb, 0xc7, 0xc7, 0x0b, 0x4f, 0x1d,
  0x8a, 0x51, 0xe0, 0x4b, 0xcd, 0xb4, 0x59, 0x31, 0xc8, 0x9f, 0x7e, 0xc9, 0xd9, 0x78, 0x73, 0x64,
  0xea, 0xc5, 0xac, 0x83, 0x34, 0xd3, 0xeb, 0xc3, 0xc5, 0x81, 0xa0, 0xff, 0xfa, 0x13, 0x63, 0xeb,
  0x17, 0x0d, 0xdd, 0x51, 0xb7, 0xf0, 0xda, 0x49, 0xd3, 0x16, 0x55, 0x26, 0x29, 0xd4, 0x68, 0x9e,
  0x2b, 0x16, 0xbe, 0x58, 0x7d, 0x47, 0xa1, 0xfc, 0x8f, 0xf8, 0xb8, 0xd1, 0x7a, 0xd0, 0x31, 0xce,
  0x45, 0xcb, 0x3a, 0x8f, 0x95, 0x16, 0x04, 0x28, 0xaf, 0xd7, 0xfb, 0xca, 0xbb, 0x4b, 0x40, 0x7e,
]); // prettier-ignore

const STRIPE_BYTES: u32 = 64;
const STRIPES_PER_BLOCK: u32 = (SECRET_BYTES - STRIPE_BYTES) / 8;
const INITIAL_ACCUMULATORS: usize = memory.data<u64>([
  PRIME32_3, PRIME64_1, PRIME64_2, PRIME64_3, PRIME64_4, PRIME32_2, PRIME64_5, PRIME32_1,
]); // prettier-ignore
const ACCUMULATORS: usize = memory.data(STRIPE_BYTES, 16);

export function xxh3(input: usize, length: u32): u64 {
  if (length == 0) return avalancheXxh64(secretPair(56));
  if (length <= 3) return hashUpTo3(input, length);
  if (length <= 8) return hashUpTo8(input, length);
  if (length <= 16) return hashUpTo16(input, length);
  if (length <= 128) return hashUpTo128(input, length);
  return length <= 240 ? hashUpTo240(input, length) : hashLong(input, length);
}

function hashUpTo3(input: usize, length: u32): u64 {
  const first: u32 = load<u8>(input);
  const middle: u32 = load<u8>(input + (length >> 1));
  const last: u32 = load<u8>(input + length - 1);
  const combined = last | (length << 8) | (first << 16) | (middle << 24);
  return avalancheXxh64(load<u32>(SECRET) ^ load<u32>(SECRET, 4) ^ combined);
}

function hashUpTo8(input: usize, length: u32): u64 {
  const first: u64 = load<u32>(input);
  const last: u64 = load<u32>(input + length - 4);
  let value = secretPair(8) ^ (last | (first << 32));
  value = (value ^ rotl<u64>(value, 49) ^ rotl<u64>(value, 24)) * PRIME_MX2;
  value = (value ^ ((value >> 35) + length)) * PRIME_MX2;
  return value ^ (value >> 28);
}

function hashUpTo16(input: usize, length: u32): u64 {
  const low = secretPair(24) ^ load<u64>(input);
  const high = secretPair(40) ^ load<u64>(input + length - 8);
  return avalanche(bswap<u64>(low) + high + foldedProduct(low, high) + length);
}

function hashUpTo128(input: usize, length: u32): u64 {
  let sum = PRIME64_1 * length;
  for (let at: u32 = 0; at * 2 < length; at += 16)
    sum += mix(input + at, at * 2) + mix(input + length - at - 16, at * 2 + 16);
  return avalanche(sum);
}

function hashUpTo240(input: usize, length: u32): u64 {
  let sum = PRIME64_1 * length;
  for (let at: u32 = 0; at < 128; at += 16) sum += mix(input + at, at);
  sum = avalanche(sum);
  for (let at: u32 = 128; at + 16 <= length; at += 16) sum += mix(input + at, at - 128 + 3);
  return avalanche(sum + mix(input + length - 16, 119));
}

export function hashLong(input: usize, length: u32): u64 {
  memory.copy(ACCUMULATORS, INITIAL_ACCUMULATORS, STRIPE_BYTES);
  // The last stripe ends with the input, so it may overlap the stripe before it.
  const leadingStripes = (length - 1) / STRIPE_BYTES;
  for (let stripe: u32 = 0; stripe < leadingStripes; stripe++) {
    const inBlock = stripe % STRIPES_PER_BLOCK;
    accumulate(input + stripe * STRIPE_BYTES, inBlock * 8);
    if (inBlock == STRIPES_PER_BLOCK - 1) scramble();
  }
  accumulate(input + length - STRIPE_BYTES, SECRET_BYTES - STRIPE_BYTES - 7);
  return mergeAccumulators(PRIME64_1 * length, 11);
}

/** Reduces the accumulators of the last `hashLong` to 64 bits. */
export function mergeAccumulators(start: u64, secretOffset: u32): u64 {
  let sum = start;
  for (let at: u32 = 0; at < STRIPE_BYTES; at += 16) sum += mix(ACCUMULATORS + at, at + secretOffset);
  return avalanche(sum);
}

/** Adds a stripe to the eight accumulators, two at a time. */
function accumulate(stripe: usize, secretOffset: u32): void {
  for (let at: u32 = 0; at < STRIPE_BYTES; at += 16) {
    const left = load<u64>(stripe + at);
    const right = load<u64>(stripe + at, 8);
    const secret = SECRET + secretOffset + at;
    const pair = ACCUMULATORS + at;
    store<u64>(pair, load<u64>(pair) + right + productOfHalves(left ^ load<u64>(secret)));
    store<u64>(pair, load<u64>(pair, 8) + left + productOfHalves(right ^ load<u64>(secret, 8)), 8);
  }
}

function scramble(): void {
  for (let at: u32 = 0; at < STRIPE_BYTES; at += 8) {
    const value = load<u64>(ACCUMULATORS + at);
    const secret = load<u64>(SECRET + SECRET_BYTES - STRIPE_BYTES + at);
    store<u64>(ACCUMULATORS + at, (value ^ (value >> 47) ^ secret) * PRIME32_1);
  }
}

/** Mixes 16 bytes of data with 16 bytes of the secret. */
export function mix(data: usize, secretOffset: u32): u64 {
  const secret = SECRET + secretOffset;
  return foldedProduct(load<u64>(data) ^ load<u64>(secret), load<u64>(data, 8) ^ load<u64>(secret, 8));
}

export function secretPair(offset: u32): u64 {
  return load<u64>(SECRET + offset) ^ load<u64>(SECRET + offset, 8);
}

function foldedProduct(a: u64, b: u64): u64 {
  const low = multiply(a, b);
  return low ^ productHigh;
}

function productOfHalves(value: u64): u64 {
  return (value & 0xffffffff) * (value >> 32);
}

export function avalanche(value: u64): u64 {
  const mixed = (value ^ (value >> 37)) * PRIME_MX1;
  return mixed ^ (mixed >> 32);
}

function avalancheXxh64(value: u64): u64 {
  let mixed = (value ^ (value >> 33)) * PRIME64_2;
  mixed = (mixed ^ (mixed >> 29)) * PRIME64_3;
  return mixed ^ (mixed >> 32);
}
