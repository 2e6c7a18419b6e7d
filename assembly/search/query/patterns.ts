// Tests a term of the dictionary against a suffix, infix or fuzzy pattern.
import { PATTERN_FUZZY, PATTERN_SUFFIX, SEARCH_RANGE_BYTES } from "../../abi";
import { equal } from "../../base/bytes";
import { Pattern } from "./filter";
import { Run } from "./run";

const MAX_CODE_POINT_BYTES: u32 = 4;

/** The term is in the pattern's range of the dictionary. */
export function matchesPattern(run: Run, pattern: Pattern, term: usize, termLength: u32): bool {
  const text = pattern.text() + SEARCH_RANGE_BYTES;
  const length = pattern.length - SEARCH_RANGE_BYTES;
  const start = term + SEARCH_RANGE_BYTES;
  const end = term + termLength;
  if (pattern.kind == PATTERN_FUZZY) {
    if (<u32>abs(<i32>(termLength - pattern.length)) > pattern.distance * MAX_CODE_POINT_BYTES) return false;
    return run.spend(termLength) && isNear(text, text + length, start, end, pattern.distance);
  }
  if (termLength < pattern.length) return false;
  if (pattern.kind == PATTERN_SUFFIX) return run.spend(length >> 6) && equal(end - length, text, length);
  for (let at = start; at <= end - length && run.spend(1 + (length >> 6)); at++)
    if (equal(at, text, length)) return true;
  return false;
}

/** Returns true if at most `edits` insertions, deletions and replacements of code points turn one text into the other. */
function isNear(a: usize, aEnd: usize, b: usize, bEnd: usize, edits: u32): bool {
  let aNext = afterCodePoint(a, aEnd);
  let bNext = afterCodePoint(b, bEnd);
  while (a < aEnd && aNext - a == bNext - b && equal(a, b, <u32>(aNext - a))) {
    a = aNext;
    b = bNext;
    aNext = afterCodePoint(a, aEnd);
    bNext = afterCodePoint(b, bEnd);
  }
  if (a == aEnd && b == bEnd) return true;
  if (edits == 0) return false;
  return (
    isNear(aNext, aEnd, bNext, bEnd, edits - 1) ||
    isNear(aNext, aEnd, b, bEnd, edits - 1) ||
    isNear(a, aEnd, bNext, bEnd, edits - 1)
  );
}

/** Returns `end` at the end. In invalid UTF-8, a byte that continues no sequence counts as a code point. */
function afterCodePoint(at: usize, end: usize): usize {
  if (at == end) return end;
  if (load<u8>(at) < 0xc0) return at + 1;
  let next = at + 1;
  while (next < end && next - at < MAX_CODE_POINT_BYTES && (load<u8>(next) & 0xc0) == 0x80) next++;
  return next;
}
