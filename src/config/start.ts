// The configuration a node starts with: defaults, then the file, then standard input, then the command line.
import { absolute, readByteText, readStandardInput } from "../io/disk.ts";
import { expand } from "../io/glob.ts";
import { toUnicode } from "../resp/byte-text.ts";
import { readArguments } from "./arguments.ts";
import { Config } from "./config.ts";
import { throwConfigError, FatalConfigError, readFileLines } from "./lines.ts";
import { applyLines, type Files, expandPath, isPattern, type LineListener, readFile } from "./parse.ts";

export interface Sources extends Files {
  readStandardInput(): string;
  absolute(path: string): string;
}

/** The disk and standard input as they are. */
export const SYSTEM_SOURCES: Sources = { read: readByteText, expand, readStandardInput, absolute };

export type Mode = "server" | "sentinel";

/**
 * @param args the words after `server` on the command line, as text that stands for bytes
 * @param reader told of each line; unless there is one, the first fault is thrown as a FatalConfigError
 * @param program what the node was called by, where that is a program of Redis's
 */
export function configure(
  args: readonly string[],
  sources: Sources = SYSTEM_SOURCES,
  mode: Mode = "server",
  reader: LineListener = { refuse: throwConfigError },
  program?: string,
): Config {
  const { file: name, stdin, isSentinel, lines } = readArguments(args);
  const file = name === undefined ? undefined : toUnicode(name);
  // Of several files none is the one to be rewritten.
  const path = file === undefined || isPattern(file) ? undefined : sources.absolute(file);
  const config = new Config(path, isSentinel || mode === "sentinel" ? [] : undefined, program);
  const apply = (content: string, from: string): void =>
    applyLines(config, readFileLines(content, from, reader.refuse), sources, reader);
  for (const each of file === undefined ? [] : expandPath(file, sources))
    apply(readFile(sources, each), each);
  if (stdin) apply(sources.readStandardInput(), "(standard input)");
  applyLines(config, lines, sources, reader);
  config.finishLoading();
  const conflict = config.conflict();
  if (conflict !== undefined) reader.refuse(new FatalConfigError(conflict));
  return config;
}

/** What stands on standard error when the start fails. */
export function describeFatal(error: FatalConfigError, version: string): string {
  return `*** FATAL CONFIG FILE ERROR (slotmesh ${version}) ***\n${error.message}`;
}
