// The values of a filter, with Redis's conversions between them.
import { isSpace, parsedDouble, readDouble } from "../../../base/double";
import { Char } from "../../json/characters";
import { Text } from "./text";
import { SLOW_BYTE_STEPS, Work } from "./work";

/** Redis reads no more bytes of a number. */
export const MAX_NUMBER_BYTES: u32 = 255;
const DECODED: usize = memory.data(MAX_NUMBER_BYTES);
const UNDERSCORE: u32 = 0x5f;

export const enum Type {
  /** Booleans are the numbers 0 and 1. */
  Number,
  String,
  Null,
  /** An attribute's array. `start` and `length` delimit the JSON text after the opening bracket. */
  Array,
  /** A list in the expression: `length` sorted values at `start`. */
  List,
  /** Only in a list, which has one for each string: the string converted to a number. */
  Converted,
  /** A field that has not been read yet. */
  Missing,
}

/** | start u32 | length u32 | isEscaped u8 | padding | type u32 | number f64 | */
@unmanaged
export class Value extends Text {
  type: Type;
  number: f64;

  @inline setNumber(number: f64, type: Type = Type.Number): void {
    this.type = type;
    this.number = number;
  }

  @inline toNumber(): f64 {
    return this.type == Type.Number ? this.number : this.type == Type.String ? parseNumber(this) : 0;
  }

  @inline isTrue(): bool {
    if (this.type == Type.Number) return this.number != 0;
    return this.type == Type.String ? this.length != 0 : this.type != Type.Null;
  }

  equals(other: Value): bool {
    if (this.type == Type.String && other.type == Type.String) return this.compareText(other) == 0;
    if (this.type == Type.Null || other.type == Type.Null) return this.type == other.type;
    return this.toNumber() == other.toNumber();
  }

  /** Orders strings and numbers for binary search. Neither value may be NaN. */
  @inline order(other: Value): i32 {
    if (this.type != other.type) return this.type - other.type;
    if (this.type == Type.String) return this.compareText(other);
    return i32(this.number > other.number) - i32(this.number < other.number);
  }

  isAfter(other: Value): bool {
    return this.order(other) > 0;
  }
}

/** Returns the address of the one of `count` sorted records that equals `wanted`, or 0. `T` extends `Value`. */
export function search<T>(records: usize, count: u32, wanted: Value): usize {
  for (let low: u32 = 0, high = count; low < high;) {
    const middle = (low + high) >> 1;
    const record = records + middle * offsetof<T>();
    const order = changetype<Value>(record).order(wanted);
    if (order == 0) return record;
    if (order < 0) low = middle + 1;
    else high = middle;
  }
  return 0;
}

export function isDigit(byte: u32): bool {
  return byte - Char.ZERO < 10;
}

export function isLetter(byte: u32): bool {
  return (byte | 0x20) - 0x61 < 26;
}

export function isWordByte(byte: u32): bool {
  return isLetter(byte) || isDigit(byte) || byte == UNDERSCORE;
}

export function skipSpaces(at: usize, end: usize): usize {
  while (at < end && isSpace(load<u8>(at))) at++;
  return at;
}

/** Converts like C's strtod. Returns 0 unless the number extends to the end of the text or to a NUL. */
function parseNumber(text: Text): f64 {
  if (text.length > MAX_NUMBER_BYTES) return 0;
  Work.steps += SLOW_BYTE_STEPS * text.length;
  if (text.isEscaped)
    for (let i: u32 = 0, at = text.start; i < text.length; i++, at = text.after(at))
      store<u8>(DECODED + i, text.byteAt(at));
  const start = text.isEscaped ? DECODED : text.start;
  const end = start + text.length;
  let stop = readDouble(skipSpaces(start, end), end);
  // strtod also accepts a payload, as in "nan(1)".
  if (isNaN(parsedDouble) && stop < end && load<u8>(stop) == Char.OPEN_PARENTHESIS) {
    do stop++;
    while (stop < end && isWordByte(load<u8>(stop)));
    if (stop == end || load<u8>(stop++) != Char.CLOSE_PARENTHESIS) return 0;
  }
  return stop == end || load<u8>(stop) == 0 ? parsedDouble : 0;
}
