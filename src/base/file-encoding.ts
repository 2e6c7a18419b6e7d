// The rules for text files that people edit: UTF-8 or any other superset of ASCII, with LF or CRLF. The text stays a byte
// string (byte-text.ts), because a password is bytes.

const UNREADABLE: readonly (readonly [pattern: RegExp, problem: string])[] = [
  [/\0/, "contains a NUL byte, as UTF-16 does: save the whole file as UTF-8"],
  [/\r[^\r\n]/, "ends in a CR without an LF: save the file with LF or CRLF line ends"],
  [
    /(?<=^|\n)\xef\xbb\xbf/,
    "starts with a byte order mark that is not the file's first character: remove it",
  ],
];

export const withoutByteOrderMark = (content: string): string => content.replace(/^\xef\xbb\xbf/, "");

/** Explains why a file would be misread, if so. The explanation quotes nothing from the file. */
export function findEncodingProblem(content: string): string | undefined {
  const text = withoutByteOrderMark(content);
  for (const [pattern, problem] of UNREADABLE) {
    const at = text.search(pattern);
    if (at >= 0) return `line ${text.slice(0, at).split("\n").length} ${problem}`;
  }
  return undefined;
}

/** Like `findEncodingProblem`, for one line without its line end. */
export const findLineProblem = (line: string): string | undefined =>
  UNREADABLE.find(([pattern]) => pattern.test(line))?.[1];
