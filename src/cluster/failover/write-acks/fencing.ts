// Implements fencing for failover with cluster-write-acks. A candidate asks the nodes of its shard for their
// positions (eligibility.ts). A node that replies is *fenced*: as a replica it sends no acknowledgements, and as a
// master it serves no client. No master can then acknowledge a write that the candidate lacks. The fence is saved to
// nodes.conf before the position is reported, and stays in force under the next master.
//
// A fence never times out, because the candidate may have won and been cut off before its announcement. It ends when:
//
// - The candidate withdraws, becomes the master, or is removed with CLUSTER FORGET.
// - The shard's master has a configEpoch above `untilEpoch`. The candidate names that bound in its request, and uses
//   the reply for no later epoch, so its claim can no longer win.
import type { NodeId } from "../../bus/message.ts";
import { ASK_EVERY_MS, sendToPeer, sendStatus } from "./messages.ts";
import { isMaster, isSuspectedOrFailed } from "../../node.ts";
import { electionMs } from "../../options.ts";
import type { ClusterState } from "../../state.ts";
import type { StepContext } from "../../step-context.ts";

/**
 * Fences this node on behalf of a candidate.
 * @param token the token of the candidate's request; undefined if no reply is needed
 */
export function addFence(step: StepContext, candidate: NodeId, untilEpoch: number, token?: string): void {
  const { state, nowMs } = step;
  const candidates = new Map(state.fence?.candidates);
  candidates.set(candidate, {
    untilEpoch: Math.max(untilEpoch, candidates.get(candidate)?.untilEpoch ?? 0),
    token,
  });
  const first = { inquireAtMs: nowMs + 2 * electionMs(state.options), isOverdue: false };
  state.fence = { ...(state.fence ?? first), candidates };
  step.pending.health = true;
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
  if (fence === undefined || replication.isFenced !== true || saveError !== undefined) return;
  if (replication.isLoadingFullSync === true) return;
  const candidates = new Map(fence.candidates);
  for (const [id, { untilEpoch, token }] of fence.candidates) {
    const node = nodes.get(id);
    if (node !== undefined && token !== undefined) sendStatus(step, node, token);
    candidates.set(id, { untilEpoch });
  }
  step.state.fence = { ...fence, candidates };
}

/** Returns the other candidates for which this node is fenced. */
export function competingCandidatesOf({ myself, fence }: ClusterState): NodeId[] {
  return [...(fence?.candidates.keys() ?? [])].filter((id) => id !== myself.id);
}

/** Restores the fence that was saved in nodes.conf. */
export function restoreFence(
  { state }: StepContext,
  ids: readonly NodeId[],
  epochs: ReadonlyMap<NodeId, number> | undefined,
): void {
  const candidates = new Map(ids.map((id) => [id, { untilEpoch: epochs?.get(id) ?? Infinity }]));
  if (candidates.size > 0) state.fence = { candidates, inquireAtMs: 0, isOverdue: false };
}

/** Ends the fences of the candidates whose claim would lose against that of the shard's master. */
function releaseOutdatedFences(step: StepContext): void {
  const { state } = step;
  const masterEpoch = state.shardMasterOf(state.myself)?.configEpoch ?? 0;
  for (const [id, { untilEpoch }] of state.fence?.candidates ?? [])
    if (untilEpoch < masterEpoch) releaseFence(step, id);
}

/**
 * Called at every tick. Once enough time has passed for the candidates' elections to end, asks each candidate
 * for the outcome, because its `withdraw` message may have been lost.
 */
export function pollCandidates(step: StepContext): void {
  const { state, nowMs } = step;
  releaseOutdatedFences(step);
  const { myself, nodes, fence } = state;
  if (fence === undefined) return;
  if (nowMs <= fence.inquireAtMs) return inquireEarly(step);
  if (isMaster(myself) && myself.slotCount === 0) return unfence(step); // another candidate has taken the slots
  state.fence = { ...fence, inquireAtMs: nowMs + ASK_EVERY_MS, isOverdue: true };
  if (state.election.phase === "idle") releaseFence(step, myself.id);
  // The other candidates that are running wait for the same replicas.
  const isBlocked = state.election.phase === "delayed";
  if (isBlocked && !fence.isOverdue)
    step.log(
      "warning",
      "Currently unable to failover: acknowledged writes may be only on replicas that do not reply; start them or the master, repair the disk of a replica that cannot save nodes.conf, or accept losing those writes with slotmesh recover, which promotes the most current replica.",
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
        `Replica ${id} may have taken over: no writes are acknowledged until it replies or the other nodes of the shard have held an election without it.`,
      );
    sendToPeer(step, node, "outcomeRequest", myself.masterId ?? myself.id);
  }
}

/** While its master is healthy, a replica asks immediately. A lost `withdraw` would otherwise cause a failover. */
function inquireEarly(step: StepContext): void {
  const { state } = step;
  const master = state.masterOf(state.myself);
  if (master === undefined || isSuspectedOrFailed(master) || !state.replication.masterLinkUp) return;
  for (const node of competingCandidatesOf(state).flatMap((id) => state.nodes.get(id) ?? []))
    sendToPeer(step, node, "outcomeRequest", master.id);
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
  releaseOutdatedFences(step);
  if (state.fence !== undefined) state.fence = { ...state.fence, inquireAtMs: nowMs + ASK_EVERY_MS };
}

/**
 * Returns true if this master must not serve because it is fenced. During a manual failover, its writes are paused
 * anyway, so it continues to serve reads.
 */
export const isAwaitingCandidates = ({ myself, fence, manual, ok }: ClusterState): boolean =>
  fence !== undefined && isMaster(myself) && !(manual.phase === "yielding" && ok);

/** Removes the fence. Called when no candidate is left, or when an operator's command overrides the fence. */
export function unfence(step: StepContext): void {
  if (step.state.fence === undefined) return;
  step.state.fence = undefined;
  step.pending.health = true;
  step.saveSoon();
  step.do({ type: "fenceAcks", on: false });
}
