// Random numbers: from the operating system, or reproducible from a seed.
import { Buffer } from "node:buffer";

export const randomBytes = (count: number): Uint8Array => crypto.getRandomValues(new Uint8Array(count));

/** Returns `byteCount` random bytes as lowercase hexadecimal digits. */
export const randomHex = (byteCount: number): string => Buffer.from(randomBytes(byteCount)).toString("hex");

/** Returns four random 32-bit words, for the keyspace's hash seed. */
export function randomWords(): [number, number, number, number] {
  const [a = 0, b = 0, c = 0, d = 0] = crypto.getRandomValues(new Uint32Array(4));
  return [a, b, c, d];
}

/**
 * A buffer of random words, and the number of words that are still unused. One call to `getRandomValues` per
 * word would be too slow.
 */
const words = new Uint32Array(256);
let wordsLeft = 0;

/** Returns a random number in [0, 1). */
export function randomFraction(): number {
  if (wordsLeft === 0) wordsLeft = crypto.getRandomValues(words).length;
  return words[--wordsLeft]! / 4294967296;
}

/** Returns a deterministic generator (mulberry32) of numbers in [0, 1). */
export function seededFractions(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 4294967296;
  };
}
