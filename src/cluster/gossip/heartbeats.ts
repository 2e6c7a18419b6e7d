// Heartbeats: what a PING, PONG or MEET tells of other nodes.
//
// Besides Redis's gossip (a few random nodes per packet, everybody under suspicion always) there is *news*: a node
// somebody has just come to know. Whoever met it in person tells all at once; whoever heard of it passes it on to a
// few at the next tick (hearsay.ts), so that chains of introductions close too. Each peer is told of each node at most once
// by each other, so what is sent is bounded by what changed.
//
// A heartbeat tells of a tenth of all nodes, as Redis's does. Only three of them are drawn at random; the others are those that have
// answered us last. To hear of a fresh answer spares the receiver a PING, and a quarter of all heartbeats are saved so.
import { FLAG_MEET, type Extensions, type GossipEntry, type Header, type NodeId } from "../bus/message.ts";
import { hasNoAddress, isInHandshake, isSuspected, isSuspectedOrFailed, type ClusterNode } from "../node.ts";
import type { ClusterState, Link } from "../state.ts";
import type { Turn } from "../turn.ts";

/** Gossip entries that are drawn at random, at least. */
const RANDOM_ENTRIES = 3;
/** Gossip entries a newcomer gets in one packet. */
const WELCOME_ENTRIES = 64;
/** For how long a node counts as a newcomer. */
const NEWCOMER_MS = 2000;

/**
 * Sends a heartbeat.
 * @param to the node the link leads to, when it is known; it is told its news
 * @param header for several that go out at once
 */
export function sendHeartbeat(
  turn: Turn,
  link: Link,
  type: "ping" | "pong" | "meet",
  to: ClusterNode | undefined,
  header = turn.header(),
): void {
  const told = to === undefined || isInHandshake(to) ? undefined : to;
  const gossip = selectGossip(turn, told, isToWelcome(turn, link, type, told) ? WELCOME_ENTRIES : 0);
  const { hostname } = turn.state.options;
  const forgotten = told?.isToForget ? turn.state.forgotten(turn.nowMs) : [];
  if (told !== undefined) told.isToForget = false;
  const extensions: Extensions = {
    ...(hostname === "" ? {} : { hostname }),
    ...(forgotten.length === 0 ? {} : { forgotten }),
  };
  if (type === "ping" && link.node?.link === link.id) link.node.pingSentAtMs = turn.nowMs;
  turn.sendMessage(link.id, { header, body: { type, gossip, extensions } });
}

/** Speaks to a node on our link to it, if there is one. A PING that waits for its answer goes on waiting: it may show a failure. */
export function ping(turn: Turn, node: ClusterNode, type: "ping" | "meet" = "ping"): void {
  const link = node.link === undefined ? undefined : turn.state.links.get(node.link);
  if (link === undefined || !node.linkUp) return;
  const waitingSinceMs = node.pingSentAtMs;
  sendHeartbeat(turn, link, type, node);
  if (waitingSinceMs !== 0) node.pingSentAtMs = waitingSinceMs;
}

/**
 * A newcomer is told of many nodes, once on each link; no node is one that we remember from our last run. A PING leaves that to the
 * answer: the first of a link is in Redis's long format.
 */
function isToWelcome(turn: Turn, link: Link, type: string, to: ClusterNode | undefined): boolean {
  if (to === undefined) return true;
  const isNewcomer = to.knownSinceMs !== 0 && turn.nowMs - to.createdAtMs < NEWCOMER_MS;
  if (type === "ping" || link.isWelcomed || !isNewcomer) return false;
  link.isWelcomed = true;
  return true;
}

