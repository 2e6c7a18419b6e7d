// Reserves an epoch for an atomic slot migration. At the end of such a migration, the target node takes the
// slots from the source node in one step (see ownership-transfer.ts). The target then "claims" them: it
// announces these slots, and all its other slots, under a new configEpoch.
//
// If a replica won an election in the same epoch, both nodes could claim the same slots. Their ids would then
// decide which node loses the slots and its writes. So the target first "reserves" the epoch: a majority of
// the masters must vote for it. Each master has one vote per epoch, shared between reservations and
// elections. The slots are served normally during the vote. A node that is cut off from the majority gets no
// epoch and therefore no slots.
//
// After voting, a master votes for no replica of the source, because that replica would claim the same slots
// with a greater epoch. This restriction lasts for a short window, or until the master learns that the slots
// have moved. The target must use its epoch well before the window ends, or cancel the reservation. The time
// in which it may use the epoch is the reservation's "lifetime".
//
// A source also reserves an epoch when it takes slots back from a target that was replaced or forgotten.
//
// redis-server votes only in elections. If the slotmesh masters cannot form a majority, the epoch is taken
// without a vote, as in `SETSLOT NODE`.
import { bitmapOf, bitmapsEqual, forEachSlot } from "../../base/slot-bitmap.ts";
import type { Header, NodeId } from "../bus/message.ts";
import type { OwnMessage } from "../bus/own-messages.ts";
import { backoffMs, canStillWin, isVoter, votersOf, votesNeeded } from "../failover/majority.ts";
import {
  denyIfEpochSpent,
  recordPendingTransfer,
  reasonNotToVote,
  reservationLifetimeMs,
} from "../failover/voting.ts";
import { quorum } from "../failure.ts";
import { hasFailed, isMaster, type ClusterNode, type PendingTransfer } from "../node.ts";
import { hasNextEpoch } from "../packet-validation.ts";
import { type ClusterState, greatestEpoch, isRedisServer } from "../state.ts";
import type { StepContext } from "../step-context.ts";
import { OK, refuse, type Answer } from "./request.ts";

/** Time within which a winnable election is expected to finish. */
const ELECTION_MS = 2000;
/** Fraction of a reservation's lifetime during which its epoch may still be offered to the source. */
const USABLE_FRACTION = 0.75;
/**
 * Fraction of a reservation's lifetime after which missing votes are presumed lost and another epoch is
 * requested. The first epoch to be granted is used.
 */
const RETRY_FRACTION = 0.5;

const WAITING = refuse("The masters have not voted yet");

// --- The requester ---

/**
 * Returns a granted epoch if there is one. Otherwise starts a vote, if possible, and returns an error. The
 * caller retries after an error, ideally on the `epochReserved` effect.
 * @param moved the slots that this node wants to take, or take back
 * @param from the node that owns the slots, or may have taken them
 */
export function reserveEpoch(step: StepContext, moved: readonly number[], from: NodeId): Answer {
  const { state, nowMs } = step;
  const { myself, reservations } = state;
  const slots = bitmapOf(moved);
  const source = state.nodes.get(from);
  const minEpoch = Math.max(myself.configEpoch, source?.configEpoch ?? 0);
  const limitMs = reservationLifetimeMs(state);
  let isAsked = false;
  for (const [epoch, { from: sourceNode, slots: others, isGranted, askedAtMs, retryAtMs }] of reservations) {
    const ageMs = nowMs - askedAtMs;
    if (epoch <= myself.configEpoch || ageMs > limitMs) reservations.delete(epoch);
    else if (epoch > minEpoch && sourceNode === from && bitmapsEqual(others, slots)) {
      // Leave the rest of the lifetime for the source to freeze the slots and complete the transfer.
      if (isGranted && ageMs < limitMs * USABLE_FRACTION) return { status: String(epoch) };
      if (!isGranted && nowMs < retryAtMs) isAsked = true;
    }
  }
  if (isAsked) return WAITING;
  const greatest = greatestEpoch(state);
  if (state.saveError !== undefined || !hasNextEpoch(greatest))
    return refuse("A new epoch cannot be saved to the cluster configuration file");
  if (mayBeReplaced(step, myself) || isElectionDue(step)) return WAITING;
  step.beginDurableChange();
  const epoch = greatest + 1;
  state.currentEpoch = epoch;
  const votes = new Set<NodeId>();
  if (isVoter(myself)) {
    state.lastVoteEpoch = epoch;
    votes.add(myself.id);
    if (source !== undefined) recordPendingTransfer(step, source, myself.id, epoch);
  }
  const isGranted = votes.size >= votesNeeded(step) || !canBeElected(step);
  const retryAtMs = nowMs + limitMs * RETRY_FRACTION;
  const denials = new Set<NodeId>();
  reservations.set(epoch, { slots, from, votes, denials, askedAtMs: nowMs, retryAtMs, isGranted });
  if (isGranted) return { status: String(epoch) };
  for (const voter of votersOf(step)) step.sendTo(voter, { type: "reserve", from, slots });
  return WAITING;
}

