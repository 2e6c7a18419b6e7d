// Deployments for testing third-party Redis libraries: a standalone node and a cluster. Also creates ioredis
// and node-redis clients for them.
import { Cluster, Redis } from "ioredis";
import { createClient, createCluster } from "redis";
import { startCluster } from "../../../src/embed/index.ts";
import type { Scope } from "../cleanup.ts";
import { Client } from "../client.ts";
import { info } from "../cluster.ts";
import { eventually } from "../eventually.ts";
import { startSubject } from "../servers.ts";

export interface Deployment {
  readonly ports: readonly number[];
  readonly isCluster: boolean;
}

export const DEPLOYMENTS = [
  ["a node", startStandalone],
  ["a cluster", startThreeMasters],
] as const;

/** Starts a standalone node in its own process. With SLOTMESH_SUBJECT=redis, the node is a redis-server. */
async function startStandalone(scope: Scope): Promise<Deployment> {
  const { port } = await startSubject(scope);
  return { ports: [port], isCluster: false };
}

export async function startThreeMasters(scope: Scope): Promise<Deployment> {
  const cluster = await startCluster({ masters: 3, replicas: 1 });
  scope.defer(() => cluster.stop());
  return { ports: cluster.ports, isCluster: true };
}

/** Promotes every replica of a cluster with CLUSTER FAILOVER. */
export async function failOverAll({ ports }: Deployment): Promise<void> {
  const isMaster = async (port: number): Promise<boolean> =>
    (await info(port, "replication"))["role"] === "master";
  const masters = await Promise.all(ports.map(isMaster));
  for (const port of ports.filter((_, i) => !masters[i])) {
    const node = await Client.open(port);
    await node.ok("CLUSTER", "FAILOVER");
    node.close();
    await eventually(() => isMaster(port), `${port} is promoted`);
  }
}

/** Returns an ioredis client that retries without limit and disconnects when the scope closes. */
export function ioredis(scope: Scope, { ports, isCluster }: Deployment): Redis | Cluster {
  const options = { maxRetriesPerRequest: null };
  const client = isCluster
    ? new Cluster(
        ports.map((port) => ({ host: "127.0.0.1", port })),
        { redisOptions: options },
      )
    : new Redis(ports[0]!, options);
  client.on("error", () => {}); // the server may stop before the client
  scope.defer(() => client.disconnect());
  return client;
}

/** Returns a connected node-redis client that is closed when the scope closes. */
export async function nodeRedis(scope: Scope, { ports, isCluster }: Deployment) {
  const nodes = ports.map((port) => ({ url: `redis://127.0.0.1:${port}` }));
  const client = isCluster ? createCluster({ rootNodes: nodes }) : createClient(nodes[0]);
  client.on("error", () => {});
  await client.connect();
  scope.defer(() => client.close()); // waits for pending replies
  return client;
}
