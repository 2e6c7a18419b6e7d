// Decides whether a replica may run for election when cluster-write-acks is enabled. The master acknowledges a write
// only after N of its in-sync replicas have it (see replication/in-sync-replicas.ts). A candidate must have every
// acknowledged write, and no other node may be able to acknowledge more.
//
// The candidate asks the shard's other nodes for their status. A node that replies is fenced: it acknowledges no more
// writes (fencing.ts). A node is *complete* if it still has every write that it has acknowledged, because it has kept
// running or because its AOF was synced for each write. A complete node is *covered* if the candidate's data is not
// older than its own. The candidate counts itself too, and needs one of two quorums:
//
// - A *list quorum*: all but N - 1 of the in-sync replicas are covered. Any N of them then include a covered one.
//   This quorum can be as small as the candidate, so it is valid only while the list is the shard's latest. The voters
//   check that: the list must have the master's configEpoch, and must not have been revoked (../voting.ts).
//   rivals.ts covers the case in which these voters have missed the revocation.
// - A *shard quorum*: all but N of the shard's nodes are covered, the master included. Each acknowledged write is on
//   N + 1 nodes, so this quorum needs no list. The voters check that the candidate knows all these nodes, and revoke
//   the master's lists with their votes. If every node has replied and none has later data, the candidate has all
//   the data that still exists, which also suffices.
//
// If neither quorum is possible, the shard stays down until more nodes return or an operator recovers it.
import type { Header, NodeId } from "../../bus/message.ts";
import {
  requestStatus,
  ASK_EVERY_MS,
  parseReplicaStatus,
  parseToken,
  positionOf,
  sendToPeer,
} from "./messages.ts";
import { type ClusterNode, type InSyncList, isBarredFromFailover, isMaster } from "../../node.ts";
import { electionMs } from "../../options.ts";
import { maxAcceptedEpoch } from "../../packet-validation.ts";
import { type AckedWrites, type ClusterState, isOffsetFinal } from "../../state.ts";
import type { ReplicaStatus } from "../../state/failover.ts";
import type { StepContext } from "../../step-context.ts";
import { votersOf } from "../majority.ts";
import { confirmAbort, hasAllData } from "../manual-failover.ts";
import { releaseFence, competingCandidatesOf, addFence } from "./fencing.ts";
import { isAhead, membersOf } from "./members.ts";
import { answerMaster } from "./recovery.ts";
import { hasRival } from "./rivals.ts";

/** A retry skips up to two epochs per shard (see `distinctEpoch`). A fence covers this many retries. */
const FENCED_RETRIES = 5;

/** A candidate leaves a node with later data unfenced for this long, so that the node can win its own election. */
const GIVE_WAY_MS = 4 * ASK_EVERY_MS;
/** The `untilEpoch` of a status whose fence this candidate has released. */
const RELEASED = -1;

/** The quorums that a candidate has. */
export interface Quorums {
  readonly hasListQuorum: boolean;
  /** Set if the candidate has a shard quorum: the nodes that it has taken into account. */
  readonly shard?: InSyncList | undefined;
  /** The number of nodes that the shard quorum does without. */
  readonly missingCount?: number;
  /** The nodes that need no further check by the voters. They compare it with the replicas that they know. */
  readonly cleared?: InSyncList;
  /** True if some replica could still be elected under a list, unless the voters revoke it. */
  readonly needsRevocation?: boolean;
  /**
   * The nodes that must receive the winner's list before it acknowledges a write, so that an excluded replica cannot
   * find N nodes that know nothing of the winner (rivals.ts). Empty if the acknowledging replicas suffice for that.
   */
  readonly witnesses?: readonly NodeId[];
}

// --- The candidate ---

/** Returns the reason why this replica must not run for election, whatever the other nodes reply. */
export function missingWritesReason({ state }: StepContext): string | undefined {
  if (state.replication.acked !== undefined || state.options.writeAcks === 0) return undefined;
  return "this replica may lack acknowledged writes; restart the master, or accept losing them with slotmesh recover, which promotes the most current replica";
}

/**
 * Returns this replica's quorums, or undefined if it has none. Also fences this replica and requests the statuses of
 * the shard's nodes, at most once per ASK_EVERY_MS.
 */
