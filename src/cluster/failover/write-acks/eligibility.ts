// Decides whether a replica may run for election when cluster-write-acks is enabled. With that setting, the
// master keeps a list of "in-sync" replicas (see replication/in-sync-replicas.ts). It acknowledges a write to
// the client only after `requiredAcks` of those replicas have confirmed the write. A candidate must have
// every acknowledged write, and the old master must be unable to acknowledge more. A "sibling" is another
// replica of the same master.
//
// 1. With R in-sync replicas, any group of R - requiredAcks + 1 of them includes a replica that has a given
//    acknowledged write. For example, if 2 of 3 replicas have each write, then any 2 replicas together have
//    all writes. The candidate asks its siblings for their status, which includes their offset. The candidate
//    runs once it knows such a group, itself included, in which no replica has a greater offset than its own.
//    A replica applies writes in order, so the candidate then has every acknowledged write.
//
// 2. The candidate and each sibling that replies are *fenced*: they stop confirming writes to the old master,
//    which may be alive and only cut off from the voters. Too few replicas are then left to confirm a write
//    or a change of the in-sync list. A fence ends when the candidate *withdraws*, that is, gives up its
//    election and notifies its siblings (fencing.ts). A fence never times out, because the candidate may have
//    won and been cut off before announcing the result.
//
// 3. Fencing also applies to a manual failover, because the paused master resumes after a timeout.
//
// 4. A fence stays in force under the next master. For example, A has replied to candidate B, and then A wins
//    an election itself. B could still use that reply to win a later election, and B would lack A's new
//    writes. So A serves clients only after B has withdrawn.
//
// 5. A restarted replica has lost the data in its memory. It neither runs for election nor replies to
//    candidates until its master lists it as in sync again.
//
// 6. If the master's configEpoch is newer than the candidate's list, a sibling may have replaced the master and
//    handed the shard back. The list then says nothing about the later writes. So the candidate needs a reply from
//    every listed sibling, which shows that none of them has been promoted. The voters check that the shard has
//    no further members (../voting.ts).
//
// If too few siblings reply, the shard stays down until they return or an operator runs CLUSTER FAILOVER
// TAKEOVER. If a candidate disappears without withdrawing, the shard accepts no writes until the candidate
// returns or an operator runs CLUSTER FORGET.
import type { NodeId } from "../../bus/message.ts";
import { hasAllData, startForced } from "../manual-failover.ts";
import { hasNeverSynced } from "../validity.ts";
import { isMaster, isReplica, type ClusterNode, type InSyncList } from "../../node.ts";
import { electionMs } from "../../options.ts";
import type { AckedWrites, ClusterState } from "../../state.ts";
import type { StepContext } from "../../step-context.ts";
import { requestStatus, ASK_EVERY_MS, parseReplicaStatus, sendToPeer } from "./messages.ts";
import type { ReplicaStatus } from "../../state/failover.ts";
import { answerMaster, recordRecoveryStatus } from "./recovery.ts";
import { releaseFence, competingCandidatesOf, addFence } from "./fencing.ts";

// --- The candidate ---

/**
 * Returns the reason why this replica must not run for election, whatever its siblings' offsets are. Returns
 * undefined if there is no such reason.
 */
export function missingWritesReason({ state }: StepContext): string | undefined {
  const { options, replication } = state;
  if (replication.acked === undefined ? options.writeAcks === 0 : replication.acked.isInSync)
    return undefined;
  return "this replica may lack acknowledged writes; restart the master, or accept losing them with slotmesh recover, which promotes the most current replica";
}

/**
 * Returns true if this replica is known to have every acknowledged write. Also fences this replica and
 * requests the siblings' statuses, at most once per ASK_EVERY_MS.
 */
