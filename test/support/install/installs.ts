// Helpers for tests that install slotmesh as a user does and then run it.
import { expect } from "bun:test";
import { readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import type { Scope } from "../cleanup.ts";
import { freePortRun } from "../ports.ts";
import { run, spawn } from "../process.ts";
import { redisCli, ROOT } from "../servers.ts";
import { recipesOf } from "./recipes.ts";

/**
 * Timeout for an installation. Packages are downloaded from a registry, and installing Jest alone takes a
 * minute on a busy machine.
 */
export const INSTALL_MS = 600_000;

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

/**
 * Runs the README's three examples in a project that has installed slotmesh and ioredis.
 * @param runFile runs a file of the project, and returns its output
 */
export async function runsReadmeExamples(
  project: string,
  runFile: (file: string) => Promise<string>,
): Promise<void> {
  const examples = recipesOf("README.md", "slotmesh");
  expect(examples).toHaveLength(3);
  for (const example of examples) {
    // The example with openServer would otherwise write to the developer's own Redis.
    writeFileSync(`${project}/example.mjs`, `delete process.env.REDIS_URL;\n${example}`);
    expect(await runFile("example.mjs"), example).toBe("hello\n");
  }
  expect(readdirSync(`${project}/data/redis`)).toContain("appendonlydir");
}

/** Gives a project the checkout's ioredis, without a download. */
export function linkIoredis(project: string): void {
  symlinkSync(`${ROOT}node_modules/ioredis`, `${project}/node_modules/ioredis`);
}
