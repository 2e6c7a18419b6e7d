// Implements fencing for failover with cluster-write-acks. With that setting, a master confirms a write to
// the client only after enough replicas have acknowledged the write.
//
// A "candidate" is a replica that tries to replace its master. It first asks the other replicas for their
// offsets. A replica that reports its offset becomes "fenced": it stops sending acknowledgements to its
// master. The master therefore cannot confirm new writes that the candidate lacks. The fence is saved to
// nodes.conf before the offset is reported.
//
// The replica stays fenced until each such candidate has withdrawn (given up its election), has become the
// master or has been removed with CLUSTER FORGET. eligibility.ts describes the whole protocol.
import type { NodeId } from "../../bus/message.ts";
import { isMaster } from "../../node.ts";
import { electionMs } from "../../options.ts";
import type { ClusterState } from "../../state.ts";
import type { Fence } from "../../state/failover.ts";
import type { StepContext } from "../../step-context.ts";
import { ASK_EVERY_MS, sendToPeer, sendStatus } from "./messages.ts";

/**
 * Fences this replica on behalf of a candidate.
 * @param requestToken the token to echo in the reply to the candidate's request for this replica's offset;
 * undefined if no reply is needed
 */
export function addFence(step: StepContext, candidate: NodeId, requestToken?: string): void {
  const { state, nowMs } = step;
  const candidates = new Map(state.fence?.candidates).set(candidate, requestToken);
  const first = { inquireAtMs: nowMs + 2 * electionMs(state.options), isOverdue: false };
  state.fence = { ...(state.fence ?? first), candidates };
  step.do({ type: "fenceAcks", on: true });
}

export function releaseFence(step: StepContext, candidate: NodeId): void {
  const { fence } = step.state;
  if (fence?.candidates.has(candidate) !== true) return;
  const candidates = new Map([...fence.candidates].filter(([id]) => id !== candidate));
  if (candidates.size === 0) unfence(step);
  else step.state.fence = { ...fence, candidates };
}

/**
 * Called when the replication status changes. Replies to pending status requests once the server confirms
 * that acknowledgements have stopped, because only then can candidates rely on the offset.
 */
export function answerCandidates(step: StepContext): void {
  const { nodes, replication, saveError, fence } = step.state;
  if (fence === undefined || replication.acked?.isFenced !== true || saveError !== undefined) return;
  for (const [id, requestToken] of fence.candidates) {
    const node = nodes.get(id);
    if (node !== undefined && requestToken !== undefined)
      sendStatus(step, node, requestToken, replication.acked);
  }
  step.state.fence = {
    ...fence,
    candidates: withoutRequests([...fence.candidates.keys()]),
  };
}

const withoutRequests = (ids: readonly NodeId[]): Fence["candidates"] =>
  new Map(ids.map((id) => [id, undefined]));

/** Returns the other candidates for which this node is fenced. */
export function competingCandidatesOf({ myself, fence }: ClusterState): NodeId[] {
  return [...(fence?.candidates.keys() ?? [])].filter((id) => id !== myself.id);
}

/** Restores the fence that was saved in nodes.conf. */
export function restoreFence({ state }: StepContext, candidateIds: readonly NodeId[]): void {
  state.fence = { candidates: withoutRequests(candidateIds), inquireAtMs: 0, isOverdue: false };
}

/**
 * Called at every tick. Once enough time has passed for the candidates' elections to end, asks each candidate
 * for the outcome, because its `withdraw` message may have been lost.
 */
export function pollCandidates(step: StepContext): void {
  const { state, nowMs } = step;
  const { myself, nodes, fence } = state;
  if (fence === undefined || nowMs <= fence.inquireAtMs) return;
  if (isMaster(myself) && myself.slotCount === 0) return unfence(step); // another candidate has taken the slots
  state.fence = { ...fence, inquireAtMs: nowMs + ASK_EVERY_MS, isOverdue: true };
  if (state.election.phase === "idle") releaseFence(step, myself.id);
  // The other candidates that are running wait for the same replicas.
  const isBlocked = state.election.phase === "delayed";
  if (isBlocked && !fence.isOverdue)
    step.log(
      "warning",
      "Currently unable to failover: acknowledged writes may be only on replicas that do not reply; start them or the master, or accept losing those writes with slotmesh recover, which promotes the most current replica.",
    );
  for (const id of competingCandidatesOf(state)) {
    const node = nodes.get(id);
    if (node === undefined) {
      releaseFence(step, id);
      continue;
    }
    if (!fence.isOverdue && !(isBlocked && node.linkUp))
      step.log(
        "warning",
        `Replica ${id} may have taken over: no writes are acknowledged until it replies. If it is permanently gone, remove it with CLUSTER FORGET on all nodes.`,
      );
    sendToPeer(step, node, "outcomeRequest", myself.masterId ?? myself.id);
  }
}

/**
 * Called when the shard has a new master, which may be this node. Removes the winner and this node from the
 * fence's candidates. If other candidates remain, the fence stays in force and those candidates are soon
 * asked for their outcome.
 */
export function releaseFenceForWinner(step: StepContext, winner: NodeId): void {
  const { state, nowMs } = step;
  releaseFence(step, winner);
  releaseFence(step, state.myself.id);
  if (state.fence !== undefined) state.fence = { ...state.fence, inquireAtMs: nowMs + ASK_EVERY_MS };
}

/**
 * Returns true if this master is still fenced. While it was a replica, it reported its offset to another
 * candidate, and that candidate may still win an election and replace it.
 */
export const isAwaitingCandidates = ({ myself, fence }: ClusterState): boolean =>
  fence !== undefined && isMaster(myself);

/** Removes the fence. Called when no candidate is left, or when an operator's command overrides the fence. */
export function unfence(step: StepContext): void {
  if (step.state.fence === undefined) return;
  step.state.fence = undefined;
  step.pending.health = true;
  step.saveSoon();
  step.do({ type: "fenceAcks", on: false });
}
