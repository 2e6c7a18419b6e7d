// The voter's side of failover elections (election.ts) and of epoch reservations for atomic slot migrations
// (../requests/reservations.ts). A master votes once per epoch and saves its vote to disk before sending it.
// An epoch therefore has at most one winner, despite lost messages, delays and restarts.
//
// There is one exception, which Redis shares. Suppose that replica B has just replaced master A, and A does
// not know it yet. A and B then both vote, although their shard should have one vote. If a network partition
// splits the other voters exactly in half, with A on one side and B on the other, each side can elect a
// winner in the same epoch. The two winners get distinct epochs when they reconnect (../claims.ts). Committed writes
// do not depend on these votes, but on the promises of in-sync/campaign.ts.
import { forEachSlot } from "../../base/slot-bitmap.ts";
import type { Header, NodeId } from "../bus/message.ts";
import { correctStaleEpoch } from "../claims.ts";
import {
  hasFailed,
  isForeign,
  isMaster,
  type ClusterNode,
  type PreferredCandidate,
  type PendingTransfer,
} from "../node.ts";
import { electionMs } from "../options.ts";
import type { ClusterState } from "../state.ts";
import type { StepContext } from "../step-context.ts";
import { NO_PROMISE, promiseWithVote, reasonNotToElect } from "./in-sync/campaign.ts";
import { ASK_EVERY_MS, isVoter } from "./majority.ts";

/**
 * After a master has voted for the target of an atomic slot migration, it denies failover votes to the
 * replicas of the migration's source for at most this long. This time is shorter than the manual failover
 * timeout, so that a manual failover can wait it out and still complete.
 */
const TRANSFER_WINDOW_MS = 4000;

const PROPAGATION_MS = 1000;

export function handleAuthRequest(step: StepContext, sender: ClusterNode, header: Header): void {
  const { state } = step;
  if (!isVoter(state.myself)) return;
  const refusal = reasonToRefuse(step, sender, header);
  if (refusal !== undefined) {
    step.log("warning", `Failover auth denied to ${sender.id} for epoch ${header.currentEpoch}: ${refusal}`);
    recordDeferredCandidate(step, sender);
    correctStaleEpoch(step, sender, header);
    return denyIfEpochSpent(step, sender, header);
  }
  if (sender.link === undefined || !sender.linkUp) return; // the vote cannot be sent, so keep it for another candidate
  step.beginDurableChange();
  const master = state.masterOf(sender);
  if (master !== undefined) {
    master.votedAtMs = step.nowMs;
    if (preferredCandidate(step, master) === undefined)
      master.votedFor = { id: sender.id, sinceMs: step.nowMs };
  }
  state.lastVoteEpoch = state.currentEpoch;
  promiseWithVote(step, sender);
  step.log("notice", `Failover auth granted to ${sender.id} for epoch ${state.currentEpoch}`);
  step.send(sender.link, { type: "authAck" });
}

/**
 * Returns the reason to deny a replica's vote request, or undefined to grant it. The reason is only logged.
 * Checks 1 to 4 are in `reasonNotToVote`. See "Replica election and promotion" in the Redis Cluster
 * specification.
 */
function reasonToRefuse(step: StepContext, sender: ClusterNode, header: Header): string | undefined {
  const { state } = step;
  const master = state.masterOf(sender);
  const reason = reasonNotToVote(step, header, master === state.myself);
  if (reason !== undefined) return reason;
  if (master === state.myself && shouldDeferOwnReplica(step))
    return "a replica of another master has priority";
  // 5. The sender must be a replica of a failed master, unless the failover is manual.
  if (isMaster(sender)) return "it is a master node";
  if (master === undefined) return "I don't know its master";
  if (!hasFailed(master) && !header.forceAck) return "its master is up";
  // 6. The epoch must be greater than the master's configEpoch, or the candidate's claim would not beat the
  //    master's.
  if (header.currentEpoch <= master.configEpoch)
    return "its master's configEpoch has already reached this epoch";
  // 7. The candidate must have every committed write. One that only lacks the promise still takes part in check 9,
  //    or a voter that prefers it would never switch to a sibling.
  const dataLossRisk = reasonNotToElect(state, sender);
  if (dataLossRisk !== undefined && dataLossRisk !== NO_PROMISE) return dataLossRisk;
  // 8. No other node may be taking slots from the master in an atomic migration.
  if (master.pendingTransfers.some((transfer) => isTransferPending(step, transfer)))
    return "slots of its master are being transferred to another node";
  // 9. If this node recently voted for a sibling, that sibling may have won. Give it time to announce itself
  //    before voting for another replica of the same master.
  const chosen = preferredCandidate(step, master);
  if (chosen === undefined) return dataLossRisk;
  master.votedFor = updatePreference(step, chosen, sender);
  return chosen.id === sender.id && chosen.nextCandidate === undefined
    ? dataLossRisk
    : "can't vote about this master again so soon";
}

