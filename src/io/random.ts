// Random numbers: from the operating system, or reproducible from a seed.
import { Buffer } from "node:buffer";

/** Fills the array with random bytes. */
export type RandomSource = (bytes: Uint8Array<ArrayBuffer>) => void;

let fill: RandomSource = (bytes) => crypto.getRandomValues(bytes);

/** Replaces the source of all random numbers, for the simulator. Returns the previous source. */
export function replaceRandomSource(source: RandomSource): RandomSource {
  const previous = fill;
  fill = source;
  wordsLeft = 0;
  return previous;
}

export function randomBytes(count: number): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(count);
  fill(bytes);
  return bytes;
}

/** Returns `byteCount` random bytes as lowercase hexadecimal digits. */
export const randomHex = (byteCount: number): string => Buffer.from(randomBytes(byteCount)).toString("hex");

/** Returns four random 32-bit words, for the keyspace's hash seed. */
export function randomWords(): [number, number, number, number] {
  const [a = 0, b = 0, c = 0, d = 0] = new Uint32Array(randomBytes(16).buffer);
  return [a, b, c, d];
}

/** Random words are fetched in bulk, because one call to the system per word would be too slow. */
const words = new Uint32Array(256);
let wordsLeft = 0;

/** Returns a random number in [0, 1). */
export function randomFraction(): number {
  if (wordsLeft === 0) {
    fill(new Uint8Array(words.buffer));
    wordsLeft = words.length;
  }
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
