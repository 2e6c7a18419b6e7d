// Links of the bus. With a redis-server a node has two TCP connections, each made by the side that sends its PINGs on it. Two nodes of ours
// share one, and each sends its PINGs there. Where both have connected, the link of the one with the smaller id stays: the other
// speaks on it as soon as it is spoken to on it, and closes its own, whose last words still arrive.
import { type BodyType, FLAG_MEET, type Header } from "./bus/message.ts";
import { suspectIfDead } from "./failure.ts";
import { isInHandshake, dropFlags, type ClusterNode } from "./node.ts";
import { ping, sendHeartbeat } from "./gossip/heartbeats.ts";
import type { Link } from "./state.ts";
import type { Turn } from "./turn.ts";

/** How long a node waits for the connection of another before it connects itself. */
const GIVE_WAY_MS = 200;

/**
 * Links to a node that we may have only just heard of, or that is as new as we are. It has then heard of us as well, most likely,
 * and may have connected already. Of two, the one with the smaller id connects at once, and the other waits for that.
 */
export function connectInTurn(turn: Turn, node: ClusterNode): void {
  if (node.linkCreatedAtMs !== 0) return turn.openLink(node);
  for (const link of turn.state.links.values())
    if (link.stranger === node.id && link.node === undefined) return claimInbound(turn, link, node, "ping");
  const isNew = turn.isStarting || turn.nowMs - node.createdAtMs < GIVE_WAY_MS;
  if (!isNew || node.id > turn.state.myself.id) turn.openLink(node);
}

/** Our link is up: speak at once. */
export function greet(turn: Turn, id: number, localIp: string): void {
  const { state } = turn;
  const link = state.links.get(id);
  const node = link?.node;
  if (link === undefined || node === undefined || (node.link !== id && node.earlierLink !== id)) return;
  state.links.set(id, { ...link, localIp });
  const type = (node.flags & FLAG_MEET) !== 0 ? "meet" : "ping";
  if (id === node.earlierLink) return sendHeartbeat(turn, link, type, node);
  node.linkUp = true;
  ping(turn, node, type);
}

/** One that broke sooner may break again at once: it is made anew at the next tick, as is one that could not be made. */
const LASTING_MS = 1000;

/** A link is gone. One that has lasted is made anew at once: so the node shows whether it is still there. */
export function loseLink(turn: Turn, id: number, isRefused = false): void {
  const { state } = turn;
  const link = state.links.get(id);
  state.links.delete(id);
  const node = link?.node;
  if (link === undefined || node === undefined) return;
  if (node.link === id) {
    const hasLasted = node.linkUp && turn.nowMs - node.linkCreatedAtMs >= LASTING_MS;
    state.unlink(node);
    if (isInHandshake(node)) return;
    if (node.pingSentAtMs === 0) node.pingSentAtMs = turn.nowMs;
    if (hasLasted) turn.openLink(node);
    if (isRefused) suspectIfDead(turn, node);
  } else if (link.isShareable) {
    // The node has given it up for ours. What it said there is older than what it says on ours, but may have been read later.
    ping(turn, node);
  }
  if (node.inbound === id) node.inbound = undefined;
}

/**
 * A known node spoke. A link that it made is its own from now on, and an older one is closed. If it pings on ours, that leads both ways.
 */
export function claimInbound(turn: Turn, link: Link, sender: ClusterNode, type: BodyType): void {
  if (!link.inbound && link.id === sender.link && (type === "ping" || link.isShareable)) {
    sender.inbound ??= link.id;
    if (type === "ping") dropFlags(sender, FLAG_MEET); // who pings us knows us
  }
  if (!link.inbound || link.node === sender) return;
  if (link.node !== undefined && link.node.inbound === link.id) link.node.inbound = undefined;
  const { inbound } = sender;
  // One that we made is ours to give up: what comes on the other may be older.
  if (inbound !== undefined && inbound !== link.id && inbound < 0) turn.dropInbound(sender);
  // The peer has received our MEET, so new links start with PING. Its own handshake may still be in progress.
  dropFlags(sender, FLAG_MEET);
  link.node = sender;
  sender.inbound = link.id;
  if (link.isShareable && (!sender.linkUp || sender.id < turn.state.myself.id))
    useInbound(turn, sender, link);
  else turn.openLink(sender); // if we have waited for it to come first
}

/** From now on we speak to a node on the link that it made, and give up our own. */
export function useInbound(turn: Turn, node: ClusterNode, link: Link): void {
  turn.dropLink(node, true);
  node.link = link.id;
  node.linkUp = true;
  node.linkCreatedAtMs = turn.nowMs;
  // It has just spoken, which is enough, unless one of us has much to learn.
  const isRemembered = node.knownSinceMs === 0;
  const hasSpoken = node.pingSentAtMs === 0 && link.heardAtMs === turn.nowMs;
  if (!isRemembered || !hasSpoken) ping(turn, node);
}

/** Where a sender is: what it announces, or else where its packet came from. */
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