/**
 * Returns true if this master recently voted for its own replica. That replica may now own this master's
 * slots, and would then vote in this master's place.
 */
const hasVotedForOwnReplica = ({ state, nowMs }: StepContext): boolean =>
  state.myself.votedAtMs !== 0 && nowMs - state.myself.votedAtMs < state.options.manualFailoverTimeoutMs;

function recordDeferredCandidate(step: StepContext, candidate: ClusterNode): void {
  const master = step.state.masterOf(candidate);
  if (master !== undefined && hasVotedForOwnReplica(step)) master.candidateDeferredAtMs = step.nowMs;
}

/**
 * Returns true if this master should deny its own replica a vote, to prevent a livelock.
 *
 * After voting for its own replica, a master denies all other candidates for a while. If all masters fail
 * over manually at once, each candidate therefore gets one vote and none wins. To break this tie, a master
 * stops voting for its own replica while it is denying a candidate whose master has a smaller id. That
 * candidate can then collect the votes.
 */
function shouldDeferOwnReplica({ state, nowMs }: StepContext): boolean {
  const { id, votedAtMs } = state.myself;
  if (votedAtMs === 0 || nowMs - votedAtMs >= 2 * state.options.manualFailoverTimeoutMs) return false;
  return state
    .peers()
    .some(
      (node) =>
        isVoter(node) &&
        node.id < id &&
        node.candidateDeferredAtMs >= votedAtMs &&
        nowMs - node.candidateDeferredAtMs <= 2 * ASK_EVERY_MS,
    );
}

/**
 * Returns the replica of the given master that this node voted for recently, if any. That replica may get
 * another vote in a later epoch. Its siblings must wait for the duration of an election, which leaves
 * time for `updatePreference` even with a short node timeout.
 */
function preferredCandidate(
  { state, nowMs }: StepContext,
  { votedFor }: ClusterNode,
): PreferredCandidate | undefined {
  const isRecent = votedFor !== undefined && nowMs - votedFor.sinceMs < electionMs(state.options);
  return isRecent ? votedFor : undefined;
}

/**
 * Returns the updated preference after `candidate` has requested a vote. If the voters kept preferring
 * different siblings, no sibling would win. So all voters gradually switch to the best-ranked sibling.
 *
 * For example, this voter has voted for A. Then B asks, and B has a better rank than A. The voter denies B
 * but stores it as `nextCandidate`. If A asks again, A has not won, so B becomes the preferred candidate.
 */
function updatePreference(
  step: StepContext,
  chosen: PreferredCandidate,
  candidate: ClusterNode,
): PreferredCandidate {
  const { id, sinceMs, nextCandidate = id } = chosen;
  if (id === candidate.id) return { id: nextCandidate, sinceMs: nextCandidate === id ? sinceMs : step.nowMs };
  const first = step.state.nodes.get(nextCandidate);
  const isFirst = first === undefined || ranksBefore(candidate, first);
  return isFirst ? { ...chosen, nextCandidate: candidate.id } : chosen;
}

const ranksBefore = (one: ClusterNode, other: ClusterNode): boolean =>
  one.replicationOffset > other.replicationOffset ||
  (one.replicationOffset === other.replicationOffset && one.id < other.id);

/**
 * Records that this node voted to let node `id`, the target of an atomic slot migration, take slots from
 * `sourceNode`.
 */
