// The arrangements of servers that loads run against.
import type { Scope } from "../../test/support/cleanup.ts";
import { untilAgreed, untilOk } from "../../test/support/cluster.ts";
import { attachReplica, untilLinked } from "../../test/support/replication/replication.ts";
import { type Flags, ownAllSlots, type Server } from "../../test/support/servers.ts";
import { OURS, type Product, startProduct } from "./products.ts";

/** Starts a product's servers. Clients connect to the first one. */
export type Topology = (scope: Scope, product: Product) => Promise<readonly [Server, ...Server[]]>;

const CLUSTER_MODE = { "cluster-enabled": "yes" };
export const STANDALONE = { "cluster-enabled": "no" };
const SLOT_RANGES = [[0, 5460], [5461, 10_922], [10_923, 16_383]] as const; // prettier-ignore

/** Rewrites are off, because a peer rewrites in a child process, whose CPU time would not be counted. */
export const AOF = { appendonly: "yes", appendfsync: "everysec", "auto-aof-rewrite-percentage": 0 };

export function ownerOfAllSlots(flags: Flags): Topology {
  return async (scope, product) => {
    const server = await startProduct(scope, product, { ...CLUSTER_MODE, ...flags });
    await ownAllSlots(server);
    return [server];
  };
}

export const singleNode: Topology = ownerOfAllSlots({});
export const loggedNode: Topology = ownerOfAllSlots(AOF);

export const replicatedMaster: Topology = async (scope, product) => {
  const master = await startProduct(scope, product, { ...STANDALONE, ...AOF });
  const replica = await startProduct(scope, product, STANDALONE);
  await attachReplica(replica, master);
  return [master, replica];
};

/** A master of all slots and its replica, in cluster mode. Replication is asynchronous, because a peer has no other kind. */
export function clusterShard(flags: Flags): Topology {
  return async (scope, product) => {
    const all = { ...CLUSTER_MODE, ...(product.name === OURS && { "async-replication": "yes" }), ...flags };
    const startNode = (): Promise<Server> => startProduct(scope, product, all);
    const [master, replica] = await Promise.all([startNode(), startNode()]);
    await ownAllSlots(master);
    await addReplica(replica, [master]);
    return [master, replica];
  };
}

/** Joins a node to the cluster of `masters`, as a replica of the first. */
export async function addReplica(replica: Server, masters: readonly Server[]): Promise<void> {
  const master = masters[0]!;
  const admin = await replica.connect();
  await admin.ok("CLUSTER", "MEET", "127.0.0.1", master.port);
  await untilAgreed([...masters, replica].map(({ port }) => port));
  await admin.ok("CLUSTER", "REPLICATE", await (await master.connect()).text("CLUSTER", "MYID"));
  await untilLinked(admin);
}

export const threeMasters: Topology = async (scope, product) => {
  const startNode = (): Promise<Server> => startProduct(scope, product, CLUSTER_MODE);
  const servers = await Promise.all([startNode(), startNode(), startNode()]);
  await joinThreeMasters(servers);
  return servers;
};

export async function joinThreeMasters(servers: readonly Server[]): Promise<void> {
  const ports = servers.map(({ port }) => port);
  for (const [i, server] of servers.entries()) {
    const client = await server.connect();
    await client.ok("CLUSTER", "SET-CONFIG-EPOCH", i + 1);
    await client.ok("CLUSTER", "ADDSLOTSRANGE", ...SLOT_RANGES[i]!);
    for (const port of ports.slice(0, i)) await client.ok("CLUSTER", "MEET", "127.0.0.1", port);
  }
  await untilAgreed(ports);
  await untilOk(ports);
}
