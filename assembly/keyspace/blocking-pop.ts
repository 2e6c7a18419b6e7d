// Shared code for the shortcuts of the blocking pops, such as BLPOP. A shortcut serves a request whose first key has
// data, and records the non-blocking command. The handlers (src/commands/blocking.ts) take all other requests.
import { LEFT_TO_HANDLER, RECORDED } from "../status";
import { Entry } from "../table/entry";
import { Args } from "../wire/args";
import { RECORD_HEAD, Record } from "../wire/record";
import { MAX_LINE_BYTES, Reply, replyArray, replyBulk } from "../wire/reply";
import { hasExpired } from "./expiry";
import { find } from "./slottable";

/** A timeout of this length cannot overflow. */
const MAX_TIMEOUT_LENGTH: u32 = 9;
/** The most arguments of a record, and the room for those that are not keys. */
const MAX_RECORD_ARGUMENTS: u32 = 5;
const RECORD_WORDS_BYTES: u32 = 32;

/**
 * Returns true if the timeout is valid, the first key has a value of `type`, and the buffers have room for the
 * record and for the start of the reply. Does not change the key or its access clock.
 */
export function canPopNow(type: u32): bool {
  if (!hasPlainTimeout()) return false;
  const entry = find(Args.slot(), Args.ptr(1), Args.length(1));
  if (entry == 0 || hasExpired(entry) || Entry.type(entry) != type) return false;
  Record.begin();
  const framingBytes = RECORD_HEAD * (1 + MAX_RECORD_ARGUMENTS) + RECORD_WORDS_BYTES;
  return (
    Record.reserve(framingBytes + Args.length(1) + Args.length(2)) &&
    Reply.reserve(2 * MAX_LINE_BYTES + Args.length(1))
  );
}

/** Returns true if the last argument is a short decimal number without a sign, such as `5` or `0.25`. */
function hasPlainTimeout(): bool {
  const ptr = Args.ptr(Args.count() - 1);
  const length = Args.length(Args.count() - 1);
  if (length == 0 || length > MAX_TIMEOUT_LENGTH) return false;
  let hasPoint = false;
  for (let i: u32 = 0; i < length; i++) {
    const byte = <u32>load<u8>(ptr + i);
    if (byte == 0x2e && i > 0 && !hasPoint) hasPoint = true;
    else if (byte - 0x30 > 9) return false;
  }
  return true;
}

/** Starts a reply of the first key and `valueCount` values. Returns the reply's start, for `endPop`. */
export function beginPop(valueCount: u32): u32 {
  const start = Reply.written();
  replyArray(1 + valueCount);
  replyBulk(Args.ptr(1), Args.length(1));
  return start;
}

/**
 * Records the non-blocking command `name`, and returns the shortcut's result.
 * @param status the result of the pop, which can only lack memory
 */
export function endPop(start: u32, status: i32, name: string): i32 {
  if (status < 0) {
    Reply.truncate(start);
    return LEFT_TO_HANDLER;
  }
  Record.request(2);
  Record.text(name);
  Record.bytes(Args.ptr(1), Args.length(1));
  return status | RECORDED;
}
