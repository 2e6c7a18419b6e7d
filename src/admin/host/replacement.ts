// Decides which nodes an empty host replaces.
import type { Request } from "../formation/plan.ts";
import { idOf, isUnreachable, knows, type NodeLine, type NodeReport, type NodeView } from "../node-view.ts";
import type { HostSettings } from "./host.ts";
import type { HostSurvey } from "./survey.ts";

/**
 * Returns the unreachable nodes that had this host's hostname or address.
 * @param view the view of a cluster member
 */
export function findPredecessors(view: NodeView, settings: HostSettings, survey: HostSurvey): NodeLine[] {
  const others = otherNodes(view, survey);
  const isOnThisHost = locatorOf(settings, survey, others);
  return others.filter((line) => isUnreachable(line) && isOnThisHost(line));
}

/** If this host is listed, returns the nodes of the only failed host that is not. */
export function findUnlistedLostHost(view: NodeView, survey: HostSurvey): NodeLine[] {
  if (survey.self === undefined) return [];
  const others = otherNodes(view, survey);
  const listed = new Set(
    [...survey.peers, ...survey.silentPeers].flatMap((peer) => [peer.listed.host, peer.address?.host]),
  );
  const unlisted = others.filter(({ ip, hostname }) => !listed.has(ip) && !listed.has(hostname ?? ip));
  const isLost = ({ ip }: NodeLine): boolean =>
    others.every((line) => line.ip !== ip || line.flags.has("fail"));
  const lost = unlisted.filter(isLost);
  return new Set(lost.map(({ ip }) => ip)).size === 1 ? lost : [];
}

/**
 * Returns the CLUSTER FORGET requests for nodes that were replaced while this host was down. Only this host knows
 * them then, so they would never be flagged as failed.
 */
export function planForgetting(own: readonly NodeReport[], members: readonly NodeReport[]): Request[] {
  return own.flatMap((node) => {
    const { myself, nodes } = node.view;
    const displaced = nodes.filter(
      ({ id, flags, slots }) => flags.has("noaddr") && slots.length === 0 && id !== myself.masterId,
    );
    const witnesses = members.filter((member) => knows(member, node));
    const isKnown = (id: string): boolean =>
      witnesses.some(({ view }) => view.nodes.some((line) => line.id === id));
    return displaced
      .filter(({ id }) => witnesses.length > 0 && !isKnown(id))
      .map(({ id }) => ({ address: node.address, words: ["CLUSTER", "FORGET", id] }));
  });
}

function otherNodes({ nodes }: NodeView, { own }: HostSurvey): NodeLine[] {
  const ownIds = new Set(own.map(idOf));
  return nodes.filter(({ id, flags }) => !ownIds.has(id) && !flags.has("handshake"));
}

function locatorOf(
  { ip, ports }: HostSettings,
  { own, peers, silentPeers }: HostSurvey,
  others: readonly NodeLine[],
): (line: NodeLine) => boolean {
  const firstPort = ports[0]!;
  // Several hosts can share a machine. The ports of this host then end where those of the next one begin.
  const neighbours = [...peers, ...silentPeers].filter(({ address }) => address?.host === ip);
  const endPort = Math.min(...neighbours.map(({ listed }) => listed.port).filter((port) => port > firstPort));
  const { hostname } = own[0]!.view.myself;
  // A name that all hosts announce, such as that of a load balancer, identifies no host.
  const hasOwnName =
    hostname !== undefined &&
    !others.some((line) => line.hostname === hostname && line.ip !== ip && !isUnreachable(line));
  return (line) => {
    // A node loses its address, and gets the flag `noaddr`, when another node answers there.
    const isDisplaced = line.flags.has("noaddr");
    if (!isDisplaced && (line.port < firstPort || line.port >= endPort)) return false;
    if (hasOwnName && line.hostname !== undefined) return line.hostname === hostname;
    return isDisplaced || line.ip === ip;
  };
}
