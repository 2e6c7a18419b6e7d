// Escapes and unescapes JSON strings. Both directions scan 16 bytes at a time, and so read up to 15 bytes past the end
// of a Lua string. That is safe, because malloc keeps a larger footer after its last block.
import { hexDigit } from "../../../base/double";
import { encodedBytes, encodeUtf8 } from "../../../base/utf8";
import { lua_pushlstring } from "../../interpreter";
import { Output } from "../output";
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
  let from = text;
  output.byte(QUOTE);
  while (from < end) {
    const to = output.reserve(BLOCK + UNICODE_ESCAPE_BYTES);
    const bytes = v128.load(from);
    v128.store(to, bytes);
    // The NUL after the string stops the last block.
    const plain = countUnmarked(inline.always(markEscaped(bytes)));
    output.at = to + plain;
    from += plain;
    if (plain < BLOCK && from < end) output.at += writeEscape(to + plain, load<u8>(from++));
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

/** Returns the number of bytes before the first marked one, or 16 if none is marked. */
function countUnmarked(marks: v128): u32 {
  return ctz(i8x16.bitmask(marks) | (1 << BLOCK));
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
  lua_pushlstring(L, text, at - text);
  return at;
}

function countPlain(bytes: v128): u32 {
  return countUnmarked(v128.or(v128.or(matches(bytes, QUOTE), matches(bytes, BACKSLASH)), matches(bytes, 0)));
}

function readEscapedString(output: Output, text: usize): usize {
  let at = text;
  while (true) {
    const to = output.reserve(2 * BLOCK);
    const bytes = v128.load(at);
    v128.store(to, bytes);
    const plain = inline.always(countPlain(bytes));
    output.at = to + plain;
    at += plain;
    if (plain == BLOCK) continue;
    const length = load<u8>(at) == BACKSLASH ? readEscape(output, at) : 0;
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
  const byte = byteOfLetter(letter);
  if (byte == 0) return 0;
  store<u8>(output.at++, byte);
  return 2;
}

/** Returns the byte that a backslash and `letter` stand for, or 0. */
function byteOfLetter(letter: u32): u32 {
  if (letter == QUOTE || letter == BACKSLASH || letter == SLASH) return letter;
  for (let i = 0; i < CONTROL_LETTERS.length; i++) if (letter == CONTROL_LETTERS.charCodeAt(i)) return 8 + i;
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
