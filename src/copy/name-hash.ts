// Hashes key names for the tables that remember many names in little memory.

/** Returns 32 bits. Different odd multipliers give independent hashes. */
export function hashOf(bytes: Uint8Array, seed: number, multiplier: number): number {
  let hash = Math.imul(seed, multiplier);
  for (let i = 0; i <= bytes.length; i++) {
    hash = Math.imul(hash ^ (hash >>> 15), multiplier);
    hash = Math.imul(hash ^ (hash >>> 13) ^ (bytes[i] ?? 256), multiplier);
  }
  return (hash ^ (hash >>> 16)) >>> 0;
}
