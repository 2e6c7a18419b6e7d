// Parses stream IDs: `milliseconds-sequence`, or only `milliseconds`. In ranges, `-` and `+` are the smallest
// and greatest ID. As in redis-server, a number that is not plain decimal (for example "+5" or "007") is
// parsed by the rules of C's strtoull.
import { parse, parsedInteger } from "../base/integers";
import { Args } from "../wire/args";
import { REFUSED_END_ID, REFUSED_START_ID, REFUSED_STREAM_ID } from "../status";

/** The ID that a `read…` function or `setId` has set. Valid until the next call of a function in this file. */
export let parsedMs: u64 = 0;
export let parsedSeq: u64 = 0;
/** False if the sequence was `*`, which asks the server to generate it. */
export let hasParsedSeq: bool = true;

/** Maximum length of an ID in bytes. */
const MAX_ID_LENGTH: u32 = 127;
const MINUS: u8 = 0x2d;
const PLUS: u8 = 0x2b;
const STAR: u8 = 0x2a;
const OPENING: u8 = 0x28;

/** The result of `readNumber`. */
let parsedIdPart: u64 = 0;

function readNumber(ptr: usize, length: u32): bool {
  if (parse(ptr, length)) {
    parsedIdPart = parsedInteger;
    return parsedInteger >= 0;
  }
  const end = ptr + length;
  let at = ptr;
  while (at < end && (load<u8>(at) == 32 || load<u8>(at) - 9 < 5)) at++;
  const isNegative = at < end && load<u8>(at) == MINUS;
  if (isNegative || (at < end && load<u8>(at) == PLUS)) at++;
  if (at == end) return false;
  let value: u64 = 0;
  for (; at < end; at++) {
    const digit = <u64>load<u8>(at) - 48;
    if (digit > 9 || value > 1844674407370955161 || (value == 1844674407370955161 && digit > 5)) return false;
    value = value * 10 + digit;
  }
  parsedIdPart = isNegative ? 0 - value : value;
  return true;
}

/** Returns the length up to the first NUL byte. As with a C string, the rest is ignored. */
function textEnd(ptr: usize, length: u32): u32 {
  let end: u32 = 0;
  while (end < length && load<u8>(ptr + end) != 0) end++;
  return end;
}

function read(ptr: usize, all: u32, defaultSeq: u64, allowsMinMax: bool, allowsStar: bool): bool {
  if (all > MAX_ID_LENGTH) return false;
  const length = textEnd(ptr, all);
  hasParsedSeq = true;
  if (length == 1 && (load<u8>(ptr) == MINUS || load<u8>(ptr) == PLUS)) {
    parsedMs = load<u8>(ptr) == PLUS ? u64.MAX_VALUE : 0;
    parsedSeq = parsedMs;
    return allowsMinMax;
  }
  let middle: u32 = 0;
  while (middle < length && load<u8>(ptr + middle) != MINUS) middle++;
  if (!readNumber(ptr, middle)) return false;
  parsedMs = parsedIdPart;
  parsedSeq = defaultSeq;
  if (middle == length) return true;
  const rest = ptr + middle + 1;
  const restLength = length - middle - 1;
  if (allowsStar && restLength == 1 && load<u8>(rest) == STAR) {
    hasParsedSeq = false;
    parsedSeq = 0;
    return true;
  }
  if (!readNumber(rest, restLength)) return false;
  parsedSeq = parsedIdPart;
  return true;
}

/** Parses an argument as a single ID. A missing sequence is 0. Returns false if the ID is invalid. */
export function readId(argument: u32): bool {
  return read(Args.ptr(argument), Args.length(argument), 0, false, false);
}

/** Returns true if the arguments from `from` up to `end` are valid IDs. */
export function areIds(from: u32, end: u32): bool {
  for (let i = from; i < end; i++) if (!readId(i)) return false;
  return true;
}

/** Like `readId`, for an argument that has been validated. */
export function rereadId(argument: u32): void {
  assert(readId(argument), "a stream ID that was already validated failed to parse");
}

export function setId(ms: u64, seq: u64): void {
  parsedMs = ms;
  parsedSeq = seq;
}

/** Like `readId`, for bytes that are not an argument of the request. */
export function readIdText(ptr: usize, length: u32): bool {
  return read(ptr, length, 0, false, false);
}

/** Like `readId`, but also accepts `-` and `+`. */
export function readAnyId(argument: u32): bool {
  return read(Args.ptr(argument), Args.length(argument), 0, true, false);
}

/** Like `readId`, but also accepts `*` as the sequence, and then clears `hasParsedSeq`. */
export function readNewId(argument: u32): bool {
  return read(Args.ptr(argument), Args.length(argument), 0, false, true);
}

/** Increments the most recently parsed ID. Returns false if it was the greatest possible ID. */
export function toNextId(): bool {
  parsedSeq++;
  if (parsedSeq != 0) return true;
  parsedMs++;
  return parsedMs != 0;
}

/** Decrements the most recently parsed ID. Returns false if it was 0-0. */
export function toPreviousId(): bool {
  parsedSeq--;
  if (parsedSeq != u64.MAX_VALUE) return true;
  parsedMs--;
  return parsedMs != u64.MAX_VALUE;
}

/** Parses the start of a range. A leading `(` makes it exclusive. Returns 0 or a REFUSED_ code. */
export function readStart(argument: u32): i32 {
  if (!isOpen(argument)) return readBound(argument, 0);
  if (!readExclusiveBound(argument, 0)) return REFUSED_STREAM_ID;
  return toNextId() ? 0 : REFUSED_START_ID;
}

/**
 * Like `readStart`, for the end of a range. A missing sequence defaults to the greatest possible sequence.
 */
export function readEnd(argument: u32): i32 {
  if (!isOpen(argument)) return readBound(argument, u64.MAX_VALUE);
  if (!readExclusiveBound(argument, u64.MAX_VALUE)) return REFUSED_STREAM_ID;
  return toPreviousId() ? 0 : REFUSED_END_ID;
}

function isOpen(argument: u32): bool {
  return Args.length(argument) > 1 && load<u8>(Args.ptr(argument)) == OPENING;
}

function readBound(argument: u32, defaultSeq: u64): i32 {
  return read(Args.ptr(argument), Args.length(argument), defaultSeq, true, false) ? 0 : REFUSED_STREAM_ID;
}

function readExclusiveBound(argument: u32, defaultSeq: u64): bool {
  return read(Args.ptr(argument) + 1, Args.length(argument) - 1, defaultSeq, false, false);
}
