// The MEET handshake. Each of the two nodes runs its own handshake: it connects to the peer's address, sends
// one packet and learns the peer's id from the reply. One handshake can expire while the other completes, so
// that only one node knows the other. Two rules repair this:
//
// 1. A node whose handshake completed repeats MEET until the peer shows that it knows the node too. Until
//    then, the join is "pending".
// 2. A node whose handshake expired restarts the handshake when the peer sends a PING. This rule is for
//    redis-server 7, which never repeats a MEET.
//
// Both rules stop applying once the nodes know each other, so neither rule undoes a later CLUSTER FORGET or
// CLUSTER RESET.
import {
  type BodyType,
  FLAG_HANDSHAKE,
  FLAG_MASTER,
  FLAG_MEET,
  FLAG_REPLICA,
  type Header,
} from "../bus/message.ts";
import { admitUnknownPing, isMeetForPredecessor } from "../address-check.ts";
import { applyHeader } from "../claims.ts";
import { senderAddress, openLink } from "../links.ts";
import {
  addFlags,
  addressKey,
  type ClusterNode,
  dropFlags,
  isMaster,
  type NodeAddress,
  setAddress,
} from "../node.ts";
import { endSolo } from "../solo.ts";
import type { Link } from "../state/link.ts";
import type { StepContext } from "../step-context.ts";
import { FORGET_PROPAGATION_MS } from "./gossip-section.ts";
import { broadcastPong, introduce, ping } from "./heartbeats.ts";

const MIN_TIMEOUT_MS = 1000;
/**
 * Delay before the first retry of an unanswered handshake. Each later delay is as long as all earlier delays
 * together.
 */
const FIRST_RETRY_MS = 500;
/**
 * Unknown peers cannot start a handshake while this many are in progress. Each costs a node entry and up to
 * two connections.
 */
const MAX_HANDSHAKES = 128;
/** Limit of `ClusterState.expectedPeers`. The oldest entry is dropped first. */
const MAX_EXPECTED_PEERS = 1024;

const timeoutMs = ({ state }: StepContext): number => Math.max(state.options.nodeTimeoutMs, MIN_TIMEOUT_MS);

/**
 * Handles CLUSTER MEET. A handshake in progress with the same address is not restarted.
 * @returns false if the limit on known nodes has been reached
 */
export function startMeet(step: StepContext, ip: string, port: number, busPort: number): boolean {
  return startHandshake(step, { ip, port, otherPort: 0, busPort }, FLAG_MEET);
}

/**
 * Handles a PING or MEET from an unknown peer.
 * @returns false when the packet must stay unanswered: too many handshakes are in progress, or this solo node
 * cannot join a cluster now or has the address of another node
 */
export function admitPeer(step: StepContext, link: Link, header: Header, type: "ping" | "meet"): boolean {
  const { state } = step;
  const address = senderAddress(link, header);
  if (type === "meet" && isMeetForPredecessor(step, header)) return false;
  if (type === "meet" && state.solo && step.keyspace.admitsPeer?.(address) === false) return false;
  // A PING starts a handshake only if its sender is in `expectedPeers`, by id or by address. An address is
  // stored when this node's own MEET has timed out. The first PING from that address replaces the address
  // with the sender's id.
  if (type === "meet" || state.expectedPeers.delete(addressKey(address))) expectPeer(step, header.sender);
  else if (!state.expectedPeers.has(header.sender)) return admitUnknownPing(step, link, header);
  if (state.handshakeCount >= MAX_HANDSHAKES) return false;
  endSolo(step);
  startHandshake(step, address, 0);
  return true;
}

function expectPeer({ state: { expectedPeers } }: StepContext, idOrAddress: string): void {
  expectedPeers.add(idOrAddress);
  if (expectedPeers.size > MAX_EXPECTED_PEERS) expectedPeers.delete(expectedPeers.values().next().value!);
}

/** Adds a node that is known by its address only, and connects to it. */
function startHandshake(step: StepContext, address: NodeAddress, flags: number): boolean {
  const { state } = step;
  const pending = state.handshakeInProgress(address.ip, address.busPort);
  if (pending !== undefined) {
    addFlags(pending, flags);
    return true;
  }
  if (!state.canAddNode) return false;
  const node = state.addNode(state.randomId(), FLAG_HANDSHAKE | flags, step.nowMs);
  setAddress(node, address);
  openLink(step, node);
  return true;
}

