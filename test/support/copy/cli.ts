// Runs `slotmesh backup`, `restore`, `import` and `verify` as processes.
import type { Scope } from "../cleanup.ts";
import { type Runtime, slotmesh, TESTED_RUNTIME } from "../install/runtimes.ts";
import { type Child, type ExitResult, run, spawn, type SpawnOptions } from "../process.ts";

export interface CliOptions extends SpawnOptions {
  /** Default: SLOTMESH_TEST_RUNTIME, or Bun. */
  readonly runtime?: Runtime;
  /** The process is killed after this time. Default: most of the test's timeout. */
  readonly timeoutMs?: number;
}

export interface CliResult extends ExitResult {
  readonly stdout: string;
}

const commandOf = (args: readonly string[], { runtime = TESTED_RUNTIME }: CliOptions): string[] => [
  ...slotmesh(runtime),
  ...args,
];

/** Runs `slotmesh` to its end. Does not throw on a nonzero exit status. */
export function runCli(args: readonly string[], options: CliOptions = {}): Promise<CliResult> {
  return run(commandOf(args, options), options, options.timeoutMs);
}

/** Like `runCli`, but throws with the output unless the exit status is 0. */
export async function mustRunCli(args: readonly string[], options: CliOptions = {}): Promise<CliResult> {
  const result = await runCli(args, options);
  if (result.code !== 0)
    throw new Error(`slotmesh ${args.join(" ")} exited with ${result.code}:\n${result.output}`);
  return result;
}

/** Starts `slotmesh`. The child has `waitForOutput`, `kill`, `stop` and `exited`. */
export function spawnCli(scope: Scope, args: readonly string[], options: CliOptions = {}): Child {
  return spawn(scope, commandOf(args, options), options);
}

/** Parses the last line of the standard output of a command with `--json`. */
export function reportOf({ stdout }: { readonly stdout: string }): Record<string, unknown> {
  return JSON.parse(stdout.trimEnd().split("\n").at(-1)!) as Record<string, unknown>;
}
