// Finds a series: consecutive pipelined requests with the same command name and argument count. The scan parses each
// request once, computes the slot and the hash of its key, and prefetches the keys. run.ts then runs the requests.
//
// The scan accepts a subset of what the host's decoder accepts. Anything else ends the series, and is left to the decoder.
import {
  MAX_SERIES_LENGTH,
  MIN_SERIES_LENGTH,
  SERIES_END,
  SERIES_RECORD_BYTES,
  SERIES_SLOT,
  STATE_SERIES,
} from "../abi";
import { equal } from "../base/bytes";
import { HASHES, KEYS, SLOTS, prefetchKeys, wantsMembers } from "../prefetch/keys";
import { isFieldsWord } from "../prefetch/lookahead";
import { MEMBER_ARGS } from "../prefetch/members";
import { Args } from "../wire/args";

const MAX_ARGUMENTS: u32 = 16;
/** Such a length is below the minimum of `proto-max-bulk-len`, so the scan needs no check of that limit. */
const MAX_LENGTH_DIGITS: u32 = 4;
/** The size of the empty bulk string. */
const MIN_BULK_BYTES: u32 = 6;
const DOLLAR: u8 = 36;
const CR: u8 = 13;
const ZERO: u32 = 48;

/** For each request, an argv table of MAX_ARGUMENTS pairs. */
const ARGUMENTS: usize = memory.data(2048);
/** Receives the prefetch result, so that the compiler does not remove the reads. */
const SINK: usize = memory.data(8);

export abstract class Series {
  /** Returns the address of the record that the host reads (see STATE_SERIES). */
  @inline static record(index: u32): usize {
    return <usize>STATE_SERIES + index * SERIES_RECORD_BYTES;
  }
  @inline static argv(index: u32): usize {
    return ARGUMENTS + index * MAX_ARGUMENTS * 8;
  }
  @inline static hash(index: u32): u64 {
    return load<u64>(HASHES + (index << 3));
  }
}

/**
 * Scans the series that begins with the current request, whose key must be its first argument.
 * @param from address of the current request, a multibulk
 * @param end end of the received data
 * @param mayTrim true for XADD. A trim under a policy ends the series, because the host may have to prepare it.
 * @returns the number of requests, or 0 if there are fewer than MIN_SERIES_LENGTH
 */
export function scanSeries(from: usize, end: usize, mayTrim: bool): u32 {
  const argc = Args.count();
  if (argc > MAX_ARGUMENTS) return 0;
  const nameOffset = Args.ptr(0) - from;
  const headBytes = <u32>nameOffset + Args.length(0) + 2;
  let count: u32 = 0;
  for (let at = from; count < <u32>MAX_SERIES_LENGTH; count++) {
    if (end - at < headBytes || !equal(at, from, headBytes)) break;
    const argv = Series.argv(count);
    store<u32>(argv, <u32>(at + nameOffset));
    store<u32>(argv, Args.length(0), 4);
    at += headBytes;
    for (let i: u32 = 1; i < argc && at != 0; i++) at = readBulk(argv + (i << 3), at, end);
    if (at == 0 || (mayTrim && mayNamePolicy(argv, argc))) break;
    store<u64>(KEYS + (count << 3), load<u64>(argv, 8));
    store<u32>(Series.record(count), <u32>at, SERIES_END);
  }
  if (count < <u32>MIN_SERIES_LENGTH) return 0;
  if (wantsMembers()) for (let i: u32 = 0; i < count; i++) guessMembers(i, argc);
  store<u32>(SINK, prefetchKeys(count));
  for (let i: u32 = 0; i < count; i++) store<u32>(Series.record(i), load<u32>(SLOTS + (i << 2)), SERIES_SLOT);
  return count;
}

/** Stores the address and length of the bulk string at `at` in `pair`. Returns its end, or 0. */
function readBulk(pair: usize, at: usize, end: usize): usize {
  if (end - at < MIN_BULK_BYTES || load<u8>(at) != DOLLAR) return 0;
  let length = <u32>load<u8>(at, 1) - ZERO;
  if (length > 9) return 0;
  let lineEnd = at + 2;
  for (; length != 0 && lineEnd <= at + MAX_LENGTH_DIGITS; lineEnd++) {
    const digit = <u32>load<u8>(lineEnd) - ZERO;
    if (digit > 9) break;
    length = length * 10 + digit;
  }
  if (load<u8>(lineEnd) != CR || end - lineEnd < length + 4) return 0;
  store<u32>(pair, <u32>lineEnd + 2);
  store<u32>(pair, length, 4);
  return lineEnd + length + 4;
}

/** Returns true if an argument after the key begins like ACKED or DELREF. */
function mayNamePolicy(argv: usize, argc: u32): bool {
  for (let i: u32 = 2; i < argc; i++) {
    const pair = argv + (i << 3);
    const start = load<u32>(pair, 4) < 4 ? 0 : load<u32>(load<u32>(pair)) | 0x20202020;
    if (start == 0x656b6361 || start == 0x726c6564) return true; // "acke", "delr"
  }
  return false;
}

/** Saves the two arguments after the key for prefetching. After `FIELDS numfields`, the field comes first. */
function guessMembers(index: u32, argc: u32): void {
  const argv = Series.argv(index);
  const memberArgs = MEMBER_ARGS + (index << 4);
  store<u64>(memberArgs, argc > 2 ? load<u64>(argv, 16) : 0);
  store<u64>(memberArgs, argc > 3 ? load<u64>(argv, 24) : 0, 8);
  for (let i: u32 = 2; i + 2 < argc; i++) {
    const pair = argv + (i << 3);
    if (load<u32>(pair, 4) == 6 && isFieldsWord(load<u32>(pair))) store<u64>(memberArgs, load<u64>(pair, 16));
  }
}
