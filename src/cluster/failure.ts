// Failure detection. A node marks a peer PFAIL on its own, when the peer is silent for the node timeout. It
// marks the peer FAIL when a majority of the masters report the failure within a time window.
//
// This is not a true consensus, because each node collects the reports separately and over time. It only
// makes it likely that most voters agree about the failure when a replica requests their votes. The safety of
// a failover comes from votes and epochs.
import { FLAG_FAIL, FLAG_PFAIL, type NodeId } from "./bus/message.ts";
import { cancelDelayedFail, broadcastFail } from "./gossip/fail-broadcast.ts";
import {
  addFlags,
  dropFlags,
  hasFailed,
  isBarredFromFailover,
  isMaster,
  isReplica,
  isSuspected,
  isSuspectedOrFailed,
  type ClusterNode,
} from "./node.ts";
import type { StepContext } from "./step-context.ts";

/**
 * Length of the time window, in node timeouts. A failure report is valid for this long, and a master with
 * slots stays FAIL for at least this long.
 */
const WINDOW_IN_TIMEOUTS = 2;

/**
 * Time needed to read the messages that queued up during a process stall. For this long after a stall, a
 * replica ignores FAIL messages about its master. The replica still detects a real failure, slightly later.
 */
const STALE_MESSAGES_MS = 1000;

function windowMs(step: StepContext): number {
  return step.state.options.nodeTimeoutMs * WINDOW_IN_TIMEOUTS;
}

/**
 * Returns the number of masters needed to agree on a failure or to keep serving: a majority of the masters
 * that own slots.
 */
export function quorum(step: StepContext): number {
  return Math.floor(step.state.size / 2) + 1;
}

/** Records a master's report that the node is unreachable. */
export function addFailureReport(step: StepContext, node: ClusterNode, reporter: ClusterNode): void {
  const reports = (node.reports ??= new Map());
  const isNew = !reports.has(reporter.id);
  reports.set(reporter.id, step.nowMs);
  if (isNew) step.log("verbose", `Node ${reporter.id} reported node ${node.id} as not reachable.`);
}

export function dropFailureReport(step: StepContext, node: ClusterNode, reporter: ClusterNode): void {
  if (node.reports?.delete(reporter.id) === true) {
    step.log("verbose", `Node ${reporter.id} reported node ${node.id} is back online.`);
  }
}

export function countFailureReports(step: StepContext, node: ClusterNode): number {
  return countFailureReportsOf(node, step.state.options.nodeTimeoutMs, step.nowMs);
}

/** Drops the node's expired failure reports and returns the number that remain. */
export function countFailureReportsOf(node: ClusterNode, nodeTimeoutMs: number, nowMs: number): number {
  if (node.reports === undefined) return 0;
  const oldestMs = nowMs - nodeTimeoutMs * WINDOW_IN_TIMEOUTS;
  for (const [reporter, atMs] of node.reports) if (atMs < oldestMs) node.reports.delete(reporter);
  return node.reports.size;
}

/**
 * Marks a node PFAIL if a PING is outstanding and nothing has been received for longer than the node timeout.
 */
export function suspectIfSilent(step: StepContext, node: ClusterNode): void {
  const { nowMs } = step;
  if (node.pingSentAtMs === 0 || isSuspectedOrFailed(node)) return;
  const silentMs = Math.min(nowMs - node.pingSentAtMs, nowMs - node.dataReceivedAtMs);
  if (silentMs > step.state.options.nodeTimeoutMs) suspect(step, node);
}

/**
 * Called when a node's port refuses a connection, which means that the node's process has exited. With
 * cluster-fast-fail, marks the node PFAIL immediately if both conditions hold:
 * 1. The node has sent data since the local process started. Otherwise the node may still be starting.
 * 2. The node has a replica with data that can replace it. Otherwise a quick restart is the best outcome, and
 *    FAIL would prolong the outage.
 */