/** Cancels the reservations for these slots, so that replicas of their owner can be elected again. */
export function cancelReservations(step: StepContext, moved: readonly number[], from: NodeId): Answer {
  const slots = bitmapOf(moved);
  for (const [epoch, { from: sourceNode, slots: others }] of step.state.reservations)
    if (sourceNode === from && bitmapsEqual(others, slots)) cancelReservation(step, epoch);
  return OK;
}

function cancelReservation(step: StepContext, epoch: number): void {
  const { reservations, myself } = step.state;
  reservations.delete(epoch);
  handleCancellation(step, myself, epoch);
  for (const voter of votersOf(step)) step.sendTo(voter, { type: "cancelReservation", epoch });
}

/**
 * Returns true if a failover election is likely to be in progress. An election needs the same votes as a
 * reservation. The election has priority, because the failed master's clients are waiting.
 */
function isElectionDue({ state, nowMs }: StepContext): boolean {
  const isDue = ({ failedAtMs, candidateAskedAtMs }: ClusterNode): boolean =>
    nowMs - Math.max(failedAtMs, candidateAskedAtMs) < ELECTION_MS;
  for (const node of state.nodes.values()) if (hasFailed(node) && isVoter(node) && isDue(node)) return true;
  return false;
}

/**
 * Called for each election vote request. The candidate's master may be a failed migration target from which
 * this node is trying to take slots back. If so, cancels the reservations for that purpose that are not
 * granted yet. Otherwise this node and the candidate could split the votes forever. The candidate has
 * priority because it knows whether its master took the slots.
 */
export function yieldToCandidate(step: StepContext, sender: ClusterNode): void {
  const master = step.state.masterOf(sender);
  if (master === undefined || !hasFailed(master)) return;
  master.candidateAskedAtMs = step.nowMs;
  for (const [epoch, { from, isGranted }] of step.state.reservations)
    if (from === master.id && !isGranted) cancelReservation(step, epoch);
}

/** Returns true if the slotmesh masters that have not failed can form a majority. */
function canBeElected(step: StepContext): boolean {
  const { state } = step;
  let unableToVote = 0;
  for (const node of state.nodes.values())
    if (isVoter(node) && (hasFailed(node) || isRedisServer(state, node))) unableToVote++;
  return state.size - unableToVote >= quorum(step);
}

/** Returns true if the epoch has been granted and is still usable. */
export function isReserved({ state, nowMs }: StepContext, epoch: number): boolean {
  const reservation = state.reservations.get(epoch);
  if (reservation?.isGranted !== true || epoch <= state.myself.configEpoch) return false;
  return nowMs - reservation.askedAtMs < reservationLifetimeMs(state);
}

/** Makes a reserved epoch this node's configEpoch and announces it immediately. */
export function useEpoch(step: StepContext, epoch: number): void {
  const { state } = step;
  state.reservations.delete(epoch);
  state.currentEpoch = Math.max(state.currentEpoch, epoch);
  state.myself.configEpoch = epoch;
  step.pending.announce = true;
  step.log("warning", `New configEpoch set to ${epoch}`);
}

