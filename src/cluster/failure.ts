// Failure detection. A node marks a peer PFAIL (possibly failing) when the peer has been silent for the node
// timeout. The node changes PFAIL to FAIL when a majority of the masters have reported the same peer as
// unreachable within a time window.
//
// FAIL is not a true consensus. Each node collects the reports separately and at different times, so two
// nodes can disagree. FAIL only makes it likely that most masters will agree to vote when a replica starts an
// election. The election's votes and epochs are what make a failover safe (see failover/voting.ts).
//
// A "stall" is a period in which the local process did not run, for example because it was suspended. `step`
// is the context of the event being handled (see step-context.ts).
import { FLAG_FAIL, FLAG_PFAIL, type NodeId } from "./bus/message.ts";
import { lists } from "./failover/in-sync/records.ts";
import { cancelDelayedFail, broadcastFail } from "./gossip/fail-broadcast.ts";
import { addNews } from "./gossip/heartbeats.ts";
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
 * slots stays FAIL for this long under Redis's rules.
 */
const WINDOW_IN_TIMEOUTS = 2;

/**
 * For this long after a stall, a replica ignores FAIL messages about its master. Such messages may have
 * waited in a socket during the stall, and the master may have recovered since. If the master really is down,
 * the replica finds that out through its own PINGs, slightly later.
 */
const STALE_MESSAGES_MS = 1000;
/** The time that failure reports need to follow a FAIL message. */
const REPORTS_MS = 500;

function windowMs(step: StepContext): number {
  return step.state.options.nodeTimeoutMs * WINDOW_IN_TIMEOUTS;
}

/**
 * Returns the size of a majority of the masters that own slots. This many masters must report a node before
 * it is marked FAIL. A node must also reach this many masters to keep serving clients.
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
 * Called when a peer's bus port refuses a connection, which means that the peer's process is not running.
 * With cluster-fast-fail, marks the peer PFAIL without waiting for the node timeout, if these conditions hold:
 * 1. The peer has sent data since the local process started. A peer that has sent nothing may still be
 *    starting up.
 * 2. The peer has a healthy replica that has data and may replace it. Without such a replica, only a restart
 *    of the peer ends the outage.
 * 3. With `crash`: the peer has not announced a shutdown, and that replica is in its in-sync list. An early election
 *    under Redis's rules could lose writes that a restart would have kept.
 */
export function suspectIfDead(step: StepContext, node: ClusterNode): void {
  const { state } = step;
  const { fastFail } = state.options;
  if (fastFail === "no" || node.dataReceivedAtMs === 0 || isSuspectedOrFailed(node)) return;
  const mayReplace = (replica: ClusterNode): boolean =>
    replica.replicationOffset > 0 && !isSuspectedOrFailed(replica) && !isBarredFromFailover(replica);
  const record = state.shards.get(state.shardIdOf(node))?.record;
  const hasCrashed = !node.isShuttingDown && record?.master === node.id && record.isBinding;
  const isSafe = ({ id }: ClusterNode): boolean => fastFail === "yes" || (hasCrashed && lists(record, id));
  if (state.replicasOf(node).filter(mayReplace).some(isSafe)) suspect(step, node);
}

function suspect(step: StepContext, node: ClusterNode): void {
  addFlags(node, FLAG_PFAIL);
  step.log("debug", `*** NODE ${node.id} possibly failing`);
  step.markTopologyChanged();
  step.pending.announce = true; // send the failure report now instead of with the next heartbeat
  markFailedOnQuorum(step, node);
}

/**
 * Changes PFAIL to FAIL if enough masters report the failure. Then broadcasts a FAIL message, now or after a
 * short delay (see gossip/fail-broadcast.ts).
 */
export function markFailedOnQuorum(step: StepContext, node: ClusterNode): void {
  const { state } = step;
  if (!isSuspected(node) || hasFailed(node)) return;
  const needed = quorum(step) - (isMaster(state.myself) ? 1 : 0);
  // `countFailureReports` scans all reports to drop the expired ones, and this code runs for every new
  // report. Skip the scan if there are too few reports even with the expired ones included.
  if ((node.reports?.size ?? 0) < needed || countFailureReports(step, node) < needed) return;
  step.log("notice", `Marking node ${node.id} as failing (quorum reached).`);
  markFailed(step, node);
  broadcastFail(step, node);
}

export function handleFail(step: StepContext, sender: ClusterNode, failing: NodeId): void {
  cancelDelayedFail(step, sender, failing);
  const node = step.state.nodes.get(failing);
  if (node === undefined || node === step.state.myself) return;
  if (node === sender) noteResignation(step, node);
  if (hasFailed(node)) return;
  // The sender is a replica that reports its own master as failed. Ignore the message if this node has seen
  // that master alive recently, because the replica itself may be the node that stalled or lost its network.
  if (sender.masterId === failing && wasSeenRecently(step, node)) return;
  // If this node is a replica that has just resumed from a stall, a FAIL message about its master may be old.
  // The master may have recovered since, so ignore the message.
  const mayBeStale = step.nowMs - step.state.resumedAtMs < STALE_MESSAGES_MS;
  if (mayBeStale && step.state.masterOf(step.state.myself) === node) return;
  step.log("notice", `FAIL message received from ${sender.id} about ${failing}`);
  markFailed(step, node);
}

/** Forwards the message to the master's replicas, because the master may not reach them. */
function noteResignation(step: StepContext, master: ClusterNode): void {
  master.hasResigned = true;
  if (!isMaster(step.state.myself)) return;
  for (const { link, linkUp } of step.state.replicasOf(master))
    if (link !== undefined && linkUp) step.send(link, { type: "fail", node: master.id });
}

/**
 * Returns true if the node was seen alive, directly or through gossip, within the last three quarters of the
 * node timeout. A live node is seen at least once every half node timeout. The remaining quarter allows for
 * network latency.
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
  if (isSuspected(node) || (hasFailed(node) && mayClearFailure(step, node))) clearFailure(step, node);
}

/** Clears PFAIL or FAIL. */
function clearFailure(step: StepContext, node: ClusterNode): void {
  if (hasFailed(node)) {
    step.log("notice", `Clear FAIL state for node ${node.id}: node is reachable again.`);
    if (isMaster(step.state.myself))
      for (const replica of step.state.replicasOf(node)) addNews(step, replica, node);
  }
  dropFlags(node, FLAG_PFAIL | FLAG_FAIL);
  node.hasResigned = false;
  step.saveSoon();
  step.markTopologyChanged();
}

/**
 * Returns true if the FAIL flag of a node that is reachable again may be cleared.
 * 1. A replica, or a master without slots, is cleared immediately, because no failover can be replacing it.
 * 2. A foreign master is cleared only after the whole time window, because one of its replicas may be in the middle of
 *    an election. So is a master that wants to be replaced.
 * 3. Any other master is cleared immediately, because its in-sync list makes that election safe. Its own replicas wait
 *    until the other masters reach it too: a master that only its replicas can reach must still be replaced.
 */
function mayClearFailure(step: StepContext, node: ClusterNode): boolean {
  const failedMs = step.nowMs - node.failedAtMs;
  if (isReplica(node) || node.slotCount === 0 || failedMs > windowMs(step)) return true;
  if (node.release !== "current" || node.hasResigned) return false;
  if (step.state.myself.masterId !== node.id) return true;
  return failedMs > REPORTS_MS && countFailureReports(step, node) < quorum(step);
}
