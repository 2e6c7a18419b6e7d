// Scans ahead in a pipeline of requests in order to prefetch their keys into the CPU cache as a batch. The
// scan collects each request's first key and the next two arguments, which may be collection members.
// After `FIELDS numfields`, it collects the first field instead.
//
// The scan is only a performance hint and does not affect the real request parser, which is in TypeScript. It
// understands only the usual RESP form, `*argc $length name $length key ...`, and assumes that the key is the
// first argument, or the third for a script call. Any other input ends the scan.
import { KEYS, isWorthPrefetching, prefetchKeys } from "./keys";
import { MEMBER_ARGS } from "./members";

/** Maximum number of requests with a key per batch. */
const MAX_REQUESTS: u32 = 16;
/** Maximum length of an argument in bytes. A longer argument ends the scan. */
const MAX_ARGUMENT_BYTES: u32 = 65536;

/** Address just after the line that `readNumber` last parsed. */
let after: usize = 0;

/**
 * Parses a RESP header line that starts with the byte `type` and ends before `end`. Returns its number, or
 * u32.MAX_VALUE if the line is invalid or incomplete, or the number is too large.
 */
function readNumber(at: usize, end: usize, type: u32): u32 {
  if (at >= end || load<u8>(at) != type) return u32.MAX_VALUE;
  let value: u32 = 0;
  for (at++; at + 1 < end; at++) {
    const digit = <u32>load<u8>(at) - 48;
    if (digit > 9) {
      after = at + 2;
      return load<u8>(at) == 13 && value <= MAX_ARGUMENT_BYTES ? value : u32.MAX_VALUE;
    }
    value = value * 10 + digit;
    if (value > MAX_ARGUMENT_BYTES) return u32.MAX_VALUE;
  }
  return u32.MAX_VALUE;
}

/**
 * Stores an argument's address and length at `at`. The address is 0 if the argument has not been fully
 * received.
 */
function saveArgument(at: usize, ptr: usize, length: u32, end: usize): void {
  store<u32>(at, ptr + length > end ? 0 : <u32>ptr);
  store<u32>(at, length, 4);
}

/**
 * Returns true if the command name has the same first two letters as EVAL or FCALL. In these commands, the
 * first key follows the script and `numkeys`.
 */
function callsScript(name: usize): bool {
  const start = load<u16>(name) | 0x2020;
  return start == 0x7665 || start == 0x6366; // "ev", "fc"
}

/** Returns true if the six bytes at `ptr` are FIELDS, ignoring case. */
export function isFieldsWord(ptr: usize): bool {
  return (load<u32>(ptr) | 0x20202020) == 0x6c656966 && (load<u16>(ptr, 4) | 0x2020) == 0x7364; // "fiel", "ds"
}

/**
 * Saves the key and possible members of request number `index`, which starts at `at`. Returns the end of the
 * request, or 0 if its key is missing. A request without arguments, such as MULTI, saves the key address 0.
 */
function read(index: u32, at: usize, end: usize): usize {
  const argc = readNumber(at, end, 0x2a);
  if (argc - 1 > 1024) return 0;
  const key = KEYS + (index << 3);
  const memberArgs = MEMBER_ARGS + (index << 4);
  store<u32>(key, 0);
  store<u32>(memberArgs, 0);
  store<u32>(memberArgs, 0, 8);
  let next = after;
  let keyAt: u32 = 1;
  let fieldAt = u32.MAX_VALUE;
  for (let i: u32 = 0; i < argc; i++) {
    const length = readNumber(next, end, 0x24);
    if (length == u32.MAX_VALUE) break;
    if (i == 0 && after + 2 <= end && callsScript(after)) keyAt = 3;
    else if (i == keyAt) saveArgument(key, after, length, end);
    else if (i == fieldAt) saveArgument(memberArgs, after, length, end);
    else if (length == 6 && after + 6 <= end && isFieldsWord(after)) fieldAt = i + 2;
    else if (i - keyAt - 1 < 2) saveArgument(memberArgs + ((i - keyAt - 1) << 3), after, length, end);
    next = after + length + 2;
  }
  return load<u32>(key) == 0 && argc > 1 ? 0 : next;
}

/** `lookAhead` stores the prefetch result here, so that the compiler does not remove the reads. */
const SINK: usize = memory.data(8);

/**
 * Prefetches the keys of up to 16 pipelined requests.
 * @param from start of a request
 * @param end end of the received data
 * @returns the start of the first request that was not scanned; `end` if prefetching is not worthwhile;
 * `from` if fewer than two keys were found
 */
export function lookAhead(from: usize, end: usize): usize {
  if (!isWorthPrefetching()) return end;
  let at = from;
  let count: u32 = 0;
  while (count < MAX_REQUESTS && at < end) {
    const next = read(count, at, end);
    if (next == 0) break;
    at = next;
    if (load<u32>(KEYS + (count << 3)) != 0) count++;
  }
  if (count < 2) return from;
  store<u32>(SINK, prefetchKeys(count));
  return min(at, end);
}
