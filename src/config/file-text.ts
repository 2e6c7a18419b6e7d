// Normalizes a configuration file as editors save it: byte order marks, UTF-16, and CRLF or CR line ends.
// Input and output are byte strings (one character per byte, see base/byte-text.ts).
import { splitWords } from "../base/words.ts";
import { decodeFile } from "../resp/file-encoding.ts";

/** The lines of a file in the redis.conf format, without their line ends. */
export function fileLines(content: string): readonly string[] {
  const lines = decodeFile(content).split("\n").flatMap(splitAtCarriageReturns);
  return lines.at(-1) === "" ? lines.slice(0, -1) : lines;
}

/** The text of such a file in UTF-8, with an LF after each line. */
export const fileText = (content: string): string => [...fileLines(content), ""].join("\n");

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
