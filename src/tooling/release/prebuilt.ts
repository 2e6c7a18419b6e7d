// The two forms of the built package: the npm tarball and the prebuilt git tree. Both have the same files.
import { execFileSync } from "node:child_process";
import { cpSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import manifest from "../../../package.json" with { type: "json" };

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));

/** The tag of the prebuilt tree. Users install `git+REPOSITORY#prebuilt-VERSION`. */
export const PREBUILT_TAG = `prebuilt-${manifest.version}`;

/**
 * Copies the package's files into `folder`. The manifest has no scripts, because a package manager would build a git
 * dependency that has a `build` or `prepare` script.
 * @param repository the repository's URL. npm accepts a provenance statement only if the manifest names it.
 */
export function writePackage(folder: string, repository: string | undefined): void {
  for (const name of manifest.files) cpSync(`${ROOT}${name}`, `${folder}/${name}`, { recursive: true });
  const shipped = {
    ...manifest,
    scripts: undefined,
    devDependencies: undefined,
    prettier: undefined,
    repository: repository && { type: "git", url: `git+${repository}` },
  };
  writeFileSync(`${folder}/package.json`, `${JSON.stringify(shipped, undefined, 2)}\n`);
}

/** Packs `folder` into `outdir`, and returns the tarball's name. */
export function writeTarball(folder: string, outdir: string): string {
  execFileSync("npm", ["pack", "--pack-destination", outdir], { cwd: folder, stdio: "pipe" });
  return `${manifest.name}-${manifest.version}.tgz`;
}

/** Creates a bare repository with one commit, which contains `folder` and has the tag `PREBUILT_TAG`. */
export function writeGitTree(folder: string, repository: string): void {
  // Without the user's configuration, no ignore rule, hook or line-ending filter can change the tree.
  const env = {
    PATH: process.env["PATH"],
    GIT_CONFIG_NOSYSTEM: "1",
    GIT_CONFIG_GLOBAL: "/dev/null",
    GIT_DIR: repository,
  };
  const git = (...args: string[]): unknown => execFileSync("git", args, { cwd: folder, env, stdio: "pipe" });
  const author = ["-c", "user.name=slotmesh", "-c", "user.email=slotmesh@localhost"];
  git("init", "--bare", "--initial-branch=prebuilt");
  git("--work-tree=.", "add", "--all");
  git("--work-tree=.", ...author, "commit", "--message", `Build slotmesh ${manifest.version}`);
  git("tag", PREBUILT_TAG);
}
