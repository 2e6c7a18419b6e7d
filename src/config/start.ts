// Loads the startup configuration: defaults, then the file, standard input and the command line.
import { toUnicode } from "../base/byte-text.ts";
import { absolute, readByteText, readStandardInput } from "../io/disk.ts";
import { expand } from "../io/glob.ts";
import { withAddressSpaceAdvice } from "../io/process.ts";
import { reasonOf } from "../io/reason.ts";
import { StartError } from "../io/serving/start-error.ts";
import { TlsSettingError } from "../io/tls/settings.ts";
import { readArguments } from "./arguments.ts";
import { Config } from "./config.ts";
import { FatalConfigError, readFileLines, throwConfigError } from "./lines.ts";
import { applyLines, type Files, expandPath, isPattern, type LineListener, readFile } from "./parse.ts";

export interface Sources extends Files {
  readStandardInput(): string;
  absolute(path: string): string;
}

export const SYSTEM_SOURCES: Sources = { read: readByteText, expand, readStandardInput, absolute };

/** The file name in messages about lines from standard input. */
export const STANDARD_INPUT = "(standard input)";

export type Mode = "server" | "sentinel";

/**
 * @param args the arguments after `server`, as byte strings
 * @param listener receives each line's outcome. Default: throw the first FatalConfigError.
 * @param program the Redis program name by which the node was started, if any
 */
export function configure(
  args: readonly string[],
  sources: Sources = SYSTEM_SOURCES,
  mode: Mode = "server",
  listener: LineListener = { refuse: throwConfigError },
  program?: string,
): Config {
  const { file: name, stdin, isSentinel, lines } = readArguments(args);
  const file = name === undefined ? undefined : toUnicode(name);
  // With a glob pattern, CONFIG REWRITE has no file to write.
  const path = file === undefined || isPattern(file) ? undefined : sources.absolute(file);
  const config = new Config(path, isSentinel || mode === "sentinel" ? [] : undefined, program);
  const apply = (content: string, from: string): void =>
    applyLines(config, readFileLines(content, from, listener.refuse), sources, listener);
  for (const each of file === undefined ? [] : expandPath(file, sources))
    apply(readFile(sources, each), each);
  if (stdin) apply(sources.readStandardInput(), STANDARD_INPUT);
  applyLines(config, lines, sources, listener);
  config.finishLoading();
  const conflict = config.conflict();
  if (conflict !== undefined) listener.refuse(new FatalConfigError(conflict));
  return config;
}

/** Formats a startup error for standard error. */
export function describeFatal(error: FatalConfigError, version: string): string {
  return `*** FATAL CONFIG FILE ERROR (slotmesh ${version}) ***\n${error.message}`;
}

/** Calls `read` for a node that another program starts, and reports invalid settings as a StartError. */
export function withStartError<T>(read: () => T): T {
  try {
    return withMemoryAdvice(read);
  } catch (error) {
    if (error instanceof FatalConfigError || error instanceof TlsSettingError)
      throw new StartError(error.message);
    throw error;
  }
}

/** Calls `create`, and throws a StartError with the remedy if `ulimit -v` prevents the allocation of an engine. */
export function withMemoryAdvice<T>(create: () => T): T {
  try {
    return create();
  } catch (error) {
    const explained = withAddressSpaceAdvice(reasonOf(error));
    throw error instanceof RangeError && explained !== error.message ? new StartError(explained) : error;
  }
}
