// Lines of configuration: what stands in redis.conf, comes on standard input or is made of the command line.
import { toUnicode } from "../resp/byte-text.ts";
import { splitWords } from "../resp/words.ts";
import { fileLines } from "./file-text.ts";
import { describeInvisibleMargin, describeLookalike } from "./lookalikes.ts";

/** One directive as written. */
export interface Line {
  /** As it stands there, for error messages. */
  readonly text: string;
  readonly words: readonly string[];
  /** Where it stands: `the configuration file ./redis.conf, at line 2` or `the command line`. */
  readonly where: string;
  /** The same as editors read it, `redis.conf:2`; undefined = it comes from no file. */
  readonly place?: string;
  /** It stands in a file that another includes. */
  readonly isIncluded?: boolean;
}

/** Characters of a line an error message shows. */
const MAX_SHOWN_CHARACTERS = 200;
const MARGIN = " \t\r";

/** The configuration cannot be read; the message is what the operator is told before the process stops. */
export class FatalConfigError extends Error {
  override readonly name = "FatalConfigError";

  constructor(
    message: string,
    /** Why, without the line. */
    readonly reason = message,
    readonly line?: Omit<Line, "words">,
  ) {
    super(message);
  }

  /** An error in one line. If the line contains a character that looks like another, the reason names it. */
  static at(
    line: Omit<Line, "words">,
    cause: string,
    lookalike = describeLookalike(line.text),
  ): FatalConfigError {
    const reason = lookalike === undefined ? cause : `${cause.replace(/[.?]$/, "")}. ${lookalike}`;
    return new FatalConfigError(
      `Reading ${line.where}\n>>> '${printable(line.text)}'\n${reason}`,
      reason,
      line,
    );
  }
}

/** Told of what is wrong. A start ends at the first fault; whoever looks for all of them goes on. */
export type ConfigErrorHandler = (error: FatalConfigError) => void;

export const throwConfigError: ConfigErrorHandler = (error) => {
  throw error;
};

/** A line as a terminal may be given it: what would steer it is escaped, and it is no longer than needed to find it. */
export function printable(text: string): string {
  const whole = toUnicode(text);
  const start = whole.length > MAX_SHOWN_CHARACTERS ? `${whole.slice(0, MAX_SHOWN_CHARACTERS)}...` : whole;
  // oxlint-disable-next-line no-control-regex
  return start.replace(/[\x00-\x1f\x7f]/g, (c) => `\\x${c.charCodeAt(0).toString(16).padStart(2, "0")}`);
}

/**
 * Parses lines. Empty lines, comments and refused lines are left out.
 * @param locate where a line of this number stands
 */
export function readLines(
  texts: readonly string[],
  locate: (line: number) => Omit<Line, "text" | "words">,
  refuse: ConfigErrorHandler = throwConfigError,
): Line[] {
  const lines: Line[] = [];
  for (const [index, raw] of texts.entries()) {
    const text = trimmed(raw);
    if (text === "" || text.startsWith("#")) continue;
    const line = { text, ...locate(index + 1) };
    const words = splitWords(text);
    const invisible = describeInvisibleMargin(text);
    if (text.includes("\0")) refuse(FatalConfigError.at(line, nulReason(text)));
    else if (invisible !== undefined)
      refuse(FatalConfigError.at(line, "Invisible character outside quotes", invisible));
    else if (words === undefined)
      refuse(FatalConfigError.at(line, "Unbalanced quotes in configuration line"));
    else if (words.length > 0) lines.push({ ...line, words });
  }
  return lines;
}

function nulReason(text: string): string {
  const hint = /(?:\0[^\0]){2}/.test(text) ? ": part of the file is in UTF-16; save all of it as UTF-8" : "";
  return `NUL byte in configuration line${hint}`;
}

function trimmed(line: string): string {
  let start = 0;
  let end = line.length;
  while (start < end && MARGIN.includes(line[start]!)) start++;
  while (end > start && MARGIN.includes(line[end - 1]!)) end--;
  return line.slice(start, end);
}

/** The lines of a file of this name. */
export function readFileLines(
  content: string,
  file: string,
  refuse?: ConfigErrorHandler,
  isIncluded = false,
): Line[] {
  const locate = (line: number): Omit<Line, "text" | "words"> => ({
    where: `the configuration file ${file}, at line ${line}`,
    place: `${file}:${line}`,
    isIncluded,
  });
  return readLines(fileLines(content), locate, refuse);
}
