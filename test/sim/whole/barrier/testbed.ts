// The deployments in which the reply barrier is checked, and the disks that must have a committed write.
import type { Simulation } from "../../io/simulation.ts";
import type { Connection } from "../connection.ts";
import type { Server } from "../server.ts";
import { attachReplica, startCluster, startStandalone } from "../steps.ts";

/** All keys start with this hash tag, so one master has them. */
export const TAG = "{t}";

export const DEPLOYMENTS = ["a single server", "a cluster", "a cluster with cluster-write-acks 1"] as const;
/** In these, the checked clients are those of a replica, which must wait for its own disk too. */
export const REPLICA_DEPLOYMENTS = ["a standalone replica", "a replica in a cluster"] as const;
export const ALL_DEPLOYMENTS = [...DEPLOYMENTS, ...REPLICA_DEPLOYMENTS];
export type Deployment = (typeof ALL_DEPLOYMENTS)[number];

/** Output has revealed an uncommitted write. */
export class Leak extends Error {}

export interface Testbed {
  readonly sim: Simulation;
  /** The owner of the keys. */
  readonly master: Server;
  /** The server whose readers and observers are checked: the master, or its replica. */
  readonly reader: Server;
  /** For those clients, a write is committed when all of these servers have synced it. */
  readonly inSync: readonly Server[];
  /** In a cluster, the master of another shard. */
  readonly peer?: Server;
}

/** Neither a slow disk nor a clock step may make a node seem to have failed. */
const NODE_TIMEOUT_MS = 60_000;

export async function startTestbed(sim: Simulation, deployment: Deployment): Promise<Testbed> {
  const durable = {
    appendonly: "yes",
    appendfsync: "always",
    "auto-aof-rewrite-percentage": 0,
  };
  if (deployment === "a single server" || deployment === "a standalone replica") {
    const master = await startStandalone(sim, 1, durable);
    if (deployment === "a single server") return { sim, master, reader: master, inSync: [master] };
    const reader = await attachReplica(sim, await startStandalone(sim, 2, durable), master);
    return { sim, master, reader, inSync: [reader] };
  }
  const replicas = deployment === "a cluster" ? 0 : 1;
  const acks = deployment === "a cluster with cluster-write-acks 1" ? 1 : 0;
  const directives = { ...durable, "cluster-write-acks": acks, "cluster-node-timeout": NODE_TIMEOUT_MS };
  const cluster = await startCluster(sim, { masters: 2, replicas, directives });
  const slot = Number(await cluster.servers[0]!.must("CLUSTER", "KEYSLOT", TAG));
  const master = (await cluster.ownerOf(slot))!;
  await cluster.retry(master, "SET", `${TAG}ready`, 1);
  const peer = cluster.servers.find((server) => server.isMaster && server !== master)!;
  const shard = cluster.shardOf(master);
  if (deployment !== "a replica in a cluster") return { sim, master, reader: master, inSync: shard, peer };
  const reader = shard.find((server) => server !== master)!;
  return { sim, master, reader, inSync: [reader], peer };
}

/** Connects to the server whose clients are checked. */
export function connectReader({ master, reader, peer }: Testbed): Connection {
  const connection = reader.connect();
  if (reader !== master && peer !== undefined) void connection.call("READONLY");
  return connection;
}
