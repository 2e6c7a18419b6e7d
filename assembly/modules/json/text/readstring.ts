// Parses a string of JSON text, which is valid UTF-8. See input.ts for the conventions.
import { Bytes } from "../../../base/bytes";
import { hexDigit } from "../../../base/double";
import { encodeUtf8, encodedBytes } from "../../../base/utf8";
import { Char } from "../characters";
import { Cell, Cells, TAG_STRING } from "../tree/cell";
import { Escapes } from "../tree/escapes";
import { StringNode } from "../tree/nodes";
import { FAILED, Input } from "./input";

const EOF_IN_STRING = "EOF while parsing a string";
const CONTROL_CHARACTER = "control character (\\u0000-\\u001F) found while parsing a string";
const INVALID_ESCAPE = "invalid escape";
const LONE_SURROGATE = "lone leading surrogate in hex escape";
const UNPAIRED_SURROGATE = "unexpected end of hex escape";
/** The size of the longest node with a one-byte header. */
const SHORT_STRING_BYTES: u32 = 127;
/** Not a code point. */
const NO_CODE: u32 = u32.MAX_VALUE;
/** The length of \u0000. */
const HEX_ESCAPE_BYTES: u32 = 6;
const HIGH_SURROGATE: u32 = 0xd800;
const LOW_SURROGATE: u32 = 0xdc00;
/** The number of high surrogates, and of low ones. */
const SURROGATES: u32 = 0x400;

export abstract class Strings {
  /** The fast path: copies a short string without escapes while it looks for the end, 16 bytes at a time. */
  @inline static readShort(input: Input, quote: usize): usize {
    const document = input.document;
    const from = quote + 1;
    const node = document.block + document.usedBytes;
    const nodeRoom = min(document.capacity - document.usedBytes, SHORT_STRING_BYTES);
    const room = min(<u32>(input.end - from), nodeRoom);
    for (let length: u32 = 0; length + 16 < room; length += 16) {
      const bytes = v128.load(from + length);
      v128.store(node + length, bytes, 1);
      const found = Escapes.mask(bytes);
      if (found == 0) continue;
      length += ctz(found);
      if (load<u8>(from + length) != Char.QUOTE) break;
      StringNode.init(node, length, false);
      return input.push(document.append(TAG_STRING, length + 1), from + length + 1);
    }
    return readString(input, quote);
  }
}

/** Appends the string piece by piece, after the header of a short string. */
export function readString(input: Input, quote: usize): usize {
  const document = input.document;
  if (!document.reserve(StringNode.headBytes(0))) return input.failForMemory();
  const cell = document.append(TAG_STRING, StringNode.headBytes(0));
  let hasEscapes = false;
  let at = quote + 1;
  while (true) {
    const plainBytes = <u32>(Escapes.find(at, input.end) - at);
    // Four more bytes hold the next character, or the rest of a long string's header.
    if (!document.reserve(plainBytes + 4)) return input.failForMemory();
    Bytes.copy(document.node(document.append(TAG_STRING, plainBytes)), at, plainBytes);
    at += plainBytes;
    if (input.peek(at) == Char.QUOTE) break;
    if (input.peek(at) != Char.BACKSLASH) return input.reject(at, CONTROL_CHARACTER, EOF_IN_STRING);
    const isHex = input.peek(at + 1) == Char.U;
    const code = isHex ? readCodePoint(input, at) : readLetter(input, at + 1);
    if (code == NO_CODE) return FAILED;
    encodeUtf8(code, document.node(document.append(TAG_STRING, encodedBytes(code))));
    if (Escapes.isNeeded(code)) hasEscapes = true;
    at += !isHex ? 2 : code > 0xffff ? 2 * HEX_ESCAPE_BYTES : HEX_ESCAPE_BYTES;
  }
  finishString(input, cell, hasEscapes);
  return input.pushRespelled(cell, quote, at + 1);
}

/** Writes the header of the document's last node, and moves the bytes if the string is long. */
function finishString(input: Input, cell: Cell, hasEscapes: bool): void {
  const document = input.document;
  const node = document.node(cell);
  const length = document.usedBytes - Cells.offset(cell) - StringNode.headBytes(0);
  const shift = StringNode.headBytes(length) - StringNode.headBytes(0);
  if (shift != 0) {
    document.append(TAG_STRING, shift);
    memory.copy(node + StringNode.headBytes(length), node + StringNode.headBytes(0), length);
  }
  StringNode.init(node, length, hasEscapes);
}

/** Returns the character that the letter after a backslash stands for, or NO_CODE. */
function readLetter(input: Input, at: usize): u32 {
  const letter = input.peek(at);
  if (letter == Char.QUOTE || letter == Char.BACKSLASH || letter == Char.SLASH) return letter;
  if (letter == Char.N) return Char.LINE_FEED;
  if (letter == Char.T) return Char.TAB;
  if (letter == Char.R) return Char.CARRIAGE_RETURN;
  if (letter == Char.B) return 0x08;
  if (letter == Char.F) return 0x0c;
  input.reject(at, INVALID_ESCAPE, EOF_IN_STRING);
  return NO_CODE;
}

/** Returns the code point of a \u escape or of a surrogate pair, or NO_CODE. */
function readCodePoint(input: Input, at: usize): u32 {
  const high = readCodeUnit(input, at);
  const next = at + HEX_ESCAPE_BYTES;
  if (high - HIGH_SURROGATE >= 2 * SURROGATES) return high;
  if (high >= LOW_SURROGATE) input.fail(next, LONE_SURROGATE);
  else if (input.peek(next) != Char.BACKSLASH) input.reject(next, UNPAIRED_SURROGATE, EOF_IN_STRING);
  else if (input.peek(next + 1) != Char.U) input.reject(next + 1, UNPAIRED_SURROGATE, EOF_IN_STRING);
  else {
    const low = readCodeUnit(input, next);
    if (low - LOW_SURROGATE < SURROGATES)
      return 0x10000 + (high - HIGH_SURROGATE) * SURROGATES + (low - LOW_SURROGATE);
    if (low != NO_CODE) input.fail(next + HEX_ESCAPE_BYTES, LONE_SURROGATE);
  }
  return NO_CODE;
}

/** Returns the number in the \u escape at `at`, or NO_CODE. */
function readCodeUnit(input: Input, at: usize): u32 {
  if (input.end - at < HEX_ESCAPE_BYTES) {
    input.fail(input.end, EOF_IN_STRING);
    return NO_CODE;
  }
  let unit: u32 = 0;
  for (let i: u32 = 2; i < HEX_ESCAPE_BYTES; i++) {
    const digit = hexDigit(load<u8>(at + i));
    if (digit > 15) {
      input.fail(at + HEX_ESCAPE_BYTES, INVALID_ESCAPE);
      return NO_CODE;
    }
    unit = (unit << 4) | digit;
  }
  return unit;
}
