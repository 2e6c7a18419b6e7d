// BITFIELD and BITFIELD_RO: integers of 1 to 64 bits at any bit offset in a string, most significant bit
// first.
//
// A request can contain many operations and is parsed twice. The first pass validates all operations and
// finds the last bit written. The second pass executes them.
import { EVENT_SETBIT } from "../abi";
import {
  REFUSED_BIT_OFFSET,
  REFUSED_FIELD_OVERFLOW,
  REFUSED_FIELD_TYPE,
  REFUSED_FIELD_WRITE,
  REFUSED_NOT_INTEGER,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SYNTAX,
  REFUSED_WRONG_TYPE,
} from "../status";
import { Args, isWord } from "../wire/args";
import { DIGITS } from "../keyspace/stringvalue";
import { Entry, isString, stringBytes, stringLength } from "../table/entry";
import { recordHllBytes } from "../hyperloglog/propagate";
import { Events } from "../keyspace/events";
import { lookupRead, lookupWrite } from "../keyspace/expiry";
import { INVALID_OFFSET, parseBitOffset, growToByte } from "./bits";
import { parse, parsedInteger } from "../base/integers";
import { MAX_LINE_BYTES, Reply, replyArray, replyInteger, replyNull } from "../wire/reply";

const GET: u32 = 0;
const SET: u32 = 1;
const INCRBY: u32 = 2;
const OVERFLOW: u32 = 3;

/** OVERFLOW modes: wrap around, saturate at the field's minimum or maximum, or skip the write. */
const WRAP: u32 = 0;
const SAT: u32 = 1;
const FAIL: u32 = 2;

// The operation most recently parsed by `readOperation`. An OVERFLOW mode applies until the next OVERFLOW.
let operation: u32 = 0;
let overflow: u32 = WRAP;
let isSigned: bool = false;
let width: u32 = 0;
let bitOffset: u64 = 0;
let amount: i64 = 0;

/** BITFIELD key [GET type offset | [OVERFLOW how] SET type offset value | [OVERFLOW how] INCRBY type offset increment] … */
export function bitfield(): i32 {
  return runFields(true);
}

/** BITFIELD_RO key [GET type offset] … */
export function bitfieldRo(): i32 {
  return runFields(false);
}

