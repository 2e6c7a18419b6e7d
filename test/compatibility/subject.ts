// Starts slotmesh with its default settings, as the owner of stored data would.
import { equal } from "node:assert/strict";
import type { Scope } from "../support/cleanup.ts";
import { freePortRun } from "../support/ports.ts";
import { type Child, run, spawn, type SpawnOptions } from "../support/process.ts";
import { type Flags, MAIN, type Server, start, type StartOptions } from "../support/servers.ts";
import { tempDir } from "../support/temp.ts";

const SLOTMESH = [process.execPath, MAIN];
export const START_MS = 60_000;

type Words = readonly (string | number)[];

/** Returns a function that runs a command line, expects an exit code, and returns the standard output. */
export const commandRunner =
  (scope: Scope) =>
  async (code: number, line: string, cwd = tempDir(scope)): Promise<string> => {
    const ended = await run([...SLOTMESH, ...line.split(" ")], { cwd });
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

/** Starts a node without a password on its command line, which would override the cluster's. */
export async function startFromFiles(scope: Scope, dir: string, port: number): Promise<Child> {
  const node = spawnSlotmesh(scope, ["server", "server.conf", "--port", port], { cwd: dir });
  await node.waitForOutput("Ready to accept connections", START_MS);
  return node;
}

/** Starts `slotmesh cluster` on consecutive ports and waits until it is ready. */
export async function startSupervisor(scope: Scope, firstPort: number, args: Words): Promise<Child> {
  const child = spawnSlotmesh(scope, ["cluster", "--port", firstPort, ...args]);
  await child.waitForOutput(args.includes("--json") ? "}\n" : "next: redis-cli", START_MS);
  return child;
}

export async function consecutivePorts(count: number): Promise<readonly [number, ...number[]]> {
  const first = await freePortRun(count);
  return [first, ...Array.from({ length: count - 1 }, (_, i) => first + 1 + i)];
}
