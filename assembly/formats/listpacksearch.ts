// Searches a listpack with SIMD. Decoding one element after another is slow, because each element's address
// depends on the previous element. This search encodes the wanted element and looks for those bytes instead,
// at 16 positions at a time.
import { equal } from "../base/bytes";
import { Listpack, findElement } from "./listpack";
import { ELEMENT_OVERHEAD, writeElement } from "./listpackelement";

const LANES: u32 = 16;
/** Longest text that is searched with SIMD, in bytes. Its backlen is one byte. */
const MAX_LENGTH: u32 = 64;
/** Listpacks with fewer elements are decoded, which is faster than encoding the wanted element. */
const MIN_ELEMENTS: u32 = 8;
const ENCODED: usize = memory.data(MAX_LENGTH + ELEMENT_OVERHEAD);

/** Set by `nextCandidates`. */
let block: usize = 0;

/**
 * Returns the element that equals the given bytes, or 0. All elements must have been written by
 * `writeElement`: a listpack from a file may encode the same value in another way.
 */
export function findCanonical(lp: usize, ptr: usize, length: u32): usize {
  const first = Listpack.first(lp);
  const bytes = <u32>(Listpack.end(lp) - first);
  const isLong = Listpack.countWord(lp) >= MIN_ELEMENTS && bytes >= length + ELEMENT_OVERHEAD + LANES;
  if (isLong && length <= MAX_LENGTH) {
    const at = findEncoded(first, bytes, <u32>(writeElement(ENCODED, ptr, length) - ENCODED));
    // The bytes may also occur inside another element.
    if (at == 0 || isElementStart(lp, at)) return at;
  }
  return findElement(first, ptr, length, 1);
}

/** Returns the first occurrence of the `size` bytes at ENCODED, or 0. Needs `bytes >= size + LANES`. */
function findEncoded(from: usize, bytes: u32, size: u32): usize {
  const lastBlock = from + bytes - size + 1 - LANES;
  for (let next = from; next < lastBlock + LANES; next = block + LANES) {
    for (let lanes = nextCandidates(next, lastBlock, size); lanes != 0; lanes &= lanes - 1) {
      const at = block + <usize>ctz(lanes);
      if (equal(at, ENCODED, size)) return at;
    }
  }
  return 0;
}

/**
 * Finds the next block of 16 positions in which four sampled bytes of ENCODED match, or else the last block.
 * Sets `block` and returns a bit for each matching position. The loop has no call, so that the vectors stay in
 * registers.
 */
function nextCandidates(from: usize, lastBlock: usize, size: u32): i32 {
  const middle = size >> 1;
  const tail = size - 2;
  const beforeTail = max(size, 3) - 3;
  const firsts = v128.load8_splat(ENCODED + 1);
  const middles = v128.load8_splat(ENCODED + middle);
  const beforeTails = v128.load8_splat(ENCODED + beforeTail);
  const tails = v128.load8_splat(ENCODED + tail);
  let next = from;
  let at: usize;
  let lanes: i32;
  do {
    at = min(next, lastBlock);
    const front = v128.and(i8x16.eq(v128.load(at, 1), firsts), i8x16.eq(v128.load(at + middle), middles));
    const back = v128.and(
      i8x16.eq(v128.load(at + beforeTail), beforeTails),
      i8x16.eq(v128.load(at + tail), tails),
    );
    lanes = i8x16.bitmask(v128.and(front, back));
    next += LANES;
  } while (lanes == 0 && at != lastBlock);
  block = at;
  return lanes;
}

/** Returns true if an element starts at `at`. Iterates from the nearer end. */
function isElementStart(lp: usize, at: usize): bool {
  let forward = Listpack.first(lp);
  let backward = Listpack.end(lp);
  if (at - forward < backward - at) {
    while (forward < at) forward = Listpack.next(forward);
    return forward == at;
  }
  while (backward > at) backward = Listpack.previous(backward);
  return backward == at;
}
