// Who is down. Suspicion (PFAIL) is one node's own: no word within the node timeout. Failure (FAIL) is agreed: a
// majority of the masters that own slots suspect it within a window. The agreement is weak, since the reports are
// gathered over time and by each node for itself; its purpose is only that a failed master's replica finds most
// voters of the same mind. Safety comes from the votes and epochs, not from here.
import { FLAG_FAIL, FLAG_PFAIL, type NodeId } from "./bus/message.ts";
import { cancelDelayedFail, spreadFail } from "./gossip/fail-broadcast.ts";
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
import type { Turn } from "./turn.ts";

/** Reports count for this many node timeouts; so long, too, a failed master with slots must be back to be cleared. */
const WINDOW_IN_TIMEOUTS = 2;

/** What waited for a process that stood still is read so soon. A master that is down is found so without it, somewhat later. */
const OLD_NEWS_MS = 1000;

function windowMs(turn: Turn): number {
  return turn.state.options.nodeTimeoutMs * WINDOW_IN_TIMEOUTS;
}

/** Masters needed to agree on a failure, or to go on serving: more than half of the masters that own slots. */
export function quorum(turn: Turn): number {
  return Math.floor(turn.state.size / 2) + 1;
}

/** A master says it cannot reach this node. */
export function addFailureReport(turn: Turn, node: ClusterNode, reporter: ClusterNode): void {
  const reports = (node.reports ??= new Map());
  const isNew = !reports.has(reporter.id);
  reports.set(reporter.id, turn.nowMs);
  if (isNew) turn.log("verbose", `Node ${reporter.id} reported node ${node.id} as not reachable.`);
}

export function dropFailureReport(turn: Turn, node: ClusterNode, reporter: ClusterNode): void {
  if (node.reports?.delete(reporter.id) === true) {
    turn.log("verbose", `Node ${reporter.id} reported node ${node.id} is back online.`);
  }
}

export function countFailureReports(turn: Turn, node: ClusterNode): number {
  return countFailureReportsOf(node, turn.state.options.nodeTimeoutMs, turn.nowMs);
}

/** Reports within the window; older ones are dropped. */
export function countFailureReportsOf(node: ClusterNode, nodeTimeoutMs: number, nowMs: number): number {
  if (node.reports === undefined) return 0;
  const oldestMs = nowMs - nodeTimeoutMs * WINDOW_IN_TIMEOUTS;
  for (const [reporter, atMs] of node.reports) if (atMs < oldestMs) node.reports.delete(reporter);
  return node.reports.size;
}

/** No word from a node for longer than the timeout, though it was asked. */
export function suspectIfSilent(turn: Turn, node: ClusterNode): void {
  const { nowMs } = turn;
  if (node.pingSentAtMs === 0 || isSuspectedOrFailed(node)) return;
  const silentMs = Math.min(nowMs - node.pingSentAtMs, nowMs - node.dataReceivedAtMs);
  if (silentMs > turn.state.options.nodeTimeoutMs) suspect(turn, node);
}

/**
 * A node's port refuses connections: its process has ended. With cluster-fast-fail that is as good as silence, if
 * 1. it has been heard since we started; before that it may only be starting too,
 * 2. a replica with its data can take its place; otherwise it is better back soon, and FAIL would outlast that.
 */
export function suspectIfDead(turn: Turn, node: ClusterNode): void {
  const { state } = turn;
  if (!state.options.fastFail || node.dataReceivedAtMs === 0 || isSuspectedOrFailed(node)) return;
  const mayReplace = (replica: ClusterNode): boolean =>
    replica.replicationOffset > 0 && !isSuspectedOrFailed(replica) && !isBarredFromFailover(replica);
  if (state.replicasOf(node).some(mayReplace)) suspect(turn, node);
}

function suspect(turn: Turn, node: ClusterNode): void {
  addFlags(node, FLAG_PFAIL);
  turn.log("debug", `*** NODE ${node.id} possibly failing`);
  turn.noteTopology();
  turn.notes.announce = true; // reports decide, so they should not wait for the next heartbeat
  failIfAgreed(turn, node);
}

/** Turns our suspicion into FAIL when enough masters share it, and sees to it that everybody is told. */
export function failIfAgreed(turn: Turn, node: ClusterNode): void {
  const { state } = turn;
  if (!isSuspected(node) || hasFailed(node)) return;
  const needed = quorum(turn) - (isMaster(state.myself) ? 1 : 0);
  // This is asked at each report, and counting goes through all of them: it waits until there may be enough.
  if ((node.reports?.size ?? 0) < needed || countFailureReports(turn, node) < needed) return;
  turn.log("notice", `Marking node ${node.id} as failing (quorum reached).`);
  markFailed(turn, node);
  spreadFail(turn, node);
}

/** Somebody saw the quorum. */
export function hearFail(turn: Turn, sender: ClusterNode, failing: NodeId): void {
  cancelDelayedFail(turn, sender, failing);
  const node = turn.state.nodes.get(failing);
  if (node === undefined || node === turn.state.myself || hasFailed(node)) return;
  // A replica that wants its master's place may have stood still, or be cut off: it is not believed by those who hear that master.
  if (sender.masterId === failing && isHeard(turn, node)) return;
  // A replica that has just stood still hears what was said meanwhile: its master may have been back for long.
  const isOldNews = turn.nowMs - turn.state.wokeAtMs < OLD_NEWS_MS;
  if (isOldNews && turn.state.masterOf(turn.state.myself) === node) return;
  turn.log("notice", `FAIL message received from ${sender.id} about ${failing}`);
  markFailed(turn, node);
}

/** A node that is up answers somebody, us or whoever tells us, each half timeout, and the answer takes its time. */
function isHeard({ nowMs, state }: Turn, { dataReceivedAtMs, pongReceivedAtMs }: ClusterNode): boolean {
  return nowMs - Math.max(dataReceivedAtMs, pongReceivedAtMs) < state.options.nodeTimeoutMs * 0.75;
}

function markFailed(turn: Turn, node: ClusterNode): void {
  dropFlags(node, FLAG_PFAIL);
  addFlags(node, FLAG_FAIL);
  node.failedAtMs = turn.nowMs;
  turn.saveSoon();
  turn.noteTopology();
}

/** It answered our PING. */
export function trustAgain(turn: Turn, node: ClusterNode): void {
  if (isSuspected(node)) {
    dropFlags(node, FLAG_PFAIL);
    turn.saveSoon();
    turn.noteTopology();
  } else if (hasFailed(node) && mayClearFailure(turn, node)) {
    dropFlags(node, FLAG_FAIL);
    turn.log("notice", `Clear FAIL state for node ${node.id}: it is reachable again.`);
    turn.saveSoon();
    turn.noteTopology();
  }
}

/**
 * 1. What nobody would take over comes back at once: replicas and masters without slots.
 * 2. A master with slots waits the window out: while FAIL stands, an election for its slots may be under way.
 */
function mayClearFailure(turn: Turn, node: ClusterNode): boolean {
  if (isReplica(node) || node.slotCount === 0) return true;
  return turn.nowMs - node.failedAtMs > windowMs(turn);
}
