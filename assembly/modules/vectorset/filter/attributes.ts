// Reads values from an element's attributes. Redis never validates the whole text: it skips the values of other
// fields leniently, and ignores everything after a selected value. The strict parser of the JSON type does not fit.
//
// The functions return the address after the value, or 0 if the value is invalid.
import { isSpace, parsedDouble, readDouble } from "../../../base/double";
import { Char } from "../../json/characters";
import { MAX_NUMBER_BYTES, Type, Value, isDigit, skipSpaces } from "./value";
import { SLOW_BYTE_STEPS, Work } from "./work";

/** "true", "null" and "fals" as little-endian words. */
const TRUE: u32 = 0x65757274;
const NULL: u32 = 0x6c6c756e;
const FALS: u32 = 0x736c6166;
const ITEM: usize = memory.data(offsetof<Value>(), 8);

/** Returns the byte at `at`, or 0 at the end of the text. */
export function peek(at: usize, end: usize): u32 {
  return at < end ? load<u8>(at) : 0;
}

export function skipString(quote: usize, end: usize): usize {
  for (let at = quote + 1; at < end; at++) {
    const byte = <u32>load<u8>(at);
    if (byte == Char.QUOTE) return at + 1;
    if (byte == Char.BACKSLASH) at++;
  }
  return 0;
}

export function skipValue(at: usize, end: usize): usize {
  const first = peek(at, end);
  if (first == Char.QUOTE) return skipString(at, end);
  if (first == Char.OPEN_BRACKET) return skipContainer(at, end, Char.CLOSE_BRACKET);
  if (first == Char.OPEN_BRACE) return skipContainer(at, end, Char.CLOSE_BRACE);
  const stop = skipNumber(at, end);
  return stop != at ? stop : skipKeyword(at, end);
}

/** Counts only the kind of bracket that opens the container. */
function skipContainer(at: usize, end: usize, close: u32): usize {
  const open = <u32>load<u8>(at);
  for (let depth: u32 = 0; at != 0 && at < end;) {
    const byte = <u32>load<u8>(at);
    at = byte == Char.QUOTE ? skipString(at, end) : at + 1;
    if (byte == open) depth++;
    else if (byte == close && --depth == 0) return at;
  }
  return 0;
}

/** Returns the end of the bytes that can occur in a number, which may be `at`. */
function skipNumber(at: usize, end: usize): usize {
  for (; at < end; at++) {
    const byte = <u32>load<u8>(at);
    if (
      !isDigit(byte) &&
      byte != Char.POINT &&
      byte != Char.MINUS &&
      byte != Char.PLUS &&
      (byte | 0x20) != Char.E
    )
      break;
  }
  return at;
}

function skipKeyword(at: usize, end: usize): usize {
  const word = end - at < 4 ? 0 : load<u32>(at);
  if (word == TRUE || word == NULL) return at + 4;
  return word == FALS && peek(at + 4, end) == Char.E ? at + 5 : 0;
}

/** An object is invalid, also inside an array. */
export function readValue(value: Value, at: usize, end: usize): usize {
  if (peek(at, end) != Char.OPEN_BRACKET) return readScalar(value, at, end);
  const stop = checkArray(at, end);
  value.type = Type.Array;
  value.setText(at + 1, <u32>(stop - at - 1));
  return stop;
}

function readScalar(value: Value, at: usize, end: usize): usize {
  const first = peek(at, end);
  if (first == Char.QUOTE) return readString(value, at, end);
  if (isDigit(first) || first == Char.MINUS || first == Char.PLUS) {
    const stop = skipNumber(at, at + min<usize>(end - at, MAX_NUMBER_BYTES));
    Work.steps += SLOW_BYTE_STEPS * <u32>(stop - at);
    if (readDouble(at, stop) != stop) return 0;
    value.setNumber(parsedDouble);
    return stop;
  }
  value.setNumber(f64(first == Char.T), first == Char.N ? Type.Null : Type.Number);
  const stop = skipKeyword(at, end);
  if (stop == 0 || stop == end) return stop;
  const next = <u32>load<u8>(stop);
  return isSpace(next) || next == Char.COMMA || next == Char.CLOSE_BRACKET || next == Char.CLOSE_BRACE
    ? stop
    : 0;
}

function readString(value: Value, quote: usize, end: usize): usize {
  let length: u32 = 0;
  let at = quote + 1;
  for (; at < end && load<u8>(at) != Char.QUOTE; length++) at += 1 + usize(load<u8>(at) == Char.BACKSLASH);
  value.type = Type.String;
  value.setText(quote + 1, length, at != quote + 1 + length);
  return at < end ? at + 1 : 0;
}

/** Only arrays can nest, so a counter replaces recursion. */
function checkArray(at: usize, end: usize): usize {
  for (let depth: u32 = 0; at < end; at = skipSpaces(at + 1, end)) {
    let isOpened = false;
    for (; peek(at, end) == Char.OPEN_BRACKET; at = skipSpaces(at + 1, end), depth++) isOpened = true;
    if (!isOpened || peek(at, end) != Char.CLOSE_BRACKET) at = readScalar(changetype<Value>(ITEM), at, end);
    if (at == 0) return 0;
    for (at = skipSpaces(at, end); peek(at, end) == Char.CLOSE_BRACKET; at = skipSpaces(at + 1, end))
      if (--depth == 0) return at + 1;
    if (peek(at, end) != Char.COMMA) break;
  }
  return 0;
}

/** Returns true if an array from `readValue` has an item that equals `wanted`. */
export function arrayContains(array: Value, wanted: Value): bool {
  const item = changetype<Value>(ITEM);
  const end = array.start + array.length;
  // Converts a string only once.
  const number = wanted.type == Type.Null ? NaN : wanted.toNumber();
  for (let at = skipSpaces(array.start, end); at + 1 < end;) {
    item.type = Type.Array;
    at = load<u8>(at) == Char.OPEN_BRACKET ? skipValue(at, end) : readScalar(item, at, end);
    if (item.type == Type.Number || item.type == Type.Array ? item.toNumber() == number : wanted.equals(item))
      return true;
    at = skipSpaces(skipSpaces(at, end) + 1, end);
  }
  return false;
}
