// Creates git repositories from which tests install or clone slotmesh.
import { cpSync } from "node:fs";
import { ROOT } from "../servers.ts";
import { succeeds } from "./installs.ts";

/** The files that decide how a package manager builds a git dependency. */
const MANIFESTS = [".npmrc", ".yarnrc", "bun.lock", "package-lock.json", "package.json"];

/** The files of a build. They include the compiled WebAssembly, so that the tests do not have to compile it. */
export const SOURCES = [
  ...MANIFESTS,
  "LICENSE",
  "asconfig.json",
  "assembly",
  "docs",
  "src",
  "tsconfig.json",
  ...["engine.wasm", "engine.hash", "lua.wasm", "lua.hash"].map((file) => `build/${file}`),
];

export function copyFromCheckout(parts: readonly string[], dir: string): void {
  for (const part of parts) cpSync(`${ROOT}${part}`, `${dir}/${part}`, { recursive: true });
}

/** Makes `dir` a repository with one commit, and returns the commit's hash. */
export async function commitAll(dir: string): Promise<string> {
  const settings = ["user.name=test", "user.email=test@localhost", "commit.gpgsign=false"];
  const git = ["git", ...settings.flatMap((setting) => ["-c", setting])];
  for (const args of [["init"], ["add", "--force", "."], ["commit", "-m", "Add the sources"]])
    await succeeds([...git, ...args], dir);
  return (await succeeds(["git", "rev-parse", "HEAD"], dir)).trim();
}
