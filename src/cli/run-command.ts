// Dispatches every subcommand except `server` and `sentinel`, which main.ts handles directly to keep their
// startup fast. Each subcommand's code is imported on demand.
import { toUnicode } from "../base/byte-text.ts";
import { BucketError } from "../bucket/store.ts";
import { OperatorError } from "../client/errors.ts";
import { FatalConfigError } from "../config/lines.ts";
import { suggestion } from "../config/nearest.ts";
import { VERSION } from "../config/version.ts";
import { DiskError, exists, pathAndReasonOf } from "../io/disk.ts";
import {
  canSetProcessTitle,
  exit,
  exitAtEnd,
  exitWhenFlushed,
  print,
  printError,
  setProcessTitle,
} from "../io/process.ts";
import { runtime } from "../io/runtime.ts";
import { StartError } from "../io/serving/start-error.ts";
import {
  type CommandName,
  COMMANDS,
  USAGE_ERROR,
  RUNNING_CLUSTER_COMMANDS,
  type Operation,
  type Shell,
} from "./command-line/commands.ts";
import { helpOf, overview } from "./command-line/help.ts";

const HELP_WORDS: ReadonlySet<string> = new Set(["help", "--help", "-h"]);

type Run = (args: readonly string[]) => Promise<void>;

const operate =
  (operation: Operation): Run =>
  async (args) =>
    (await import("./reshard/run.ts")).runOperation(operation, args);

const RUN: Readonly<Record<Exclude<CommandName, "server" | "sentinel">, Run>> = {
  cluster: async (args) => (await import("./cluster/supervisor.ts")).runCluster(args),
  run: async (args) => (await import("./run/run.ts")).runWithServer(args),
  host: async (args) => (await import("./host/run.ts")).runHost(args),
  init: async (args) => (await import("./init/run.ts")).runInit(args),
  create: async (args) => (await import("./create/run.ts")).runCreate(args),
  doctor: async (args) => (await import("./doctor/run.ts")).runDoctor(args),
  config: async (args) => (await import("./config/run.ts")).runConfig(args),
  proxy: async (args) => (await import("../proxy/run.ts")).runProxy(args.map(toUnicode)),
  rebalance: operate("rebalance"),
  "add-node": operate("add-node"),
  drain: operate("drain"),
  failover: operate("failover"),
  recover: async (args) => (await import("./recover/run.ts")).runRecover(args),
  dashboard: async (args) => (await import("./dashboard/run.ts")).runDashboard(args),
  rest: async (args) => (await import("./rest/run.ts")).runRest(args),
  acl: async (args) => (await import("./acl/run.ts")).runAcl(args),
  chaos: async (args) => (await import("./chaos/run.ts")).runChaos(args),
  status: async (args) => (await import("./status/run.ts")).runStatus(args),
  hotkeys: async (args) => (await import("./hotkeys/run.ts")).runHotKeys(args),
  backup: async (args) => (await import("./copy/backup.ts")).runBackup(args),
  restore: async (args) => (await import("./copy/restore.ts")).runRestore(args),
  import: async (args) => (await import("./copy/import.ts")).runImport(args),
  verify: async (args) => (await import("./copy/verify.ts")).runVerify(args),
  "check-config": check,
  completion: complete,
};

/**
 * @param args all command-line arguments, as byte strings (one character per byte), because a password may
 * not be valid UTF-8
 */
export async function runCommand(args: readonly string[]): Promise<void> {
  const [first = "help", ...others] = args;
  if (["--version", "-v", "version"].includes(first)) return print(`slotmesh ${VERSION} (${runtime})\n`);
  if (HELP_WORDS.has(first)) return printHelp(others);
  const [command = first, ...rest] = withoutClusterPrefix(args);
  if (!isRunnable(command)) return exitUnknownCommand(toUnicode(command));
  const own = command === "run" && rest.includes("--") ? rest.slice(0, rest.indexOf("--")) : rest;
  const asksForHelp = own.includes("--help") || own.includes("-h") || (own[0] === "help" && !exists("help"));
  if (canSetProcessTitle && rest.some((arg) => /^--(source-)?pass(=|$)|:\/\/.*@/s.test(arg)))
    setProcessTitle(`slotmesh ${command}`); // hides the password from ps
  return asksForHelp
    ? print(helpOf(command))
    : await RUN[command](rest).catch((error) => fail(command, error));
}

/** Prints an expected error, and exits with status 1. Rethrows any other error, which indicates a bug. */
function fail(command: CommandName, error: unknown): void {
  if (
    ![OperatorError, StartError, DiskError, FatalConfigError, BucketError].some(
      (type) => error instanceof type,
    )
  )
    throw error;
  printError(`slotmesh ${command}: ${pathAndReasonOf(error).trimEnd()}\n`);
  exitWhenFlushed(1);
}

/** Treats `slotmesh cluster drain` as `slotmesh drain`, for every command that acts on a running cluster. */
function withoutClusterPrefix(args: readonly string[]): readonly string[] {
  const [first, second] = args;
  return first === "cluster" && RUNNING_CLUSTER_COMMANDS.some((name) => name === second)
    ? args.slice(1)
    : args;
}

function printHelp(topic: readonly string[]): void {
  const [command = "help"] = withoutClusterPrefix(topic);
  if (HELP_WORDS.has(command)) return print(overview());
  return Object.hasOwn(COMMANDS, command)
    ? print(helpOf(command as CommandName))
    : exitUnknownCommand(toUnicode(command));
}

const isRunnable = (word: string): word is keyof typeof RUN => Object.hasOwn(RUN, word);

function exitUnknownCommand(command: string): never {
  const isArgument = /^-|\.(conf|ya?ml)$/.test(command);
  const hint = isArgument
    ? `: the command comes first, as in 'slotmesh ${ownerOf(command)} ${command}'`
    : suggestion(command, Object.keys(COMMANDS));
  printError(`slotmesh: unknown command '${command}'${hint}\nslotmesh help lists all commands\n`);
  return exit(USAGE_ERROR);
}

/** Returns the subcommand that most likely accepts this flag or file. */
function ownerOf(argument: string): CommandName {
  if (/\.ya?ml$/.test(argument)) return "proxy";
  if (argument.includes("sentinel.conf")) return "sentinel";
  return /^--(masters|replicas|sentinels)(=|$)/.test(argument) ? "cluster" : "server";
}

async function check(args: readonly string[]): Promise<void> {
  if (args.length === 0) return print(helpOf("check-config"));
  const { report, isValid } = await (await import("./check-config.ts")).checkConfig(args);
  print(report);
  exitAtEnd(isValid ? 0 : 1);
}

async function complete([shell = ""]: readonly string[]): Promise<void> {
  if (Object.hasOwn(COMMANDS.completion.words, shell))
    return print((await import("./command-line/completion.ts")).completionFor[shell as Shell]());
  printError(helpOf("completion"));
  exitAtEnd(USAGE_ERROR);
}
