// Opens, shares and replaces cluster bus links (TCP connections). A link is "outbound" if this node opened
// it, and "inbound" if the peer did. A node has two links with a redis-server, and each side sends its PINGs
// on the link that it opened. Two slotmesh nodes share one link, which is then called "shareable".
//
// If two slotmesh nodes have both connected, the link opened by the node with the smaller id is kept. The
// node with the greater id switches to that link when the first packet arrives on it. That node then closes
// its own link, after the data already sent has been delivered.
import { type BodyType, FLAG_MEET, type Header } from "./bus/message.ts";
import { suspectIfDead } from "./failure.ts";
import { isInHandshake, dropFlags, type ClusterNode, hasNoAddress } from "./node.ts";
import { ping, sendHeartbeat } from "./gossip/heartbeats.ts";
import type { ClusterState } from "./state.ts";
import type { Link } from "./state/link.ts";
import type { StepContext } from "./step-context.ts";

/** How long a node waits for a new peer to connect before it connects itself. */
const CONNECT_DELAY_MS = 200;

/**
 * Opens a link to a node that has an address and no link. Two slotmesh nodes can use one connection in both
 * directions. So if the node is a slotmesh node and has already connected to this node, that connection is
 * used.
 */
export function openLink(step: StepContext, node: ClusterNode): void {
  const { state, nowMs } = step;
  if (node === state.myself || node.link !== undefined || hasNoAddress(node) || node.busPort === 0) return;
  const inbound = node.inbound === undefined ? undefined : state.links.get(node.inbound);
  if (inbound?.isShareable && nowMs - inbound.lastReceivedAtMs < state.options.nodeTimeoutMs / 2)
    return useInbound(step, node, inbound);
  const id = ++step.lastLinkId;
  const times = { createdAtMs: nowMs, lastReceivedAtMs: nowMs };
  state.links.set(id, { id, inbound: false, node, ...times, remoteIp: node.ip, localIp: "" });
  node.link = id;
  node.linkUp = false;
  node.linkCreatedAtMs = nowMs;
  // Count the connection attempt as a PING, so that an unreachable node is eventually marked PFAIL.
  if (node.pingSentAtMs === 0) node.pingSentAtMs = nowMs;
  step.do({ type: "connect", link: id, node: node.id, ip: node.ip, port: node.busPort });
}

/**
 * Connects to `node`, or waits for `node` to connect. If `node` has just become known or both nodes are
 * starting, `node` is probably connecting too. To avoid a duplicate connection, the node with the smaller id
 * connects immediately and the node with the greater id waits.
 */
export function connectOrWait(step: StepContext, node: ClusterNode): void {
  if (node.linkCreatedAtMs !== 0) return openLink(step, node);
  for (const link of step.state.links.values())
    if (link.unknownSenderId === node.id && link.node === undefined)
      return claimInbound(step, link, node, "ping");
  const isNew = step.isStarting || step.nowMs - node.createdAtMs < CONNECT_DELAY_MS;
  if (!isNew || node.id > step.state.myself.id) openLink(step, node);
}

/** Sends the first PING or MEET when an outbound link comes up. */
export function onLinkUp(step: StepContext, id: number, localIp: string): void {
  const { state } = step;
  const link = state.links.get(id);
  const node = link?.node;
  if (link === undefined || node === undefined || (node.link !== id && node.earlierLink !== id)) return;
  state.links.set(id, { ...link, localIp });
  const type = (node.flags & FLAG_MEET) !== 0 ? "meet" : "ping";
  if (id === node.earlierLink) return sendHeartbeat(step, link, type, node);
  node.linkUp = true;
  ping(step, node, type);
}

/**
 * A link that broke sooner than this after it was opened may break again, so it is reopened only at the next
 * tick, like a failed connection attempt.
 */
const STABLE_LINK_MS = 1000;

/**
 * Handles a closed link. A link that was stable is reopened immediately, to find out quickly whether the node
 * is still up.
 */
