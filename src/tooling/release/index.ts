// `bun run release [--out FOLDER] [--target TARGET]... [--repository URL]`: writes the files of a release. It publishes
// nothing. docs/contributors/releasing.md describes the files.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import manifest from "../../../package.json" with { type: "json" };
import { buildExecutable } from "../executable.ts";
import { runScript } from "../script.ts";
import { parseTarget, type Target, TARGETS } from "../targets.ts";
import { releaseNotes } from "./changelog.ts";
import { PREBUILT_TAG, writeGitTree, writePackage, writeTarball } from "./prebuilt.ts";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const DEFAULT_FOLDER = `${ROOT}build/release`;

/** Creates an empty folder. Only the default folder is replaced, because another one may contain the user's files. */
function prepareFolder(folder: string): void {
  if (folder === resolve(DEFAULT_FOLDER)) rmSync(folder, { recursive: true, force: true });
  if (existsSync(folder) && readdirSync(folder).length > 0) throw new Error(`${folder} is not empty`);
  mkdirSync(folder, { recursive: true });
}

/** Writes an archive with the executable, the licence and the notices, and returns the archive's name. */
async function writeArchive(target: Target, scratch: string, outdir: string): Promise<string> {
  const name = `${manifest.name}-${manifest.version}-${target}`;
  await buildExecutable(`${scratch}/${name}/slotmesh`, target);
  copyFileSync(`${ROOT}LICENSE`, `${scratch}/${name}/LICENSE`);
  // When root unpacks an archive, tar restores the recorded owner. That must not be the builder's user ID.
  const owner = ["--owner=0", "--group=0", "--numeric-owner"];
  execFileSync("tar", [...owner, "-czf", `${outdir}/${name}.tar.gz`, name], { cwd: scratch, stdio: "pipe" });
  rmSync(`${scratch}/${name}`, { recursive: true });
  return `${name}.tar.gz`;
}

/** Writes SHA256SUMS in the format that `sha256sum --check` reads. */
function writeChecksums(outdir: string, files: readonly string[]): void {
  const sha256 = (file: string): string =>
    createHash("sha256")
      .update(readFileSync(`${outdir}/${file}`))
      .digest("hex");
  writeFileSync(`${outdir}/SHA256SUMS`, files.map((file) => `${sha256(file)}  ${file}\n`).join(""));
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      out: { type: "string", default: DEFAULT_FOLDER },
      target: { type: "string", multiple: true, default: [...TARGETS] },
      repository: { type: "string" },
    },
  });
  const targets = new Set(values.target.map(parseTarget));
  if (values.repository !== undefined && !/^https:\/\/[^@]+$/.test(values.repository))
    throw new Error("--repository must be an https:// URL without credentials");
  const notes = releaseNotes(
    readFileSync(`${ROOT}CHANGELOG.md`, "utf8"),
    manifest.version,
    values.repository,
  );
  const outdir = resolve(values.out);
  prepareFolder(outdir);
  const scratch = mkdtempSync(join(tmpdir(), "slotmesh-release-"));
  try {
    writePackage(`${scratch}/package`, values.repository);
    const files = [writeTarball(`${scratch}/package`, outdir)];
    writeGitTree(`${scratch}/package`, `${outdir}/prebuilt.git`);
    for (const target of targets) {
      console.log(`building the executable for ${target}`);
      files.push(await writeArchive(target, scratch, outdir));
    }
    writeFileSync(`${outdir}/NOTES.md`, notes);
    writeChecksums(outdir, files);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
  console.log(`wrote slotmesh ${manifest.version} to ${outdir}; the tag in prebuilt.git is ${PREBUILT_TAG}`);
}

await runScript("release", main);
