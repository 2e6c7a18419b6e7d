// Decodes a listpack outside the engine. It serves only hash templates, which the engine never sees.
//
//   | total bytes u32 | count u16 | per element: encoding, data, back length | 255 |
import { bytesOf } from "../base/byte-text.ts";

const HEAD_BYTES = 6;
const END = 255;
const UNKNOWN_COUNT = 0xffff;
const STRING_32 = 0xf0;
/** The data bytes of the integer encodings that follow STRING_32. */
const INTEGER_BYTES = [2, 3, 4, 8];
/** The largest element for a back length of 1, 2, 3 and 4 bytes. */
const BACK_LENGTH_LIMITS = [2 ** 7 - 1, 2 ** 14 - 1, 2 ** 21 - 1, 2 ** 28 - 1];

/** Yields each element as text, possibly as a view. Calls `refuse` on reaching a corrupt part. */
export function* listpackElements(bytes: Uint8Array, refuse: () => never): Generator<Uint8Array, void> {
  const end = bytes.length - 1;
  if (end < HEAD_BYTES || bytes[end] !== END || unsignedAt(bytes, 0, 4) !== bytes.length) refuse();
  let count = 0;
  for (let at = HEAD_BYTES; at < end; count++) {
    const [headBytes, dataBytes, integer] = encodingAt(bytes, at) ?? refuse();
    const size = headBytes + dataBytes;
    // At a limit, a back length may have a leading zero.
    const next =
      at +
      size +
      (bytes[at + size] === 0 ? 2 : 1) +
      BACK_LENGTH_LIMITS.filter((limit) => size > limit).length;
    if (next > end) refuse();
    yield integer === undefined ? bytes.subarray(at + headBytes, at + size) : bytesOf(String(integer));
    at = next;
  }
  if (![count, UNKNOWN_COUNT].includes(unsignedAt(bytes, 4, 2))) refuse();
}

type Encoding = readonly [headBytes: number, dataBytes: number, integer?: number | bigint];

function encodingAt(bytes: Uint8Array, at: number): Encoding | undefined {
  const first = bytes[at]!;
  if (first < 0x80) return [1, 0, first];
  if (first < 0xc0) return [1, first & 0x3f];
  if (first < 0xe0) return [2, 0, (((first << 8) | bytes[at + 1]!) << 19) >> 19];
  if (first < STRING_32) return [2, ((first & 0x0f) << 8) | bytes[at + 1]!];
  if (first === STRING_32) return [5, unsignedAt(bytes, at + 1, 4)];
  const size = INTEGER_BYTES[first - STRING_32 - 1];
  if (size === undefined) return undefined;
  const bits = bytes
    .subarray(at + 1, at + 1 + size)
    .reduceRight((sum, byte) => sum * 256n + BigInt(byte), 0n);
  return [1, size, BigInt.asIntN(8 * size, bits)];
}

const unsignedAt = (bytes: Uint8Array, at: number, size: number): number =>
  bytes.subarray(at, at + size).reduceRight((sum, byte) => sum * 256 + byte, 0);
