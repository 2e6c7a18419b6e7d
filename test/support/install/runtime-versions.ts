// The pinned runtimes that CI runs: Bun and Deno from their npm packages, and the oldest Node 26 that conda-forge has.
// `.ci/run install` installs them. The installed Node serves as the newest one.
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const RUNTIME_VERSIONS = { bun: "1.5.0", deno: "2.9.10" } as const;
type Runtime = keyof typeof RUNTIME_VERSIONS;

/** Contains one installation prefix per program from conda-forge. */
export const PEERS_DIRECTORY =
  process.env["SLOTMESH_PEERS"] ?? fileURLToPath(new URL("../../../.peers", import.meta.url));

const OLDEST_NODE_VERSION = "26.10.0";

/** The path of the executable. Skip the test unless `hasOldestNode` is true. */
export const OLDEST_NODE = join(PEERS_DIRECTORY, `node-${OLDEST_NODE_VERSION}/bin/node`);
export const hasOldestNode = existsSync(OLDEST_NODE);

export interface PinnedRuntime {
  readonly runtime: Runtime | "node";
  readonly version: string;
  readonly isMissing: boolean;
  provide(): string;
}

export const PINNED_RUNTIMES: PinnedRuntime[] = [
  ...(["bun", "deno"] as const).map((runtime) => ({
    runtime,
    version: RUNTIME_VERSIONS[runtime],
    isMissing: false,
    provide: () => provideRuntime(runtime),
  })),
  { runtime: "node", version: OLDEST_NODE_VERSION, isMissing: !hasOldestNode, provide: () => OLDEST_NODE },
];

const PRINT_PATH = { bun: ["-p", "process.execPath"], deno: ["eval", "console.log(Deno.execPath())"] };
const downloads = new Map<string, string>();

/** Returns the path of a runtime's executable, which is downloaded on first use. */
export function provideRuntime(runtime: Runtime): string {
  const name = `${runtime}@${RUNTIME_VERSIONS[runtime]}`;
  const known = downloads.get(name);
  if (known !== undefined) return known;
  const { status, stdout, stderr } = spawnSync("npx", ["-y", name, ...PRINT_PATH[runtime]], {
    encoding: "utf8",
  });
  if (status !== 0) throw new Error(`'npx ${name}' failed:\n${stderr}`);
  downloads.set(name, stdout.trim());
  return stdout.trim();
}
