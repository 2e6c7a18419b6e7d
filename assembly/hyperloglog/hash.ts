// Maps an element to a HyperLogLog register index and a rank, using MurmurHash64A with Redis's seed. The low
// bits of the hash select the register. The rank is the number of trailing zeros in the remaining bits, plus
// one.
import { murmur64 } from "../base/murmur";
import { REGISTER_COUNT } from "./format";

const SEED: u64 = 0xadc83b19;
/** Number of hash bits that select the register, and number of remaining bits, which determine the rank. */
const INDEX_BITS: u64 = 14;
const REST_BITS: u64 = 50;

/** Results of `hashElement`. Adding the element raises register `elementIndex` to at least `elementRank`. */
export let elementIndex: u32 = 0;
export let elementRank: u32 = 0;

export function hashElement(ptr: usize, length: u32): void {
  const hash = murmur64(ptr, length, SEED);
  elementIndex = (<u32>hash) & (REGISTER_COUNT - 1);
  // The sentinel bit limits the count to REST_BITS if all remaining bits are zero.
  elementRank = <u32>ctz((hash >> INDEX_BITS) | (1 << REST_BITS)) + 1;
}
