// Finds redis-server, redis-cli and redis-benchmark. For the tests outside the selection, installs them with
// apt-get if possible.
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { hasPeer } from "./peers.ts";

const TOOLS = [
  ["redis-server", "redis-server"],
  ["redis-cli", "redis-tools"],
  ["redis-benchmark", "redis-tools"],
] as const;

const INSTALL_LIMIT_MS = 300_000;

export const hasRedisCli = Bun.which("redis-cli") !== null;

/** True if Redis 8.8, the judge of the conformance tests, is installed. */
export function hasReferenceServer(): boolean {
  return hasPeer("redis");
}

/** Returns the Debian packages whose programs are not on PATH. */
function missingPackages(find: (program: string) => string | null = Bun.which): string[] {
  return [...new Set(TOOLS.filter(([program]) => find(program) === null).map(([, pack]) => pack))];
}

/**
 * Installs the missing tools, which requires root on a Debian-based system.
 * @returns undefined on success, or a message that explains how to install them manually
 */
export function provideTools(): string | undefined {
  const packages = missingPackages();
  if (packages.length === 0) return undefined;
  const byHand = `the tests need Redis 7.0 as a peer: install ${packages.join(" and ")}`;
  if (!existsSync("/usr/bin/apt-get"))
    return `${byHand} (redis-server, redis-cli and redis-benchmark must be on PATH)`;
  const command = `apt-get install -y --no-install-recommends ${packages.join(" ")}`;
  if (process.getuid?.() !== 0) return `${byHand}: sudo ${command}`;
  console.log(`installing ${packages.join(", ")} with apt-get`);
  for (const args of [["update", "-q"], command.split(" ").slice(1)]) {
    const done = spawnSync("apt-get", args, {
      stdio: ["ignore", "pipe", "pipe"],
      env: { ...process.env, DEBIAN_FRONTEND: "noninteractive" },
      timeout: INSTALL_LIMIT_MS,
    });
    // Ignore a failed `apt-get update`: the install may still succeed.
    if (done.status !== 0 && args[0] !== "update")
      return `${byHand}; '${command}' failed:\n${done.stderr.toString()}`;
  }
  return missingPackages().length === 0 ? undefined : byHand;
}
