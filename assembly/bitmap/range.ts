// BITCOUNT and BITPOS. Both accept a range in bytes or bits, where negative indexes count from the end of the
// string.
import {
  REFUSED_BITPOS_VALUE,
  REFUSED_NOT_INTEGER,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SYNTAX,
  REFUSED_WRONG_TYPE,
} from "../status";
import { Args, isWord } from "../wire/args";
import { DIGITS } from "../keyspace/stringvalue";
import { isString, stringBytes, stringLength } from "../table/entry";
import { lookupRead } from "../keyspace/expiry";
import { parse, parsedInteger } from "../base/integers";
import { MAX_LINE_BYTES, Reply, replyInteger } from "../wire/reply";

/** The selected range as inclusive bit offsets. The range is empty if `last < first`. */
let first: i64 = 0;
let last: i64 = 0;

/** The range in the request. */
let startIndex: i64 = 0;
let endIndex: i64 = 0;
let unit: u32 = 0;

/** BITCOUNT key [start end [BYTE | BIT]] */
export function bitcount(): i32 {
  const refused = readCountRange();
  if (refused < 0) return refused;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry != 0 && !isString(entry)) return REFUSED_WRONG_TYPE;
  // Reversed negative indexes select nothing, whatever the unit is.
  if (entry == 0 || (startIndex < 0 && startIndex > endIndex)) {
    replyInteger(0);
    return 0;
  }
  select(stringLength(entry));
  replyInteger(first > last ? 0 : countSelected(stringBytes(entry, DIGITS)));
  return 0;
}

/** BITPOS key bit [start [end [BYTE | BIT]]] */
export function bitpos(): i32 {
  if (!parse(Args.ptr(2), Args.length(2))) return REFUSED_NOT_INTEGER;
  if (<u64>parsedInteger > 1) return REFUSED_BITPOS_VALUE;
  const bit = <u32>parsedInteger;
  const refused = readPositionRange();
  if (refused < 0) return refused;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry == 0) {
    replyInteger(bit == 0 ? 0 : -1);
    return 0;
  }
  if (!isString(entry)) return REFUSED_WRONG_TYPE;
  const length = stringLength(entry);
  select(length);
  let bitOffset: i64 = -1;
  if (first <= last) {
    bitOffset = findSelected(stringBytes(entry, DIGITS), bit);
    // Without an explicit end, the string counts as padded with zeros, so the first 0 bit is just past its
    // end.
    if (bitOffset < 0 && bit == 0 && Args.count() < 5) bitOffset = (<i64>length) << 3;
  }
  replyInteger(bitOffset);
  return 0;
}

/** Parses the range of BITCOUNT. Returns 0 or a REFUSED_ code. */
function readCountRange(): i32 {
  resetRange();
  if (Args.count() == 3 || Args.count() > 5) return REFUSED_SYNTAX;
  if (!readStart(2) || !readEnd(3)) return REFUSED_NOT_INTEGER;
  return readUnit(4) ? 0 : REFUSED_SYNTAX;
}

/** Parses the range of BITPOS. Returns 0 or a REFUSED_ code. */
function readPositionRange(): i32 {
  resetRange();
  if (Args.count() > 6) return REFUSED_SYNTAX;
  if (!readStart(3)) return REFUSED_NOT_INTEGER;
  if (!readUnit(5)) return REFUSED_SYNTAX;
  return readEnd(4) ? 0 : REFUSED_NOT_INTEGER;
}

/** Range units, as log2 of the number of bits per unit. */
const BITS: u32 = 0;
const BYTES: u32 = 3;

function resetRange(): void {
  startIndex = 0;
  endIndex = -1;
  unit = BYTES;
}

// The next three functions parse an optional argument. They return false if the argument is invalid.

function readStart(index: u32): bool {
  if (index >= Args.count()) return true;
  if (!parse(Args.ptr(index), Args.length(index))) return false;
  startIndex = parsedInteger;
  return true;
}

function readEnd(index: u32): bool {
  if (index >= Args.count()) return true;
  if (!parse(Args.ptr(index), Args.length(index))) return false;
  endIndex = parsedInteger;
  return true;
}

function readUnit(index: u32): bool {
  if (isWord(index, "BIT")) unit = BITS;
  return unit == BITS || index >= Args.count() || isWord(index, "BYTE");
}

/** Applies the requested range to a string of `length` bytes. */
function select(length: u32): void {
  const total = (<i64>length) << (3 - unit);
  const from = startIndex < 0 ? max(startIndex + total, 0) : min(startIndex, total);
  const to = min(endIndex < 0 ? max(endIndex + total, 0) : endIndex, total - 1);
  first = from << unit;
  last = ((to + 1) << unit) - 1;
}

function countSelected(bytes: usize): i64 {
  const from = bytes + <usize>(first >> 3);
  const to = bytes + <usize>(last >> 3);
  const before = (<u32>load<u8>(from)) & ~(0xff >> ((<u32>first) & 7));
  const after = (<u32>load<u8>(to)) & (0x7f >> ((<u32>last) & 7));
  return <i64>countBits(from, <u32>(to - from) + 1) - popcnt(before) - popcnt(after);
}

/** Counts the set bits. Uses the scalar 64-bit popcount instruction, which is faster here than SIMD. */
export function countBits(ptr: usize, length: u32): u64 {
  // Four independent accumulators let the CPU run the additions in parallel.
  let a: u64 = 0;
  let b: u64 = 0;
  let c: u64 = 0;
  let d: u64 = 0;
  let at = ptr;
  for (const end = ptr + (length & ~31); at < end; at += 32) {
    a += popcnt(load<u64>(at));
    b += popcnt(load<u64>(at, 8));
    c += popcnt(load<u64>(at, 16));
    d += popcnt(load<u64>(at, 24));
  }
  for (const end = ptr + length; at < end; at++) a += popcnt(<u64>load<u8>(at));
  return a + b + c + d;
}

/** Returns the offset of the first bit in the selected range that equals `bit`, or -1 if there is none. */
function findSelected(bytes: usize, bit: u32): i64 {
  // XOR with `flip` turns matching bits into 1 and all others into 0.
  const flip: u32 = bit == 0 ? 0xff : 0;
  const end = <u32>(last >> 3);
  const lastMask: u32 = 0xff << (7 - ((<u32>last) & 7));
  let at = <u32>(first >> 3);
  let found = (load<u8>(bytes + at) ^ flip) & (0xff >> ((<u32>first) & 7));
  if (at == end) found &= lastMask;
  if (found == 0 && at < end) {
    at++;
    const empty = i8x16.splat(<i8>flip);
    while (at + 16 <= end && !v128.any_true(v128.xor(v128.load(bytes + at), empty))) at += 16;
    while (at < end && load<u8>(bytes + at) == flip) at++;
    found = load<u8>(bytes + at) ^ flip;
    if (at == end) found &= lastMask;
  }
  return found == 0 ? -1 : ((<i64>at) << 3) + clz(found) - 24;
}
