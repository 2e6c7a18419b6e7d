// Helpers for tests that install slotmesh as a user does and then run it.
import { expect } from "bun:test";
import { dirname } from "node:path";
import type { Scope } from "../cleanup.ts";
import { freePortRun } from "../ports.ts";
import { run, spawn } from "../process.ts";
import { redisCli } from "../servers.ts";

/**
 * Timeout for an installation. Packages are downloaded from a registry, and installing Jest alone takes a
 * minute on a busy machine.
 */
export const INSTALL_MS = 300_000;

/** A command prefix that removes Bun from PATH, unless Bun is installed beside Node. */
export const NODE_ONLY = ["env", `PATH=${dirname(Bun.which("node")!)}:/usr/bin:/bin`];

/** Runs a command to completion and returns its output. Throws if it fails. */
export async function succeeds(command: readonly string[], cwd: string): Promise<string> {
  const { code, output } = await run(command, { cwd }, INSTALL_MS);
  if (code !== 0) throw new Error(`${command.join(" ")} exited with ${code}:\n${output}`);
  return output;
}

/** Runs `<command> cluster`, writes a key with redis-cli, and stops the cluster with SIGINT. */
export async function servesCluster(scope: Scope, command: readonly string[], cwd: string): Promise<void> {
  const port = await freePortRun(2);
  const shape = ["--masters", "1", "--replicas", "1", "--port", String(port)];
  const child = spawn(scope, [...command, "cluster", ...shape], { cwd });
  await child.waitForOutput("next: redis-cli", INSTALL_MS);
  expect(await redisCli(["-c", "-p", port, "set", "key", "value"])).toBe("OK\n");
  expect((await child.stop("SIGINT")).code).toBe(0);
}
