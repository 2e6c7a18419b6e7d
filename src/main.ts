// The command line: `slotmesh server [redis.conf] [--directive value ...]`, `slotmesh sentinel`, and the other commands of
// launch/command-line/commands.ts. Called as `redis-server` or `redis-sentinel`, by a link of that name, slotmesh takes the
// command line of those. What runs is loaded when it is known: a process that only starts a daemon needs little of it.
import { EngineMissing } from "./engine/binary.ts";
import { reportStart, takeHandedOver } from "./io/children.ts";
import { DiskError, placeAndReasonOf, readStandardInput } from "./io/disk.ts";
import { commandLine, exit, ignoreSignals, print, printError } from "./io/process.ts";
import { runtime } from "./io/runtime.ts";
import { serviceManager } from "./io/service-manager.ts";
import { lacksPackages, setUpAndRerun } from "./launch/engine-build.ts";
import { toUnicode } from "./resp/byte-text.ts";
import { hasFlag, readArguments } from "./server/config/arguments.ts";
import { FatalConfigError } from "./server/config/lines.ts";
import { AROUND, configure, describeFatal, type Mode } from "./server/config/start.ts";
import { StartError } from "./server/config/start-error.ts";
import { VERSION } from "./server/node/version.ts";

/** How a program of Redis's is called, with or without its directory. */
const PROGRAM_OF_REDIS = /(?:^|\/)redis-(server|sentinel)$/;

/** In a daemon, the configuration it was started with. */
const handed = takeHandedOver();
const isDaemon = handed !== undefined;

/** @param args as text that stands for bytes: a password may be no UTF-8 */
async function main(args: readonly string[]): Promise<void> {
  if (lacksPackages()) exit(await setUpAndRerun(args.map(toUnicode)));
  const [command = "", ...rest] = args;
  const [, program] = PROGRAM_OF_REDIS.exec(command) ?? [];
  if (program !== undefined)
    return await serve(command, rest, program === "sentinel" ? "sentinel" : "server", command);
  if (command === "server" || command === "sentinel") return await serve(command, rest, command);
  await (await import("./launch/run-command.ts")).runCommand(args);
}

/**
 * Starts a server or a sentinel, and ends the process where that cannot be.
 * @param command the first word of the command line
 * @param args the words after it
 * @param program the command, where it is a program of Redis's
 */
async function serve(command: string, args: readonly string[], mode: Mode, program?: string): Promise<void> {
  // redis-server accepts these flags only as its first argument.
  const searched = program === undefined ? args : args.slice(0, 1);
  if (hasFlag(searched, "--version", "-v")) return print(`slotmesh ${VERSION} (${runtime})\n`);
  if (hasFlag(searched, "--help", "-h"))
    return print((await import("./launch/command-line/help.ts")).helpOf(mode));
  ignoreSignals("SIGHUP", "SIGALRM"); // as redis-server does: a terminal that closes takes no data with it
  const refusal = await start(command, args, mode, program).catch(refusalOf);
  if (isDaemon) reportStart(refusal);
  else if (refusal !== undefined) printError(`${refusal}\n`);
  if (refusal !== undefined) exit(1);
}

/** Runs the node in this process, or has a daemon run it and ends. @returns what a daemon says on why it does not serve */
async function start(
  command: string,
  args: readonly string[],
  mode: Mode,
  program: string | undefined,
): Promise<string | undefined> {
  let input = "";
  const readInput = (): string => (input = handed ?? readStandardInput());
  const config = configure(args, { ...AROUND, readStandardInput: readInput }, mode, undefined, program);
  if (config.flag("daemonize") && !isDaemon && serviceManager(config.value("supervised")) === undefined) {
    const { runDaemon } = await import("./launch/daemon.ts");
    return (await runDaemon(config, command, args, input)) ?? exit(0);
  }
  const { engine = "release" } = readArguments(args);
  const { runNode } = await import("./launch/node-process.ts");
  await runNode(config, engine, isDaemon ? reportStart : undefined);
  return undefined;
}

/** Why there is no start, for the operator. Throws what is a fault of our own. */
function refusalOf(error: unknown): string {
  if (error instanceof FatalConfigError) return describeFatal(error, VERSION);
  if (error instanceof DiskError || error instanceof StartError || error instanceof EngineMissing)
    return `slotmesh: ${placeAndReasonOf(error)}`;
  throw error;
}

const [called = "", ...rest] = commandLine();
void main(PROGRAM_OF_REDIS.test(called) && !isDaemon ? [called, ...rest] : rest);
