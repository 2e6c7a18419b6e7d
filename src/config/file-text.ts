// Normalizes a configuration file as editors save it: byte order marks, UTF-16, and CRLF or CR line ends.
// Input and output are byte strings (one character per byte, see resp/byte-text.ts).
import { Buffer } from "node:buffer";
import { fromUnicode } from "../resp/byte-text.ts";
import { splitWords } from "../resp/words.ts";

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

/** The lines of a file in the redis.conf format, without their line ends. */
export function fileLines(content: string): readonly string[] {
  const lines = decodeFile(content).split("\n").flatMap(splitAtCarriageReturns);
  return lines.at(-1) === "" ? lines.slice(0, -1) : lines;
}

/** A CR ends a line, except inside quotes, where it belongs to the value. */
function splitAtCarriageReturns(text: string): readonly string[] {
  const pieces = text.split("\r");
  while (pieces.length > 1 && pieces.at(-1) === "") pieces.pop();
  const lines: string[] = [];
  for (let at = 0; at < pieces.length; at++) {
    const piece = pieces[at]!;
    if (isComment(piece) || splitWords(piece) !== undefined) lines.push(piece);
    else return [...lines, pieces.slice(at).join("\r")];
  }
  return lines;
}

export const isComment = (line: string): boolean => /^[ \t]*#/.test(line);
