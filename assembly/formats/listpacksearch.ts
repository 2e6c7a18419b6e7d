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
  // Compare three bytes first: the header, and the middle and the end of the body.
  const middle = size >> 1;
  const tail = size - 2;
  const heads = v128.load8_splat(ENCODED);
  const middles = v128.load8_splat(ENCODED + middle);
  const tails = v128.load8_splat(ENCODED + tail);
  const lastBlock = from + bytes - size + 1 - LANES;
  for (let next = from; next < lastBlock + LANES; next += LANES) {
    const block = min(next, lastBlock);
    const ends = v128.and(i8x16.eq(v128.load(block), heads), i8x16.eq(v128.load(block + tail), tails));
    const matches = v128.and(ends, i8x16.eq(v128.load(block + middle), middles));
    for (let lanes = i8x16.bitmask(matches); lanes != 0; lanes &= lanes - 1) {
      const at = block + <usize>ctz(lanes);
      if (equal(at, ENCODED, size)) return at;
    }
  }
  return 0;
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
