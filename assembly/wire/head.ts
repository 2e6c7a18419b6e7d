// Writes the header line of a RESP bulk string or aggregate, such as `$5\r\n` or `*3\r\n`.
import { render } from "../base/integers";

/** Writes the type byte, the length and CRLF at `at`. Returns the address after the header. */
export function writeHead(at: usize, type: u32, length: u32): usize {
  if (length < 10) {
    // Fast path for one digit: write all four bytes at once.
    store<u32>(at, 0x0a0d3000 | (length << 8) | type);
    return at + 4;
  }
  if (length < 100) {
    const tens = (length * 103) >> 10;
    store<u32>(at, 0x0d303000 | ((length - tens * 10) << 16) | (tens << 8) | type);
    store<u8>(at, 0x0a, 4);
    return at + 5;
  }
  store<u8>(at, type);
  const end = at + 1 + render(length, at + 1);
  store<u16>(end, 0x0a0d);
  return end + 2;
}
