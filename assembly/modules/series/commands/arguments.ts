// Parses the times, values and policies of the commands that write samples.
import { STATE_NOW_MS } from "../../../abi";
import { parsedDouble, readDouble } from "../../../base/double";
import { parse, parsedInteger } from "../../../base/integers";
import { Args, isWord } from "../../../wire/args";
import { SAMPLE_BYTES, Sample } from "../chunk";
import { MAX_TIME } from "../samples";
import { Policy } from "../series";
import { INVALID_VALUE } from "./errors";

export const INVALID_TIME: u64 = u64.MAX_VALUE;
/** The result of `parseSample`. */
export const PARSED = changetype<Sample>(memory.data(SAMPLE_BYTES, 8));

/** By `Policy`. */
export const POLICY_NAMES: StaticArray<string> = ["", "BLOCK", "LAST", "FIRST", "MIN", "MAX", "SUM"];

export function isNow(index: u32): bool {
  return isWord(index, "*");
}

export function now(): u64 {
  return <u64>load<f64>(STATE_NOW_MS);
}

/** Returns INVALID_TIME unless the argument is an integer that is not negative. */
export function timeAt(index: u32): u64 {
  const isInteger = index < Args.count() && parse(Args.ptr(index), Args.length(index));
  return isInteger && parsedInteger >= 0 ? parsedInteger : INVALID_TIME;
}

/** Like `timeAt`, for the start or the end of a range. */
export function boundAt(index: u32, isEnd: bool): u64 {
  if (isWord(index, isEnd ? "+" : "-")) return isEnd ? MAX_TIME : 0;
  return timeAt(index);
}

/** Parses a time and the value after it into PARSED. Returns an error, or null. */
export function parseSample(index: u32): string | null {
  const ptr = Args.ptr(index + 1);
  const end = ptr + Args.length(index + 1);
  if (isJsonNumber(ptr, end) && readDouble(ptr, end) == end && isFinite(parsedDouble))
    PARSED.value = parsedDouble;
  else if (isWord(index + 1, "NAN") || isWord(index + 1, "-NAN") || isWord(index + 1, "+NAN"))
    PARSED.value = NaN;
  else return INVALID_VALUE;
  PARSED.time = isNow(index) ? now() : timeAt(index);
  if (PARSED.time != INVALID_TIME) return null;
  return parse(Args.ptr(index), Args.length(index))
    ? "ERR TSDB: invalid timestamp, must be a nonnegative integer"
    : "ERR TSDB: invalid timestamp";
}

/** Checks the part before the exponent. */
function isJsonNumber(ptr: usize, end: usize): bool {
  const start = ptr + usize(ptr < end && load<u8>(ptr) == 0x2d);
  let at = skipDigits(start, end);
  if (at == start || (load<u8>(start) == 0x30 && at > start + 1)) return false;
  if (at < end && load<u8>(at) == 0x2e) {
    const fraction = at + 1;
    if ((at = skipDigits(fraction, end)) == fraction) return false;
  }
  return at == end || (load<u8>(at) | 0x20) == 0x65;
}

function skipDigits(from: usize, end: usize): usize {
  let at = from;
  while (at < end && <u32>load<u8>(at) - 0x30 < 10) at++;
  return at;
}

/** Returns the index of the first argument from `from` on that is this word, or 0. */
export function indexOfWord(word: string, from: u32): u32 {
  for (let index = from; index < Args.count(); index++) if (isWord(index, word)) return index;
  return 0;
}

/** Returns `Policy.Unset` for an unknown name. */
export function policyAt(index: u32): Policy {
  for (let policy = Policy.Refuse; policy <= Policy.Sum; policy++)
    if (isWord(index, unchecked(POLICY_NAMES[policy]))) return policy;
  return Policy.Unset;
}
