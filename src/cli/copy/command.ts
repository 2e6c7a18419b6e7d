// What `slotmesh backup`, `restore`, `import` and `verify` share: flags, output, errors and the exit status.
import { bytesOf } from "../../base/byte-text.ts";
import { BucketError } from "../../bucket/store.ts";
import { OperatorError } from "../../client/errors.ts";
import { Selection } from "../../copy/selection.ts";
import { every, type Timer } from "../../io/clock.ts";
import { DiskError, pathAndReasonOf } from "../../io/disk.ts";
import { toolGarbageLimiter } from "../../io/memory/garbage.ts";
import { exit, exitWhenFlushed, print, printError } from "../../io/process.ts";
import { INTERRUPTED } from "../command-line/commands.ts";
import { Flags, usageError } from "../command-line/flags.ts";
import { provideEngine } from "../engine-build.ts";
import { readConfirmation, TerminalUi } from "../terminal-ui.ts";
import { type CopyCommand, isServer, mixUpOf, withProfileAddress } from "./arguments.ts";

/** Pipelined requests outlive minor garbage collections, so their garbage would dominate the resident memory. */
const GARBAGE_SLACK_BYTES = 24 * 2 ** 20;
const GARBAGE_CHECK_MS = 100;

export const limitGarbage = (): Timer => every(GARBAGE_CHECK_MS, toolGarbageLimiter(GARBAGE_SLACK_BYTES));

export interface CopyContext {
  readonly flags: Flags;
  /** The two positional arguments, as byte strings. */
  readonly words: readonly [string, string];
  /** The arguments between those two, which only `restore` accepts. */
  readonly morePaths: readonly string[];
  /** With `--json`, the UI uses standard error. */
  readonly ui: TerminalUi;
}

/** The result of a command, which `--json` prints. The exit status is 1 unless `ok` is true. */
export interface Report {
  readonly ok: boolean;
}

/** @param args the arguments after the subcommand, as byte strings (one character per byte) */
export async function runCopyCommand(
  command: CopyCommand,
  args: readonly string[],
  run: (context: CopyContext) => Promise<Report>,
): Promise<void> {
  const isJson = args.includes("--json");
  const report = await start(command, args, run).catch((error: unknown) => {
    if (!(error instanceof OperatorError || error instanceof DiskError || error instanceof BucketError))
      throw error;
    const message = pathAndReasonOf(error).trimEnd();
    printError(`slotmesh ${command}: ${message}\n`);
    return { ok: false, error: message };
  });
  if (isJson) printJson(report);
  exitWhenFlushed(report.ok ? 0 : 1);
}

export const printJson = (value: object): void => print(`${JSON.stringify(value)}\n`);

async function start(
  command: CopyCommand,
  args: readonly string[],
  run: (context: CopyContext) => Promise<Report>,
): Promise<Report> {
  const flags = new Flags(command, args);
  const [first, ...morePaths] = await withProfileAddress(command, flags);
  const second = morePaths.pop();
  if (!first || !second || morePaths.some((word) => command !== "restore" || !word || isServer(word)))
    throw usageError(
      command,
      command === "restore" ? "expected one or more paths, and then a server" : "expected two arguments",
    );
  const mixUp = mixUpOf(command, first, second);
  if (mixUp !== undefined) throw usageError(command, mixUp);
  provideEngine("release");
  const ui = new TerminalUi(readConfirmation(flags), flags.has("json") ? "stderr" : "stdout");
  if (flags.has("json"))
    ui.onInterrupt = (message) => printJson({ ok: false, error: `Interrupted. ${message}` });
  const limiter = limitGarbage();
  try {
    const report = await run({ flags, words: [first, second], morePaths, ui });
    if (flags.has("dry-run")) ui.printLine("Dry run: nothing was changed.");
    return report;
  } finally {
    limiter.stop();
    ui.endProgress();
    // The result is final, but a reader that has stalled must not keep the process alive.
    ui.onStopSignal = () => exit(INTERRUPTED);
  }
}

/** Throws an OperatorError if a flag is invalid. */
export function readSelection(flags: Flags): Selection {
  const mappedDatabases = new Map<number, number>();
  for (const pair of flags.all("map-db")) {
    const [from, to] = (/^(\d{1,9})=(\d{1,9})$/.exec(pair) ?? []).slice(1).map(Number);
    if (from === undefined || to === undefined)
      throw new OperatorError(`--map-db needs two database numbers, as in 1=0, not ${pair}`);
    if (mappedDatabases.has(from)) throw new OperatorError(`--map-db maps database ${from} twice`);
    mappedDatabases.set(from, to);
  }
  const skippedDatabases = new Set<number>();
  for (const text of flags.all("skip-db").flatMap((list) => list.split(","))) {
    if (!/^\d{1,9}$/.test(text)) throw new OperatorError(`--skip-db needs a database number, not ${text}`);
    if (mappedDatabases.has(Number(text)))
      throw new OperatorError(`database ${text} cannot be both mapped and skipped`);
    skippedDatabases.add(Number(text));
  }
  const [match, ...others] = flags.all("match");
  if (others.length > 0) throw new OperatorError("--match accepts only one pattern");
  return new Selection({
    match: match === undefined ? undefined : bytesOf(match),
    mappedDatabases,
    skippedDatabases,
    skipsUnsupported: flags.has("skip-unsupported"),
  });
}
