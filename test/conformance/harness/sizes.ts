// Size thresholds at which an encoding or an allocation changes, and generators of strings and integers
// around those thresholds.
import type { Random } from "../../support/random.ts";

/** Returns each threshold together with the values one below and one above it. */
export function around(...thresholds: readonly number[]): number[] {
  return thresholds.flatMap((threshold) => [threshold - 1, threshold, threshold + 1]);
}

/**
 * String lengths at which redis-server or slotmesh changes a length prefix, a string encoding or an
 * allocation size class.
 */
export const TEXT_LENGTHS: readonly number[] = [
  0, ...around(1, 8, 12, 16, 20, 32, 44, 64, 128, 192, 256, 384, 512, 1024, 2048, 4096, 8192, 16384, 32768, 65536),
]; // prettier-ignore

/** Returns a random length: usually a small one, sometimes a threshold. */
export function lengthOf(random: Random, maxLength = 1100): number {
  return random.weighted([
    [4, () => random.between(1, 24)],
    [2, () => random.between(0, Math.min(300, maxLength))],
    [3, () => random.pick(TEXT_LENGTHS.filter((size) => size <= maxLength))],
  ]);
}

/**
 * Returns a non-numeric string of `size` bytes. A random prefix makes most results distinct, so that
 * misplaced elements are noticed.
 */
export function textOf(random: Random, size: number): string {
  const mark = `t${random.below(46656).toString(36)}.`;
  if (size <= mark.length) return "tuvwx".slice(0, size);
  const rest = size - mark.length;
  return random.chance(0.5) ? mark + "x".repeat(rest) : mark + letters(random, rest);
}

/** Returns random text that LZF cannot compress. */
function letters(random: Random, size: number): string {
  return random.bytes(Math.ceil((size * 3) / 4)).toString("base64").slice(0, size).replaceAll(/[+/=]/g, "-"); // prettier-ignore
}

const POWERS = [0, 3, 6, 7, 8, 12, 13, 15, 16, 23, 24, 31, 32, 48, 62, 63, 64].map(
  (bit) => 2n ** BigInt(bit),
);

/** Integers at the limits of every integer encoding, including some beyond 64 bits. */
export const INTEGERS: readonly string[] = [
  ...POWERS.flatMap((power) => [power - 1n, power, power + 1n, 1n - power, -power, -power - 1n]),
  9999n,
  10000n,
].map(String);

export const integer = (random: Random): string =>
  random.chance(0.4) ? random.pick(INTEGERS) : String(random.between(-200, 200));

/** Returns the size of the listpack entry for a string of `size` bytes. */
export function listpackBytes(size: number): number {
  const entry = size + (size < 64 ? 1 : size < 4096 ? 2 : 5);
  return entry + (entry < 128 ? 1 : entry < 16384 ? 2 : entry < 2097152 ? 3 : 4);
}

/** Returns the length of the longest string whose listpack entry fits in `bytes`. */
export function textWithin(bytes: number): number {
  let size = Math.max(0, bytes - 2);
  while (size > 0 && listpackBytes(size) > bytes) size--;
  return size;
}

/** Bytes of a listpack's header and terminator. */
export const LISTPACK_EMPTY = 7;

/**
 * Pads `name` to a random length. Most keys stay short. Some keys are near the lengths at which the memory
 * layout of a stored key changes.
 */
export function keyName(random: Random, name: string): string {
  const size = random.weighted([
    [8, () => 1],
    [1, () => random.between(2, 64)],
    [1, () => random.pick([...around(128, 255), 257, 1024])],
  ]);
  return name.padEnd(size, name);
}
