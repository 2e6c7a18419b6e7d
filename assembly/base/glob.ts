// Redis-style glob matching on bytes, for KEYS and the MATCH option of the scans. Supports `*`, `?`,
// `[a-z]`, `[^a]` and `\` escapes. An unterminated character class is not an error: it extends to the end of
// the pattern.

const STAR: u8 = 42;
const QUESTION: u8 = 63;
const OPEN: u8 = 91;
const CLOSE: u8 = 93;
const CARET: u8 = 94;
const DASH: u8 = 45;
const BACKSLASH: u8 = 92;

/** Address of the next pattern element. Set by `matchesByte`. */
let next: usize = 0;

/** Returns true if the whole text matches the pattern. An empty text matches only an empty pattern. */
export function matchesGlob(pattern: usize, patternLength: u32, text: usize, length: u32): bool {
  const patternEnd = pattern + patternLength;
  if (length == 0) return patternLength == 0;
  const end = text + length;
  let at = text;
  let p = pattern;
  // Most patterns start with a literal prefix, which rejects most texts.
  for (; p < patternEnd && at < end; p++, at++) {
    const byte = load<u8>(p);
    if (byte == STAR || byte == QUESTION || byte == OPEN || byte == BACKSLASH) break;
    if (byte != load<u8>(at)) return false;
  }
  // Backtrack only to the most recent star: it can absorb any bytes that an earlier star could.
  let star: usize = 0;
  let starAt: usize = 0;
  while (at < end) {
    if (p < patternEnd && load<u8>(p) == STAR) {
      star = ++p;
      if (star == patternEnd) return true;
      starAt = at;
    } else if (p < patternEnd && matchesByte(p, patternEnd, load<u8>(at))) {
      p = next;
      at++;
    } else {
      if (star == 0) return false;
      p = star;
      at = ++starAt;
    }
  }
  while (p < patternEnd && load<u8>(p) == STAR) p++;
  return p == patternEnd;
}

/** Matches one byte against the pattern element at `p`, which must not be a star. */
function matchesByte(p: usize, end: usize, byte: u8): bool {
  const head = load<u8>(p);
  if (head == OPEN) return matchesClass(p + 1, end, byte);
  if (head == QUESTION) {
    next = p + 1;
    return true;
  }
  const literal = head == BACKSLASH && p + 1 < end ? p + 1 : p;
  next = literal + 1;
  return load<u8>(literal) == byte;
}

/** Matches one byte against a character class. `p` points just after the opening bracket. */
function matchesClass(p: usize, end: usize, byte: u8): bool {
  const isNegated = p < end && load<u8>(p) == CARET;
  let at = isNegated ? p + 1 : p;
  let isFound = false;
  while (at < end && load<u8>(at) != CLOSE) {
    if (load<u8>(at) == BACKSLASH && at + 1 < end) {
      if (load<u8>(at, 1) == byte) isFound = true;
      at += 2;
    } else if (at + 2 < end && load<u8>(at, 1) == DASH) {
      if (isWithin(load<i8>(at), load<i8>(at, 2), <i8>byte)) isFound = true;
      at += 3;
    } else {
      if (load<u8>(at) == byte) isFound = true;
      at++;
    }
  }
  next = min(at + 1, end);
  return isFound != isNegated;
}

/** Tests a range such as a-z. The bounds may be in either order, and bytes compare as C's signed char. */
function isWithin(first: i8, last: i8, byte: i8): bool {
  return first <= last ? byte >= first && byte <= last : byte >= last && byte <= first;
}