function runFields(mayWrite: bool): i32 {
  let replies: u32 = 0;
  let isWriting = false;
  let lastBit: u64 = 0;
  overflow = WRAP;
  for (let at: u32 = 2; at < Args.count(); at += argumentCountOf(operation)) {
    const refused = readOperation(at);
    if (refused < 0) return refused;
    if (operation == OVERFLOW) continue;
    replies++;
    if (operation == GET) continue;
    isWriting = true;
    lastBit = max(lastBit, bitOffset + width - 1);
  }
  if (isWriting && !mayWrite) return REFUSED_FIELD_WRITE;
  if (!Reply.reserve((replies + 1) * MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  return isWriting ? changeFields(replies, <u32>(lastBit >> 3)) : readFields(replies);
}

function argumentCountOf(kind: u32): u32 {
  return kind == OVERFLOW ? 2 : kind == GET ? 3 : 4;
}

/** Parses the operation that starts at argument `at`. Returns 0 or a REFUSED_ code. */
function readOperation(at: u32): i32 {
  const left = Args.count() - at;
  if (isWord(at, "GET") && left > 2) operation = GET;
  else if (isWord(at, "SET") && left > 3) operation = SET;
  else if (isWord(at, "INCRBY") && left > 3) operation = INCRBY;
  else if (isWord(at, "OVERFLOW") && left > 1) operation = OVERFLOW;
  else return REFUSED_SYNTAX;
  if (operation == OVERFLOW) {
    if (isWord(at + 1, "WRAP")) overflow = WRAP;
    else if (isWord(at + 1, "SAT")) overflow = SAT;
    else if (isWord(at + 1, "FAIL")) overflow = FAIL;
    else return REFUSED_FIELD_OVERFLOW;
    return 0;
  }
  if (!readType(at + 1)) return REFUSED_FIELD_TYPE;
  const found = parseBitOffset(at + 2, width);
  if (found == INVALID_OFFSET) return REFUSED_BIT_OFFSET;
  bitOffset = found;
  if (operation == GET) return 0;
  if (!parse(Args.ptr(at + 3), Args.length(at + 3))) return REFUSED_NOT_INTEGER;
  amount = parsedInteger;
  return 0;
}

/**
 * Parses a field type: i1 to i64 or u1 to u63. There is no u64 because RESP integers are signed 64-bit
 * values.
 */
function readType(index: u32): bool {
  const ptr = Args.ptr(index);
  const length = Args.length(index);
  if (length == 0 || !parse(ptr + 1, length - 1)) return false;
  const sign = <u32>load<u8>(ptr);
  isSigned = sign == 0x69;
  width = <u32>parsedInteger;
  return (isSigned || sign == 0x75) && parsedInteger > 0 && parsedInteger <= (isSigned ? 64 : 63);
}

function readFields(replies: u32): i32 {
  const entry = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry != 0 && !isString(entry)) return REFUSED_WRONG_TYPE;
  replyArray(replies);
  const bytes: usize = entry == 0 ? 0 : stringBytes(entry, DIGITS);
  const length = entry == 0 ? 0 : stringLength(entry);
  for (let at: u32 = 2; at < Args.count(); at += argumentCountOf(operation)) {
    assert(readOperation(at) == 0);
    if (operation == GET) replyInteger(readField(bytes, length));
  }
  return 0;
}

function changeFields(replies: u32, lastByte: u32): i32 {
  const found = lookupWrite(Args.slot(), Args.ptr(1), Args.length(1));
  if (found != 0 && !isString(found)) return REFUSED_WRONG_TYPE;
  const recorded = recordHllBytes(found);
  if (recorded < 0) return recorded;
  const hasGrown = found == 0 || lastByte >= stringLength(found);
  const entry = growToByte(found, lastByte);
  if (entry == 0) return REFUSED_OUT_OF_MEMORY;
  const bytes = Entry.value(entry);
  const length = Entry.valueLength(entry);
  replyArray(replies);
  let changes: i32 = 0;
  overflow = WRAP;
  for (let at: u32 = 2; at < Args.count(); at += argumentCountOf(operation)) {
    assert(readOperation(at) == 0);
    if (operation == OVERFLOW) continue;
    const old = readField(bytes, length);
    if (operation == GET) {
      replyInteger(old);
    } else if (!computeNewValue(old)) {
      replyNull();
    } else {
      replyInteger(operation == SET ? old : newValue);
      writeField(bytes, newValue);
      if (hasGrown || newValue != old) changes++;
    }
  }
  if (changes > 0) Events.changed(EVENT_SETBIT, Args.ptr(1), Args.length(1));
  // As in Redis, growing the string without changing a field fires no event. The command must still be
  // propagated, so it counts as one change.
  return changes == 0 && !hasGrown ? 0 : recorded + max(changes, 1);
}

/** The result of `computeNewValue`. */
let newValue: i64 = 0;

/**
 * Computes the value that the current SET or INCRBY stores in a field that contains `old`. Returns false if
 * the value overflows under OVERFLOW FAIL.
 */
function computeNewValue(old: i64): bool {
  const base = operation == SET ? 0 : old;
  newValue = base + amount;
  const maxValue: i64 = ((<i64>1) << (width - u32(isSigned))) - 1;
  const minValue: i64 = isSigned ? -maxValue - 1 : 0;
  // The sum may overflow 64 bits. The unsigned distance from `base` to either limit cannot overflow, so
  // compare `amount` with that distance.
  const isAbove =
    amount > 0 ? <u64>amount > <u64>(maxValue - base) : operation == SET && isNegativeOverflow(maxValue);
  const isBelow = !isAbove && amount < 0 && <u64>-amount > <u64>(base - minValue);
  if (!isAbove && !isBelow) return true;
  if (overflow == WRAP) newValue = truncateToField(newValue);
  else newValue = isAbove ? maxValue : minValue;
  return overflow != FAIL;
}

/**
 * Returns true if SET must treat a negative `amount` as too high instead of too low, as Redis does. For
 * example, under OVERFLOW SAT, setting a u8 field to -1 stores 255, not 0. In an unsigned field, this applies
 * to every negative amount. In a signed field, it applies only if `maxValue - amount` overflows an i64.
 */
function isNegativeOverflow(maxValue: i64): bool {
  return amount < 0 && (!isSigned || (width < 64 && maxValue - amount < 0));
}

/** Truncates a value to the current field's width, and sign-extends it if the field is signed. */
function truncateToField(bits: u64): i64 {
  const above = 64 - width;
  return isSigned ? (<i64>(bits << above)) >> above : <i64>((bits << above) >> above);
}

/** Reads the current field. Bits past the end of the string read as 0. */
function readField(bytes: usize, length: u32): i64 {
  let value: u64 = 0;
  let at = bitOffset;
  for (let left = width; left > 0;) {
    const byte = <u32>(at >> 3);
    const bitsInByte = 8 - ((<u32>at) & 7);
    const part = min(bitsInByte, left);
    const currentByte = byte < length ? <u32>load<u8>(bytes + byte) : 0;
    value = (value << part) | ((currentByte >> (bitsInByte - part)) & ((1 << part) - 1));
    at += part;
    left -= part;
  }
  return truncateToField(value);
}

function writeField(bytes: usize, value: u64): void {
  let at = bitOffset;
  for (let left = width; left > 0;) {
    const to = bytes + <usize>(at >> 3);
    const bitsInByte = 8 - ((<u32>at) & 7);
    const part = min(bitsInByte, left);
    const mask: u32 = ((1 << part) - 1) << (bitsInByte - part);
    left -= part;
    const bits = ((<u32>(value >> left)) << (bitsInByte - part)) & mask;
    store<u8>(to, ((<u32>load<u8>(to)) & ~mask) | bits);
    at += part;
  }
}
