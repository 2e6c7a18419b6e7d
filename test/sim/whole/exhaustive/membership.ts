// What the operator of a sweep does: adds, bars and removes nodes, and repairs the cluster after the loss of a disk.
import { LiveCluster } from "../../../../src/admin/live-cluster.ts";
import { recover } from "../../../../src/admin/recovery/recover.ts";
import { RecordingUi } from "../../../support/copy/operator-ui.ts";
import { isError, PORT } from "../connection.ts";
import { hasSlots, newestClaimant, ownerIdOf } from "../judge/observations.ts";
import { beginAtomicMigration } from "../migrations.ts";
import type { Server } from "../server.ts";
import { isAwake, type JudgedCluster, LONG_WAIT_MS, SHORT_WAIT_MS, SLOT } from "./judged-cluster.ts";

/** The numbers of the masters that join later. Each gets the slot with its number. */
const EXTRA_MASTERS = [8, 9];

/** No event affects n6, except for its links. */
const steadyVoterOf = ({ servers }: JudgedCluster): Server => servers.get("n6")!;

/** Returns the running node with this role in the shard of n5. */
export const voterOf = (
  { cluster, servers }: JudgedCluster,
  role: "master" | "replica",
): Server | undefined =>
  cluster
    .shardOf(servers.get("n5")!)
    .find(({ isRunning, isMaster }) => isRunning && isMaster === (role === "master"));

export const isReplica = (judged: JudgedCluster, server: Server): boolean =>
  !server.isMaster && ownerIdOf(steadyVoterOf(judged), SLOT) !== server.id;

export async function bar(server: Server, value: "yes" | "no"): Promise<boolean> {
  server.directives = { ...server.directives, "cluster-replica-no-failover": value };
  return !isError(await server.call("CONFIG", "SET", "cluster-replica-no-failover", value));
}

async function join(judged: JudgedCluster, number: number): Promise<Server> {
  const server = await judged.startServer(number);
  const members = judged.cluster.servers.filter(({ isRunning }) => isRunning);
  await server.connect().mustAll(members.map(({ host }) => ["CLUSTER", "MEET", host, PORT]));
  return server;
}

export async function addReplica(judged: JudgedCluster): Promise<boolean> {
  const { cluster } = judged;
  const master = newestClaimant(cluster, SLOT)!;
  const server = await join(judged, 4);
  const replicate = async (): Promise<boolean> =>
    (await server.call("CLUSTER", "REPLICATE", master.id)) === "OK";
  const isAccepted = await cluster.sim.poll(replicate, SHORT_WAIT_MS, 5);
  if (isAccepted) cluster.shardOf(master).push(server);
  else cluster.shards.push([server]);
  return isAccepted;
}

export async function grow(judged: JudgedCluster): Promise<void> {
  for (const number of EXTRA_MASTERS) {
    const server = await join(judged, number);
    await server.must("CLUSTER", "ADDSLOTS", number);
    judged.cluster.shards.push([server]);
  }
}

export async function shrink(judged: JudgedCluster): Promise<boolean> {
  const { sim } = judged.cluster;
  const target = steadyVoterOf(judged);
  for (const slot of EXTRA_MASTERS) {
    const source = judged.servers.get(`n${slot}`)!;
    const hasBegun = async (): Promise<boolean> =>
      (await beginAtomicMigration(source, target, slot)) === "OK";
    const hasEnded = (): boolean => !hasSlots(source) && ownerIdOf(target, slot) === target.id;
    if (!(await sim.poll(hasBegun, LONG_WAIT_MS)) || !(await sim.poll(hasEnded, LONG_WAIT_MS, 5)))
      return false;
  }
  for (const number of EXTRA_MASTERS) forget(judged, judged.servers.get(`n${number}`)!);
  return true;
}

/** Removes a node for good. The nodes that are down miss the command. */
export function forget(judged: JudgedCluster, server: Server): void {
  judged.destroy(server);
  dropDestroyed(judged, [server]);
  for (const each of judged.cluster.servers.filter(isAwake)) void each.call("CLUSTER", "FORGET", server.id);
}

function dropDestroyed({ cluster }: JudgedCluster, servers: readonly Server[]): void {
  for (const server of servers) {
    const shard = cluster.shardOf(server);
    shard.splice(shard.indexOf(server), 1);
    if (shard.length === 0 && cluster.shards.includes(shard))
      cluster.shards.splice(cluster.shards.indexOf(shard), 1);
  }
}

/**
 * Removes the nodes that have lost their disks. Runs `slotmesh recover` if the slot's master is among them, and no
 * replica has to take over. Call when all other faults have ended.
 */
export async function removeLostNodes(judged: JudgedCluster): Promise<void> {
  const { cluster, destroyed, judge } = judged;
  const { sim } = cluster;
  const lost = cluster.servers.filter((server) => destroyed.has(server));
  for (const server of lost) server.stopEmptyNode();
  const hasOwner = (): boolean => newestClaimant(cluster, SLOT) !== undefined;
  const shard = cluster.shardOf(judged.servers.get("n1")!);
  if (lost.length > 0 && !hasOwner() && !(await sim.poll(hasOwner, judge.progress.boundMs / 4))) {
    sim.note("* slotmesh recover");
    const entry = await LiveCluster.connect({ host: steadyVoterOf(judged).host, port: PORT });
    await recover(entry, undefined, new RecordingUi()).finally(() => entry.close());
    // A replica without a copy of the slots has become a master of its own.
    for (const server of shard.filter(({ isMaster }) => isMaster).slice(1))
      cluster.shards.push(shard.splice(shard.indexOf(server), 1));
  }
  dropDestroyed(judged, lost);
}

/** A node may have missed CLUSTER FORGET, and a replica refuses to forget its master until it follows the successor. */
export async function repeatForgetting({ cluster, destroyed }: JudgedCluster): Promise<void> {
  for (const { id } of destroyed)
    void (await Promise.all(cluster.servers.map((server) => server.call("CLUSTER", "FORGET", id))));
}
