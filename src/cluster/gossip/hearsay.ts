// What is learned from what a known node says of others.
import {
  FLAG_FAIL,
  FLAG_MASTER,
  FLAG_NOADDR,
  FLAG_PFAIL,
  FLAG_REPLICA,
  type Extensions,
  type Forgotten,
  type GossipEntry,
} from "../bus/message.ts";
import { isAddress } from "../door.ts";
import {
  addFailureReport,
  countFailureReports,
  dropFailureReport,
  failIfAgreed,
  suspectIfSilent,
} from "../failure.ts";
import { connectInTurn } from "../links.ts";
import { confirmSuspicion } from "./fail-broadcast.ts";
import { addNews } from "./heartbeats.ts";
import {
  dropFlags,
  hasFailed,
  isMaster,
  isSuspectedOrFailed,
  setAddress,
  type ClusterNode,
} from "../node.ts";
import { BLACKLIST_MS } from "../state.ts";
import type { Turn } from "../turn.ts";

/** How many peers one who merely heard of a node tells. */
const RUMOUR_FANOUT = 8;
/** Whoever came to know a node within this time of its being forgotten was told by somebody who had not heard of that. */
export const FORGET_SPREADS_MS = 2000;
/** A gossiped time may be this far ahead of our clock. */
const CLOCK_SLACK_MS = 500;

/** Takes in what a known node says of others. */
export function hearGossip(turn: Turn, sender: ClusterNode, gossip: readonly GossipEntry[]): void {
  for (const entry of gossip) {
    sender.untold?.delete(entry.id);
    const node = turn.state.nodes.get(entry.id);
    if (node === undefined) learnOf(turn, sender, entry);
    else if (node !== turn.state.myself) hearOfKnown(turn, sender, node, entry);
  }
}

function hearOfKnown(turn: Turn, sender: ClusterNode, node: ClusterNode, entry: GossipEntry): void {
  const { nowMs } = turn;
  const saysFailing = (entry.flags & (FLAG_PFAIL | FLAG_FAIL)) !== 0;
  if (saysFailing) {
    if (isMaster(sender)) addFailureReport(turn, node, sender);
    suspectIfSilent(turn, node); // for us too its time may be up, and the next tick is a while off
    failIfAgreed(turn, node);
    if (!hasFailed(entry)) confirmSuspicion(turn, sender, node);
  } else if (isMaster(sender)) dropFailureReport(turn, node, sender);
  // 1. Its last PONG to somebody else spares us a PING, if nobody doubts it and no PING of ours waits. Whom we doubt ourselves only
  //    an answer of its own can clear.
  const isTrusted = !saysFailing && !isSuspectedOrFailed(node) && node.pingSentAtMs === 0;
  if (isTrusted && countFailureReports(turn, node) === 0) {
    const pongAtMs = entry.pongReceivedAtSec * 1000;
    if (pongAtMs <= nowMs + CLOCK_SLACK_MS && pongAtMs > node.pongReceivedAtMs)
      node.pongReceivedAtMs = pongAtMs;
  }
  // 2. An address is taken from gossip only while we cannot reach the node and the sender can.
  const moved = node.ip !== entry.ip || node.port !== entry.port || node.busPort !== entry.busPort;
  if (
    isSuspectedOrFailed(node) &&
    !saysFailing &&
    (entry.flags & FLAG_NOADDR) === 0 &&
    moved &&
    isReachable(entry)
  ) {
    turn.dropLink(node);
    setAddress(node, entry);
    dropFlags(node, FLAG_NOADDR);
    turn.saveSoon();
    turn.noteTopology();
    turn.openLink(node);
  }
}

/** Whether an entry says where its node is. It may be hearsay of a peer that believes anything. */
function isReachable({ ip, port, busPort }: GossipEntry): boolean {
  return ip !== "" && isAddress(ip) && port !== 0 && busPort !== 0;
}

/** A node we did not know: trusted by its id, because the one who tells is known. */
function learnOf(turn: Turn, sender: ClusterNode, entry: GossipEntry): void {
  const { state, nowMs } = turn;
  if ((entry.flags & FLAG_NOADDR) !== 0 || !isReachable(entry) || !state.hasRoom) return;
  if (state.isBlacklisted(entry.id, nowMs)) {
    sender.isToForget = true;
    return;
  }
  const role = (entry.flags & FLAG_REPLICA) !== 0 ? FLAG_REPLICA : FLAG_MASTER;
  const node = state.addNode(entry.id, role, nowMs);
  setAddress(node, entry);
  passOn(turn, node, sender);
  turn.saveSoon();
  turn.noteTopology();
  connectInTurn(turn, node);
}

/**
 * An operator had the sender forget a node. It is forgotten here too, unless
 * 1. it is our master, which we cannot do without,
 * 2. it has been met again since,
 * 3. it serves slots and is well: a slip of the operator's would cost the cluster its data. Gossip brings it back to the sender.
 */
function hearForgotten(turn: Turn, { id, forSec }: Forgotten): void {
  const { state, nowMs } = turn;
  const node = state.nodes.get(id);
  if (node === undefined || node === state.myself || node === state.masterOf(state.myself)) return;
  if (node.slotCount > 0 && !hasFailed(node)) return;
  const forMs = Math.min(forSec * 1000, BLACKLIST_MS);
  const forgottenAtMs = nowMs + forMs - BLACKLIST_MS;
  if (node.knownSinceMs > forgottenAtMs + FORGET_SPREADS_MS) return;
  turn.log("notice", `Node ${id} is forgotten, as an operator asked another node.`);
  turn.removeNode(node);
  state.forget(id, nowMs, forMs);
}

/** The name clients may be given instead of the address; absent = it has none any more. */
export function hearExtensions(turn: Turn, sender: ClusterNode, extensions: Extensions): void {
  for (const one of extensions.forgotten ?? []) hearForgotten(turn, one);
  const hostname = extensions.hostname ?? "";
  if (sender.hostname === hostname) return;
  sender.hostname = hostname;
  turn.saveSoon();
  turn.noteTopology();
}

function passOn(turn: Turn, newcomer: ClusterNode, teller: ClusterNode): void {
  const peers = turn.state.peers();
  const start = Math.floor(turn.state.random() * peers.length);
  let left = RUMOUR_FANOUT;
  for (let i = 0; i < peers.length && left > 0; i++) {
    const node = peers[(start + i) % peers.length]!;
    if (node === newcomer || node === teller) continue;
    addNews(turn, node, newcomer);
    left--;
  }
}
