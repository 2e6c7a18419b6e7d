// Sends heartbeats (PING, PONG and MEET) and selects the nodes for their gossip section.
//
// As in Redis, a gossip section covers a tenth of all nodes, plus every PFAIL node. Only three of the entries
// are random. The remaining entries are the nodes that replied most recently. A receiver that learns a node's
// recent PONG time does not have to ping that node itself, which avoids about a quarter of all heartbeats.
//
// A gossip section also carries "news": entries that are queued for a particular peer, usually about nodes
// that have just become known. A node that completes a handshake notifies all its peers immediately. A node
// that learns of a new node through gossip forwards the news to a few peers at the next tick
// (gossip-section.ts), so that chains of MEETs also converge. Each node sends each piece of news to each peer
// at most once, so the traffic is bounded by the number of changes.
import { FLAG_MEET, type Extensions, type GossipEntry, type Header, type NodeId } from "../bus/message.ts";
import type { RunningClock } from "../clock.ts";
import { hasNoAddress, isInHandshake, isSuspected, isSuspectedOrFailed, type ClusterNode } from "../node.ts";
import type { ClusterState } from "../state.ts";
import type { Link } from "../state/link.ts";
import type { StepContext } from "../step-context.ts";
import { attributesFor, attributesForRemoved, withLevel } from "./attributes.ts";

/** Minimum number of random entries in a gossip section. */
const RANDOM_ENTRIES = 3;
/**
 * Number of gossip entries in the large gossip section that is sent to a new node to introduce the cluster.
 */
const WELCOME_ENTRIES = 64;
/** How long a node counts as new. */
const NEWCOMER_MS = 2000;

/**
 * Sends a heartbeat.
 * @param to the node at the other end of the link, if known; its pending news is included
 * @param header a prebuilt header, shared by heartbeats that are sent together
 */
export function sendHeartbeat(
  step: StepContext,
  link: Link,
  type: "ping" | "pong" | "meet",
  to: ClusterNode | undefined,
  header = step.header(),
): void {
  const receiver = to === undefined || isInHandshake(to) ? undefined : to;
  const gossip = selectGossip(step, receiver, takeWelcome(step, link, type, receiver) ? WELCOME_ENTRIES : 0);
  const { hostname } = step.state.options;
  const forgotten = receiver?.needsForgottenList ? step.state.forgotten(step.nowMs) : [];
  if (receiver !== undefined) receiver.needsForgottenList = false;
  const own = receiver ? attributesFor(step.state, receiver) : attributesForRemoved(step.state, link);
  const attributes = link.isShareable === true || receiver?.dialect === "slotmesh" ? withLevel(own) : own;
  const extensions: Extensions = {
    ...(attributes && { attributes }),
    ...(hostname === "" ? {} : { hostname }),
    ...(forgotten.length === 0 ? {} : { forgotten }),
  };
  if (type === "ping" && link.node?.link === link.id) link.node.pingSentAtMs = step.nowMs;
  step.sendMessage(link.id, { header, body: { type, gossip, extensions } });
}

/**
 * Sends a PING or MEET to a node if its link is up. An outstanding PING keeps its send time, so that failure
 * detection is not delayed.
 */
export function ping(step: StepContext, node: ClusterNode, type: "ping" | "meet" = "ping"): void {
  const link = node.link === undefined ? undefined : step.state.links.get(node.link);
  if (link === undefined || !node.linkUp) return;
  const waitingSinceMs = node.pingSentAtMs;
  sendHeartbeat(step, link, type, node);
  if (waitingSinceMs !== 0) node.pingSentAtMs = waitingSinceMs;
}

/**
 * Returns true if this heartbeat should carry the large gossip section (`WELCOME_ENTRIES` entries) that
 * introduces the cluster to a new node.
 * - An unknown peer gets the large section in every heartbeat.
 * - A node that has just become known gets it once per link, which is recorded in `link.isWelcomed`. A node
 *   that was loaded from nodes.conf does not count as new.
 * - A known node never gets it in a PING. The first PING on a link is in Redis's packet format, in which
 *   gossip entries are much larger than in slotmesh's own format.
 */
function takeWelcome(step: StepContext, link: Link, type: string, to: ClusterNode | undefined): boolean {
  if (to === undefined) return true;
  const isNewcomer = to.knownSinceMs !== 0 && step.nowMs - to.createdAtMs < NEWCOMER_MS;
  if (type === "ping" || link.isWelcomed || !isNewcomer) return false;
  link.isWelcomed = true;
  return true;
}

