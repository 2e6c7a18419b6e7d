// Compares a cluster with the hosts of a profile or of --peers. Such a list names no cluster, so if only one host
// answers, the other addresses are the only evidence that it is the intended cluster.
import type { Address } from "../client/address.ts";
import { isIpAddress } from "../cluster/ip-address.ts";
import { isUnreachable, type NodeView } from "./node-view.ts";

/**
 * True if one of the absent hosts can be a member of the cluster.
 * @param entry the listed address of the host that has supplied the view
 */
export function mayContainAny({ nodes }: NodeView, entry: Address, absent: readonly Address[]): boolean {
  const isMember = ({ host, port }: Address): boolean =>
    nodes.some((line) => line.port === port && (line.ip === host || line.hostname === host));
  if (absent.some(isMember)) return true;
  // With NAT or DNS aliases, the cluster knows its nodes by other addresses. Any dead node may then be an absent host.
  const areComparable =
    isMember(entry) && absent.every(({ host }) => isIpAddress(host) === isIpAddress(entry.host));
  return nodes.some((line) => isUnreachable(line) && (!areComparable || line.ip === ""));
}
