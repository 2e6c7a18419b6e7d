// Implements `daemonize yes`. The original process spawns a background process that runs the node. The
// original process exits when the background process has loaded its data or has reported an error. Only the
// background process loads the server's modules.
import { toUnicode } from "../base/byte-text.ts";
import { quoteIfNeeded } from "../base/words.ts";
import { readArguments } from "../config/arguments.ts";
import type { Config } from "../config/config.ts";
import { readFileLines } from "../config/lines.ts";
import { startDaemon } from "../io/children.ts";
import { absolute } from "../io/disk.ts";
import { ownCommand } from "../io/process.ts";
import { StartError } from "../io/serving/start-error.ts";
import { describeExit } from "./describe-exit.ts";

/**
 * Starts the daemon. Resolves with undefined when it has loaded its data, or with an error message. Throws a
 * StartError if the configuration source does not allow a daemon.
 * @param command the first command-line argument, such as `server`
 * @param args the remaining arguments of this process
 * @param input the configuration that this process read from standard input
 */
export async function runDaemon(
  config: Config,
  command: string,
  args: readonly string[],
  input: string,
): Promise<string | undefined> {
  const { file, lines, engine = "release" } = readArguments(args);
  if (/^\/(dev|proc)\//.test(file ?? ""))
    throw new StartError(`a daemon cannot read ${file} again: use a regular file, or - for standard input`);
  const mode = config.isSentinel ? ["--sentinel"] : [];
  const words = [command, ...(file === undefined ? [] : [file]), "--engine", engine, ...mode, "-"];
  const configuration = [...readFileLines(input, "(standard input)"), ...lines]
    .map((line) => line.words.map(quoteIfNeeded).join(" "))
    .join("\n");
  const logfile = config.path("logfile");
  const logPath = logfile === "" ? undefined : absolute(logfile, absolute(config.path("dir")));
  const outcome = await startDaemon([...ownCommand(), ...words.map(toUnicode)], configuration, logPath);
  if (typeof outcome === "string") return outcome === "" ? undefined : outcome;
  const where = logPath === undefined ? "" : `; its log: ${logPath}`;
  return `slotmesh: the daemon ${describeExit(outcome)}${where}`;
}
