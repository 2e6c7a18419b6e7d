// Installs the programs of the soak `platforms` on first use. Only debootstrap, bubblewrap and buildah become packages
// of this machine. The emulators live in a Debian 13 tree, because Bun needs a newer Wine than Debian 12 has.
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PEERS_DIRECTORY } from "../peers.ts";
import { run, type SpawnOptions } from "../process.ts";

/** The limit for a set-up that may have to download and install everything. */
export const SET_UP_TIMEOUT_MS = 1_800_000;
/** Shorter than the timeout of a test in a soak, so that a failure has the command's output. */
const COMMAND_TIMEOUT_MS = 540_000;

/** Prefix for a command whose mounts and descendants must not outlive it. */
export const CONTAINED = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];

const APT_ENV = { DEBIAN_FRONTEND: "noninteractive" };
const APT_INSTALL = ["apt-get", "install", "-y", "--no-install-recommends"];

export const canInstallPrograms =
  process.arch === "x64" &&
  process.getuid?.() === 0 &&
  ["apt-get", "micromamba"].every((program) => Bun.which(program) !== null);

/** Resolves to the standard output. Rejects with all output if the command fails. */
export async function runStep(command: readonly string[], options: SpawnOptions = {}): Promise<string> {
  const { code, output, stdout } = await run(command, options, COMMAND_TIMEOUT_MS);
  if (code !== 0) throw new Error(`${command.join(" ")} exited with ${code}:\n${output}`);
  return stdout;
}

/** Installs a Debian package on this machine, unless its program is on PATH. */
export async function provideProgram(program: string, debianPackage = program): Promise<void> {
  if (Bun.which(program) !== null) return;
  await run(["apt-get", "update", "-q"]); // the installation may succeed although one source has failed
  await runStep([...APT_INSTALL, debianPackage], { env: APT_ENV });
}

/** Returns the path of a cached folder. An interrupted installation starts again from nothing. */
async function provideFolder(name: string, install: (folder: string) => Promise<void>): Promise<string> {
  const parent = join(PEERS_DIRECTORY, "platforms");
  const folder = join(parent, name);
  if (existsSync(folder)) return folder;
  const partial = `${folder}.partial`;
  mkdirSync(parent, { recursive: true });
  rmSync(partial, { recursive: true, force: true });
  await install(partial);
  renameSync(partial, folder);
  return folder;
}

/** Returns the root of a minimal Debian 13. */
export const provideDebian = (): Promise<string> =>
  provideFolder("debian-13", async (folder) => {
    await provideProgram("debootstrap");
    await runStep([...CONTAINED, "debootstrap", "--force-check-gpg", "--variant=minbase", "trixie", folder]);
  });

/** Returns the root of a Debian 13 with Wine, qemu, and Node for arm64. Its npm needs `provideWindowsNode` at /opt. */
export async function provideEmulators(): Promise<string> {
  await provideProgram("bwrap", "bubblewrap");
  return await provideFolder("emulators", async (folder) => {
    await runStep(["cp", "-a", await provideDebian(), folder]);
    const enter = [
      [
        "bwrap",
        "--die-with-parent",
        "--unshare-pid",
        "--bind",
        folder,
        "/",
        "--dev",
        "/dev",
        "--proc",
        "/proc",
      ],
      ["--ro-bind", "/etc/resolv.conf", "/etc/resolv.conf", "--unsetenv", "TMPDIR"],
    ].flat();
    for (const command of [
      ["dpkg", "--add-architecture", "arm64"],
      ["apt-get", "update", "-q"],
      [...APT_INSTALL, "wine", "wine64", "qemu-user", "nodejs:arm64"],
      ["apt-get", "clean"],
    ])
      await runStep([...enter, ...command], { env: APT_ENV });
    // Debian's npm depends on hundreds of packages. The one in Node for Windows is plain JavaScript.
    const npm = '#!/bin/sh\nexec node /opt/node_modules/npm/bin/npm-cli.js "$@"\n';
    writeFileSync(join(folder, "usr/bin/npm"), npm, { mode: 0o755 });
  });
}

/** Returns the folder that contains node.exe and npm.cmd. conda-forge has no Node 26 for Windows. */
export const provideWindowsNode = (): Promise<string> =>
  provideFolder("windows-node-22", async (folder) => {
    const source = ["--platform", "win-64", "--override-channels", "-c", "conda-forge"];
    await runStep(["micromamba", "create", "-q", "-y", "-p", folder, ...source, "nodejs=22"]);
  });
