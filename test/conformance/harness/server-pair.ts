// Starts the two servers that a conformance test compares.
import { beforeAll } from "bun:test";
import { fileScope, type Scope } from "../../support/cleanup.ts";
import { type PeerName, startPeer } from "../../support/peers.ts";
import { ownAllSlots, type Server, startSlotmesh, subjectIsRedis } from "../../support/servers.ts";
import type { Mode } from "./step.ts";

export interface ServerPair {
  readonly theirs: Server;
  readonly ours: Server;
}

/**
 * Addresses in slotmesh's WebAssembly memory from this value on are negative when read as signed 32-bit
 * integers. Standalone tests store their data above this address, to detect sign errors.
 */
const FIRST_NEGATIVE_ADDRESS = 2 ** 31;

const START_TIMEOUT_MS = 60_000;

/** The pair is available once the `beforeAll` hooks have run. */
interface StartedPair {
  readonly servers: ServerPair;
}

/**
 * Starts the judge and the server under test with the same flags, in a `beforeAll` hook. In cluster mode, each
 * server owns all slots.
 */
export function useServerPair(mode: Mode, judge: PeerName = "redis"): StartedPair {
  const scope = fileScope();
  return usePair(() => startPair(scope, mode, judge));
}

/** The running pairs of `useSharedPair`, by mode and judge. Each function resets its pair's configuration. */
const sharedPairs = new Map<string, () => Promise<ServerPair>>();

/**
 * Like `useServerPair`, but reuses a running pair from an earlier call, with its initial configuration. The keys
 * remain. A new pair runs until `scope` closes.
 */
export function useSharedPair(scope: Scope, mode: Mode, judge: PeerName = "redis"): StartedPair {
  const key = `${mode} ${judge}`;
  return usePair(async () => {
    const reuse = sharedPairs.get(key);
    if (reuse !== undefined) return await reuse();
    const pair = await startPair(scope, mode, judge);
    const resets = await Promise.all([pair.theirs, pair.ours].map(recordConfiguration));
    sharedPairs.set(key, () => Promise.all(resets.map((reset) => reset())).then(() => pair));
    scope.defer(() => void sharedPairs.delete(key));
    return pair;
  });
}

/** Returns a function that restores the server's current configuration. */
async function recordConfiguration(server: Server): Promise<() => Promise<void>> {
  const initial = await configurationOf(server);
  return async () => {
    const client = await server.connect();
    for (const [name, value] of await configurationOf(server))
      if (value !== initial.get(name)) await client.ok("CONFIG", "SET", name, initial.get(name)!);
    client.close();
  };
}

async function configurationOf(server: Server): Promise<Map<string, string>> {
  const client = await server.connect();
  const words = (await client.must("CONFIG", "GET", "*")) as string[];
  client.close();
  return new Map(words.flatMap((name, i) => (i % 2 === 0 ? [[name, words[i + 1]!] as const] : [])));
}

function usePair(provide: () => Promise<ServerPair>): StartedPair {
  let servers: ServerPair | undefined;
  beforeAll(async () => void (servers = await provide()), START_TIMEOUT_MS);
  return {
    get servers(): ServerPair {
      if (servers === undefined) throw new Error("the servers did not start");
      return servers;
    },
  };
}

async function startPair(scope: Scope, mode: Mode, judge: PeerName): Promise<ServerPair> {
  const flags = { "cluster-enabled": mode === "cluster" ? "yes" : "no" };
  const [theirs, ours] = await Promise.all([
    startPeer(scope, judge, flags),
    subjectIsRedis() ? startPeer(scope, judge, flags) : startSlotmesh(scope, flags),
  ]);
  if (mode === "cluster") await Promise.all([ownAllSlots(theirs), ownAllSlots(ours)]);
  else if (!subjectIsRedis()) await reserve(ours, FIRST_NEGATIVE_ADDRESS);
  return { theirs, ours };
}

/** Reserves `bytes` of slotmesh's WebAssembly memory, so that the test data is stored at higher addresses. */
async function reserve(server: Server, bytes: number): Promise<void> {
  const client = await server.connect();
  await client.ok("DEBUG", "RESERVE", bytes);
  client.close();
}
