// Converts binary keys and values to printable text and back. Valid UTF-8 stays as it is. Every other byte, and
// each byte of an unprintable character, becomes `\xHH`.
import { fromUnicode, isUnicode, toUnicode } from "./byte-text.ts";
import { printableLine } from "./printable.ts";

/** Matches what may need escaping: a UTF-8 sequence, or any other byte that is not printable ASCII. */
const NON_ASCII = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^ -~]/g;

const hexEscapes = (bytes: string): string =>
  Array.from(bytes, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`).join("");

/** @param bytes a byte string */
export function escapeBytes(bytes: string): string {
  return bytes.replaceAll(/\\(?=x[\da-fA-F]{2})/g, hexEscapes).replaceAll(NON_ASCII, (sequence) => {
    const char = toUnicode(sequence);
    return isUnicode(sequence) && printableLine(char) === char ? char : hexEscapes(sequence);
  });
}

/** The inverse of `escapeBytes`. Returns a byte string. */
export const unescapeBytes = (text: string): string =>
  fromUnicode(text).replaceAll(/\\x([\da-fA-F]{2})/g, (_, hex: string) =>
    String.fromCharCode(parseInt(hex, 16)),
  );

/** Like `escapeBytes`, but replaces everything after `maxBytes` with an ellipsis. */
export function escapeStart(bytes: string, maxBytes: number): string {
  if (bytes.length <= maxBytes) return escapeBytes(bytes);
  // Drop the last UTF-8 sequence if the cut splits it.
  return `${escapeBytes(bytes.slice(0, maxBytes + 1).replace(/[\xc2-\xf4][\x80-\xbf]{1,3}$|.$/s, ""))}…`;
}
