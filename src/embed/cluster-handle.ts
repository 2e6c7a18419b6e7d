// The public handles of an embedded cluster and of its nodes.
import { slotRanges } from "../cluster/bus/slot-bitmap.ts";
import { isReplica } from "../cluster/node.ts";
import type { ClusterMember, EmbeddedCluster } from "./api.ts";
import type { Cluster } from "./cluster.ts";
import { addressOf, createHandle, createRootHandle, nodeMethods } from "./handle.ts";
import type { EmbeddedNode } from "./node.ts";

/** A node of a cluster and the handle that users have of it. */
export interface Member {
  readonly node: EmbeddedNode;
  readonly handle: ClusterMember;
}

/** The handle reports the node's own view of the cluster; for a stopped node, its last view. */
export function createMember(node: EmbeddedNode): Member {
  const state = {
    get id() {
      return node.cluster.id;
    },
    ...addressOf(node),
    get role() {
      return isReplica(node.cluster.state.myself) ? "replica" : "master";
    },
    get masterPort() {
      const view = node.cluster.state;
      return isReplica(view.myself) ? view.masterOf(view.myself)?.port : undefined;
    },
    get slots() {
      return slotRanges(node.cluster.state.myself.slots);
    },
  } as const;
  return { node, handle: createHandle(state, nodeMethods(node)) };
}

export function createClusterHandle(cluster: Cluster): EmbeddedCluster {
  const state = {
    host: cluster.members[0]!.handle.host,
    get ports() {
      return cluster.members.map((member) => member.handle.port);
    },
    nodes: cluster.handles,
  };
  const methods: Omit<EmbeddedCluster, keyof typeof state | "clock" | typeof Symbol.asyncDispose> = {
    ownerOf: (key) => cluster.ownerOf(key).handle,
    replicaOf: (key) => cluster.replicaOf(key)?.handle,
    until: (what, timeoutMs) => cluster.until(what, handle, timeoutMs),
    failover: (replica) => cluster.failover(replica),
    fill: (count) => cluster.fill(count),
    reset: () => cluster.reset(),
    addNode: (options) => cluster.addNode(options),
    reshard: (move) => cluster.reshard(move),
    partition: (...groups) => cluster.partition(...groups),
    heal: () => cluster.heal(),
    delay: (from, to, ms) => cluster.delay(from, to, ms),
    drop: (rate) => cluster.drop(rate),
    events: () => cluster.events(),
    stop: () => cluster.stop(),
  };
  const handle: EmbeddedCluster = createRootHandle(state, methods);
  return handle;
}
