// Splits a configuration file into lines. Input and output are byte strings (see base/byte-text.ts).
import { withoutByteOrderMark } from "../base/file-encoding.ts";

/** The lines of a file in the redis.conf format, without their line ends. */
export function fileLines(content: string): readonly string[] {
  const lines = withoutByteOrderMark(content).split(/(?<!\r)\r*(?:\n|$)/);
  return lines.at(-1) === "" ? lines.slice(0, -1) : lines;
}

/** The text of such a file, with an LF after each line. */
export const fileText = (content: string): string => [...fileLines(content), ""].join("\n");

export const isComment = (line: string): boolean => /^[ \t]*#/.test(line);
