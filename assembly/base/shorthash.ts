// A keyed hash for short strings, several times faster than SipHash. It is NH, the universal hash of UMAC: two
// chosen strings collide with a probability of about 2^-32. Its output must stay secret, so use it only for
// temporary tables whose order no client can observe.
import { hashOf } from "./siphash";

const MAX_BYTES: u32 = 64;
/** | factor of the length u64 | final factor u64 | one u64 for the last word, and one for each other word | */
const KEY_BYTES: u32 = 16 + MAX_BYTES;
const KEYS: usize = memory.data(KEY_BYTES, 8);

/** Derives the keys from the seed of `hashOf`. */
export function seedShortHash(): void {
  for (let i: u32 = 0; i < KEY_BYTES; i += 8) store<u64>(KEYS + i, hashOf(KEYS, i));
}

/** The high bits of a hash are the most uniform. */
export abstract class ShortHash {
  @inline static ofInteger(value: i64): u64 {
    return ShortHash.finish(ShortHash.product(value, KEYS + 16));
  }
  /** Reads up to 8 bytes before `ptr`, which do not affect the result. */
  @inline static ofText(ptr: usize, length: u32): u64 {
    if (length - 1 >= MAX_BYTES) return hashOf(ptr, length);
    const last = load<u64>(ptr + length - 8) >> (<u64>(64 - (min<u32>(length, 8) << 3)));
    let sum = load<u64>(KEYS) * length + ShortHash.product(last, KEYS + 16);
    for (let i: u32 = 8; i < length; i += 8) sum += ShortHash.product(load<u64>(ptr + i - 8), KEYS + 16 + i);
    return ShortHash.finish(sum);
  }
  @inline private static product(word: u64, key: usize): u64 {
    return <u64>(<u32>word + load<u32>(key)) * <u64>(<u32>(word >> 32) + load<u32>(key, 4));
  }
  /** Linear probing degrades if similar strings have evenly spaced hashes. */
  @inline private static finish(sum: u64): u64 {
    return (sum ^ (sum >> 32)) * (load<u64>(KEYS, 8) | 1);
  }
}
