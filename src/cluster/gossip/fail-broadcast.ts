// Who broadcasts that a node has failed. Suspicions are told to all at once, so all see the quorum in the same moment. If each
// then sent FAIL to each, one death would cost a thousand nodes a million messages, and a third of their masters a hundred million.
// So nodes have a rank: the first few broadcast at once, and the others wait, and do so only if they have heard no broadcast.
// A node that was away at that time is told when it shows that it does not know.
import type { NodeId } from "../bus/message.ts";
import { hasFailed, isMaster, isSuspectedOrFailed, type ClusterNode } from "../node.ts";
import type { Turn } from "../turn.ts";
import { addNews } from "./heartbeats.ts";

/** So many broadcast at once: some of them may not see the quorum, or not reach everybody. */
export const FIRST_RANKS = 8;
/** Ranks up to 16 wait this long, up to 32 twice as long, up to 64 three times: 0.7 s for the last of a thousand. */
const WAIT_STEP_MS = 100;
/** After so long all broadcasts of a failure have arrived. */
const SPREAD_MS = 1000;

/** We have seen the quorum for a node's failure: all are to hear of it, from us or from another. */
export function spreadFail(turn: Turn, node: ClusterNode): void {
  const fail = { type: "fail", node: node.id } as const;
  const steps = Math.ceil(Math.log2(rankFor(turn, node.id) / FIRST_RANKS));
  if (steps <= 0) return turn.broadcast(fail);
  turn.state.delayedFails.set(node.id, turn.nowMs + steps * WAIT_STEP_MS);
  // A broadcast that reaches us may not reach its replicas. If they still hear their master, only FAIL makes them stand for election.
  for (const { link, linkUp } of turn.state.replicasOf(node))
    if (link !== undefined && linkUp) turn.send(link, fail);
}

/** Another node has sent us FAIL, so ours is not needed. A replica of the failed node may have sent it to the voters alone. */
export function cancelDelayedFail({ state }: Turn, sender: ClusterNode, failed: NodeId): void {
  if (sender.masterId !== failed) state.delayedFails.delete(failed);
}

/** Broadcasts the failures whose wait is over, unless the node was heard meanwhile. */
export function sendDelayedFails(turn: Turn): void {
  const { nodes, delayedFails } = turn.state;
  for (const [id, dueAtMs] of delayedFails) {
    if (turn.nowMs < dueAtMs) continue;
    delayedFails.delete(id);
    const node = nodes.get(id);
    const isStillSilent = node !== undefined && hasFailed(node) && node.dataReceivedAtMs <= node.failedAtMs;
    if (isStillSilent) turn.broadcast({ type: "fail", node: id });
  }
}

/**
 * A peer merely suspects a node that has failed: it has missed the broadcast. It needs the reports of most masters, and gossip drawn
 * at random would take minutes to bring them in a large cluster. So each master that still waits for the node sends its own.
 */
export function confirmSuspicion(turn: Turn, peer: ClusterNode, node: ClusterNode): void {
  const { state, nowMs } = turn;
  const isOldFailure = hasFailed(node) && nowMs - node.failedAtMs >= SPREAD_MS;
  if (isOldFailure && node.pingSentAtMs !== 0 && isMaster(state.myself)) addNews(turn, peer, node);
}

/**
 * Our rank, from 1, among the nodes that are well. Their ids form a ring, and counting begins behind the failed node: so other
 * nodes go first for each failure.
 */
function rankFor({ state }: Turn, failed: NodeId): number {
  const ours = state.myself.id;
  const isAhead = (id: NodeId): boolean =>
    failed < ours ? failed < id && id < ours : failed < id || id < ours;
  let rank = 1;
  for (const node of state.peers()) if (!isSuspectedOrFailed(node) && isAhead(node.id)) rank++;
  return rank;
}
