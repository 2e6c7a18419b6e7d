// Creates user projects without a package registry. slotmesh is a copy of dist/, and the other packages are links into
// this repository's node_modules.
import { cpSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import type { Scope } from "../cleanup.ts";
import { ROOT } from "../servers.ts";
import { tempDir } from "../temp.ts";

/** The texts of a project's files, by file name. */
export type Files = Readonly<Record<string, string>>;

const LINKED = ["@upstash", "bullmq", "ioredis", "redis", "vitest"];

/** Runs Vitest in a project, with timeouts that are long enough for a busy machine. */
export const VITEST = [
  "node",
  "node_modules/vitest/vitest.mjs",
  "run",
  "--testTimeout=120000",
  "--hookTimeout=120000",
];

/**
 * Returns the project's directory.
 * @param checkout the built checkout to copy. Default: this one.
 */
export function linkedProject(scope: Scope, files: Files, checkout = ROOT): string {
  const dir = tempDir(scope);
  copyPackage(dir, checkout);
  for (const name of LINKED) symlinkSync(`${ROOT}node_modules/${name}`, `${dir}/node_modules/${name}`);
  writeFiles(dir, { "package.json": "{}", ...files });
  return dir;
}

export function copyPackage(dir: string, checkout = ROOT): void {
  mkdirSync(`${dir}/node_modules/slotmesh`, { recursive: true });
  for (const name of ["dist", "package.json"])
    cpSync(`${checkout}/${name}`, `${dir}/node_modules/slotmesh/${name}`, { recursive: true });
}

export function writeFiles(dir: string, files: Readonly<Record<string, object | string>>): void {
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(`${dir}/${name}`), { recursive: true });
    writeFileSync(`${dir}/${name}`, typeof content === "string" ? content : JSON.stringify(content));
  }
}

/** Returns the path of a library file whose name has the build's hash, such as that of `core`. */
export const hashedFile = (name: string, dist = `${ROOT}dist`): string =>
  `${dist}/${readdirSync(dist).find((file) => new RegExp(`^${name}\\.\\w+\\.cjs$`).test(file))}`;