export function onLinkLost(step: StepContext, id: number, isRefused = false): void {
  const { state } = step;
  const link = state.links.get(id);
  state.links.delete(id);
  const node = link?.node;
  if (link === undefined || node === undefined) return;
  if (node.link === id) {
    const wasStable = node.linkUp && step.nowMs - node.linkCreatedAtMs >= STABLE_LINK_MS;
    state.unlink(node);
    node.wasLinkRefused = isRefused;
    if (isInHandshake(node)) return;
    if (node.pingSentAtMs === 0) node.pingSentAtMs = step.nowMs;
    if (wasStable) openLink(step, node);
    if (isRefused) suspectIfDead(step, node);
  } else if (link.isShareable) {
    // The peer closed its own link and switched to this node's link. This node may have read an old packet
    // from the closed link after a newer packet from the other link, and so have outdated information. Ping
    // the peer to get its current state.
    ping(step, node);
  }
  if (node.inbound === id) node.inbound = undefined;
}

/**
 * Called for each packet from a known node. Sets `sender.inbound`, the link on which that node sends to this
 * node, and closes an older inbound link. `sender.inbound` can also be an outbound link, if that link is
 * shareable or the sender has sent a PING on it.
 */
export function claimInbound(step: StepContext, link: Link, sender: ClusterNode, type: BodyType): void {
  if (!link.inbound && link.id === sender.link && (type === "ping" || link.isShareable)) {
    sender.inbound ??= link.id;
    if (type === "ping") dropFlags(sender, FLAG_MEET); // a PING proves that the peer knows this node
  }
  if (!link.inbound || link.node === sender) return;
  if (link.node !== undefined && link.node.inbound === link.id) link.node.inbound = undefined;
  const { inbound } = sender;
  // Close the link on which the peer has been sending so far, but only if the peer opened it (negative id).
  // If this node opened it, the link is shared and may still be in use. The new link may be one that the peer
  // has already abandoned, and whose packets arrived late.
  if (inbound !== undefined && inbound !== link.id && inbound < 0) step.dropInbound(sender);
  // The peer has connected, so it has received this node's MEET, and new links can start with PING. The
  // peer's own handshake may still be in progress.
  dropFlags(sender, FLAG_MEET);
  link.node = sender;
  sender.inbound = link.id;
  if (link.isShareable && (!sender.linkUp || sender.id < step.state.myself.id))
    useInbound(step, sender, link);
  else openLink(step, sender); // in case this node was waiting for the peer to connect first
}

/** Switches to the link that the peer opened, and closes the link that this node opened to the peer. */
export function useInbound(step: StepContext, node: ClusterNode, link: Link): void {
  step.dropLink(node, true);
  node.link = link.id;
  node.linkUp = true;
  node.linkCreatedAtMs = step.nowMs;
  // Ping the peer on the new link. The PING is not needed if the peer is known from nodes.conf and has just
  // sent a packet. A new peer is always pinged, because both sides need each other's gossip.
  const isRemembered = node.knownSinceMs === 0;
  const hasJustReceived = node.pingSentAtMs === 0 && link.lastReceivedAtMs === step.nowMs;
  if (!isRemembered || !hasJustReceived) ping(step, node);
}

/** Returns the sender's announced address. Without an announced IP, uses the link's remote IP. */
export function senderAddress(
  link: Link,
  header: Header,
): {
  ip: string;
  port: number;
  otherPort: number;
  busPort: number;
} {
  return {
    ip: header.ip === "" ? link.remoteIp : header.ip,
    port: header.port,
    otherPort: header.otherPort,
    busPort: header.busPort,
  };
}

/**
 * Returns true if the peer has sent its ID on the current link, so no other server has its address. FAIL is ignored,
 * because a master keeps that flag for a while after it has returned.
 */
export function isIdentified({ links, nodes }: Readonly<ClusterState>, peer: ClusterNode): boolean {
  if (nodes.get(peer.id) !== peer || peer.link === undefined || !peer.linkUp) return false;
  return links.get(peer.link)?.inbound === true || peer.pongReceivedAtMs >= peer.linkCreatedAtMs;
}
