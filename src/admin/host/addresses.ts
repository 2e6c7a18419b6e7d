// Finds the nodes that a host's nodes still expect at an old address. Nodes that announce a hostname recover from
// an address change by themselves. This also recovers hosts that are listed by IP address.
import { isIpAddress } from "../../cluster/ip-address.ts";
import type { Request } from "../formation/plan.ts";
import { idOf, isUnreachable, knows, type NodeLine, type NodeReport } from "../node-view.ts";

export function meetingOf(from: NodeReport, { address, view }: NodeReport): Request {
  const { ip, busPort } = view.myself;
  return { address: from.address, words: ["CLUSTER", "MEET", ip || address.host, address.port, busPort] };
}

/**
 * Returns the CLUSTER MEET requests that correct the addresses. Only nodes that know each other meet, so no
 * request can add a node to the cluster.
 */
export function planAddressRepair(own: readonly NodeReport[], peers: readonly NodeReport[]): Request[] {
  return own.flatMap((node) => {
    const lost = node.view.nodes.filter((line) => line.id !== idOf(node) && isUnreachable(line));
    if (lost.length === 0) return [];
    const reachable = reachableLines([...own, ...peers].filter((other) => knows(other, node)));
    return lost.flatMap(({ id, ip, port }) => {
      const line = reachable.get(id);
      if (line === undefined || (line.ip === ip && line.port === port)) return [];
      return { address: node.address, words: ["CLUSTER", "MEET", line.ip, line.port, line.busPort] };
    });
  });
}

/** A node's own line overrides what other nodes report about it. */
function reachableLines(reports: readonly NodeReport[]): Map<string, NodeLine> {
  const lines = [
    ...reports.flatMap(({ view }) => view.nodes.filter((line) => !isUnreachable(line))),
    ...reports.map(({ view, address }) => ({ ...view.myself, ip: view.myself.ip || address.host })),
  ];
  return new Map(lines.map((line) => [line.id, line]));
}

/** True for a name that `cluster-announce-hostname` accepts. Resolvers also accept others, such as `redis_node_0`. */
export const canAnnounce = (name: string): boolean => !isIpAddress(name) && /^[a-z\d.-]+$/i.test(name);
