// Writes samples as RESP, in the notation of RedisTimeSeries.
import { renderShortDouble, renderSampleDouble } from "../../base/doubletext";
import { render } from "../../base/integers";
import { writeHead } from "../../wire/head";

const CRLF: u16 = 0x0a0d;
const ARRAY: u32 = 0x2a;

/**
 * Writes rows (query.ts) as arrays at `to`, and returns the end. Needs SERIES_FIELD_BYTES for each time and each value.
 * @param width the number of values in a row
 * @param isNested true to put the values in an array of their own
 */
export function seriesWriteRows(
  rows: usize,
  count: u32,
  width: u32,
  isReverse: bool,
  isNested: bool,
  protocol: u32,
  to: usize,
): usize {
  let at = to;
  for (let row: u32 = 0; row < count; row++) {
    let from = rows + (isReverse ? count - 1 - row : row) * (8 + (width << 3));
    at = writeHead(at, ARRAY, isNested ? 2 : 1 + width);
    at = endLine(at, 0x3a, render(load<i64>(from), at + 1));
    from += 8;
    if (isNested) at = writeHead(at, ARRAY, width);
    for (let i: u32 = 0; i < width; i++, from += 8) {
      const value = load<f64>(from);
      if (protocol == 3) at = endLine(at, 0x2c, renderShortDouble(value, at + 1));
      else at = endLine(at, 0x2b, renderSampleDouble(value, at + 1));
    }
  }
  return at;
}

/** Frames the `length` bytes after `at` as a line of this type. Returns its end. */
function endLine(at: usize, type: u8, length: u32): usize {
  store<u8>(at, type);
  store<u16>(at + 1 + length, CRLF);
  return at + length + 3;
}
