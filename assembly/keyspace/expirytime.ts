// Reads the expiry time of a request, for the shortcuts of SET, SETEX and EXPIRE.
import { STATE_COMMAND_MS } from "../abi";
import { parse, parsed } from "../base/integers";
import { Args } from "../wire/args";

/** The units of a time argument: milliseconds per unit of a relative time, or Unix milliseconds. */
export const SECONDS: i64 = 1000;
export const MILLISECONDS: i64 = 1;
export const UNIX_MS: i64 = 0;
/** The handlers take longer keys and values, because they copy them only if the write is logged. */
export const MAX_RECORDED_BYTES: u32 = 4096;
/** Up to this number, also of seconds, the expiry time in milliseconds is exact in a double. */
const MAX_EXACT_TIME: i64 = 0x40000000000;

/** Returns the expiry time that an argument gives, or 0 if the argument is not a time in the future. */
export function futureTimeAt(index: u32, unit: i64): f64 {
  if (!parse(Args.ptr(index), Args.length(index)) || parsed <= 0 || parsed > MAX_EXACT_TIME) return 0;
  const nowMs = load<f64>(STATE_COMMAND_MS);
  const atMs = unit == UNIX_MS ? <f64>parsed : nowMs + <f64>(parsed * unit);
  return atMs > nowMs ? atMs : 0;
}