/**
 * Called at each tick for a node in handshake: expires the handshake, or retries it on a new link. The oldest
 * link stays open during retries, because a slow peer replies there first.
 */
export function checkHandshake(step: StepContext, node: ClusterNode): void {
  const { state, nowMs } = step;
  const ageMs = nowMs - node.createdAtMs;
  if (ageMs > timeoutMs(step)) {
    const address = `${node.ip}:${node.port} (bus port ${node.busPort})`;
    step.log(
      "warning",
      `Cluster bus handshake timeout: no reply from ${address} after ${Math.round(ageMs)} ms.`,
    );
    step.removeNode(node);
    if ((node.flags & FLAG_MEET) !== 0) expectPeer(step, addressKey(node));
    return;
  }
  const retryAfterMs = Math.max(FIRST_RETRY_MS, node.linkCreatedAtMs - node.createdAtMs);
  if (nowMs - node.linkCreatedAtMs > retryAfterMs) {
    if (node.earlierLink !== undefined && state.links.has(node.earlierLink)) step.dropLink(node);
    else {
      node.earlierLink = node.link;
      state.unlink(node);
    }
  }
  openLink(step, node);
}

/** CLUSTER MEET accepts any node at the address. A handshake that answers a peer must reach that peer. */
export const isExpectedPeer = ({ state }: StepContext, node: ClusterNode, { sender }: Header): boolean =>
  (node.flags & FLAG_MEET) !== 0 || state.expectedPeers.has(sender);

/** Completes a handshake after the peer has replied on `link` with an id that is new to this node. */
export function completeHandshake(
  step: StepContext,
  node: ClusterNode,
  link: Link,
  header: Header,
  type: BodyType,
): void {
  const { state, nowMs } = step;
  if (link.id === node.earlierLink) {
    step.dropLink(node);
    node.earlierLink = undefined;
    node.link = link.id;
    node.linkUp = true;
    node.linkCreatedAtMs = link.createdAtMs;
  } else step.dropEarlierLink(node);
  state.endHandshake(node, header.sender, (header.flags & FLAG_REPLICA) === 0 ? FLAG_MASTER : FLAG_REPLICA);
  if (!isMaster(node) && header.master !== null) node.masterId = header.master;
  node.knownSinceMs = nowMs + FORGET_PROPAGATION_MS; // this node has met the peer directly, so a CLUSTER FORGET from before the handshake must not remove the peer
  node.metAtMs = nowMs;
  node.isJoinPending = true;
  confirmJoin(node, link, type);
  for (const other of state.links.values())
    if (other.unknownSenderId === node.id) confirmJoin(node, other, "ping");
  step.log("verbose", `Handshake with node ${node.id} completed.`);
  applyHeader(step, node, header);
  introduce(step, node);
  broadcastPong(step, [node]); // the second packet on this link, which confirms the join to the peer
  // Save the first peer immediately. After a crash, this node can learn all other peers again from that
  // peer's gossip.
  if (state.peerCount === 1) step.saveWithoutFsync();
  else step.saveSoon();
  step.markTopologyChanged();
}

/**
 * Ends a pending join if the packet that has just arrived on `link` proves that the peer knows this node by
 * id. The following packets are proof, because a peer never sends them during its handshake:
 * - On a link that the peer opened: any packet after the first.
 * - On a link that this node opened: a PING, or any packet after the peer has offered to use the link in both
 *   directions (see ../links.ts).
 */
export function confirmJoin(peer: ClusterNode, link: Link, type: BodyType): void {
  const isProof = link.inbound ? (link.receivedCount ?? 0) > 1 : type === "ping" || link.isShareable === true;
  if (!isProof) return;
  peer.isJoinPending = false;
  dropFlags(peer, FLAG_MEET);
}

/** Called at each tick for a peer whose join is pending: repeats MEET once per handshake timeout. */
export function repeatMeet(step: StepContext, peer: ClusterNode): void {
  // Repeat MEET only if the peer has replied on the current link. Otherwise a different node may have taken
  // the address, and the MEET would bring that node into the cluster.
  if (!peer.linkUp || peer.pongReceivedAtMs < peer.linkCreatedAtMs) return;
  if (step.nowMs - peer.metAtMs <= timeoutMs(step)) return;
  peer.metAtMs = step.nowMs;
  ping(step, peer, "meet");
}