function selectGossip(turn: Turn, to: ClusterNode | undefined, atLeast: number): GossipEntry[] {
  const { state } = turn;
  const { all } = state.nodes;
  const chosen = new Set<ClusterNode>();
  const choose = (ids: Iterable<NodeId>): void => {
    for (const id of ids) {
      const node = state.nodes.get(id);
      if (node !== undefined && node !== to && isWorthTelling(node)) chosen.add(node);
    }
  };
  if (to?.untold !== undefined) {
    choose(to.untold);
    to.untold = undefined;
  }
  // Who has just started knows of others only what it had saved.
  const usual = turn.isStarting ? 0 : usualEntries(state);
  const wanted = chosen.size + Math.min(all.length - 2, Math.max(usual, atLeast));
  if (usual > 0) choose(state.lastAnswered);
  const start = Math.floor(state.random() * all.length);
  // A newcomer gets a whole round; otherwise random picks, so that nobody is favoured for standing beside another.
  for (let i = 0; i < (atLeast > 0 ? all.length : wanted * 3) && chosen.size < wanted; i++) {
    const index = atLeast > 0 ? (start + i) % all.length : Math.floor(state.random() * all.length);
    const node = all[index];
    if (node === undefined || node === to || node === state.myself || !isWorthTelling(node)) continue;
    if (isSuspected(node) || (!node.linkUp && node.slotCount === 0 && atLeast === 0)) continue;
    chosen.add(node);
  }
  // Those under suspicion everybody is told of.
  turn.suspects ??= all.filter((node) => isSuspected(node) && isWorthTelling(node));
  for (const node of turn.suspects) chosen.add(node);
  return Array.from(chosen, toEntry);
}

const usualEntries = ({ nodes }: ClusterState): number =>
  Math.max(RANDOM_ENTRIES, Math.floor(nodes.size / 10));

/** A node has answered us: our next heartbeats tell of it. */
export function noteAnswer({ state }: Turn, { id }: ClusterNode): void {
  const { lastAnswered } = state;
  lastAnswered.push(id);
  while (lastAnswered.length > usualEntries(state) - RANDOM_ENTRIES) lastAnswered.shift();
}

function isWorthTelling(node: ClusterNode): boolean {
  if (hasNoAddress(node)) return isSuspectedOrFailed(node); // it is a report
  return !isInHandshake(node) && node.port !== 0 && node.ip !== "";
}

/** The same object for as long as it says the same: a node that joins hundreds tells each of them of dozens. */
function toEntry(node: ClusterNode): GossipEntry {
  const { id, ip, port, otherPort, busPort, gossiped: last } = node;
  const flags = node.flags & ~FLAG_MEET;
  const pingSentAtSec = Math.floor(node.pingSentAtMs / 1000);
  const pongReceivedAtSec = Math.floor(node.pongReceivedAtMs / 1000);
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
  return (node.gossiped = { id, pingSentAtSec, pongReceivedAtSec, ip, port, otherPort, busPort, flags });
}

/** Tells nodes how we stand, everybody by default: an unasked PONG on each link. */
export function broadcastPong(turn: Turn, among?: Iterable<ClusterNode>): void {
  let header: Header | undefined;
  for (const node of among ?? turn.state.peers()) {
    const link = node.link === undefined ? undefined : turn.state.links.get(node.link);
    if (link === undefined || !node.linkUp || node === turn.state.myself) continue;
    header ??= turn.header();
    sendHeartbeat(turn, link, "pong", node, header);
    turn.allowance--;
  }
}

// --- News -----------------------------------------------------------------------------------------------------

/** Has a peer hear of a node as soon as its link is up. */
export function addNews({ state }: Turn, peer: ClusterNode, node: ClusterNode): void {
  (peer.untold ??= new Set()).add(node.id);
  state.peersDueAtMs = 0;
}

export const hasNews = ({ untold }: ClusterNode): boolean => untold !== undefined && untold.size > 0;

/** We spoke with this node ourselves: everybody hears of it, and it of everybody. */
export function introduce(turn: Turn, newcomer: ClusterNode): void {
  for (const node of turn.state.peers()) {
    if (node === newcomer) continue;
    addNews(turn, node, newcomer);
    addNews(turn, newcomer, node);
  }
  turn.notes.news = true;
}

/** Sends a PONG to linked peers that have news to hear; those beyond the allowance wait for the next tick. */
export function tellNews(turn: Turn): void {
  const eager: ClusterNode[] = [];
  for (const node of turn.state.peers())
    if (hasNews(node) && node.linkUp && eager.length < turn.allowance) eager.push(node);
  broadcastPong(turn, eager);
}
