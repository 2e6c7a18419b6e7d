// Applies configuration lines and included files to a Config. Later lines override earlier ones.
import { toUnicode } from "../base/byte-text.ts";
import { describeLookalike } from "../base/lookalikes.ts";
import { absolute } from "../io/disk.ts";
import { reasonOf } from "../io/reason.ts";
import type { Config } from "./config.ts";
import {
  REJECTED_DIRECTIVES,
  type Name,
  OTHER_LINES,
  OBSOLETE_DIRECTIVES,
  findDirective,
  spellings,
} from "./directives.ts";
import { ConfigError } from "./kinds.ts";
import {
  COMMAND_LINE,
  throwConfigError,
  FatalConfigError,
  type Line,
  readFileLines,
  type ConfigErrorHandler,
} from "./lines.ts";
import { nearest } from "./nearest.ts";
import { ignoredModuleReason, isDataModuleLine } from "./peer-directives.ts";

/** File access for `include`. */
export interface Files {
  /** Returns the file as a byte string. Throws if it cannot be read. */
  read(path: string): string;
  /** Returns the sorted paths that match a glob pattern. */
  expand(pattern: string): readonly string[];
}

/** Receives the outcome of each line. */
export interface LineListener {
  readonly refuse: ConfigErrorHandler;
  /** @param name the directive that the line has set, if any */
  onApplied?(line: Line, name: Name | undefined): void;
  onIgnored?(line: Line, why: string): void;
}

const THROWING_LISTENER: LineListener = { refuse: throwConfigError };

export const NOT_A_SENTINEL =
  "sentinel directive while not in sentinel mode: start a sentinel with 'slotmesh sentinel <file>'";

/** A supervisor passes the flags with passwords in this included file, because `ps` shows arguments to every user. */
export const SECRET_FLAGS_FILE = ".secrets.conf";

const MAX_INCLUDE_DEPTH = 16;

/**
 * Applies the lines in order. An included file is applied at its `include` line.
 * @param includeStack the enclosing included files, outermost first
 */
export function applyLines(
  config: Config,
  lines: readonly Line[],
  files: Files,
  listener = THROWING_LISTENER,
  includeStack: readonly string[] = [],
): void {
  for (const line of lines) {
    const [name = ""] = line.words;
    if (includeStack.length === 0) config.topLevelLines.push(line);
    try {
      if (name.toLowerCase() === "include") include(config, line, files, listener, includeStack);
      else applyLine(config, line, listener);
      if (line.warning !== undefined) warnAt(config, line, line.warning);
    } catch (error) {
      if (!(error instanceof FatalConfigError)) throw error;
      listener.refuse(error);
    }
  }
}

function applyLine(config: Config, line: Line, listener: LineListener): void {
  const [name = "", ...words] = line.words;
  const directive = findDirective(name);
  const isObsolete = OBSOLETE_DIRECTIVES.has(name.toLowerCase()) && words.length === 1;
  if (name.toLowerCase() === "sentinel") addSentinelLine(config, line);
  else if (name.toLowerCase() === "user") config.userLines.add(line);
  else if (name.toLowerCase() === "rename-command" && words.length === 2) config.renames.push(line);
  else if (directive !== undefined) return setDirective(config, line, directive, listener);
  else if (isObsolete) return listener.onIgnored?.(line, "obsolete directive");
  else if (isDataModuleLine(line.words))
    return ignoreModuleLine(config, line, ignoredModuleReason(line.words), listener);
  else throw FatalConfigError.at(line, unknownReason(name, config.isSentinel));
  listener.onApplied?.(line, undefined);
}

function ignoreModuleLine(config: Config, line: Line, reason: string, listener: LineListener): void {
  config.moduleLines.push({ ...line, reason });
  listener.onIgnored?.(line, reason);
}

function setDirective(config: Config, line: Line, name: Name, listener: LineListener): void {
  const before = config.isDefault("dir") ? undefined : config.path("dir");
  try {
    config.load(name, line.words.slice(1));
    if (line.where === COMMAND_LINE) config.flagged.add(name);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    // Earlier releases start with any value of a module's setting.
    if (isDataModuleLine(line.words)) return ignoreModuleLine(config, line, error.message, listener);
    throw FatalConfigError.at(line, error.message);
  }
  // redis-server changes directory immediately, so each `dir` is relative to the previous one.
  if (name === "dir" && before !== undefined) config.recordPath("dir", absolute(config.path("dir"), before));
  if (line.isIncluded === true) config.included.add(name);
  listener.onApplied?.(line, name);
}

function warnAt(config: Config, { place, where }: Line, text: string): void {
  config.lineWarnings.push(`${place ?? where}: ${text}`);
}

/** After a `dir` line, an included path is relative to that directory, as in Redis. */
const resolveIncludePath = (config: Config, path: string): string =>
  config.isDefault("dir") ? path : absolute(path, config.path("dir"));

function addSentinelLine({ sentinelLines }: Config, line: Line): void {
  if (sentinelLines === undefined) throw FatalConfigError.at(line, NOT_A_SENTINEL);
  if (line.words.length < 2) throw FatalConfigError.at(line, "wrong number of arguments");
  sentinelLines.push(line);
}

function include(
  config: Config,
  line: Line,
  files: Files,
  listener: LineListener,
  includeStack: readonly string[],
): void {
  const [, word, ...rest] = line.words;
  if (word === undefined || rest.length > 0) throw FatalConfigError.at(line, "wrong number of arguments");
  const refusal = (reason: string): FatalConfigError => FatalConfigError.at(line, reason);
  for (const path of expandPath(resolveIncludePath(config, toUnicode(word)), files)) {
    if (includeStack.includes(path) || includeStack.length >= MAX_INCLUDE_DEPTH)
      throw refusal(`include cycle, or more than ${MAX_INCLUDE_DEPTH} levels of includes`);
    const inner = readFileLines(readFile(files, path, refusal), path, listener.refuse, true);
    applyLines(config, inner, files, listener, [...includeStack, path]);
    if (line.where === COMMAND_LINE && path.endsWith(SECRET_FLAGS_FILE))
      for (const name of inner.flatMap(({ words }) => findDirective(words[0]!) ?? []))
        config.flagged.add(name);
  }
  listener.onApplied?.(line, undefined);
}

export const isPattern = (path: string): boolean => /[*?[]/.test(path);

export function expandPath(path: string, files: Files): readonly string[] {
  return isPattern(path) ? files.expand(path) : [path];
}

/** Throws FatalConfigError if the file cannot be read. */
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

/** Returns the error message for an unknown directive, with a suggested correction. */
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