export function findQuorums(step: StepContext, master: ClusterNode): Quorums | undefined {
  const { state, nowMs } = step;
  const { acked } = state.replication;
  // Without a list, this replica cannot compare its data. It cannot wait for the list either, because a master that
  // is paused for a manual failover does not send it.
  if (acked === undefined)
    return state.options.writeAcks === 0 || !hasSibling(state) ? { hasListQuorum: true } : undefined;
  // Wait for the next event after a stall. If saving a new epoch caused the stall, an immediate retry would
  // stall again and never return to the event loop.
  if (nowMs === state.siblingStatusesSinceMs) return undefined;
  const quorums = countReplies(step, master, acked);
  const ownFence = state.fence?.candidates.get(state.myself.id)?.untilEpoch ?? 0;
  if (nowMs - state.askedSiblingsAtMs >= ASK_EVERY_MS || ownFence < epochAfterRetries(state, 1)) {
    // A fenced master serves no client, so it is asked only if the replicas do not suffice.
    const isRetry = state.askedSiblingsAtMs !== 0;
    const needsMaster = quorums.shard === undefined && (isRetry || acked.epoch < master.configEpoch);
    const untilEpoch = epochAfterRetries(state, FENCED_RETRIES);
    state.askedSiblingsAtMs = nowMs;
    addFence(step, state.myself.id, untilEpoch);
    for (const node of peersToAsk(state, acked))
      if ((node !== master || needsMaster) && !isGivenWay(step, node)) requestStatus(step, node, untilEpoch);
  }
  const hasQuorum = quorums.hasListQuorum || quorums.shard !== undefined;
  return hasQuorum && state.replication.isFenced === true ? quorums : undefined;
}

function isGivenWay({ state, nowMs }: StepContext, { id }: ClusterNode): boolean {
  const status = state.siblingStatuses.get(id);
  return status?.untilEpoch === RELEASED && nowMs - status.askedAtMs < GIVE_WAY_MS;
}

const epochAfterRetries = (state: ClusterState, count: number): number =>
  Math.min(state.currentEpoch + 2 * count * Math.max(1, state.size), maxAcceptedEpoch(state));

/** Also includes the candidates that have fenced this node, because they may have been elected. */
function peersToAsk(state: ClusterState, acked: AckedWrites): ClusterNode[] {
  const master = state.masterOf(state.myself);
  const named = [...acked.inSyncReplicas, ...competingCandidatesOf(state)];
  const members = master === undefined ? [] : membersOf(state, master, acked.epoch);
  const all = new Set([...members, ...named.flatMap((id) => state.nodes.get(id) ?? [])]);
  return [...all].filter((node) => node !== state.myself);
}

function countReplies(step: StepContext, master: ClusterNode, acked: AckedWrites): Quorums {
  const { state, nowMs } = step;
  const { manual, myself, options } = state;
  const { epoch, inSyncReplicas, requiredAcks } = acked;
  const own = positionOf(step);
  const statusOf = (id: NodeId): ReplicaStatus | undefined => {
    const status = state.siblingStatuses.get(id);
    if (status === undefined || status.untilEpoch < epochAfterRetries(state, 1)) return undefined;
    return nowMs - status.askedAtMs <= electionMs(options) / 2 && !isAhead(status, own) ? status : undefined;
  };
  // A restarted master that has compared all nodes names those that must still be fenced (see recovery.ts).
  const compared = manual.phase === "ready" ? manual.inSyncReplicas : undefined;
  const isCleared = (id: NodeId): boolean =>
    id === myself.id || statusOf(id) !== undefined || compared?.includes(id) === false;
  const isCovered = (id: NodeId): boolean =>
    id === myself.id ? acked.isComplete || hasAllData(state) : statusOf(id)?.isComplete === true;

  const hasListQuorum =
    epoch >= master.configEpoch &&
    competingCandidatesOf(state).every(isCleared) &&
    inSyncReplicas.filter(isCovered).length >= Math.max(1, inSyncReplicas.length - requiredAcks + 1);
  const members = [myself, ...peersToAsk(state, acked)].map(({ id }) => id);
  // A listed node that was forgotten still counts among the N + 1 nodes of its writes.
  const uncovered = [...new Set([...members, ...inSyncReplicas])].filter((id) => !isCovered(id));
  const isTotal = members.every(isCleared);
  // The operator may have lowered the setting since this list.
  if (!isTotal && uncovered.length > Math.min(requiredAcks, options.writeAcks || Infinity))
    return { hasListQuorum };
  const missing = isTotal ? [] : uncovered.filter((id) => id !== master.id);
  const known = [...new Set([...members, ...state.replicasOf(master).map(({ id }) => id)])];
  const needsRevocation = !hasListQuorum && missing.length > 0;
  const covered = members.filter((id) => isCovered(id) && !isBarredFromFailover(state.nodes.get(id)!));
  return {
    hasListQuorum,
    shard: { epoch, inSyncReplicas: known },
    missingCount: isTotal ? 0 : uncovered.length,
    cleared: { epoch, inSyncReplicas: known.filter((id) => !missing.includes(id)) },
    needsRevocation,
    witnesses: needsRevocation && covered.length > requiredAcks + 1 ? covered : [],
  };
}

