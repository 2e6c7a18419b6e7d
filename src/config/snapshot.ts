// Reads what a node's files and command line configure, apart from the values that have changed at run time.
import { DiskError, isFile, readByteText } from "../io/disk.ts";
import { Config } from "./config.ts";
import { findDirective } from "./directives.ts";
import { flattenAgain, isFlattened } from "./flattened.ts";
import { COMMAND_LINE, FatalConfigError, type Line, readFileLines } from "./lines.ts";
import { applyLines, SECRET_FLAGS_FILE } from "./parse.ts";
import { STANDARD_INPUT, SYSTEM_SOURCES } from "./start.ts";

export interface ConfigSnapshot {
  /** All lines, except the flags that set a directive other than `dir`. */
  readonly all: Config;
  /** The lines of the main file alone. */
  readonly main: Config;
  /** The lines of included files. */
  readonly included: Config;
  /** The content of the main file. */
  readonly text: string;
  /** True if `slotmesh host` has generated the files. */
  readonly isHosted: boolean;
}

/** Returns undefined if a file is unreadable or invalid. */
export function tryRead<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof DiskError || error instanceof FatalConfigError) return undefined;
    throw error;
  }
}

/** Throws a DiskError for a pipe, because reading it again could block. */
export function readRegularFile(path: string): string {
  if (!isFile(path)) throw new DiskError(path, "Not a regular file");
  return readByteText(path);
}

const SOURCES = { ...SYSTEM_SOURCES, read: readRegularFile };

const isNamed = ({ words }: Line, name: string): boolean => words[0]!.toLowerCase() === name;

const isOperatorInclude = (line: Line): boolean =>
  isNamed(line, "include") && !line.words[1]?.endsWith(SECRET_FLAGS_FILE);

/** `dir` does not count, because the paths of included files depend on it. */
const isDirectiveFlag = (line: Line): boolean =>
  line.where === COMMAND_LINE && findDirective(line.words[0]!) !== undefined && !isNamed(line, "dir");

/**
 * Returns undefined if a file is unreadable or invalid.
 * @param readsHostSources true to read the operator's files in place of the copy that a host made at its start
 */
export function readSnapshot(
  { file, topLevelLines }: Config,
  readsHostSources = false,
): ConfigSnapshot | undefined {
  let isHosted = false;
  const read = (path: string): string => {
    const text = readRegularFile(path);
    // That file has flags, of which only the users count.
    if (path.endsWith(SECRET_FLAGS_FILE)) return text.replaceAll(/^(?!user\b).*/gim, "");
    if (!isFlattened(text)) return text;
    isHosted = true;
    return readsHostSources ? flattenAgain(text, SOURCES) : text;
  };
  const load = (lines: readonly Line[]): Config => {
    const config = new Config();
    applyLines(config, lines, { ...SOURCES, read });
    return config;
  };
  const isInMainFile = ({ place }: Line): boolean =>
    file !== undefined && place !== undefined && !place.startsWith(STANDARD_INPUT);
  return tryRead(() => {
    const text = file === undefined ? "" : readRegularFile(file);
    const main = readFileLines(text, file ?? "");
    const others = topLevelLines.filter((line) => !isInMainFile(line) && !isDirectiveFlag(line));
    const included = load(
      [...main, ...others].filter((line) => isOperatorInclude(line) || isNamed(line, "dir")),
    );
    // The command line of a host's node comes from the host, not from the operator.
    const all = load(isHosted ? main : [...main, ...others]);
    return { all, main: load(main.filter((line) => !isNamed(line, "include"))), included, text, isHosted };
  });
}

/** The snapshot of a node that is starting. Its source may be a pipe, which can be read only once. */
export const initialSnapshot = (config: Config): ConfigSnapshot =>
  readSnapshot(config) ?? {
    all: config.copyLoaded(),
    main: new Config(),
    included: new Config(),
    text: "",
    isHosted: false,
  };
