// Steps of the scenarios for search in a cluster. Document n has the number n, and is in one of a few slots.
import { expect } from "bun:test";
import type { Plain } from "../../../../support/resp.ts";
import { keysOf } from "../../../../support/search/bare-node.ts";
import type { Simulation } from "../../../io/simulation.ts";
import type { Cluster, ClusterOptions } from "../../cluster.ts";
import { type Connection, PORT } from "../../connection.ts";
import { keyIn } from "../../scenarios/support/testbed.ts";
import type { Server } from "../../server.ts";
import { startCluster } from "../../steps.ts";

/** Two slots of each of three masters. */
export const SLOTS = [0, 1, 6000, 6001, 12_000, 12_001] as const;
export const KEYS = Array.from({ length: 24 }, (_, n) => keyIn(SLOTS[n % SLOTS.length]!, n));
export const ALL = KEYS.toSorted();

export const CREATE = "FT.CREATE i SCHEMA n NUMERIC";
export const SEARCH = "FT.SEARCH i * NOCONTENT LIMIT 0 100";

export const run = (server: Server, line: string): Promise<Plain> => server.must(...line.split(" "));

export async function runOnAll(cluster: Cluster, line: string): Promise<void> {
  for (const server of cluster.servers) await run(server, line);
}

export async function logIn(server: Server, ...credentials: string[]): Promise<Connection> {
  const connection = server.connect();
  await connection.must("AUTH", ...credentials);
  return connection;
}

/** Sends a request on a new connection, and returns its reply or error however long it takes. */
export async function attempt(server: Server, line: string): Promise<Plain> {
  const connection = server.connect();
  return await connection.call(...line.split(" ")).finally(() => connection.close());
}

/** Returns the sorted keys of all documents, or the error. */
export async function find(server: Server): Promise<Plain> {
  const reply = await attempt(server, SEARCH);
  if (!Array.isArray(reply)) return reply;
  expect(reply[0]).toBe(reply.length - 1);
  return keysOf(reply);
}

export async function writeDocuments(cluster: Cluster): Promise<void> {
  for (const [n, key] of KEYS.entries()) {
    const owner = await cluster.ownerOf(SLOTS[n % SLOTS.length]!);
    await owner!.must("HSET", key, "n", n);
  }
  await cluster.untilHealthy();
}

/** Starts a cluster with the index `i` and its documents. */
export async function startWithIndex(sim: Simulation, options?: ClusterOptions): Promise<Cluster> {
  const cluster = await startCluster(sim, options);
  await run(cluster.servers[0]!, CREATE);
  await writeDocuments(cluster);
  return cluster;
}

export const mastersOf = (cluster: Cluster): [Server, Server, Server] =>
  cluster.shards.map((shard) => shard.find(({ isMaster }) => isMaster)) as [Server, Server, Server];

/** Opens slot 0 for a key-by-key migration, and moves one of its keys. */
export async function moveOneKey(cluster: Cluster, source: Server, target: Server): Promise<void> {
  await target.must("CLUSTER", "SETSLOT", 0, "IMPORTING", source.id);
  await source.must("CLUSTER", "SETSLOT", 0, "MIGRATING", target.id);
  await source.must("MIGRATE", target.host, PORT, KEYS[0]!, 0, 1000);
  await cluster.untilHealthy();
}

/** Waits until every running server has exactly these indexes. */
export function untilListed(cluster: Cluster, names: readonly string[]): Promise<void> {
  const isListed = async (server: Server): Promise<boolean> =>
    !server.isRunning || String([await server.call("FT._LIST")].flat().toSorted()) === String(names);
  return cluster.sim.until(`all servers list [${names}]`, async () =>
    (await Promise.all(cluster.servers.map(isListed))).every(Boolean),
  );
}
