// Builds an earlier release from the git history, for tests that run its nodes beside current ones.
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, readFileSync, symlinkSync } from "node:fs";
import type { Scope } from "../cleanup.ts";
import { ROOT, start, type startSlotmesh } from "../servers.ts";
import { tempDir } from "../temp.ts";
import { succeeds } from "./installs.ts";
import { copyFromCheckout, SOURCES } from "./repository.ts";

/** The commit of the release from which the rolling upgrade starts. */
export const UPGRADED_RELEASE = "6742d22a8";

/** False in a shallow clone, and in a source archive. */
export const hasCommit = (commit: string): boolean =>
  spawnSync("git", ["cat-file", "-e", `${commit}^{commit}`], { cwd: ROOT }).status === 0;

const isCompiled = (part: string): boolean => part.startsWith("build/");

export interface BuiltRelease {
  /** The command line of `slotmesh`. */
  readonly program: readonly string[];
  readonly startServer: typeof startSlotmesh;
}

/**
 * The build reuses this checkout's packages and WebAssembly if their sources are unchanged. Otherwise the release's
 * setup script installs or compiles its own. Compiling takes minutes, so build/ keeps the result for the next run.
 */
export async function buildRelease(scope: Scope, commit: string): Promise<BuiltRelease> {
  const dir = tempDir(scope);
  const sources = SOURCES.filter((part) => !isCompiled(part));
  await succeeds(["git", "archive", "--output", `${dir}/sources.tar`, commit, ...sources], ROOT);
  await succeeds(["tar", "-xf", "sources.tar"], dir);
  const compiled = SOURCES.filter(isCompiled);
  const cache = `${ROOT}build/releases/${commit}`;
  const isCached = compiled.every((part) => existsSync(`${cache}/${part}`));
  if (isCached) cpSync(cache, dir, { recursive: true });
  else copyFromCheckout(compiled, dir);
  if (readFileSync(`${dir}/bun.lock`).equals(readFileSync(`${ROOT}bun.lock`)))
    symlinkSync(`${ROOT}node_modules`, `${dir}/node_modules`);
  await succeeds([process.execPath, "src/tooling/setup.ts"], dir);
  if (!isCached) for (const part of compiled) cpSync(`${dir}/${part}`, `${cache}/${part}`);
  const program = [process.execPath, `${dir}/src/main.ts`];
  const base = { bind: "127.0.0.1", save: "", "warm-up": "no" };
  return {
    program,
    startServer: (serverScope, flags = {}, options = {}) =>
      start(serverScope, `slotmesh ${commit}`, [...program, "server"], { ...base, ...flags }, options),
  };
}