function selectGossip(step: StepContext, to: ClusterNode | undefined, atLeast: number): GossipEntry[] {
  const { state } = step;
  const { all } = state.nodes;
  const chosen = new Set<ClusterNode>();
  const choose = (ids: Iterable<NodeId>): void => {
    for (const id of ids) {
      const node = state.nodes.get(id);
      if (node !== undefined && node !== to && isGossipable(node)) chosen.add(node);
    }
  };
  if (to?.pendingNews !== undefined) {
    choose(to.pendingNews);
    to.pendingNews = undefined;
  }
  // A node that has just started has only its saved state, which is not worth gossiping.
  const usual = step.isStarting ? 0 : usualEntries(state);
  const wanted = chosen.size + Math.min(all.length - 2, Math.max(usual, atLeast));
  if (usual > 0) choose(state.recentResponders);
  const start = Math.floor(state.random() * all.length);
  // For the large section that introduces the cluster, take consecutive nodes from a random start. Otherwise
  // pick each node at random, so that a node's position in the list does not matter.
  for (let i = 0; i < (atLeast > 0 ? all.length : wanted * 3) && chosen.size < wanted; i++) {
    const index = atLeast > 0 ? (start + i) % all.length : Math.floor(state.random() * all.length);
    const node = all[index];
    if (node === undefined || node === to || node === state.myself || !isGossipable(node)) continue;
    if (isSuspected(node) || (!node.linkUp && node.slotCount === 0 && atLeast === 0)) continue;
    chosen.add(node);
  }
  // Always include the PFAIL nodes.
  step.suspects ??= all.filter((node) => isSuspected(node) && isGossipable(node));
  for (const node of step.suspects) chosen.add(node);
  return Array.from(chosen, (node) => toEntry(node, state.clock));
}

const usualEntries = ({ nodes }: ClusterState): number =>
  Math.max(RANDOM_ENTRIES, Math.floor(nodes.size / 10));

/** Records that a node has replied, so that the next heartbeats gossip about it. */
export function recordResponder({ state }: StepContext, { id }: ClusterNode): void {
  const { recentResponders } = state;
  recentResponders.push(id);
  while (recentResponders.length > usualEntries(state) - RANDOM_ENTRIES) recentResponders.shift();
}

function isGossipable(node: ClusterNode): boolean {
  if (hasNoAddress(node)) return isSuspectedOrFailed(node); // gossip about a failing node is a failure report, which is needed even without an address
  return !isInHandshake(node) && node.port !== 0 && node.ip !== "";
}

/**
 * Returns a node's gossip entry. The object is cached while its values are unchanged, because a node that
 * joins a large cluster sends dozens of entries to each of hundreds of peers.
 */
function toEntry(node: ClusterNode, clock: RunningClock): GossipEntry {
  const { id, ip, port, otherPort, busPort, cachedGossip: last } = node;
  const flags = node.flags & ~FLAG_MEET;
  const pingSentAtSec = Math.floor(clock.toWall(node.pingSentAtMs) / 1000);
  const pongReceivedAtSec = Math.floor(clock.toWall(node.pongReceivedAtMs) / 1000);
  if (
    last !== undefined &&
    last.pongReceivedAtSec === pongReceivedAtSec &&
    last.pingSentAtSec === pingSentAtSec &&
    last.flags === flags &&
    last.port === port &&
    last.busPort === busPort &&
    last.otherPort === otherPort &&
    last.ip === ip &&
    last.id === id
  )
    return last;
  return (node.cachedGossip = { id, pingSentAtSec, pongReceivedAtSec, ip, port, otherPort, busPort, flags });
}

/** Sends an unsolicited PONG with this node's current state to the given nodes. Default: all peers. */
export function broadcastPong(step: StepContext, among?: Iterable<ClusterNode>): void {
  let header: Header | undefined;
  for (const node of among ?? step.state.peers()) {
    const link = node.link === undefined ? undefined : step.state.links.get(node.link);
    if (link === undefined || !node.linkUp || node === step.state.myself) continue;
    header ??= step.header();
    sendHeartbeat(step, link, "pong", node, header);
    step.pongBudget--;
  }
}

// --- News ---

/**
 * Queues `node` for the next gossip section sent to `peer`, which goes out as soon as the peer's link is up.
 */
export function addNews({ state }: StepContext, peer: ClusterNode, node: ClusterNode): void {
  (peer.pendingNews ??= new Set()).add(node.id);
  state.peersDueAtMs = 0;
}

export const hasNews = ({ pendingNews }: ClusterNode): boolean =>
  pendingNews !== undefined && pendingNews.size > 0;

/**
 * Called after a handshake. Queues the new node as news for every peer, and every peer as news for the new
 * node.
 */
export function introduce(step: StepContext, newcomer: ClusterNode): void {
  for (const node of step.state.peers()) {
    if (node === newcomer) continue;
    addNews(step, node, newcomer);
    addNews(step, newcomer, node);
  }
  step.pending.news = true;
}

/**
 * Sends a PONG to the connected peers that have pending news. If the limit of PONGs per tick
 * (`step.pongBudget`) is reached, the remaining peers wait for the next tick.
 */
export function sendNews(step: StepContext): void {
  const recipients: ClusterNode[] = [];
  for (const node of step.state.peers())
    if (hasNews(node) && node.linkUp && recipients.length < step.pongBudget) recipients.push(node);
  broadcastPong(step, recipients);
}