export function recordPendingTransfer(
  step: StepContext,
  sourceNode: ClusterNode,
  id: NodeId,
  epoch: number,
): void {
  const others = sourceNode.pendingTransfers.filter((transfer) => isTransferPending(step, transfer));
  sourceNode.pendingTransfers = [...others, { id, epoch, votedAtMs: step.nowMs }];
}

/**
 * Returns true if this node has voted for the target of an atomic slot migration and does not know the
 * outcome yet. The target may own the slots by now, so a promoted replica of the source must not claim them
 * too. The outcome is known once the target announces a configEpoch of at least `epoch`, because the same
 * packet lists the target's slots. This node also stops waiting after `transferWindowMs`.
 */
function isTransferPending(
  { state, nowMs }: StepContext,
  { id, epoch, votedAtMs }: PendingTransfer,
): boolean {
  const configEpoch = state.nodes.get(id)?.configEpoch ?? 0;
  return configEpoch < epoch && nowMs - votedAtMs < transferWindowMs(state);
}

/**
 * Returns how long a voter denies failover votes to the replicas of a migration's source, if the voter does
 * not learn the outcome of the migration.
 */
const transferWindowMs = ({ options }: ClusterState): number =>
  Math.min(TRANSFER_WINDOW_MS, options.nodeTimeoutMs);

/**
 * Returns how long the target of an atomic slot migration may use the epoch that the masters voted for. This
 * time is shorter than `transferWindowMs`, so that the target's claim can reach the voters before they vote
 * for the source's replicas again.
 */
export function reservationLifetimeMs(state: ClusterState): number {
  const wholeMs = transferWindowMs(state);
  return Math.max(wholeMs / 2, wholeMs - PROPAGATION_MS);
}

/**
 * Sends `deny` if this node can no longer vote in the requested epoch, so that the sender does not wait for
 * the vote.
 */
export function denyIfEpochSpent(step: StepContext, sender: ClusterNode, { currentEpoch }: Header): void {
  if (currentEpoch <= step.state.lastVoteEpoch || currentEpoch < step.state.currentEpoch)
    step.sendTo(sender, { type: "deny", epoch: currentEpoch });
}

/** Returns true if the owner has won an epoch of the candidate's shard and stalled, so that the shard ignores its claim. */
function isDeposed(state: ClusterState, owner: ClusterNode, { master }: Header): boolean {
  const record = state.shards.get(state.shardIdOf(owner))?.record;
  return record?.isBinding === true && record.master === master && owner.id !== master && !isForeign(owner);
}

/**
 * Returns the reason why this master cannot vote in the header's epoch, or undefined if it can. These checks
 * apply both to failover elections and to a migration target's request for a new epoch.
 * @param isForOwnReplica true if the request comes from this master's own replica
 */
export function reasonNotToVote(
  step: StepContext,
  header: Header,
  isForOwnReplica: boolean,
): string | undefined {
  const { state } = step;
  // 1. The request's epoch must not be outdated.
  if (header.currentEpoch < state.currentEpoch)
    return `reqEpoch (${header.currentEpoch}) < curEpoch(${state.currentEpoch})`;
  // 2. One vote per epoch.
  if (state.lastVoteEpoch >= state.currentEpoch) return `already voted for epoch ${state.currentEpoch}`;
  if (state.saveError !== undefined) return `the vote cannot be saved (${state.saveError})`;
  // 3. If this master has just voted for its own replica, that replica may have replaced it and may be voting
  //    in its place.
  if (!isForOwnReplica && hasVotedForOwnReplica(step)) return "my own replica is taking over";
  // 4. No claimed slot may have an owner with a greater configEpoch.
  let refusal: string | undefined;
  forEachSlot(header.slots, (slot) => {
    const owner = state.slots.owner(slot);
    if (owner === undefined || owner.configEpoch <= header.configEpoch) return true;
    if (state.slots.isDisowned(slot) || isDeposed(state, owner, header)) return true;
    refusal = `slot ${slot} epoch (${owner.configEpoch}) > reqEpoch (${header.configEpoch})`;
    return false;
  });
  return refusal;
}
