// Escapes and unescapes JSON strings. Both directions scan 16 bytes at a time, and so read up to 15 bytes past the end
// of a Lua string. That is safe, because malloc keeps a larger footer after its last block.
import { hexDigit } from "../../../base/double";
import { encodedBytes, encodeUtf8 } from "../../../base/utf8";
import { Output } from "../output";
import { pushString } from "../values";
import { BACKSLASH, QUOTE, SLASH } from "./characters";

const BLOCK: u32 = 16;
const DELETE: u32 = 0x7f;
export const LETTER_U: u32 = 0x75;
/** The length of `\uXXXX`. */
const UNICODE_ESCAPE_BYTES: u32 = 6;
const HEX_DIGITS = "0123456789abcdef";
/** The letters that escape the bytes 8 to 13. */
const CONTROL_LETTERS = "btnufr";

/** Appends a string in quotes. */
export function writeString(output: Output, text: usize, length: u32): void {
  const end = text + length;
  output.byte(QUOTE);
  for (let block = text; block < end; block += BLOCK) {
    const count = min(BLOCK, <u32>(end - block));
    let to = output.reserve(BLOCK * UNICODE_ESCAPE_BYTES + BLOCK);
    let from = block;
    let marks = i8x16.bitmask(inline.always(markEscaped(v128.load(block)))) & ((1 << count) - 1);
    // Each copy writes a whole block, and the next write replaces the excess.
    for (; marks != 0; marks &= marks - 1) {
      const escaped = block + ctz(marks);
      v128.store(to, v128.load(from));
      to += escaped - from;
      to += inline.always(writeEscape(to, load<u8>(escaped)));
      from = escaped + 1;
    }
    v128.store(to, v128.load(from));
    output.at = to + (block + count - from);
  }
  output.byte(QUOTE);
}

function markEscaped(bytes: v128): v128 {
  const control = v128.or(i8x16.lt_u(bytes, i8x16.splat(0x20)), matches(bytes, DELETE));
  return v128.or(
    v128.or(control, matches(bytes, QUOTE)),
    v128.or(matches(bytes, SLASH), matches(bytes, BACKSLASH)),
  );
}

/** Marks each of 16 bytes that equals `character`. */
function matches(bytes: v128, character: u32): v128 {
  return i8x16.eq(bytes, i8x16.splat(<i8>character));
}

/** Writes the escape sequence of a byte, and returns its length. */
function writeEscape(to: usize, byte: u32): u32 {
  let letter = byte >= 0x20 && byte != DELETE ? byte : LETTER_U;
  if (byte - 8 < <u32>CONTROL_LETTERS.length) letter = CONTROL_LETTERS.charCodeAt(byte - 8);
  store<u16>(to, BACKSLASH | (letter << 8));
  if (letter != LETTER_U) return 2;
  store<u16>(to, 0x3030, 2);
  store<u8>(to, HEX_DIGITS.charCodeAt(byte >> 4), 4);
  store<u8>(to, HEX_DIGITS.charCodeAt(byte & 15), 5);
  return UNICODE_ESCAPE_BYTES;
}

/**
 * Pushes the string that starts at `text`, after its opening quote, and returns the address of the closing quote. For an
 * invalid string, pushes nothing and returns the address of the NUL or of the invalid escape sequence.
 */
export function readString(L: usize, text: usize): usize {
  let at = text;
  let plain: u32;
  do at += plain = inline.always(countPlain(v128.load(at)));
  while (plain == BLOCK);
  if (load<u8>(at) != QUOTE) return readEscapedString(Output.begin(L), text);
  pushString(L, text, at - text);
  return at;
}

/** Returns the number of bytes before the first quote, backslash or NUL, or 16 if there is none. */
function countPlain(bytes: v128): u32 {
  const marks = v128.or(v128.or(matches(bytes, QUOTE), matches(bytes, BACKSLASH)), matches(bytes, 0));
  return ctz(i8x16.bitmask(marks) | (1 << BLOCK));
}

function readEscapedString(output: Output, text: usize): usize {
  let at = text;
  while (true) {
    const to = output.reserve(2 * BLOCK);
    const bytes = v128.load(at);
    v128.store(to, bytes);
    // Escapes often follow each other, and the test of one byte has a far lower latency.
    const plain = load<u8>(at) == BACKSLASH ? 0 : inline.always(countPlain(bytes));
    output.at = to + plain;
    at += plain;
    if (plain == BLOCK) continue;
    const length = load<u8>(at) == BACKSLASH ? inline.always(readEscape(output, at)) : 0;
    if (length == 0) break;
    at += length;
  }
  if (load<u8>(at) == QUOTE) output.push();
  return at;
}

/** Appends the character of an escape sequence to reserved space. Returns the sequence's length, or 0 if it is invalid. */
function readEscape(output: Output, at: usize): u32 {
  const letter = <u32>load<u8>(at, 1);
  if (letter == LETTER_U) return readUnicodeEscape(output, at);
  const byte = inline.always(byteOfLetter(letter));
  if (byte == 0) return 0;
  store<u8>(output.at++, byte);
  return 2;
}

/** Returns the byte that a backslash and `letter` stand for, or 0. */
function byteOfLetter(letter: u32): u32 {
  if (letter == QUOTE || letter == BACKSLASH || letter == SLASH) return letter;
  // prettier-ignore
  switch (letter) {
    case 0x62: return 8; // b
    case 0x74: return 9; // t
    case 0x6e: return 10; // n
    case 0x66: return 12; // f
    case 0x72: return 13; // r
  }
  return 0;
}

/** Like `readEscape`, for `\uXXXX` or a surrogate pair. */
function readUnicodeEscape(output: Output, at: usize): u32 {
  let code = readCodeUnit(at);
  let length = UNICODE_ESCAPE_BYTES;
  if (code < 0 || code >> 10 == 0xdc00 >> 10) return 0;
  if (code >> 10 == 0xd800 >> 10) {
    const low = readCodeUnit(at + length);
    if (low >> 10 != 0xdc00 >> 10) return 0;
    code = 0x10000 + ((code & 0x3ff) << 10) + (low & 0x3ff);
    length *= 2;
  }
  encodeUtf8(code, output.at);
  output.at += encodedBytes(code);
  return length;
}

/** Returns the value of `\uXXXX`, or -1 for any other text. */
function readCodeUnit(at: usize): i32 {
  if (load<u16>(at) != (BACKSLASH | (LETTER_U << 8))) return -1;
  let code = 0;
  for (let i: u32 = 2; i < UNICODE_ESCAPE_BYTES; i++) {
    const digit = hexDigit(load<u8>(at + i));
    if (digit > 15) return -1;
    code = (code << 4) | digit;
  }
  return code;
}