export function hasEveryWrite(step: StepContext): boolean {
  const { state, nowMs } = step;
  const { acked, offset } = state.replication;
  // This replica has not received the list of in-sync replicas, so it does not know which siblings to ask. It
  // cannot wait for the list either, because a master that is paused for a manual failover does not send it.
  // Allow the election only if cluster-write-acks is off or there are no siblings.
  if (acked === undefined) return state.options.writeAcks === 0 || !hasSibling(state);
  // Wait for the next event after a stall. If saving a new epoch caused the stall, an immediate retry would
  // stall again and never return to the event loop.
  if (nowMs === state.siblingStatusesSinceMs) return false;
  const { each, some, someCount } = requiredReplies(state, acked);
  const answerOf = (id: NodeId): ReplicaStatus | undefined => {
    const status = state.siblingStatuses.get(id);
    return status !== undefined && nowMs - status.askedAtMs <= electionMs(state.options) / 2
      ? status
      : undefined;
  };
  const isBehindUs = (id: NodeId): boolean => {
    const status = answerOf(id);
    return status?.replId === acked.replId && status.offset <= offset;
  };
  const hasOlderStream = (id: NodeId): boolean => {
    const status = answerOf(id);
    if (status === undefined || status.replId === acked.replId) return false;
    // The sibling's offset belongs to a different replication id, so the two offsets cannot be compared.
    // Compare the masters' configEpochs instead: data from an earlier epoch is older.
    //
    // The epochs are equal if a master changed its replication id without accepting a write in between. Only
    // that master can confirm this. So equal epochs are accepted only if the restarted master has compared
    // its replicas and chosen this one (see recovery.ts).
    return (
      status.epoch < acked.epoch ||
      (status.epoch === acked.epoch && replicasComparedByMaster(state) !== undefined)
    );
  };
  const isEnough =
    acked.isFenced &&
    each.every((id) => isBehindUs(id) || hasOlderStream(id)) &&
    some.filter(isBehindUs).length >= someCount;
  if (nowMs - state.askedSiblingsAtMs < ASK_EVERY_MS) return isEnough;
  state.askedSiblingsAtMs = nowMs;
  addFence(step, state.myself.id);
  for (const id of [...each, ...some]) {
    const node = state.nodes.get(id);
    if (node !== undefined) requestStatus(step, node);
  }
  return isEnough;
}

/**
 * If a restarted master has asked this replica to take over, returns the in-sync replicas that the master
 * compared. None of them has more data than this replica. Returns undefined if there was no such comparison.
 */
const replicasComparedByMaster = ({ manual }: ClusterState): readonly NodeId[] | undefined =>
  manual.phase === "ready" ? manual.inSyncReplicas : undefined;

/** Returns this candidate's list of in-sync replicas if rule 6 applies to it. */
export function outdatedList(state: ClusterState): InSyncList | undefined {
  const { myself, replication } = state;
  if (replication.acked === undefined || hasAllData(state) || replicasComparedByMaster(state) !== undefined)
    return undefined;
  return replication.acked.epoch < (state.masterOf(myself)?.configEpoch ?? 0) ? replication.acked : undefined;
}

/**
 * The replies that a candidate needs: from all siblings in `each`, and from `someCount` of the siblings in
 * `some`.
 */
interface RequiredReplies {
  readonly each: readonly NodeId[];
  readonly some: readonly NodeId[];
  readonly someCount: number;
}

function requiredReplies(
  state: ClusterState,
  { inSyncReplicas, requiredAcks }: AckedWrites,
): RequiredReplies {
  const isOther = (id: NodeId): boolean => id !== state.myself.id;
  const compared = replicasComparedByMaster(state);
  if (compared !== undefined) return { each: compared.filter(isOther), some: [], someCount: 0 };
  const siblings = inSyncReplicas.filter(isOther);
  const mayBeOutdated = outdatedList(state) !== undefined;
  const groupSize = mayBeOutdated ? inSyncReplicas.length : inSyncReplicas.length - requiredAcks + 1;
  const someCount = Math.max(1, groupSize) - (inSyncReplicas.length - siblings.length);
  // Also ask the other candidates that have fenced this replica, even if they are not listed as in sync. Such
  // a candidate may have replaced the master and acknowledged writes of its own.
  const each = competingCandidatesOf(state).filter((id) => !siblings.includes(id));
  return { each, some: someCount > 0 ? siblings : [], someCount };
}

