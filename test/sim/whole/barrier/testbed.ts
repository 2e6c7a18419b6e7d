// The deployments in which the reply barrier is checked, and the disks that must have a committed write.
import type { Simulation } from "../../io/simulation.ts";
import type { Server } from "../server.ts";
import { startCluster, startStandalone } from "../steps.ts";

/** All keys start with this hash tag, so one master has them. */
export const TAG = "{t}";

export const DEPLOYMENTS = ["a single server", "a cluster", "a cluster with cluster-write-acks 1"] as const;
export type Deployment = (typeof DEPLOYMENTS)[number];

/** Output has revealed an uncommitted write. */
export class Leak extends Error {}

export interface Testbed {
  readonly sim: Simulation;
  /** The owner of the keys. */
  readonly master: Server;
  /** A write is committed when all of these servers have synced it. */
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
    "compat-version": 8,
  };
  if (deployment === "a single server") {
    const master = await startStandalone(sim, 1, durable);
    return { sim, master, inSync: [master] };
  }
  const replicas = deployment === "a cluster" ? 0 : 1;
  const directives = { ...durable, "cluster-write-acks": replicas, "cluster-node-timeout": NODE_TIMEOUT_MS };
  const cluster = await startCluster(sim, { masters: 2, replicas, directives });
  const slot = Number(await cluster.servers[0]!.must("CLUSTER", "KEYSLOT", TAG));
  const master = (await cluster.ownerOf(slot))!;
  await cluster.retry(master, "SET", `${TAG}ready`, 1);
  const peer = cluster.servers.find((server) => server.isMaster && server !== master)!;
  return { sim, master, inSync: cluster.shardOf(master), peer };
}
