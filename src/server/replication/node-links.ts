// Finds the cluster node behind each replication link. A link without a node, such as a tool's, is never waited for.
import type { NodeId } from "../../cluster/bus/message.ts";
import { type ClusterNode, isForeign } from "../../cluster/node.ts";
import type { ClusterState } from "../../cluster/state.ts";
import { isNode } from "./pinned-replicas.ts";
import type { ReplicaLink } from "./replica-link.ts";

export function linksByNode(
  view: Readonly<ClusterState>,
  links: readonly ReplicaLink[],
): Map<NodeId, ReplicaLink> {
  const found = new Map<NodeId, ReplicaLink>();
  for (const link of links) if (link.member !== undefined) found.set(link.member.id, link);
  // Redis and Valkey name no node ID, only the address at which they listen.
  const anonymous = links.filter((link) => link.member === undefined && isNode(link));
  if (anonymous.length === 0) return found;
  const nodes = view.replicasOf(view.myself).filter((node) => isForeign(node) && !found.has(node.id));
  const hasPort = (node: ClusterNode, { port }: ReplicaLink): boolean =>
    port === node.port || port === node.otherPort;
  for (const node of nodes) {
    const atPort = anonymous.filter((link) => hasPort(node, link));
    // Behind NAT, or with several interfaces, the link comes from another IP address than the bus knows.
    const isUnique = atPort.length === 1 && nodes.filter((other) => hasPort(other, atPort[0]!)).length === 1;
    const link = isUnique ? atPort[0] : atPort.findLast(({ ip }) => ip === node.ip);
    if (link !== undefined) found.set(node.id, link);
  }
  return found;
}
