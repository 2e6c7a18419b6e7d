// Bun builds a git dependency in place, inside the user's node_modules, and keeps the whole repository and the
// packages that the build installed. This script runs after that build, and reduces the folder to what npm would
// have packed. In any other folder, such as a developer's checkout, it does nothing.
import { existsSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { sep } from "node:path";
import { fileURLToPath } from "node:url";
import manifest from "../../package.json" with { type: "json" };

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
/** The file in which Bun records the commit of a git dependency. */
const BUN_TAG = ".bun-tag";
const KEPT = new Set([...manifest.files, "package.json", BUN_TAG]);

const isGitDependency =
  ROOT.split(sep).includes("node_modules") && existsSync(`${ROOT}${BUN_TAG}`) && !existsSync(`${ROOT}.git`);

if (isGitDependency) {
  // Without the sources, a second `prepare` would fail. Replace the file instead of writing to it, because it may
  // be a hard link into Bun's cache.
  writeFileSync(`${ROOT}package.json.new`, `${JSON.stringify({ ...manifest, scripts: {} }, undefined, 2)}\n`);
  renameSync(`${ROOT}package.json.new`, `${ROOT}package.json`);
  for (const name of readdirSync(ROOT)) if (!KEPT.has(name)) rmSync(`${ROOT}${name}`, { recursive: true });
}
