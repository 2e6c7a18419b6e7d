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
  const isAt = (node: ClusterNode, { ip, port }: ReplicaLink): boolean =>
    (port === node.port || port === node.otherPort) &&
    // Behind NAT, or with several interfaces, a node connects from another IP address than it announces.
    (ip === node.ip || ip === view.links.get(node.inbound ?? 0)?.remoteIp);
  for (const link of anonymous) {
    const [node, other] = nodes.filter((each) => isAt(each, link));
    if (node !== undefined && other === undefined) found.set(node.id, link);
  }
  return found;
}