export function handleGrant(step: StepContext, sender: ClusterNode, epoch: number): void {
  const reservation = step.state.reservations.get(epoch);
  if (reservation === undefined || reservation.isGranted || !isVoter(sender)) return;
  reservation.votes.add(sender.id);
  if (reservation.votes.size < votesNeeded(step)) return;
  reservation.isGranted = true;
  step.do({ type: "epochReserved" });
}

export function handleReservationDenied(step: StepContext, sender: ClusterNode, epoch: number): void {
  const reservation = step.state.reservations.get(epoch);
  if (reservation === undefined || reservation.isGranted) return;
  if (reservation.votes.has(sender.id)) return; // the denial answers a repeated request
  reservation.denials.add(sender.id);
  if (!canStillWin(step, reservation.denials)) reservation.retryAtMs = step.nowMs + backoffMs(step);
}

// --- The voter ---

export function handleReserve(
  step: StepContext,
  sender: ClusterNode,
  header: Header,
  request: OwnMessage<"reserve">,
): void {
  const { state } = step;
  if (!isVoter(state.myself)) return;
  const refusal = reasonToRefuse(step, sender, header, request);
  const epoch = header.currentEpoch;
  if (refusal !== undefined) {
    step.log("verbose", `Epoch ${epoch} denied to ${sender.id}: ${refusal}`);
    return denyIfEpochSpent(step, sender, header);
  }
  if (!sender.linkUp) return; // do not spend a vote that cannot be sent
  step.beginDurableChange();
  state.lastVoteEpoch = epoch;
  const from = state.nodes.get(request.from);
  if (from !== undefined) recordPendingTransfer(step, from, sender.id, epoch);
  step.sendTo(sender, { type: "grant", epoch });
}

/** Returns the reason to deny a reservation, for the log, or undefined to grant it. */
function reasonToRefuse(
  step: StepContext,
  sender: ClusterNode,
  header: Header,
  request: OwnMessage<"reserve">,
): string | undefined {
  const { state } = step;
  if (!isMaster(sender)) return "it is a replica";
  const reason = reasonNotToVote(step, header, false);
  if (reason !== undefined) return reason;
  const from = state.nodes.get(request.from);
  // This node may have voted for a replica of the sender or of the source. That replica may already have
  // replaced its master, without the master knowing.
  if ([sender, from].some((node) => node !== undefined && mayBeReplaced(step, node)))
    return "a promoted replica may own the slots";
  let refusal: string | undefined;
  forEachSlot(request.slots, (slot) => {
    const owner = state.slots.owner(slot);
    if (owner === undefined || owner === sender || owner === from || isPredecessor(state, owner, sender))
      return true;
    refusal = `slot ${slot} is owned by ${owner.id}`;
    return false;
  });
  return refusal;
}

/** A promoted replica does not claim the slots that were leaving, so they still appear to belong to its predecessor. */
export const isPredecessor = (state: Readonly<ClusterState>, owner: ClusterNode, of: ClusterNode): boolean =>
  state.areInOneShard(owner, of) && owner.configEpoch < of.configEpoch;

/**
 * Returns true if this node recently voted for a replica of the given master and has not yet seen that
 * replica take the slots.
 */
function mayBeReplaced({ state, nowMs }: StepContext, { votedAtMs, slotCount }: ClusterNode): boolean {
  return votedAtMs !== 0 && slotCount > 0 && nowMs - votedAtMs < state.options.nodeTimeoutMs * 2;
}

/**
 * Handles a canceled reservation: removes this node's record of its vote, so that this node can again vote
 * for replicas of the source.
 */
export function handleCancellation({ state }: StepContext, { id }: ClusterNode, epoch: number): void {
  const isOther = (taker: PendingTransfer): boolean => taker.id !== id || taker.epoch !== epoch;
  for (const node of state.nodes.values())
    if (!node.pendingTransfers.every(isOther)) node.pendingTransfers = node.pendingTransfers.filter(isOther);
}
