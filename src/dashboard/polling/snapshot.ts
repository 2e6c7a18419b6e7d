// Combines a topology with the nodes' metrics into a snapshot, and sums a snapshot into a point of the charts.
import { findWaitingShards, WAIT_REMEDY, waitText } from "../../admin/health/waiting-shards.ts";
import { databasesIn, highestPinnedIn } from "../../admin/pinned/databases.ts";
import { byNumber } from "../../base/numbers.ts";
import { addressText } from "../../client/address.ts";
import type { Info } from "../../resp/info-fields.ts";
import type { NodeMetrics, NodeState, Point, Reading, Snapshot } from "./model.ts";
import { lagBetween } from "./node-metrics.ts";
import type { ProbeResult } from "./probe.ts";
import type { LocatedMember, Topology } from "./source.ts";

export function snapshotOf(
  kind: Snapshot["kind"],
  { members, migrations, isServing }: Topology,
  resultOf: (member: LocatedMember) => ProbeResult,
): Snapshot {
  const results = new Map(members.map((member) => [member.id, resultOf(member)]));
  const hosts = members.map(({ host }) => (host === "localhost" ? "127.0.0.1" : host));
  const isOneHost = new Set(hosts.filter(Boolean)).size === 1;
  const nameOf = ({ id, host, port }: Omit<LocatedMember, "address">): string => {
    if (host === "" || port === 0) return id.slice(0, 8);
    return isOneHost ? String(port) : addressText({ host, port });
  };
  const infos = [...results.values()].flatMap((result) => infoIn(result) ?? []);
  const highestPinned = kind === "cluster" ? Math.max(0, ...infos.map(highestPinnedIn)) : 0;
  const names = new Map(members.map((member) => [member.id, nameOf(member)]));
  const waitNotices = new Map(
    findWaitingShards(members.map((member) => ({ ...member, info: infoIn(results.get(member.id)!) }))).map(
      (shard) => [
        shard.masterId,
        `Slots are down, because ${waitText(shard, (id) => names.get(id) ?? id.slice(0, 8))}. ${WAIT_REMEDY}`,
      ],
    ),
  );
  const stateOfNode = ({ address: _address, ...member }: LocatedMember): NodeState => ({
    ...member,
    name: nameOf(member),
    reading: readingOf(results.get(member.id)!, results.get(member.masterId ?? "")),
    ...(highestPinned > 0 && { databases: databasesIn(member.slots, highestPinned) }),
    ...(waitNotices.has(member.id) && { waitNotice: waitNotices.get(member.id)! }),
  });
  const nodes = members.map(stateOfNode).toSorted((a, b) => byNumber.compare(a.name, b.name));
  return { kind, state: overallState(nodes, isServing && waitNotices.size === 0), nodes, migrations };
}

const infoIn = (result: ProbeResult): Info | undefined =>
  result.kind === "reachable" ? result.info.fields : undefined;

function readingOf(own: ProbeResult, master: ProbeResult | undefined): Reading {
  if (own.kind !== "reachable") return own;
  const lagBytes = master?.kind === "reachable" ? lagBetween(master.info, own.info) : undefined;
  // After a Sentinel failover, the old master is listed as a replica before it becomes one.
  const link = own.metrics.link ?? (master === undefined ? undefined : "down");
  return { kind: "reachable", ...own.metrics, link, lagBytes };
}

/** True for a master that owns slots, that sentinels monitor, or that is standalone and has not been replaced. */
export const servesKeys = ({ role, slots, masterName, hasAllKeys = false }: NodeState): boolean =>
  role === "master" && (slots.length > 0 || masterName !== undefined || hasAllKeys);

/** Returns the master that has the whole database, or undefined if the database is not pinned. */
export const pinnedOwnerOf = <Node extends NodeState>(
  nodes: readonly Node[],
  database = 0,
): Node | undefined => nodes.find(({ databases }) => databases?.includes(database));

const isReachable = ({ reading }: NodeState): boolean => reading.kind === "reachable";

export const isHealthy = (node: NodeState): boolean => isReachable(node) && node.health === "ok";

function overallState(nodes: readonly NodeState[], isServing: boolean): Snapshot["state"] {
  if (!nodes.some(isReachable)) return "unreachable";
  if (!isServing || !nodes.filter(servesKeys).every(isReachable)) return "down";
  const isReplicating = metricsIn(nodes, "replica").every(({ link }) => link === "up");
  return isReplicating && nodes.every(isHealthy) ? "ok" : "degraded";
}

const metricsIn = (nodes: readonly NodeState[], wanted: NodeState["role"]): NodeMetrics[] =>
  nodes.flatMap(({ role, reading }) => (role === wanted && reading.kind === "reachable" ? reading : []));

function sum(
  nodes: readonly NodeMetrics[],
  valueOf: (node: NodeMetrics) => number | undefined,
): number | null {
  const values = nodes.flatMap((node) => valueOf(node) ?? []);
  return values.length === 0 ? null : values.reduce((a, b) => a + b);
}

export function pointOf({ nodes }: Snapshot, atMs: number): Point {
  const masters = metricsIn(nodes, "master");
  const replicas = metricsIn(nodes, "replica");
  const all = [...masters, ...replicas];
  const ops = sum(all, ({ opsPerSecond }) => opsPerSecond);
  const busyUs = sum(all, ({ opsPerSecond = 0, latencyUs = 0 }) => opsPerSecond * latencyUs);
  return {
    atMs,
    masterOpsPerSecond: sum(masters, ({ opsPerSecond }) => opsPerSecond),
    replicaOpsPerSecond: sum(replicas, ({ opsPerSecond }) => opsPerSecond),
    meanLatencyUs: ops ? busyUs! / ops : null,
    worstLatencyUs: ops ? Math.max(...all.map(({ latencyUs = 0 }) => latencyUs)) : null,
    memoryBytes: sum(all, ({ memoryBytes }) => memoryBytes),
    clients: sum(all, ({ clients }) => clients),
  };
}
