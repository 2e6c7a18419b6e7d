// The allocator calls a registered function to free memory that is no longer needed: at intervals, and before
// an allocation fails. start.ts registers the function that frees lazily deleted values. The indirection keeps
// the allocator independent of the keyspace.

/** Frees about `budget` blocks without allocating. Returns false if nothing is left to free. */
type Release = (budget: u32) => bool;

/** Number of blocks to free per call. */
const STEP: u32 = 128;

let release: Release = (): bool => false;

export function setRelease(by: Release): void {
  release = by;
}

/** Frees some memory. Returns false if nothing is left to free. */
export function reclaim(): bool {
  return release(STEP);
}
