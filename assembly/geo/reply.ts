// Writes distances and coordinates to the reply in Redis's format. The caller must reserve GEO_ROOM bytes for
// each value.
import { STATE_PROTOCOL } from "../abi";
import { multiply, productHigh } from "../base/wide";
import { render } from "../base/integers";
import { isCompat8 } from "../wire/compat";
import { Reply, replyBulk, replyDouble } from "../wire/reply";

export const GEO_ROOM: u32 = 64;
const TEXT: usize = memory.data(32);
const DECIMALS: u32 = 17;
const POWER: u64 = 100000000000000000;

/** Replies with a distance as a bulk string with four decimals. */
export function replyDistance(value: f64): void {
  const scaled = <u64>nearest(value * 10000);
  replyBulk(TEXT, writeFixed(scaled, 10000, 4));
}

/** Writes `value / scale` to TEXT with `decimals` digits after the point. Returns the length. */
function writeFixed(value: u64, scale: u64, decimals: u32): u32 {
  let at = TEXT + render(value / scale, TEXT);
  store<u8>(at++, 0x2e);
  let rest = value % scale;
  for (let i = decimals; i > 0; i--) {
    store<u8>(at + i - 1, <u8>(48 + (rest % 10)));
    rest /= 10;
  }
  return <u32>(at + decimals - TEXT);
}

/**
 * Replies with a coordinate between -180 and 180, with up to 17 decimals: a bulk string in RESP2, a double in
 * RESP3. Under `compat-version 8`, a coordinate is formatted like any other double.
 */
export function replyCoordinate(value: f64): void {
  if (isCompat8()) return replyDouble(value);
  const bits = reinterpret<u64>(value);
  const exponent = <i32>((bits >> 52) & 0x7ff);
  // The value is mantissa * 2^(exponent - 1075). Compute mantissa * 10^17 exactly (110 bits), then shift and
  // round it to an integer.
  const low = multiply((bits & 0xfffffffffffff) | 0x10000000000000, POWER);
  const digits = roundShifted(productHigh, low, 1075 - exponent);
  const sign = u32(value < 0 && digits != 0);
  let length = writeFixed(digits, POWER, DECIMALS);
  while (load<u8>(TEXT + length - 1) == 0x30) length--;
  if (load<u8>(TEXT + length - 1) == 0x2e) length--;
  const isDouble = load<u32>(STATE_PROTOCOL) == 3;
  if (sign != 0) {
    memory.copy(TEXT + 1, TEXT, length);
    store<u8>(TEXT, 0x2d);
  }
  length += sign;
  if (!isDouble) return replyBulk(TEXT, length);
  const at = Reply.end();
  store<u8>(at, 0x2c);
  memory.copy(at + 1, TEXT, length);
  store<u16>(at + 1 + length, 0x0a0d);
  Reply.setEnd(at + length + 3);
}

/**
 * Divides the 128-bit number (high, low) by 2^by, rounding half to even. `by` must be at least 45, and the
 * result must fit in 64 bits.
 */
function roundShifted(high: u64, low: u64, by: i32): u64 {
  if (by > 127) return 0;
  let whole: u64 = 0;
  let rest: u64 = 0; // the discarded bits, left-aligned
  let isMore = false;
  if (by < 64) {
    whole = (high << (64 - by)) | (low >> by);
    rest = low << (64 - by);
  } else {
    const shift = by - 64;
    whole = high >> shift;
    rest = shift == 0 ? low : (high << (64 - shift)) | (low >> shift);
    isMore = shift != 0 && low << (64 - shift) != 0;
  }
  const half: u64 = 1 << 63;
  const isUp = rest > half || (rest == half && (isMore || (whole & 1) != 0));
  return whole + u64(isUp);
}
