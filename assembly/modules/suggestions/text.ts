// Folds the case of suggestions. The engine has its own tables, so the result is the same under every runtime.
import { SPECIALS_UPPER, bsearch, casemap } from "util/casemap";
import { encodeUtf8, encodedBytes, isUtf8 } from "../../base/utf8";

/** A byte of invalid UTF-8 folds to at most this many bytes, and no letter grows more. */
export const MAX_FOLDED_GROWTH: u32 = 3;
/** A byte of invalid UTF-8 is added to this, which gives a surrogate and so equals no letter. */
const INVALID_BYTES: u32 = 0xdc00;
const DOTLESS_I: u32 = 0x131;
const CIRCLED_A: u32 = 0x24b6;
const LAST_CASED_PLANE_END: u32 = 0x20000;
const CODE_MASK: u32 = 0x1fffff;

/** The number of letters (code points) in the last text that `fold` read. */
export let foldedLetters: u32 = 0;

/** Returns the length of a text up to its first NUL, where RediSearch ends it. */
export function lengthBeforeNul(text: usize, length: u32): u32 {
  let end: u32 = 0;
  while (end < length && load<u8>(text + end) != 0) end++;
  return end;
}

/** Returns the length of a letter in a folded text. */
export function letterBytes(at: usize): u32 {
  return max(1, clz(~((<u32>load<u8>(at)) << 24)));
}

/** Writes the folded form of a text, which has as many letters and never the byte 0xFF. Returns its length. */
export function fold(text: usize, length: u32, to: usize): u32 {
  let written: u32 = 0;
  foldedLetters = 0;
  for (let at = text, end = text + length; at < end; foldedLetters++) {
    let code = <u32>load<u8>(at);
    let bytes = letterBytes(at);
    if (code < 0x80) {
      if (code - 65 < 26) code += 32;
    } else if (at + bytes <= end && isUtf8(at, bytes)) {
      code &= 0x7f >> bytes;
      for (let i: u32 = 1; i < bytes; i++) code = (code << 6) | (load<u8>(at + i) & 0x3f);
      code = foldLetter(code);
    } else {
      code += INVALID_BYTES;
      bytes = 1;
    }
    at += bytes;
    encodeUtf8(code, to + written);
    written += encodedBytes(code);
  }
  return written;
}

/** Returns the first letter of Unicode's full case folding, so the sharp s becomes one `s`. */
function foldLetter(code: u32): u32 {
  if (code == DOTLESS_I || code >= LAST_CASED_PLANE_END) return code;
  // `casemap` lacks the circled letters.
  if (code - CIRCLED_A < 52) return code - CIRCLED_A < 26 ? code + 26 : code;
  const lower: u32 = casemap(code, 0) & CODE_MASK;
  const special = bsearch(lower, changetype<usize>(SPECIALS_UPPER), SPECIALS_UPPER.length - 4);
  const upper: u32 =
    special < 0 ? casemap(lower, 1) & CODE_MASK : <u32>unchecked(SPECIALS_UPPER[special + 1]);
  return casemap(upper, 0) & CODE_MASK;
}
