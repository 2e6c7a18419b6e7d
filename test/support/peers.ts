// Finds and starts the peers: the current releases of Redis and Valkey, which judge the conformance tests.
// `.ci/run` installs them.
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Scope } from "./cleanup.ts";
import { PEERS_DIRECTORY } from "./install/runtime-versions.ts";
import { type Flags, REDIS_FLAGS, type Server, start, type StartOptions } from "./servers.ts";

export const PEERS = ["redis", "valkey"] as const;
export type PeerName = (typeof PEERS)[number];
/** `.ci/run` installs the same versions. */
export const PEER_VERSIONS = { redis: "8.8.0", valkey: "9.1.0" } as const;

export { PEERS_DIRECTORY };

/** `.ci/run` installs the linter of the GitHub workflows beside the peers. */
export const ACTIONLINT = join(PEERS_DIRECTORY, "actionlint/bin/actionlint");

/** Returns the path of one of a peer's programs, such as valkey-cli. */
export function peerProgram(
  peer: PeerName,
  program: "server" | "cli" | "benchmark" | "check-rdb" | "check-aof",
): string {
  return join(PEERS_DIRECTORY, peer, "bin", `${peer}-${program}`);
}

export function hasPeer(peer: PeerName): boolean {
  return existsSync(peerProgram(peer, "server"));
}

/** Like `startRedis`, but starts Redis 8.8 or Valkey 9.1. */
export function startPeer(
  scope: Scope,
  peer: PeerName,
  flags: Flags = {},
  options: StartOptions = {},
): Promise<Server> {
  return start(scope, `${peer}-server`, [peerProgram(peer, "server")], { ...REDIS_FLAGS, ...flags }, options);
}
