// The cluster's periodic work, like Redis's clusterCron. Each run is called a tick, and there are ten per
// second. A tick reconnects links (cluster bus connections), sends PINGs and detects timeouts. `step` is the
// context of the event being handled (see step-context.ts).
import { needsFreshOffset } from "./failover/election-delay.ts";
import { suspectIfSilent } from "./failure.ts";
import { sendDelayedFails } from "./gossip/fail-broadcast.ts";
import { repeatMeet, checkHandshake } from "./gossip/handshake.ts";
import { hasNews, ping, sendNews } from "./gossip/heartbeats.ts";
import { resolveHostnames } from "./gossip/hostnames.ts";
import { settleProbes } from "./gossip/probes.ts";
import { driveList } from "./failover/in-sync/list-changes.ts";
import { connectOrWait, openLink } from "./links.ts";
import { deleteLostKeys } from "./lost-slots.ts";
import { driveManual, pingSuccessor } from "./failover/manual-failover.ts";
import {
  hasFailed,
  hasNoAddress,
  isInHandshake,
  isReplica,
  isSuspectedOrFailed,
  type ClusterNode,
} from "./node.ts";
import { expireLeases } from "./bus/pubsub.ts";
import { moveToOrphan } from "./failover/replica-migration.ts";
import { replicateFromMaster } from "./roles.ts";
import { replicateFromGrandmaster } from "./failover/successor.ts";
import { type ClusterState, isRedisServer } from "./state.ts";
import type { StepContext } from "./step-context.ts";
import { settleUnconfirmed } from "./unconfirmed-imports.ts";
import { advanceAddressCheck } from "./address-check.ts";

const SILENCE_MIN_MS = 10_000;
/** Work that scans all nodes and is not urgent runs once per second. */
const TICKS_PER_SECOND = 10;
/** Once per second, this many nodes are sampled and the one with the oldest PONG is pinged. */
const PING_CANDIDATES = 5;

export function tick(step: StepContext, tickNumber: number): void {
  const isSecondOver = tickNumber % TICKS_PER_SECOND === 0;
  if (isSecondOver || step.nowMs >= step.state.peersDueAtMs) checkPeers(step, isSecondOver);
  sendDelayedFails(step);
  advanceAddressCheck(step);
  expireLeases(step);
  if (step.state.isLoading) return;
  pingSuccessor(step);
  driveManual(step);
  driveList(step);
  if (isReplica(step.state.myself)) {
    replicateFromGrandmaster(step);
    replicateFromMaster(step);
    pingReturnedMaster(step);
  }
  if (isSecondOver) moveToOrphan(step);
  settleUnconfirmed(step);
  deleteLostKeys(step);
}

/** Only a reply clears the FAIL flag. */
function pingReturnedMaster(step: StepContext): void {
  const master = step.state.masterOf(step.state.myself);
  if (master?.release === "current" && hasFailed(master) && master.pingSentAtMs === 0) ping(step, master);
}

/**
 * Checks every node. In a large cluster this is most of the cost of a tick, so it runs only once per second
 * or when a peer needs attention (see `firstDueAtMs`).
 */
function checkPeers(step: StepContext, isSecondOver: boolean): void {
  const { state } = step;
  checkLinks(step);
  resolveHostnames(step);
  settleProbes(step);
  if (isSecondOver) {
    closeSilent(step);
    pingRandom(step);
  }
  for (const node of state.peers()) (hasNoAddress(node) ? checkAddressless : checkNode)(step, node);
  sendNews(step);
  state.peersDueAtMs = firstDueAtMs(state, step.nowMs);
}

/**
 * Returns the earliest time at which `checkPeers` may have work to do; 0 = now.
 *
 * A node needs attention now if it is disconnected, is still joining the cluster, or has gossip queued for
 * it. Any other node needs none for half the node timeout. That time counts from the outstanding PING to the
 * node or, if no PING is outstanding, from the node's last PONG.
 *
 * This also covers the extra PINGs of `needsFreshOffset`, which start only when a PING to this replica's
 * master has been outstanding for half the node timeout.
 * @param nowMs the current time. A PING may be sent at any moment, so the result is at most half the node
 * timeout after `nowMs`.
 */
