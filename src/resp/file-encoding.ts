// Decodes a text file as editors save it. Input and output are byte strings (byte-text.ts).
import { Buffer } from "node:buffer";
import { fromUnicode } from "../base/byte-text.ts";

/** UTF-8 byte order marks at the start of a line: concatenated files have them in the middle. */
const BYTE_ORDER_MARKS = /(?<=^|\n)(?:\xef\xbb\xbf)+/g;

/**
 * UTF-16 starts with its byte order mark or, without one, with ASCII characters that alternate with NUL
 * bytes.
 */
const UTF16_LE = /^(?:\xff\xfe|[^\0]\0[^\0]\0)/;
const UTF16_BE = /^(?:\xfe\xff|\0[^\0]\0[^\0])/;

/** Converts UTF-16 to UTF-8 and removes byte order marks. All other bytes are kept, valid UTF-8 or not. */
export function decodeFile(content: string): string {
  const isBigEndian = UTF16_BE.test(content);
  if (content.length % 2 !== 0 || !(isBigEndian || UTF16_LE.test(content)))
    return content.replace(BYTE_ORDER_MARKS, "");
  const bytes = Buffer.from(content, "latin1");
  const text = (isBigEndian ? bytes.swap16() : bytes).toString("utf16le");
  return fromUnicode(text).replace(BYTE_ORDER_MARKS, "");
}
