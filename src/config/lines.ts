// Splits the text of redis.conf, standard input or the command line into configuration lines.
import { fromUnicode, toUnicode } from "../base/byte-text.ts";
import { describeInvisibleMargin, describeLookalike } from "../base/lookalikes.ts";
import { splitWords } from "../base/words.ts";
import { absolute, directoryOf } from "../io/disk.ts";
import { escapePattern } from "../io/glob.ts";
import { findEncodingProblem } from "../base/file-encoding.ts";
import { fileLines } from "./file-text.ts";
import { isGenerated, replacementOf } from "./stored-values.ts";

/** One directive as written. */
export interface Line {
  /** The original text, for error messages. */
  readonly text: string;
  readonly words: readonly string[];
  /** The origin: `the configuration file ./redis.conf, at line 2` or `the command line`. */
  readonly where: string;
  /** The origin as `redis.conf:2`. Undefined if the line is not from a file. */
  readonly place?: string;
  readonly isIncluded?: boolean;
  /** Names an invisible character that has become part of a word. */
  readonly warning?: string;
}

export const COMMAND_LINE = "the command line";

const MAX_SHOWN_CHARACTERS = 200;
const MARGIN = " \t\r";

/** An invalid configuration. The process prints the message and exits. */
export class FatalConfigError extends Error {
  override readonly name = "FatalConfigError";

  constructor(
    message: string,
    /** The message without the quoted line. */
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
      `Reading ${line.where}\n>>> '${redactedLine(line.text)}'\n${reason}`,
      reason,
      line,
    );
  }
}

/** Receives each error. Startup throws the first one; `check-config` collects them all. */
export type ConfigErrorHandler = (error: FatalConfigError) => void;

export const throwConfigError: ConfigErrorHandler = (error) => {
  throw error;
};

/** Matches the start of a line whose remainder may contain a password, even if the directive is misspelled. */
const BEFORE_SECRET =
  /^(?:user\s+\S+|sentinel\s+(?:auth-pass\s+\S+|sentinel-pass)|[\w-]{0,40}(?:pas|auth|secret|requirep|mastera)\w{0,8})(?=[\s=:])/i;

/** Like `printable`, for a whole configuration line. Hides passwords, because standard error is often logged. */
export function redactedLine(text: string): string {
  const start = BEFORE_SECRET.exec(text)?.[0];
  return printable(start === undefined ? text : `${start} (secret)`);
}

/** Truncates a line and escapes its control characters, for output to a terminal. */
export function printable(text: string): string {
  const whole = toUnicode(text);
  const start = whole.length > MAX_SHOWN_CHARACTERS ? `${whole.slice(0, MAX_SHOWN_CHARACTERS)}...` : whole;
  // oxlint-disable-next-line no-control-regex
  return start.replace(/[\x00-\x1f\x7f]/g, (c) => `\\x${c.charCodeAt(0).toString(16).padStart(2, "0")}`);
}

/**
 * Parses lines, and skips empty lines, comments and invalid lines.
 * @param locate returns the origin of a line number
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
    const warning = describeInvisibleMargin(text);
    if (text.includes("\0")) refuse(FatalConfigError.at(line, "NUL byte in configuration line"));
    else if (words === undefined)
      refuse(FatalConfigError.at(line, "Unbalanced quotes in configuration line"));
    else if (words.length > 0) lines.push({ ...line, words, ...(warning === undefined ? {} : { warning }) });
  }
  return lines;
}

function trimmed(line: string): string {
  let start = 0;
  let end = line.length;
  while (start < end && MARGIN.includes(line[start]!)) start++;
  while (end > start && MARGIN.includes(line[end - 1]!)) end--;
  return line.slice(start, end);
}

export function readFileLines(
  content: string,
  file: string,
  refuse: ConfigErrorHandler = throwConfigError,
  isIncluded = false,
): Line[] {
  const problem = findEncodingProblem(content);
  if (problem !== undefined) {
    refuse(new FatalConfigError(`Cannot read the configuration file ${file}: ${problem}`));
    return [];
  }
  const locate = (line: number): Omit<Line, "text" | "words"> => ({
    where: `the configuration file ${file}, at line ${line}`,
    place: `${file}:${line}`,
    isIncluded,
  });
  return readLines(fileLines(content), locate, refuse).map((line) =>
    withOwnDirectory(withCurrentValue(line, content), file),
  );
}

function withCurrentValue(line: Line, content: string): Line {
  const [name = "", value = ""] = line.words;
  const replacement = replacementOf(name, value);
  if (replacement === undefined || !isGenerated(content)) return line;
  const warning = `'${line.text}' is no longer supported, and reads as '${name} ${replacement}': remove the line`;
  return { ...line, words: [name, replacement], warning };
}

const OWN_DIRECTORY = "$CONFIG_DIR/";

/** Replaces `$CONFIG_DIR` at the start of a path with the directory of `file`, so that a folder works in any place. */
function withOwnDirectory(line: Line, file: string): Line {
  const [name = "", path = "", ...more] = line.words;
  if (!path.startsWith(OWN_DIRECTORY) || !/^(include|aclfile|tls-.*-(file|dir))$/i.test(name)) return line;
  const directory = fromUnicode(directoryOf(absolute(file)));
  const start = name.toLowerCase() === "include" ? escapePattern(directory) : directory;
  return { ...line, words: [name, `${start}/${path.slice(OWN_DIRECTORY.length)}`, ...more] };
}
