// Reads the expiry time of a request, for the shortcuts of SET, GETEX and EXPIRE.
import { STATE_NOW_MS } from "../abi";
import { parse, parsedInteger } from "../base/integers";
import { Args, isWord } from "../wire/args";

/** The units of a time argument: milliseconds per unit, negated for a Unix time. */
export const SECONDS: i64 = 1000;
export const MILLISECONDS: i64 = 1;
export const UNIX_SECONDS: i64 = -1000;
export const UNIX_MS: i64 = -1;
/** Up to this number, also of seconds, the expiry time in milliseconds is exact in a double. */
const MAX_EXACT_TIME: i64 = 0x40000000000;

/** Returns the expiry time that an argument gives, or 0 if the argument is not a time in the future. */
export function futureTimeAt(index: u32, unit: i64): f64 {
  if (!parse(Args.ptr(index), Args.length(index)) || parsedInteger <= 0 || parsedInteger > MAX_EXACT_TIME)
    return 0;
  const nowMs = load<f64>(STATE_NOW_MS);
  const atMs = <f64>(parsedInteger * abs(unit)) + (unit < 0 ? 0 : nowMs);
  return atMs > nowMs ? atMs : 0;
}

/** Like `futureTimeAt`, for the option EX, PX, EXAT or PXAT at `index`. Returns 0 for any other argument. */
export function optionTimeAt(index: u32): f64 {
  if (index + 1 >= Args.count()) return 0;
  if (isWord(index, "EX")) return futureTimeAt(index + 1, SECONDS);
  if (isWord(index, "PX")) return futureTimeAt(index + 1, MILLISECONDS);
  if (isWord(index, "EXAT")) return futureTimeAt(index + 1, UNIX_SECONDS);
  return isWord(index, "PXAT") ? futureTimeAt(index + 1, UNIX_MS) : 0;
}
