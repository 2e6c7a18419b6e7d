// A node of an embedded cluster, together with its public handle.
import { slotRanges } from "../base/slot-bitmap.ts";
import { isReplica } from "../cluster/node.ts";
import type { ClusterMember } from "./api.ts";
import { addressOf, createNodeHandle } from "./handle.ts";
import type { EmbeddedNode } from "./nodes/node.ts";
import { ArgumentError, invalid } from "./validation/values.ts";

/** A cluster node and its public handle. */
export interface Member {
  readonly node: EmbeddedNode;
  readonly handle: ClusterMember;
}

/**
 * Creates the handle of a node. The handle reports the node's own view of the cluster; for a stopped node,
 * its last view.
 */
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
  return { node, handle: createNodeHandle(node, state) };
}

/**
 * Returns the member whose handle the caller passed. Throws an ArgumentError, which names the argument
 * `name`, if no member has that handle.
 */
export function findMember(members: readonly Member[], name: string, handle: unknown): Member {
  const member = members.find((each) => each.handle === handle);
  if (member !== undefined) return member;
  if (typeof handle === "object" && handle !== null && "port" in handle && "kill" in handle)
    throw new ArgumentError(`port ${String(handle.port)} is not a node of this cluster`);
  throw invalid(name, "one of cluster.nodes", handle);
}
