// What happens ten times a second whether or not anything was heard: links made anew, PINGs, suspicion.
import { owesOffset } from "./failover/election.ts";
import { suspectIfSilent } from "./failure.ts";
import { sendDelayedFails } from "./gossip/fail-broadcast.ts";
import { repeatMeet, tendHandshake } from "./gossip/handshake.ts";
import { hasNews, ping, tellNews } from "./gossip/heartbeats.ts";
import { recover } from "./failover/heirs/recovery.ts";
import { inquire } from "./failover/heirs/withholding.ts";
import { connectInTurn } from "./links.ts";
import { deleteLostKeys } from "./lost-slots.ts";
import { driveManual, pingSuccessor } from "./failover/manual-failover.ts";
import { hasNoAddress, isInHandshake, isReplica, isSuspectedOrFailed, type ClusterNode } from "./node.ts";
import { endAnswers } from "./bus/publications.ts";
import { moveToOrphan } from "./failover/replica-migration.ts";
import { followMaster, followMastersMaster } from "./roles.ts";
import { type ClusterState, isForeign } from "./state.ts";
import type { Turn } from "./turn.ts";

const SILENCE_MIN_MS = 10_000;
/** What looks at all nodes at once, and is in no hurry, is done at every tenth tick. */
const TICKS_PER_SECOND = 10;
/** Then a random PING goes out, to the longest unheard of this many nodes. */
const PING_CANDIDATES = 5;

export function tick(turn: Turn, tickNumber: number): void {
  const isSecondOver = tickNumber % TICKS_PER_SECOND === 0;
  if (isSecondOver || turn.nowMs >= turn.state.peersDueAtMs) tendPeers(turn, isSecondOver);
  sendDelayedFails(turn);
  endAnswers(turn);
  if (turn.state.isLoading) return;
  pingSuccessor(turn);
  driveManual(turn);
  inquire(turn);
  recover(turn);
  if (isReplica(turn.state.myself)) {
    followMastersMaster(turn);
    followMaster(turn);
  }
  if (isSecondOver) moveToOrphan(turn);
  deleteLostKeys(turn);
}

/** Goes through all nodes. In a large cluster that is most of what a tick costs, so it is left out until one of them is due. */
function tendPeers(turn: Turn, isSecondOver: boolean): void {
  const { state } = turn;
  tendLinks(turn);
  if (isSecondOver) {
    closeSilent(turn);
    pingRandom(turn);
  }
  for (const node of state.peers()) (hasNoAddress(node) ? tendAddressless : tendNode)(turn, node);
  tellNews(turn);
  state.peersDueAtMs = firstDueAtMs(state, turn.nowMs);
}

/**
 * The first moment at which a tick may have something to do for another node; 0 = at once. One that is linked, knows us and has no news
 * to hear needs nothing for half the timeout: from the PING that waits for it, or else from its last PONG. A sibling's offset is
 * asked for no sooner either: when the PING to our master has waited for as long.
 * @param nowMs a PING that is sent later waits from no earlier than this
 */
export function firstDueAtMs(state: Readonly<ClusterState>, nowMs: number): number {
  let oldestMs = nowMs;
  for (const node of state.nodes.all) {
    if (node === state.myself) continue;
    const isSettled = node.linkUp && !isInHandshake(node) && !node.isJoinPending;
    if (!isSettled || hasNews(node)) return 0;
    oldestMs = Math.min(oldestMs, node.pingSentAtMs || node.pongReceivedAtMs);
  }
  return oldestMs + state.options.nodeTimeoutMs / 2;
}

/** Ends handshakes that came to nothing, and makes missing links. */
function tendLinks(turn: Turn): void {
  const { state } = turn;
  for (const node of state.nodes.all) {
    if (isInHandshake(node)) tendHandshake(turn, node);
    else if (node.link === undefined && node !== state.myself) connectInTurn(turn, node);
  }
}

/** Connections nobody we know has spoken on, and nobody at all for long: no node leaves a link of its own idle. */
function closeSilent(turn: Turn): void {
  const { state, nowMs } = turn;
  const longestMs = Math.max(SILENCE_MIN_MS, 2 * state.options.nodeTimeoutMs);
  for (const link of state.links.values()) {
    if (!link.inbound || link.node !== undefined || nowMs - link.heardAtMs <= longestMs) continue;
    state.links.delete(link.id);
    turn.do({ type: "disconnect", link: link.id });
  }
}

function pingRandom(turn: Turn): void {
  const { state } = turn;
  const { all } = state.nodes;
  let chosen: ClusterNode | undefined;
  for (let i = 0; i < PING_CANDIDATES; i++) {
    const node = all[Math.floor(state.random() * all.length)];
    if (node === undefined || node === state.myself || isInHandshake(node)) continue;
    if (!node.linkUp || node.pingSentAtMs !== 0) continue;
    if (chosen === undefined || node.pongReceivedAtMs < chosen.pongReceivedAtMs) chosen = node;
  }
  if (chosen !== undefined) ping(turn, chosen);
}

/**
 * 1. A PING that waits for half the timeout, with nothing heard on its link since: perhaps only that is broken, so a new one
 *    is made, and the PING keeps waiting.
 * 2. A node whose last PONG is older than half the timeout is pinged, so each is within every timeout.
 * 3. One that stays silent comes under suspicion.
 */
function tendNode(turn: Turn, node: ClusterNode): void {
  const { nowMs } = turn;
  const { nodeTimeoutMs } = turn.state.options;
  const halfMs = nodeTimeoutMs / 2;
  if (node.isJoinPending) repeatMeet(turn, node);
  if (node.pingSentAtMs === 0) {
    if (node.linkUp && (nowMs - node.pongReceivedAtMs > halfMs || owesOffset(turn, node))) ping(turn, node);
    return;
  }
  const isLate = nowMs - node.pingSentAtMs > halfMs && nowMs - node.linkCreatedAtMs > nodeTimeoutMs;
  const link = isLate && node.link !== undefined ? turn.state.links.get(node.link) : undefined;
  if (link !== undefined && nowMs - link.heardAtMs > halfMs) {
    turn.dropLink(node);
    turn.openLink(node);
  }
  suspectIfSilent(turn, node);
}

/**
 * Another node has got its address. It is suspected like any that is silent, but not among redis-servers: there its replica may have
 * copied from that other node, and must not take its place.
 */
function tendAddressless(turn: Turn, node: ClusterNode): void {
  const { state, nowMs } = turn;
  if (isSuspectedOrFailed(node) || state.peers().some((peer) => isForeign(state, peer))) return;
  node.pingSentAtMs ||= nowMs;
  suspectIfSilent(turn, node);
}
