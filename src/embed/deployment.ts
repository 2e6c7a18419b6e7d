// The nodes behind a handle, for the features that `startServer`, `startCluster` and `startSentinels` share.
import { currentAddress } from "../sentinel/phase.ts";
import type { ClusterMember } from "./api.ts";
import type { EmbeddedNode } from "./nodes/node.ts";

/** A master that sentinels monitor, and its replicas. */
export interface WatchedShard {
  readonly name: string;
  /** The initial master, then the initial replicas. A failover changes the roles, but not this order. */
  readonly nodes: readonly EmbeddedNode[];
}

export interface SentinelSet {
  readonly kind: "sentinels";
  readonly sentinels: readonly EmbeddedNode[];
  readonly shards: readonly WatchedShard[];
}

/** What the shared features use of a `Cluster`. That class uses them in turn, so it is not imported. */
export interface ClusterParts {
  readonly members: readonly { readonly node: EmbeddedNode; readonly handle: ClusterMember }[];
  readonly network: { partition(groups: readonly (readonly ClusterMember[])[]): void };
  heal(): void;
}

export type HandleNodes =
  | { readonly kind: "server"; readonly node: EmbeddedNode }
  | { readonly kind: "cluster"; readonly cluster: ClusterParts }
  | SentinelSet;

/** Returns the masters and replicas, including stopped ones. */
export function dataNodesOf(deployment: HandleNodes): readonly EmbeddedNode[] {
  switch (deployment.kind) {
    case "server":
      return [deployment.node];
    case "cluster":
      return deployment.cluster.members.map(({ node }) => node);
    case "sentinels":
      return deployment.shards.flatMap(({ nodes }) => nodes);
    default:
      return deployment satisfies never;
  }
}

/**
 * Returns a shard's master, according to the sentinel with the newest configuration. The nodes' own roles
 * decide only if no sentinel is running, because a former master restarts as a master.
 */
export function currentMasterOf(
  sentinels: readonly EmbeddedNode[],
  { name, nodes }: WatchedShard,
): EmbeddedNode {
  const [newest] = sentinels
    .filter(({ isRunning }) => isRunning)
    .flatMap(({ running }) => running.layers.sentinel!.state.masters.get(name) ?? [])
    .toSorted((a, b) => b.configEpoch - a.configEpoch);
  const isMaster = (node: EmbeddedNode): boolean =>
    newest === undefined
      ? node.isRunning && !node.running.layers.base.role.isReplica
      : node.port === currentAddress(newest).port;
  const master = nodes.find(isMaster);
  if (master === undefined) throw new Error(`no node of this set is the master of ${name}`);
  return master;
}
