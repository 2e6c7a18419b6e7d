// Puts the built artifacts and the programs of .ci/scenarios.mjs into a user's project.
import { copyFileSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { writePackage, writeTarball } from "../../../src/tooling/release/prebuilt.ts";
import type { Target } from "../../../src/tooling/targets.ts";
import { ROOT } from "../servers.ts";
import { runStep } from "./programs.ts";

/** The scenarios that need only the `slotmesh` command. */
export const COMMAND_SCENARIOS = ["restart", "failover", "run"];

/** The arguments with which a platform's npm installs the tarball. */
export const NPM_INSTALL = ["install", "--offline", "--ignore-scripts", "--no-audit", "./slotmesh.tgz"];

/** Writes the release's tarball from dist/, which `bun run soak` has built, and the target's executable to bin/. */
export async function prepareProject(project: string, target: Target): Promise<void> {
  writeFileSync(join(project, "package.json"), "{}");
  for (const name of readdirSync(`${ROOT}.ci`).filter((each) => each.endsWith(".mjs")))
    copyFileSync(`${ROOT}.ci/${name}`, join(project, name));
  const staged = join(project, "package");
  writePackage(staged, undefined);
  renameSync(join(project, writeTarball(staged, project)), join(project, "slotmesh.tgz"));
  rmSync(staged, { recursive: true });
  const executable = join(project, "bin/slotmesh");
  await runStep([process.execPath, "run", "build:exe", executable, "--target", target], { cwd: ROOT });
}