export function suspectIfDead(step: StepContext, node: ClusterNode): void {
  const { state } = step;
  if (!state.options.fastFail || node.dataReceivedAtMs === 0 || isSuspectedOrFailed(node)) return;
  const mayReplace = (replica: ClusterNode): boolean =>
    replica.replicationOffset > 0 && !isSuspectedOrFailed(replica) && !isBarredFromFailover(replica);
  if (state.replicasOf(node).some(mayReplace)) suspect(step, node);
}

function suspect(step: StepContext, node: ClusterNode): void {
  addFlags(node, FLAG_PFAIL);
  step.log("debug", `*** NODE ${node.id} possibly failing`);
  step.markTopologyChanged();
  step.pending.announce = true; // send the failure report now instead of with the next heartbeat
  markFailedOnQuorum(step, node);
}

/** Changes PFAIL to FAIL if enough masters report the failure, and arranges the FAIL broadcast. */
export function markFailedOnQuorum(step: StepContext, node: ClusterNode): void {
  const { state } = step;
  if (!isSuspected(node) || hasFailed(node)) return;
  const needed = quorum(step) - (isMaster(state.myself) ? 1 : 0);
  // This runs for every report and counting is O(n), so check the map's size first.
  if ((node.reports?.size ?? 0) < needed || countFailureReports(step, node) < needed) return;
  step.log("notice", `Marking node ${node.id} as failing (quorum reached).`);
  markFailed(step, node);
  broadcastFail(step, node);
}

/** Handles a FAIL message. */
export function handleFail(step: StepContext, sender: ClusterNode, failing: NodeId): void {
  cancelDelayedFail(step, sender, failing);
  const node = step.state.nodes.get(failing);
  if (node === undefined || node === step.state.myself || hasFailed(node)) return;
  // Ignore a replica's FAIL about its own master if that master was seen recently. The replica may have
  // stalled or be cut off.
  if (sender.masterId === failing && wasSeenRecently(step, node)) return;
  // After a stall, a replica reads old messages. Its master may have recovered long ago.
  const mayBeStale = step.nowMs - step.state.resumedAtMs < STALE_MESSAGES_MS;
  if (mayBeStale && step.state.masterOf(step.state.myself) === node) return;
  step.log("notice", `FAIL message received from ${sender.id} about ${failing}`);
  markFailed(step, node);
}

/**
 * Returns true if the node was seen alive recently, directly or through gossip. A live node replies at least
 * every half node timeout, and the extra quarter allows for latency.
 */
function wasSeenRecently(
  { nowMs, state }: StepContext,
  { dataReceivedAtMs, pongReceivedAtMs }: ClusterNode,
): boolean {
  return nowMs - Math.max(dataReceivedAtMs, pongReceivedAtMs) < state.options.nodeTimeoutMs * 0.75;
}

function markFailed(step: StepContext, node: ClusterNode): void {
  dropFlags(node, FLAG_PFAIL);
  addFlags(node, FLAG_FAIL);
  node.failedAtMs = step.nowMs;
  step.saveSoon();
  step.markTopologyChanged();
}

/** Called when a node replies to a PING. Clears PFAIL, or clears FAIL if that is allowed. */
export function clearFailureIfNeeded(step: StepContext, node: ClusterNode): void {
  if (isSuspected(node)) {
    dropFlags(node, FLAG_PFAIL);
    step.saveSoon();
    step.markTopologyChanged();
  } else if (hasFailed(node) && mayClearFailure(step, node)) {
    dropFlags(node, FLAG_FAIL);
    step.log("notice", `Clear FAIL state for node ${node.id}: node is reachable again.`);
    step.saveSoon();
    step.markTopologyChanged();
  }
}

/**
 * Returns true if a reachable node's FAIL flag may be cleared:
 * 1. Immediately for replicas and masters without slots, which are never failed over.
 * 2. Only after the window for a master with slots, because an election for its slots may be in progress.
 */
function mayClearFailure(step: StepContext, node: ClusterNode): boolean {
  if (isReplica(node) || node.slotCount === 0) return true;
  return step.nowMs - node.failedAtMs > windowMs(step);
}
