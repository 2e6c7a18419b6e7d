// Helpers that turn Lua strings into single-line text for status and error replies. The helpers work on bytes
// instead of using regular expressions. A string may contain hundreds of megabytes of line breaks, and a
// regular expression would then need quadratic time or gigabytes of heap.
import { byteText } from "../../base/byte-text.ts";

const SPACE = 32;

const isLineBreak = (byte: number | undefined): boolean => byte === 13 || byte === 10;

export function withoutLeadingBreaks(bytes: Uint8Array): Uint8Array {
  let start = 0;
  while (isLineBreak(bytes[start])) start++;
  return bytes.subarray(start);
}

export function withoutTrailingBreaks(bytes: Uint8Array): Uint8Array {
  let end = bytes.length;
  while (isLineBreak(bytes[end - 1])) end--;
  return bytes.subarray(0, end);
}

/** Converts bytes to a string, one character per byte, and replaces each CR and LF with a space. */
export function lineText(bytes: Uint8Array): string {
  if (!bytes.includes(13) && !bytes.includes(10)) return byteText(bytes);
  const line = new Uint8Array(bytes);
  for (let i = 0; i < line.length; i++) if (isLineBreak(line[i])) line[i] = SPACE;
  return byteText(line);
}
