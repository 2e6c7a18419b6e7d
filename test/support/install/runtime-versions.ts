// The oldest and the newest version of each runtime that CI runs. `.ci/run install` installs the same versions:
// Bun and Deno from their npm packages, and Node from conda-forge, whose oldest Node 20 is 20.1.
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

export const RUNTIME_VERSIONS = {
  bun: { oldest: "1.4.5", newest: "1.5.0" },
  deno: { oldest: "2.0.0", newest: "2.9.6" },
  node: { oldest: "20.1.0", newest: "26.10.0" },
} as const;
type Runtime = keyof typeof RUNTIME_VERSIONS;
type Age = "oldest" | "newest";

/** Contains one installation prefix per program from conda-forge. */
export const PEERS_DIRECTORY =
  process.env["SLOTMESH_PEERS"] ?? fileURLToPath(new URL("../../../.peers", import.meta.url));

/** Node's current long-term release, which has deprecation warnings that the other two versions lack. */
const LTS_NODE = "24.16.0";

const nodePathOf = (version: string): string => join(PEERS_DIRECTORY, `node-${version}/bin/node`);
const nodeOf = (age: Age): string => nodePathOf(RUNTIME_VERSIONS.node[age]);

/** False for a Node that `.ci/run install` has not installed. Bun and Deno are downloaded on first use. */
export const hasRuntime = (runtime: Runtime, age: Age): boolean =>
  runtime !== "node" || existsSync(nodeOf(age));

export interface PinnedRuntime {
  readonly runtime: Runtime;
  readonly version: string;
  readonly isMissing: boolean;
  provide(): string;
}

/** Every version that CI runs, in ascending order for each runtime. */
export const PINNED_RUNTIMES: PinnedRuntime[] = [
  ...(["bun", "deno"] as const).flatMap((runtime) =>
    (["oldest", "newest"] as const).map((age) => ({
      runtime,
      version: RUNTIME_VERSIONS[runtime][age],
      isMissing: false,
      provide: () => provideRuntime(runtime, age),
    })),
  ),
  ...[RUNTIME_VERSIONS.node.oldest, LTS_NODE, RUNTIME_VERSIONS.node.newest].map((version) => ({
    runtime: "node" as const,
    version,
    isMissing: !existsSync(nodePathOf(version)),
    provide: () => nodePathOf(version),
  })),
];

const PRINT_PATH = { bun: ["-p", "process.execPath"], deno: ["eval", "console.log(Deno.execPath())"] };
const downloads = new Map<string, string>();

/** Returns the path of a runtime's executable. Skip the test unless `hasRuntime` is true. */
export function provideRuntime(runtime: Runtime, age: Age): string {
  if (runtime === "node") return nodeOf(age);
  const name = `${runtime}@${RUNTIME_VERSIONS[runtime][age]}`;
  const known = downloads.get(name);
  if (known !== undefined) return known;
  const { status, stdout, stderr } = spawnSync("npx", ["-y", name, ...PRINT_PATH[runtime]], {
    encoding: "utf8",
  });
  if (status !== 0) throw new Error(`'npx ${name}' failed:\n${stderr}`);
  downloads.set(name, stdout.trim());
  return stdout.trim();
}
