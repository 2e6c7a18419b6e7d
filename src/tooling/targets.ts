// The systems for which an executable can be built, and the Bun binary that each executable contains.
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

const RUNTIMES = fileURLToPath(new URL("../../build/runtimes", import.meta.url));

export const TARGETS = [
  "linux-x64",
  "linux-arm64",
  "linux-x64-musl",
  "linux-arm64-musl",
  "darwin-x64",
  "darwin-arm64",
  "windows-x64",
] as const;
export type Target = (typeof TARGETS)[number];

/** Throws if `name` is not a target. */
export function parseTarget(name: string): Target {
  const target = TARGETS.find((each) => each === name);
  if (target === undefined) throw new Error(`unknown target '${name}'; valid targets: ${TARGETS.join(", ")}`);
  return target;
}

/** Returns the file name of a program on the target. Like the bundler, it adds the extension that Windows needs. */
export const programName = (name: string, target: Target): string =>
  target.startsWith("windows") && !name.endsWith(".exe") ? `${name}.exe` : name;

/**
 * Installs the target's build of the running Bun version, and returns the path of its binary. The bundler could
 * download that binary itself, but `bun install` uses the configured registry and verifies the package's checksum.
 */
export function provideRuntime(target: Target): string {
  const folder = `${RUNTIMES}/${target}`;
  const name = `@oven/bun-${target.replace("arm64", "aarch64")}`;
  mkdirSync(folder, { recursive: true });
  writeFileSync(`${folder}/package.json`, JSON.stringify({ dependencies: { [name]: Bun.version } }));
  const install = ["install", "--no-save", "--ignore-scripts", "--os=*", "--cpu=*"];
  execFileSync(process.execPath, install, { cwd: folder, stdio: ["ignore", "ignore", "pipe"] });
  return `${folder}/node_modules/${name}/bin/${programName("bun", target)}`;
}