const hasSibling = (state: ClusterState): boolean =>
  state.peers().some(({ masterId }) => masterId === state.myself.masterId);

/** Ends this replica's candidacy and notifies the siblings, so that they can release their fences. */
export function withdraw(step: StepContext): void {
  const { state } = step;
  if (state.askedSiblingsAtMs === 0) return;
  clearSiblingStatuses(step);
  releaseFence(step, state.myself.id);
  for (const id of state.replication.acked?.inSyncReplicas ?? []) {
    const node = state.nodes.get(id);
    if (node !== undefined && node !== state.myself) sendToPeer(step, node, "withdraw");
  }
}

/**
 * Handles a fenced sibling's request for the outcome of this node's election. Replies `withdraw` if the
 * election is over and the master was not replaced. If this node won, its heartbeats report that.
 */
export function handleOutcomeRequest(step: StepContext, sender: ClusterNode, masterId: NodeId): void {
  const { election, nodes } = step.state;
  const isUnreplaced = (nodes.get(masterId)?.slotCount ?? 0) > 0;
  if (election.phase !== "idle" || !isUnreplaced) return;
  withdraw(step);
  clearSiblingStatuses(step); // the sibling will resume acknowledging writes, so the offset that it reported is no longer valid
  sendToPeer(step, sender, "withdraw");
}

/**
 * Discards the siblings' statuses and any vote in progress. Called when this replica withdraws, and when the
 * process resumes after being suspended or blocked.
 */
export function clearSiblingStatuses({ state, nowMs }: StepContext): void {
  if (state.replication.acked === undefined) return;
  state.siblingStatuses.clear();
  state.siblingStatusesSinceMs = nowMs; // also ignore replies that are still in flight
  state.askedSiblingsAtMs = 0;
  if (state.election.phase === "voting") state.election = { phase: "idle" };
}

// --- Its siblings ---

export function handleStatusReply(step: StepContext, sender: ClusterNode, text: string): void {
  const { state } = step;
  const status = parseReplicaStatus(text);
  if (status.isInSync && status.askedAtMs >= state.siblingStatusesSinceMs)
    state.siblingStatuses.set(sender.id, status);
  recordRecoveryStatus(step, sender, status);
}

/** Handles a restarted master's request that this replica take over (see recovery.ts and ../restart.ts). */
export function handleTakeOver(step: StepContext, sender: ClusterNode, text: string): void {
  const { state } = step;
  if (state.masterOf(state.myself) !== sender || state.manual.phase !== "idle") return;
  if (!(state.replication.acked?.isInSync ?? !hasNeverSynced(state))) return;
  if (outdatedList(state) !== undefined)
    step.log(
      "warning",
      "The restarted master asks this replica to take over, although this replica has missed a configEpoch. If another node was the master in between, this replica lacks the writes since then.",
    );
  startForced(step, text === "" ? undefined : text.split(" "));
}

/**
 * Handles a status request. A master's request is passed to recovery.ts. For a sibling's request, this
 * replica first fences itself, and `answerCandidates` (fencing.ts) replies once acknowledgements have
 * stopped.
 */
export function handleStatusRequest(step: StepContext, sender: ClusterNode, requestToken: string): void {
  const { state } = step;
  if (!isReplica(state.myself)) return;
  if (isMaster(sender)) return answerMaster(step, sender, requestToken);
  if (sender.masterId !== state.myself.masterId) return;
  if (state.replication.acked?.isInSync !== true || state.saveError !== undefined) return;
  step.beginDurableChange(); // the fence must survive a restart
  addFence(step, sender.id, requestToken);
}
