// Helpers that start slotmesh for the compatibility tests. They run this checkout by default. To test another
// checkout, build it and set the environment variable SLOTMESH_CHECKOUT to its path.
import { equal } from "node:assert/strict";
import { copyFileSync, mkdirSync, symlinkSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import type { Scope } from "../support/cleanup.ts";
import type { Client } from "../support/client.ts";
import { eventually } from "../support/eventually.ts";
import { freePortRun } from "../support/ports.ts";
import { type Child, run, spawn, type SpawnOptions } from "../support/process.ts";
import { type Flags, MAIN, ROOT, type Server, start, type StartOptions } from "../support/servers.ts";
import { tempDir } from "../support/temp.ts";

export const RELEASES = ["6c12dee", "b2bb7648", "e0e89448", "d4308903", "c039e5f9", "027e3374"] as const;
export type Release = (typeof RELEASES)[number];

export const CHECKOUT = resolve(process.env["SLOTMESH_CHECKOUT"] ?? ROOT);
const SLOTMESH = [process.execPath, CHECKOUT === resolve(ROOT) ? MAIN : join(CHECKOUT, "src/main.ts")];
export const START_MS = 60_000;

type Words = readonly (string | number)[];

/** Runs a slotmesh command to completion. */
export const runSlotmesh = (args: Words, options?: SpawnOptions): ReturnType<typeof run> =>
  run([...SLOTMESH, ...args.map(String)], options);

/** Returns a function that runs a command line, expects an exit code, and returns the standard output. */
export const commandRunner =
  (scope: Scope) =>
  async (code: number, line: string, cwd = tempDir(scope)): Promise<string> => {
    const ended = await runSlotmesh(line.split(" "), { cwd });
    equal(ended.code, code, `slotmesh ${line} exited with ${ended.code}:\n${ended.output}`);
    return ended.stdout;
  };

export const spawnSlotmesh = (scope: Scope, args: Words, options?: SpawnOptions): Child =>
  spawn(scope, [...SLOTMESH, ...args.map(String)], options);

/** Starts `slotmesh <args>` with a port and a directory, and waits until it replies to PING. */
export const startNode = (
  scope: Scope,
  args: Words,
  flags: Flags = {},
  options: StartOptions = {},
): Promise<Server> => start(scope, "slotmesh", [...SLOTMESH, ...args.map(String)], flags, options);

/** Starts `slotmesh cluster` on consecutive ports and waits until it is ready. */
export async function startSupervisor(scope: Scope, firstPort: number, args: Words): Promise<Child> {
  const child = spawnSlotmesh(scope, ["cluster", "--port", firstPort, ...args]);
  await child.waitForOutput(args.includes("--json") ? "}\n" : "next: redis-cli", START_MS);
  return child;
}

export async function rewriteAof(client: Client): Promise<void> {
  await client.text("BGREWRITEAOF");
  const isRewritten = async (): Promise<boolean> =>
    /aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0/.test(await client.text("INFO", "persistence"));
  await eventually(isRewritten, START_MS, "the rewrite");
}

export async function consecutivePorts(count: number): Promise<readonly [number, ...number[]]> {
  const first = await freePortRun(count);
  return [first, ...Array.from({ length: count - 1 }, (_, i) => first + 1 + i)];
}

/** Runs a program in an empty project where `slotmesh` resolves to the checkout. */
export function runProgram(scope: Scope, runtime: string, file: string, args: Words): ReturnType<typeof run> {
  const cwd = tempDir(scope);
  mkdirSync(join(cwd, "node_modules"));
  symlinkSync(CHECKOUT, join(cwd, "node_modules/slotmesh"));
  for (const each of [file, join(import.meta.dir, "request.mjs")])
    copyFileSync(each, join(cwd, basename(each)));
  return run([runtime, basename(file), ...args.map(String)], { cwd }, 110_000);
}
