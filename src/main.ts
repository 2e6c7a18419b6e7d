// The entry point of the `slotmesh` command. Runs `server` and `sentinel` itself, and passes the other
// subcommands to cli/run-command.ts. When invoked through a link named `redis-server` or `redis-sentinel`,
// slotmesh accepts that program's arguments. Modules are imported on demand, so a process that only spawns a
// daemon loads little code.
import { toUnicode } from "./base/byte-text.ts";
import { lacksPackages, setUpAndRerun } from "./cli/engine-build.ts";
import { hasFlag, readArguments } from "./config/arguments.ts";
import type { Config } from "./config/config.ts";
import { FatalConfigError } from "./config/lines.ts";
import { SYSTEM_SOURCES, describeFatal, type Mode } from "./config/start.ts";
import { VERSION } from "./config/version.ts";
import { EngineMissing } from "./engine/binary.ts";
import { reportStart, takeDaemonConfig } from "./io/children.ts";
import { DiskError, pathAndReasonOf, readStandardInput } from "./io/disk.ts";
import { commandLine, exit, ignoreSignals, print, printError } from "./io/process.ts";
import { checkRuntime } from "./io/runtime-check.ts";
import { runtime } from "./io/runtime.ts";
import { serviceManager } from "./io/service-manager.ts";
import { StartError } from "./io/serving/start-error.ts";
import { configureOrLogError, logAndRethrow } from "./server/lifecycle/startup-errors.ts";

/** Matches the program name `redis-server` or `redis-sentinel`, with or without a directory. */
const REDIS_PROGRAM_NAME = /(?:^|\/)redis-(server|sentinel)$/;

/** In a daemon, the configuration text that the parent process passed to it. Otherwise undefined. */
const daemonConfig = takeDaemonConfig();
const isDaemon = daemonConfig !== undefined;

/** @param args byte strings (one character per byte), because a password may not be valid UTF-8 */
async function main(args: readonly string[]): Promise<void> {
  try {
    checkRuntime();
  } catch (error) {
    printError(`${describeStartFailure(error)}\n`);
    exit(1);
  }
  if (lacksPackages()) exit(await setUpAndRerun(args.map(toUnicode)));
  const [command = "", ...rest] = args;
  const [, program] = REDIS_PROGRAM_NAME.exec(command) ?? [];
  if (program !== undefined)
    return await serve(command, rest, program === "sentinel" ? "sentinel" : "server", command);
  if (command === "server" || command === "sentinel") return await serve(command, rest, command);
  await (await import("./cli/run-command.ts")).runCommand(args);
}

/**
 * Starts a server or a sentinel. If that fails, reports the error and exits with status 1.
 * @param command the first command-line argument
 * @param args the remaining arguments
 * @param program the program name, if invoked as redis-server or redis-sentinel
 */
async function serve(command: string, args: readonly string[], mode: Mode, program?: string): Promise<void> {
  // redis-server accepts these flags only as its first argument.
  const searched = program === undefined ? args : args.slice(0, 1);
  if (hasFlag(searched, "--version", "-v")) return print(`slotmesh ${VERSION} (${runtime})\n`);
  if (hasFlag(searched, "--help", "-h"))
    return print((await import("./cli/command-line/help.ts")).helpOf(mode));
  ignoreSignals("SIGHUP", "SIGALRM"); // like redis-server: closing the terminal must not lose data
  const failure = await start(command, args, mode, program).catch(describeStartFailure);
  if (isDaemon) reportStart(failure);
  else if (failure !== undefined) printError(`${failure}\n`);
  if (failure !== undefined) exit(1);
}

/**
 * Runs the node in this process, or spawns a daemon and exits. Returns an error message if the daemon fails
 * to start.
 */
async function start(
  command: string,
  args: readonly string[],
  mode: Mode,
  program: string | undefined,
): Promise<string | undefined> {
  let input: string | undefined;
  const readInput = (): string => (input ??= daemonConfig ?? readStandardInput());
  const readConfig = (): Config =>
    configureOrLogError(args, { ...SYSTEM_SOURCES, readStandardInput: readInput }, mode, program);
  const config = readConfig();
  if (config.flag("daemonize") && !isDaemon && serviceManager(config.value("supervised")) === undefined) {
    const { runDaemon } = await import("./cli/daemon.ts");
    return (await runDaemon(config, command, args, input ?? "").catch(logAndRethrow(config))) ?? exit(0);
  }
  const { engine = "release" } = readArguments(args);
  const { runNode } = await import("./cli/node-process.ts");
  await runNode(config, engine, isDaemon ? reportStart : undefined, readConfig).catch(logAndRethrow(config));
  return undefined;
}

/** Returns the message for an expected startup error. Rethrows any other error, which indicates a bug. */
function describeStartFailure(error: unknown): string {
  if (error instanceof FatalConfigError) return describeFatal(error, VERSION);
  if (error instanceof DiskError || error instanceof StartError || error instanceof EngineMissing)
    return `slotmesh: ${pathAndReasonOf(error)}`;
  throw error;
}

const [programName = "", ...rest] = commandLine();
void main(REDIS_PROGRAM_NAME.test(programName) && !isDaemon ? [programName, ...rest] : rest);
