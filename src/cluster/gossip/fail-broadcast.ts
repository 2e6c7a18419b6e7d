// Limits how many nodes broadcast a FAIL message. PFAIL is announced immediately, so all nodes reach the
// quorum at about the same time. If every node then broadcast FAIL, one failure in a 1000-node cluster would
// cost a million messages. The failure of a third of the masters would cost a hundred million.
//
// So each node has a rank: its position in an order that is derived from the node ids (see `rankFor`). The
// first few nodes broadcast immediately. The remaining nodes wait, and broadcast only if they have not
// received a FAIL message meanwhile. If a peer's gossip shows that it missed the broadcast, the masters send
// it their failure reports directly.
import type { NodeId } from "../bus/message.ts";
import { hasFailed, isMaster, isSuspectedOrFailed, type ClusterNode } from "../node.ts";
import type { StepContext } from "../step-context.ts";
import { addNews } from "./heartbeats.ts";

/**
 * Number of nodes that broadcast immediately. Several are needed, because some may not reach the quorum or
 * all peers.
 */
export const IMMEDIATE_RANKS = 8;
/**
 * Unit of the broadcast delay. Ranks 9 to 16 wait this long, ranks 17 to 32 twice as long, ranks 33 to 64
 * three times as long, and so on. Rank 1000 waits 0.7 s.
 */
const WAIT_STEP_MS = 100;
/** Time after which all broadcasts of a failure are assumed to have arrived. */
const PROPAGATION_MS = 1000;

/** Broadcasts FAIL for a node, immediately or after a delay that depends on this node's rank. */
export function broadcastFail(step: StepContext, node: ClusterNode): void {
  const fail = { type: "fail", node: node.id } as const;
  const steps = Math.ceil(Math.log2(rankFor(step, node.id) / IMMEDIATE_RANKS));
  if (steps <= 0) return step.broadcast(fail);
  step.state.delayedFails.set(node.id, step.nowMs + steps * WAIT_STEP_MS);
  // Send FAIL to the failed node's replicas without delay, because another node's broadcast may not reach
  // them. A replica that can still reach its master never suspects that master itself, so it needs a FAIL
  // message to start an election.
  for (const { link, linkUp } of step.state.replicasOf(node))
    if (link !== undefined && linkUp) step.send(link, fail);
}

/**
 * Cancels the delayed broadcast because another node has sent FAIL. A FAIL from a replica of the failed node
 * does not count, because a replica also sends FAIL with its vote requests, and those go only to the masters.
 */
export function cancelDelayedFail({ state }: StepContext, sender: ClusterNode, failed: NodeId): void {
  if (sender.masterId !== failed) state.delayedFails.delete(failed);
}

/**
 * Sends the delayed broadcasts that are due, unless the failed node has sent data since it was marked FAIL.
 */
export function sendDelayedFails(step: StepContext): void {
  const { nodes, delayedFails } = step.state;
  for (const [id, dueAtMs] of delayedFails) {
    if (step.nowMs < dueAtMs) continue;
    delayedFails.delete(id);
    const node = nodes.get(id);
    const isStillSilent = node !== undefined && hasFailed(node) && node.dataReceivedAtMs <= node.failedAtMs;
    if (isStillSilent) step.broadcast({ type: "fail", node: id });
  }
}

/**
 * Called when `peer` gossips PFAIL, but not FAIL, for `node`. If `node` failed a while ago, the peer has
 * missed the broadcast and needs failure reports from a majority of the masters. Random gossip would take
 * minutes to deliver these reports in a large cluster. So each master that still cannot reach `node` sends
 * its report directly to the peer.
 */
export function confirmSuspicion(step: StepContext, peer: ClusterNode, node: ClusterNode): void {
  const { state, nowMs } = step;
  const isOldFailure = hasFailed(node) && nowMs - node.failedAtMs >= PROPAGATION_MS;
  if (isOldFailure && node.pingSentAtMs !== 0 && isMaster(state.myself)) addNews(step, peer, node);
}

/**
 * Returns this node's rank, from 1, among the healthy nodes. The ids are ordered in a ring that starts after
 * the failed node, so different nodes go first for each failure.
 */
function rankFor({ state }: StepContext, failed: NodeId): number {
  const myId = state.myself.id;
  const isAhead = (id: NodeId): boolean =>
    failed < myId ? failed < id && id < myId : failed < id || id < myId;
  let rank = 1;
  for (const node of state.peers()) if (!isSuspectedOrFailed(node) && isAhead(node.id)) rank++;
  return rank;
}
