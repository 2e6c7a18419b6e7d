// The eviction pool, as in Redis: the 16 best eviction candidates sampled so far. Keeping candidates between
// samples approximates choosing the best of all keys.
//
//   candidate (24 bytes): | score f64 | hash u64 | slot u32 | database u32 |    sorted by score, best last
//
// A candidate identifies its key only by hash, and the key may no longer exist when the candidate is used.
// Hash collisions are rare enough that evicting the wrong key does not matter.

const POOL_SIZE: u32 = 16;
const SIZE: u32 = 24;
const POOL: usize = memory.data(384);

let count: u32 = 0;

export abstract class Candidate {
  @inline static score(at: usize): f64 {
    return load<f64>(at);
  }
  @inline static hash(at: usize): u64 {
    return load<u64>(at, 8);
  }
  @inline static slot(at: usize): u32 {
    return load<u32>(at, 16);
  }
  @inline static database(at: usize): u32 {
    return load<u32>(at, 20);
  }
}

/** Adds a candidate if the pool has space or the candidate is better than the pool's worst. */
export function offerCandidate(score: f64, hash: u64, slot: u32, database: u32): void {
  let index = count;
  while (index > 0 && Candidate.score(POOL + (index - 1) * SIZE) >= score) index--;
  if (count == POOL_SIZE) {
    if (index == 0) return;
    // Drop the worst candidate.
    index--;
    memory.copy(POOL, POOL + SIZE, index * SIZE);
  } else {
    memory.copy(POOL + (index + 1) * SIZE, POOL + index * SIZE, (count - index) * SIZE);
    count++;
  }
  const at = POOL + index * SIZE;
  store<f64>(at, score);
  store<u64>(at, hash, 8);
  store<u32>(at, slot, 16);
  store<u32>(at, database, 20);
}

/** Returns true if a key with this score would be added to the pool. */
export function isCandidate(score: f64): bool {
  return count < POOL_SIZE || score > Candidate.score(POOL);
}

/**
 * Removes and returns the best candidate, or 0 if the pool is empty. The result is valid until the pool
 * changes.
 */
export function takeCandidate(): usize {
  return count == 0 ? 0 : POOL + --count * SIZE;
}

/** Empties the pool, for example because the policy has changed and the scores are no longer comparable. */
export function clearCandidates(): void {
  count = 0;
}