export function firstDueAtMs(state: Readonly<ClusterState>, nowMs: number): number {
  let oldestMs = nowMs;
  for (const node of state.nodes.all) {
    if (node === state.myself) continue;
    const isEstablished = node.linkUp && !isInHandshake(node) && !node.isJoinPending;
    if (!isEstablished || hasNews(node)) return 0;
    oldestMs = Math.min(oldestMs, node.pingSentAtMs || node.pongReceivedAtMs);
  }
  return oldestMs + state.options.nodeTimeoutMs / 2;
}

/** Retries or expires handshakes, and opens missing links. */
function checkLinks(step: StepContext): void {
  const { state } = step;
  for (const node of state.nodes.all) {
    if (isInHandshake(node)) checkHandshake(step, node);
    else if (node.link === undefined && node !== state.myself) connectOrWait(step, node);
  }
}

/**
 * Closes idle inbound links on which no known node has sent a packet. A real node never leaves its link idle
 * for so long.
 */
function closeSilent(step: StepContext): void {
  const { state, nowMs } = step;
  const longestMs = Math.max(SILENCE_MIN_MS, 2 * state.options.nodeTimeoutMs);
  for (const link of state.links.values()) {
    if (!link.inbound || link.node !== undefined || nowMs - link.lastReceivedAtMs <= longestMs) continue;
    step.closeLink(link.id);
  }
}

function pingRandom(step: StepContext): void {
  const { state } = step;
  const { all } = state.nodes;
  let chosen: ClusterNode | undefined;
  for (let i = 0; i < PING_CANDIDATES; i++) {
    const node = all[Math.floor(state.random() * all.length)];
    if (node === undefined || node === state.myself || isInHandshake(node)) continue;
    if (!node.linkUp || node.pingSentAtMs !== 0) continue;
    if (chosen === undefined || node.pongReceivedAtMs < chosen.pongReceivedAtMs) chosen = node;
  }
  if (chosen !== undefined) ping(step, chosen);
}

/**
 * Checks one peer:
 * 1. If its last PONG is older than half the node timeout, pings it. Every node is therefore pinged within
 *    each timeout.
 * 2. If a PING has been outstanding for half the timeout and the link is silent, reconnects, because only the
 *    link may be broken. The PING stays outstanding.
 * 3. If the peer stays silent, marks it PFAIL.
 */
function checkNode(step: StepContext, node: ClusterNode): void {
  const { nowMs } = step;
  const { nodeTimeoutMs } = step.state.options;
  const halfMs = nodeTimeoutMs / 2;
  if (node.isJoinPending) repeatMeet(step, node);
  if (node.pingSentAtMs === 0) {
    if (node.linkUp && (nowMs - node.pongReceivedAtMs > halfMs || needsFreshOffset(step, node)))
      ping(step, node);
    return;
  }
  const isLate = nowMs - node.pingSentAtMs > halfMs && nowMs - node.linkCreatedAtMs > nodeTimeoutMs;
  const link = isLate && node.link !== undefined ? step.state.links.get(node.link) : undefined;
  if (link !== undefined && nowMs - link.lastReceivedAtMs > halfMs) {
    step.dropLink(node);
    openLink(step, node);
  }
  suspectIfSilent(step, node);
}

/**
 * Checks a peer that has no address, because a different node now replies at its former address. The peer is
 * marked PFAIL like any silent node, so that a replica can replace it.
 *
 * This is skipped if the cluster includes a redis-server. A redis-server replica of the peer may have synced
 * with the different node at that address. It would then have the wrong data, and must not be promoted.
 */
function checkAddressless(step: StepContext, node: ClusterNode): void {
  const { state, nowMs } = step;
  if (isSuspectedOrFailed(node) || state.peers().some((peer) => isRedisServer(state, peer))) return;
  node.pingSentAtMs ||= nowMs;
  suspectIfSilent(step, node);
}
