// What the lines of a configuration do to a Config, and those of the files they include. Later lines override earlier
// ones, and the command line comes after the file.
import { absolute } from "../io/disk.ts";
import { reasonOf } from "../io/reason.ts";
import { toUnicode } from "../resp/byte-text.ts";
import { ConfigError } from "./kinds.ts";
import {
  REJECTED_DIRECTIVES,
  type Name,
  OTHER_LINES,
  OBSOLETE_DIRECTIVES,
  findDirective,
  spellings,
} from "./directives.ts";
import type { Config } from "./config.ts";
import { readDefaultUser } from "./default-user.ts";
import {
  throwConfigError,
  FatalConfigError,
  type Line,
  readFileLines,
  type ConfigErrorHandler,
} from "./lines.ts";
import { describeLookalike } from "./lookalikes.ts";
import { nearest } from "./nearest.ts";

/** How `include` reaches other files. */
export interface Files {
  /** The file's bytes, a character for each. Throws an Error that says why it cannot. */
  read(path: string): string;
  /** The files a pattern with `*`, `?` or `[` names, in order. */
  expand(pattern: string): readonly string[];
}

/** Told what becomes of each line. */
export interface LineListener {
  readonly refuse: ConfigErrorHandler;
  /** The line has been obeyed. @param name of the directive it sets, if it sets one */
  onApplied?(line: Line, name: Name | undefined): void;
  onIgnored?(line: Line, why: string): void;
}

const FAIL_FAST_READER: LineListener = { refuse: throwConfigError };

export const NOT_A_SENTINEL =
  "sentinel directive while not in sentinel mode: start a sentinel with 'slotmesh sentinel <file>'";

const MAX_INCLUDE_DEPTH = 16;

/**
 * Gives every line to `config`, included files' lines where they are included.
 * @param includeStack the files that include these lines, from the first on
 */
export function applyLines(
  config: Config,
  lines: readonly Line[],
  files: Files,
  reader = FAIL_FAST_READER,
  includeStack: readonly string[] = [],
): void {
  for (const line of lines) {
    const [name = ""] = line.words;
    try {
      if (name.toLowerCase() === "include") include(config, line, files, reader, includeStack);
      else if (name.toLowerCase() === "user") declareUser(config, line, reader);
      else applyLine(config, line, reader);
    } catch (error) {
      if (!(error instanceof FatalConfigError)) throw error;
      reader.refuse(error);
    }
  }
}

function applyLine(config: Config, line: Line, reader: LineListener): void {
  const [name = "", ...words] = line.words;
  const directive = findDirective(name);
  const isRetired = OBSOLETE_DIRECTIVES.has(name.toLowerCase()) && words.length === 1;
  if (name.toLowerCase() === "sentinel") addSentinelLine(config, line);
  else if (name.toLowerCase() === "rename-command" && words.length === 2) config.renames.push(line);
  else if (directive !== undefined) setDirective(config, line, directive);
  else if (isRetired) return reader.onIgnored?.(line, "obsolete directive");
  else throw FatalConfigError.at(line, unknownReason(name, config.isSentinel));
  reader.onApplied?.(line, directive);
}

function setDirective(config: Config, line: Line, name: Name): void {
  const before = config.isDefault("dir") ? undefined : config.path("dir");
  try {
    config.load(name, line.words.slice(1));
  } catch (error) {
    if (error instanceof ConfigError) throw FatalConfigError.at(line, error.message);
    throw error;
  }
  // redis-server goes there at once: the next one is relative to it.
  if (name === "dir" && before !== undefined) config.recordPath("dir", absolute(config.path("dir"), before));
  if (line.isIncluded === true) config.included.add(name);
}

/** The path of a file to include: behind `dir` it is relative to that. */
function resolveIncludePath(config: Config, path: string): string {
  return config.isDefault("dir") ? path : absolute(path, config.path("dir"));
}

function addSentinelLine({ sentinelLines }: Config, line: Line): void {
  if (sentinelLines === undefined) throw FatalConfigError.at(line, NOT_A_SENTINEL);
  if (line.words.length < 2) throw FatalConfigError.at(line, "wrong number of arguments");
  sentinelLines.push(line);
}

function declareUser(config: Config, line: Line, reader: LineListener): void {
  config.defaultUsers.push(readDefaultUser(line));
  // The rules are left out of the report because they may contain a password.
  reader.onIgnored?.({ ...line, text: "user default" }, "only requirepass controls access");
}

function include(
  config: Config,
  line: Line,
  files: Files,
  reader: LineListener,
  includeStack: readonly string[],
): void {
  const [, word, ...rest] = line.words;
  if (word === undefined || rest.length > 0) throw FatalConfigError.at(line, "wrong number of arguments");
  const refusal = (reason: string): FatalConfigError => FatalConfigError.at(line, reason);
  for (const path of expandPath(resolveIncludePath(config, toUnicode(word)), files)) {
    if (includeStack.includes(path) || includeStack.length >= MAX_INCLUDE_DEPTH)
      throw refusal(`include cycle, or more than ${MAX_INCLUDE_DEPTH} levels of includes`);
    const inner = readFileLines(readFile(files, path, refusal), path, reader.refuse, true);
    applyLines(config, inner, files, reader, [...includeStack, path]);
  }
  reader.onApplied?.(line, undefined);
}

export const isPattern = (path: string): boolean => /[*?[]/.test(path);

/** One file, or those a pattern names, if any. */
export function expandPath(path: string, files: Files): readonly string[] {
  return isPattern(path) ? files.expand(path) : [path];
}

/** What the file holds; an unreadable one stops the start. */
export function readFile(
  files: Files,
  path: string,
  refusal = (reason: string) => new FatalConfigError(reason),
): string {
  try {
    return files.read(path);
  } catch (error) {
    throw refusal(`Fatal error, can't open config file '${path}': ${reasonOf(error)}`);
  }
}

/** Why a first word is no directive, with the one that was probably meant. */
function unknownReason(name: string, isSentinel: boolean): string {
  const foreign = Object.hasOwn(REJECTED_DIRECTIVES, name.toLowerCase())
    ? REJECTED_DIRECTIVES[name.toLowerCase()]
    : undefined;
  if (foreign !== undefined) return foreign;
  const isKnown = OBSOLETE_DIRECTIVES.has(name.toLowerCase()) || OTHER_LINES.has(name.toLowerCase());
  const suggested =
    isKnown || describeLookalike(name) !== undefined
      ? undefined
      : nearest(name, [...OTHER_LINES, ...(isSentinel ? ["sentinel"] : []), ...spellings()]);
  const bad = "Bad directive or wrong number of arguments";
  return suggested === undefined ? bad : `${bad}: did you mean '${suggested}'?`;
}
