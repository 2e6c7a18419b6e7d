// Finds the servers to compare: slotmesh and each installed peer.
import { execFileSync } from "node:child_process";
import manifest from "../../package.json" with { type: "json" };
import type { Scope } from "../../test/support/cleanup.ts";
import { eventually } from "../../test/support/eventually.ts";
import { peerProgram, PEERS } from "../../test/support/peers.ts";
import { type Flags, REDIS_FLAGS, ROOT, type Server, start } from "../../test/support/servers.ts";

export const OURS = "slotmesh";
/** The name of the minimal server (ceiling.ts) in results. */
export const FLOOR = "floor";

export interface Product {
  readonly name: string;
  readonly command: readonly string[];
}

const SERVER_SCRIPT = manifest.scripts.server
  .split(" ")
  .map((word) => (word === "bun" ? process.execPath : word));

/** Runs the command of `bun run server`. */
export const SLOTMESH: Product = { name: OURS, command: ["env", "-C", ROOT, ...SERVER_SCRIPT] };
export const REDIS_SERVER: Product = { name: "redis-server", command: ["redis-server"] };

const PEER_PROGRAMS: readonly (readonly [name: string, program: string])[] = [
  ["redis-server", "redis-server"],
  ...PEERS.map((peer) => [peer, peerProgram(peer, "server")] as const),
];

/** Returns a server program's version, or undefined if the program is not installed. */
function versionOf(program: string): string | undefined {
  if (Bun.which(program) === null) return undefined;
  return /v=(\S+)/.exec(execFileSync(program, ["--version"]).toString())?.[1] ?? "unknown";
}

/** Returns the version of each product. For a missing peer, returns the program that was not found. */
export function productVersions(): Record<string, string> {
  const peers = PEER_PROGRAMS.map(
    ([name, program]) => [name, versionOf(program) ?? `not installed (${program})`] as const,
  );
  return { [OURS]: manifest.version, ...Object.fromEntries(peers) };
}

/** Returns slotmesh, followed by the installed peers. */
export function installedProducts(): Product[] {
  const peers = PEER_PROGRAMS.flatMap(([name, program]) => {
    const version = versionOf(program);
    return version === undefined ? [] : [{ name: `${name} ${version}`, command: [program] }];
  });
  return [SLOTMESH, ...peers];
}

/** Starts one server. Persistence is off unless `flags` enables it. */
export function startCold(scope: Scope, { name, command }: Product, flags: Flags = {}): Promise<Server> {
  return start(scope, name, command, { ...REDIS_FLAGS, ...flags }, {});
}

/** Like `startCold`, and waits for slotmesh's warm-up, which would disturb the first measurements. */
export async function startProduct(scope: Scope, product: Product, flags: Flags = {}): Promise<Server> {
  const server = await startCold(scope, product, flags);
  await untilWarm(server);
  return server;
}

export async function untilWarm(server: Server): Promise<void> {
  const client = await server.connect();
  const isWarm = async (): Promise<boolean> =>
    !(await client.text("INFO", "server")).includes("warm_up_in_progress");
  await eventually(isWarm, 60_000, "the server is warm");
  client.close();
}

/** For measurements of memory growth, which the release of the warm-up's garbage would understate. */
export const withoutWarmUp = (product: Product): Product =>
  product.name === OURS ? { ...product, command: [...product.command, "--warm-up", "no"] } : product;
