// Validates and encodes UTF-8.
import { Bytes } from "./bytes";

/** The last bytes of a text, followed by zeros. */
const TAIL: usize = memory.data(16, 16);

/** Returns false for overlong forms, surrogates, code points above U+10FFFF and incomplete sequences. */
export function isUtf8(ptr: usize, length: u32): bool {
  const end = ptr + length;
  let at = ptr;
  for (; end - at >= 32; at += 32) {
    if (i8x16.bitmask(v128.or(v128.load(at), v128.load(at, 16))) != 0) break;
  }
  let previous = i8x16.splat(0);
  // At least one zero follows the tail, and so reveals an incomplete sequence.
  for (let isTail = false; !isTail; at += 16) {
    isTail = end - at < 16;
    if (isTail) {
      v128.store(TAIL, i8x16.splat(0));
      Bytes.copy(TAIL, at, <u32>(end - at));
    }
    const bytes = v128.load(isTail ? TAIL : at);
    if (i8x16.bitmask(v128.or(previous, bytes)) != 0 && v128.any_true(invalidBytes(previous, bytes)))
      return false;
    previous = bytes;
  }
  return true;
}

/** Marks each of 16 bytes that is invalid after the three bytes before it. */
function invalidBytes(previous: v128, bytes: v128): v128 {
  const back1 = i8x16.shuffle(previous, bytes, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30); // prettier-ignore
  const back2 = i8x16.shuffle(previous, bytes, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29); // prettier-ignore
  const back3 = i8x16.shuffle(previous, bytes, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28); // prettier-ignore
  const mustContinue = v128.or(atLeast(back1, 0xc0), v128.or(atLeast(back2, 0xe0), atLeast(back3, 0xf0)));
  const continues = i8x16.lt_s(bytes, i8x16.splat(<i8>0xc0));
  const neverValid = v128.or(atLeast(bytes, 0xf5), v128.or(equalTo(bytes, 0xc0), equalTo(bytes, 0xc1)));
  // A surrogate or an overlong form of three bytes; too large a code point or an overlong form of four.
  const badOfThree = v128.bitselect(equalTo(back1, 0xed), equalTo(back1, 0xe0), atLeast(bytes, 0xa0));
  const badOfFour = v128.bitselect(equalTo(back1, 0xf4), equalTo(back1, 0xf0), atLeast(bytes, 0x90));
  return v128.or(v128.or(v128.xor(mustContinue, continues), neverValid), v128.or(badOfThree, badOfFour));
}

function atLeast(bytes: v128, byte: u8): v128 {
  return i8x16.ge_u(bytes, i8x16.splat(byte));
}

function equalTo(bytes: v128, byte: u8): v128 {
  return i8x16.eq(bytes, i8x16.splat(byte));
}

/** Returns the length of a code point in UTF-8. */
export function encodedBytes(code: u32): u32 {
  return code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
}

/** Writes the `encodedBytes(code)` bytes of a code point. */
export function encodeUtf8(code: u32, at: usize): void {
  const bytes = encodedBytes(code);
  let rest = code;
  for (let i = bytes - 1; i > 0; i--, rest >>= 6) store<u8>(at + i, 0x80 | (rest & 0x3f));
  store<u8>(at, bytes == 1 ? rest : (0xf00 >> bytes) | rest);
}
