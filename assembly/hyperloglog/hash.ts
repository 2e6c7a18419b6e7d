// Maps an element to a HyperLogLog register index and a rank, using MurmurHash64A with Redis's seed. The low
// bits of the hash select the register. The rank is the number of trailing zeros in the remaining bits, plus
// one.
import { REGISTER_COUNT } from "./format";

const FACTOR: u64 = 0xc6a4a7935bd1e995;
const SEED: u64 = 0xadc83b19;
const SHIFT: u64 = 47;
/** Number of hash bits that select the register, and number of remaining bits, which determine the rank. */
const INDEX_BITS: u64 = 14;
const REST_BITS: u64 = 50;

/** Results of `hashElement`. Adding the element raises register `elementIndex` to at least `elementRank`. */
export let elementIndex: u32 = 0;
export let elementRank: u32 = 0;

export function hashElement(ptr: usize, length: u32): void {
  const hash = murmur(ptr, length);
  elementIndex = (<u32>hash) & (REGISTER_COUNT - 1);
  // The sentinel bit limits the count to REST_BITS if all remaining bits are zero.
  elementRank = <u32>ctz((hash >> INDEX_BITS) | (1 << REST_BITS)) + 1;
}

function murmur(ptr: usize, length: u32): u64 {
  let hash = SEED ^ (<u64>length * FACTOR);
  let at = ptr;
  for (const end = ptr + (length & ~7); at < end; at += 8) {
    const word = load<u64>(at) * FACTOR;
    hash = (hash ^ ((word ^ (word >> SHIFT)) * FACTOR)) * FACTOR;
  }
  const left = length & 7;
  if (left != 0) {
    let last: u64 = 0;
    for (let i = left; i > 0; i--) last = (last << 8) | load<u8>(at + i - 1);
    hash = (hash ^ last) * FACTOR;
  }
  hash = (hash ^ (hash >> SHIFT)) * FACTOR;
  return hash ^ (hash >> SHIFT);
}
