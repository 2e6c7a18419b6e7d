// The nodes behind a handle, for the features that `startServer`, `startCluster` and `startSentinels` share.
import type { Cluster } from "./cluster.ts";
import type { EmbeddedNode } from "./nodes/node.ts";

/** A master that sentinels monitor, and its replicas. */
export interface WatchedShard {
  readonly name: string;
  /** The initial master, then the initial replicas. A failover changes the roles, but not this order. */
  readonly nodes: readonly EmbeddedNode[];
}

export type Deployment =
  | { readonly kind: "server"; readonly node: EmbeddedNode }
  | { readonly kind: "cluster"; readonly cluster: Cluster }
  | {
      readonly kind: "sentinels";
      readonly sentinels: readonly EmbeddedNode[];
      readonly shards: readonly WatchedShard[];
    };

/** Returns the masters and replicas, including stopped ones. */
export function dataNodesOf(deployment: Deployment): readonly EmbeddedNode[] {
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
