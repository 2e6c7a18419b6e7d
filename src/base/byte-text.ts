// Conversions between bytes and byte strings. A byte string is a latin1 string with one character (U+0000 to
// U+00FF) per byte. It preserves data that is not valid UTF-8, and still supports string operations such as
// splitting and matching.
import { Buffer } from "node:buffer";
import { plainBytes } from "./copies.ts";

/** Up to this length, a loop is faster than a Buffer and a view of it. */
const MAX_LOOPED_LENGTH = 128;

export function bytesOf(text: string): Uint8Array {
  if (text.length > MAX_LOOPED_LENGTH) return plainBytes(Buffer.from(text, "latin1"));
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

/** Copying a short text here is faster than creating a view, above all of an array whose `buffer` was never read. */
const SHORT = Buffer.alloc(48);

/**
 * Returns bytes[from, to) as a byte string. `TextDecoder("latin1")` is unsuitable: it decodes windows-1252,
 * which remaps 0x80 to 0x9f.
 */
export function byteText(bytes: Uint8Array, from = 0, to = bytes.length): string {
  const length = to - from;
  if (length > SHORT.length)
    return Buffer.from(bytes.buffer, bytes.byteOffset + from, length).toString("latin1");
  for (let i = 0; i < length; i++) SHORT[i] = bytes[from + i]!;
  return SHORT.toString("latin1", 0, length);
}

/** Encodes a Unicode string as UTF-8 and returns the result as a byte string. */
export const fromUnicode = (text: string): string => Buffer.from(text, "utf8").toString("latin1");

/** Returns Unicode text, as UTF-8, or bytes as a byte string. */
export const byteTextOf = (value: string | number | Uint8Array): string =>
  typeof value === "object" ? byteText(value) : fromUnicode(String(value));

/** Decodes a byte string as UTF-8. Invalid sequences become U+FFFD. */
export const toUnicode = (text: string): string => Buffer.from(text, "latin1").toString("utf8");

export const isUnicode = (text: string): boolean => fromUnicode(toUnicode(text)) === text;

/** Decodes a byte string as UTF-8 if that loses nothing, and otherwise returns its bytes. For passwords. */
export const textOrBytes = (text: string): string | Uint8Array =>
  isUnicode(text) ? toUnicode(text) : bytesOf(text);

/** Returns the bytes before the first NUL, as C reads a string. */
export function beforeNul(bytes: Uint8Array): Uint8Array {
  const end = bytes.indexOf(0);
  return end < 0 ? bytes : bytes.subarray(0, end);
}
