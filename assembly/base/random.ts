// Pseudo-random number generator for choosing random keys, members and fields. Not cryptographically secure.

let state: u64 = 1;

/** Mixes a seed into the generator's state. */
export function seedRandom(seed: u64): void {
  state = (seed ^ (state << 1)) | 1;
}

/** Returns a random integer in [0, limit), using xorshift64*. */
export function randomBelow(limit: u32): u32 {
  state ^= state >> 12;
  state ^= state << 25;
  state ^= state >> 27;
  const drawn = (state * 0x2545f4914f6cdd1d) >> 32;
  return <u32>((drawn * <u64>limit) >> 32);
}
