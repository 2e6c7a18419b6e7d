// Consistency checks for listpacks: every element and its backlen in both directions, the element count and
// the terminator.
import { LISTPACK_EMPTY, LISTPACK_HEAD, Listpack } from "../formats/listpack";
import { isListpack } from "../formats/listpackcheck";
import { elementLength, elementPtr, readElement, textLength } from "../formats/listpackelement";
import { MAX_LISTPACK_BYTES } from "../set/add";
import { compare } from "../base/bytes";

/**
 * Listpacks with up to this many elements are also checked for duplicate fields, which takes quadratic time.
 */
const MAX_DUPLICATE_CHECK: u32 = 64;

/** Checks a listpack in a buffer of `capacity` bytes and returns its number of elements. */
export function checkListpack(lp: usize, capacity: u32): u32 {
  const bytes = Listpack.bytes(lp);
  assert(bytes >= LISTPACK_EMPTY && bytes <= capacity, "a listpack's size is invalid or exceeds its buffer");
  assert(isListpack(lp, bytes), "a listpack is damaged");
  let count: u32 = 0;
  for (let at = Listpack.end(lp); at > lp + LISTPACK_HEAD; at = Listpack.previous(at)) count++;
  return count;
}

/**
 * Checks a listpack of field-value or member-score pairs, including that fields are unique. Returns the
 * number of pairs.
 */
export function checkPairs(lp: usize, capacity: u32, longest: u32, isScored: bool): u32 {
  const count = checkListpack(lp, capacity);
  assert((count & 1) == 0, "a listpack of pairs has an odd number of elements");
  const end = Listpack.end(lp);
  for (let at = Listpack.first(lp); at < end;) {
    assert(textLength(at) <= longest, "a field or member in a listpack is too long");
    const second = Listpack.next(at);
    assert(isScored || textLength(second) <= longest, "a hash value in a listpack is too long");
    const next = Listpack.next(second);
    if (count <= MAX_DUPLICATE_CHECK)
      for (let other = next; other < end; other = Listpack.next(Listpack.next(other)))
        assert(!isSame(at, other), "a listpack has a duplicate field");
    at = next;
  }
  return count >> 1;
}

/** Checks the listpack of a set, including that members are unique. Returns the number of members. */
export function checkSetListpack(lp: usize, bytes: u32, longest: u32): u32 {
  const count = checkListpack(lp, bytes);
  assert(Listpack.bytes(lp) == bytes && bytes <= MAX_LISTPACK_BYTES, "a set's listpack has the wrong size");
  for (let at = Listpack.first(lp); !Listpack.isEnd(at); at = Listpack.next(at)) {
    assert(textLength(at) <= longest, "a set member in a listpack is too long");
    if (count <= MAX_DUPLICATE_CHECK)
      for (let other = Listpack.first(lp); other < at; other = Listpack.next(other))
        assert(!isSame(at, other), "a listpack has a duplicate member");
  }
  return count;
}

/**
 * Returns true if two elements are equal. Integers are always integer-encoded, so an integer never equals a
 * string.
 */
function isSame(a: usize, b: usize): bool {
  if (readElement(a)) return compare(a, <u32>(Listpack.next(a) - a), b, <u32>(Listpack.next(b) - b)) == 0;
  const ptr = elementPtr;
  const length = elementLength;
  return !readElement(b) && compare(ptr, length, elementPtr, elementLength) == 0;
}
