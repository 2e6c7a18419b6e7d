// The 32-bit and 64-bit variants of MurmurHash2. HyperLogLogs and Bloom filters store data that depends on them.
const FACTOR_32: u32 = 0x5bd1e995;
const FACTOR_64: u64 = 0xc6a4a7935bd1e995;

/** MurmurHash64A. */
export function murmur64(ptr: usize, length: u32, seed: u64): u64 {
  let hash = seed ^ (<u64>length * FACTOR_64);
  let at = ptr;
  for (const end = ptr + (length & ~7); at < end; at += 8) {
    const word = load<u64>(at) * FACTOR_64;
    hash = (hash ^ ((word ^ (word >> 47)) * FACTOR_64)) * FACTOR_64;
  }
  if ((length & 7) != 0) hash = (hash ^ loadTail(at, length & 7)) * FACTOR_64;
  hash = (hash ^ (hash >> 47)) * FACTOR_64;
  return hash ^ (hash >> 47);
}

export function murmur32(ptr: usize, length: u32, seed: u32): u32 {
  let hash = seed ^ length;
  let at = ptr;
  for (const end = ptr + (length & ~3); at < end; at += 4) {
    const word = load<u32>(at) * FACTOR_32;
    hash = (hash * FACTOR_32) ^ ((word ^ (word >> 24)) * FACTOR_32);
  }
  if ((length & 3) != 0) hash = (hash ^ (<u32>loadTail(at, length & 3))) * FACTOR_32;
  hash = (hash ^ (hash >> 13)) * FACTOR_32;
  return hash ^ (hash >> 15);
}

/** Returns fewer than eight bytes as a little-endian number. */
function loadTail(ptr: usize, length: u32): u64 {
  let tail: u64 = 0;
  for (let i = length; i > 0; i--) tail = (tail << 8) | load<u8>(ptr + i - 1);
  return tail;
}
