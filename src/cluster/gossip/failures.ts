// Who tells the cluster that a node has failed. Suspicions are told to all at once, so all see the quorum in the same moment. If
// each then sent FAIL to each, one death would cost a thousand nodes a million messages, and a third of their masters a hundred
// million. So the nodes stand in a row: the first few tell at once, and the others only if nobody has told them by their turn.
import type { NodeId } from "../bus/message.ts";
import { hasFailed, isSuspectedOrFailed, type ClusterNode } from "../node.ts";
import type { Turn } from "../turn.ts";

/** So many tell at once: some of them may not see the quorum, or not reach everybody. */
export const FIRST_TELLERS = 8;
/** With each such wait the turn has come for twice as many: 0.7 s for the last of a thousand. */
const DOUBLING_MS = 100;

/** We have seen the quorum for a node's failure. */
export function tellFailureInTurn(turn: Turn, node: ClusterNode): void {
  const doublings = Math.ceil(Math.log2(placeInRow(turn, node.id) / FIRST_TELLERS));
  if (doublings <= 0) turn.broadcast({ type: "fail", node: node.id });
  else turn.state.untoldFailures.set(node.id, turn.nowMs + doublings * DOUBLING_MS);
}

/** Tells of the failures that nobody has told us of while we waited. */
export function tellDueFailures(turn: Turn): void {
  const { nodes, untoldFailures } = turn.state;
  for (const [id, dueAtMs] of untoldFailures) {
    if (turn.nowMs < dueAtMs) continue;
    untoldFailures.delete(id);
    const node = nodes.get(id);
    const isStillSilent = node !== undefined && hasFailed(node) && node.dataReceivedAtMs <= node.failedAtMs;
    if (isStillSilent) turn.broadcast({ type: "fail", node: id });
  }
}

/**
 * Our place, from 1, among the nodes that are well. They stand in a ring by their ids, and the row begins behind the failed one:
 * so others go first for each failure.
 */
function placeInRow({ state }: Turn, failed: NodeId): number {
  const ours = state.myself.id;
  const isAhead = (id: NodeId): boolean =>
    failed < ours ? failed < id && id < ours : failed < id || id < ours;
  let place = 1;
  for (const node of state.peers()) if (!isSuspectedOrFailed(node) && isAhead(node.id)) place++;
  return place;
}