const hasSibling = (state: ClusterState): boolean =>
  state.peers().some(({ masterId }) => masterId === state.myself.masterId);

/** Ends this replica's candidacy and notifies the shard's nodes, so that they can release their fences. */
export function withdraw(step: StepContext): void {
  const { state } = step;
  const { acked } = state.replication;
  if (state.askedSiblingsAtMs === 0) return;
  clearSiblingStatuses(step);
  releaseFence(step, state.myself.id);
  for (const voter of votersOf(step)) sendToPeer(step, voter, "concede", state.myself.masterId ?? "");
  for (const node of acked === undefined ? [] : peersToAsk(state, acked)) sendToPeer(step, node, "withdraw");
}

/**
 * Handles a fenced node's request for the outcome of this node's election. Replies `withdraw` if the
 * election is over and the master was not replaced. If this node won, its heartbeats report that.
 */
export function handleOutcomeRequest(step: StepContext, sender: ClusterNode, masterId: NodeId): void {
  const { election, nodes } = step.state;
  const isUnreplaced = (nodes.get(masterId)?.slotCount ?? 0) > 0;
  if (election.phase !== "idle" || !isUnreplaced) return;
  withdraw(step);
  clearSiblingStatuses(step); // the sender will resume acknowledging writes, so the offset that it reported is no longer valid
  sendToPeer(step, sender, "withdraw");
}

/**
 * Discards the statuses and any vote in progress. Called when this replica withdraws, and when the
 * process resumes after being suspended or blocked.
 */
export function clearSiblingStatuses({ state, nowMs }: StepContext): void {
  if (state.replication.acked === undefined && state.askedSiblingsAtMs === 0) return;
  state.siblingStatuses.clear();
  state.siblingStatusesSinceMs = nowMs; // also ignore replies that are still in flight
  state.askedSiblingsAtMs = 0;
  if (state.election.phase === "voting") state.election = { phase: "idle" };
}

// --- Status messages ---

export function handleStatusReply(
  step: StepContext,
  sender: ClusterNode,
  header: Header,
  text: string,
): void {
  const { state } = step;
  const { myself } = state;
  const status = parseReplicaStatus(text);
  if (isMaster(myself)) {
    state.recovery?.set(sender.id, status);
    return confirmAbort(step, sender, status.askedAtMs);
  }
  // A node that takes this node for its master is no sibling.
  if (header.master === myself.id || status.askedAtMs < state.siblingStatusesSinceMs) return;
  const previous = state.siblingStatuses.get(sender.id);
  if (previous?.untilEpoch === RELEASED && status.askedAtMs <= previous.askedAtMs) return;
  state.siblingStatuses.set(sender.id, status);
  // Votes that are in flight may rely on an earlier reply of this node.
  if (!isAhead(status, positionOf(step)) || state.election.phase === "voting") return;
  state.siblingStatuses.set(sender.id, { ...status, askedAtMs: step.nowMs, untilEpoch: RELEASED });
  sendToPeer(step, sender, "withdraw");
}

/**
 * Handles a status request. For a candidate's request, this node first fences itself, and `answerCandidates`
 * (fencing.ts) replies once acknowledgements have stopped. The header gives the sender's role, because this node
 * may not have learned of a change yet.
 */
export function handleStatusRequest(
  step: StepContext,
  sender: ClusterNode,
  header: Header,
  token: string,
): void {
  const { state } = step;
  const { myself } = state;
  if (state.isLoading) return;
  if (header.master === null) return answerMaster(step, sender, token);
  if (header.master !== (myself.masterId ?? myself.id) || state.saveError !== undefined) return;
  // A master that accepts writes has no position to report.
  if (isMaster(myself) && state.recovery === undefined && !isOffsetFinal(state) && !hasRival(state)) return;
  const { untilEpoch } = parseToken(token);
  step.beginDurableChange(); // the fence must survive a restart
  addFence(step, sender.id, untilEpoch <= maxAcceptedEpoch(state) ? untilEpoch : Infinity, token);
}
