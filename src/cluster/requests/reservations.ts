// Epochs under which slots change hands whole (see handover.ts). The node that takes slots claims them, and all it had
// before, under an epoch of its own. Were a replica elected under the same one, both would own the slots of that replica's master,
// and their ids would decide whose writes are lost. So a majority of the masters votes for such an epoch, out of the votes that
// elections take: each master has one for each epoch. That is done while the slots are served as ever. A node that is cut off gets
// no epoch, and so no slot.
//
// Until they hear that the slots have moved the voters elect no replica of the node that had them, for a moment: it would claim them
// too, with a greater epoch. The new owner has to use its epoch some time before that is over, or says that it does not want it any more.
//
// redis-server votes for replicas alone. Where too few masters are ours the epoch is taken without a vote, as `SETSLOT NODE` takes it.
import { byteText, bytesOf } from "../../resp/byte-text.ts";
import type { Header, NodeId, SlotBitmap } from "../bus/message.ts";
import { BITMAP_BYTES, bitmapOf, bitmapsEqual, forEachSlot } from "../bus/slot-bitmap.ts";
import { hasNextEpoch } from "../door.ts";
import {
  backoffMs,
  canStillWin,
  denySpent,
  isVoter,
  noteTaker,
  reasonToKeepVote,
  usableMs,
  votersOf,
  votesNeeded,
} from "../failover/election.ts";
import { quorum } from "../failure.ts";
import { sendToPeer } from "../failover/heirs/messages.ts";
import { hasFailed, isMaster, type ClusterNode, type Taker } from "../node.ts";
import { OK, refuse, type Answer } from "./request.ts";
import { type ClusterState, isForeign } from "../state.ts";
import type { Turn } from "../turn.ts";

/** An epoch of this node's, which it may use once a majority has voted for it. */
export interface Reservation {
  readonly slots: SlotBitmap;
  /** Who has the slots, or may have them. */
  readonly from: NodeId;
  readonly votes: Set<NodeId>;
  /** Their votes in this epoch went to others. */
  readonly denials: Set<NodeId>;
  readonly askedAtMs: number;
  /** When a fresh epoch is asked for. */
  againAtMs: number;
  isGranted: boolean;
}

/** Elections are over by then, if they can be won. */
const ELECTION_MS = 2000;
const ID_LENGTH = 40;
/** Of the time in which an epoch can be used, what may pass until the source has it. */
const ANSWERED_WITHIN = 0.75;
/** The same until votes that have not come may be lost: others are asked for, and those that come first count. */
const ASKED_AGAIN_AFTER = 0.5;

const WAITING = refuse("The masters have not voted yet");

/** The greatest epoch this node knows of. */
export function greatestEpoch({ currentEpoch, nodes }: Readonly<ClusterState>): number {
  let greatest = currentEpoch;
  for (const node of nodes.values()) greatest = Math.max(greatest, node.configEpoch);
  return greatest;
}

// --- The node that wants an epoch -------------------------------------------------------------------------------

/**
 * Answers with an epoch that is this node's alone, once there is one; until then it is to be asked again, best after an `epochReserved`.
 * @param moved slots that it takes, or takes back
 * @param from who has them, or may have them
 */
export function reserveEpoch(turn: Turn, moved: readonly number[], from: NodeId): Answer {
  const { state, nowMs } = turn;
  const { myself, reservations } = state;
  const slots = bitmapOf(moved);
  const source = state.nodes.get(from);
  const least = Math.max(myself.configEpoch, source?.configEpoch ?? 0);
  const limitMs = usableMs(state);
  let isAsked = false;
  for (const [epoch, { from: giver, slots: others, isGranted, askedAtMs, againAtMs }] of reservations) {
    const ageMs = nowMs - askedAtMs;
    if (epoch <= myself.configEpoch || ageMs > limitMs) reservations.delete(epoch);
    else if (epoch > least && giver === from && bitmapsEqual(others, slots)) {
      // The rest is for the source, to have the slots taken.
      if (isGranted && ageMs < limitMs * ANSWERED_WITHIN) return { status: String(epoch) };
      if (!isGranted && nowMs < againAtMs) isAsked = true;
    }
  }
  if (isAsked) return WAITING;
  const greatest = greatestEpoch(state);
  if (state.saveFault !== undefined || !hasNextEpoch(greatest)) return refuse("No fresh epoch can be saved");
  if (mayBeReplaced(turn, myself) || isElectionDue(turn)) return WAITING;
  turn.promise();
  const epoch = greatest + 1;
  state.currentEpoch = epoch;
  const votes = new Set<NodeId>();
  if (isVoter(myself)) {
    state.lastVoteEpoch = epoch;
    votes.add(myself.id);
    if (source !== undefined) noteTaker(turn, source, myself.id, epoch);
  }
  const isGranted = votes.size >= votesNeeded(turn) || !canBeElected(turn);
  const againAtMs = nowMs + limitMs * ASKED_AGAIN_AFTER;
  const denials = new Set<NodeId>();
  reservations.set(epoch, { slots, from, votes, denials, askedAtMs: nowMs, againAtMs, isGranted });
  if (isGranted) return { status: String(epoch) };
  for (const voter of votersOf(turn)) sendToPeer(turn, voter, "reserve", `${from}${byteText(slots)}`);
  return WAITING;
}

/** This node does not take these slots after all: replicas of the node that has them can be elected again. */
export function forgoEpoch(turn: Turn, moved: readonly number[], from: NodeId): Answer {
  const slots = bitmapOf(moved);
  for (const [epoch, { from: giver, slots: others }] of turn.state.reservations)
    if (giver === from && bitmapsEqual(others, slots)) forgo(turn, epoch);
  return OK;
}

function forgo(turn: Turn, epoch: number): void {
  const { reservations, myself } = turn.state;
  reservations.delete(epoch);
  hearForgone(turn, myself, epoch);
  for (const voter of votersOf(turn)) sendToPeer(turn, voter, "forgo", String(epoch));
}

/** A replica of a failed master needs the same votes, and its clients wait. */
function isElectionDue({ state, nowMs }: Turn): boolean {
  const isDue = ({ failedAtMs, heirAskedAtMs }: ClusterNode): boolean =>
    nowMs - Math.max(failedAtMs, heirAskedAtMs) < ELECTION_MS;
  for (const node of state.nodes.values()) if (hasFailed(node) && isVoter(node) && isDue(node)) return true;
  return false;
}

/**
 * A replica asks for votes. Where its master has failed, and we are about to take slots back from that one, it goes first: it knows
 * whose they are. Otherwise each of us could keep votes from the other for good.
 */
export function yieldToHeir(turn: Turn, sender: ClusterNode): void {
  const master = turn.state.masterOf(sender);
  if (master === undefined || !hasFailed(master)) return;
  master.heirAskedAtMs = turn.nowMs;
  for (const [epoch, { from, isGranted }] of turn.state.reservations)
    if (from === master.id && !isGranted) forgo(turn, epoch);
}

/** Whether enough masters are ours, and have not failed, to give a majority of the votes. */
function canBeElected(turn: Turn): boolean {
  const { state } = turn;
  let mute = 0;
  for (const node of state.nodes.values())
    if (isVoter(node) && (hasFailed(node) || isForeign(state, node))) mute++;
  return state.size - mute >= quorum(turn);
}

/** Whether slots may be taken with this epoch. */
export function isReserved({ state, nowMs }: Turn, epoch: number): boolean {
  const reservation = state.reservations.get(epoch);
  if (reservation?.isGranted !== true || epoch <= state.myself.configEpoch) return false;
  return nowMs - reservation.askedAtMs < usableMs(state);
}

export function hearGrant(turn: Turn, sender: ClusterNode, epoch: number): void {
  const reservation = turn.state.reservations.get(epoch);
  if (reservation === undefined || reservation.isGranted || !isVoter(sender)) return;
  reservation.votes.add(sender.id);
  if (reservation.votes.size < votesNeeded(turn)) return;
  reservation.isGranted = true;
  turn.do({ type: "epochReserved" });
}

export function hearReservationDenied(turn: Turn, sender: ClusterNode, epoch: number): void {
  const reservation = turn.state.reservations.get(epoch);
  if (reservation === undefined || reservation.isGranted) return;
  if (reservation.votes.has(sender.id)) return; // it was asked twice
  reservation.denials.add(sender.id);
  if (!canStillWin(turn, reservation.denials)) reservation.againAtMs = turn.nowMs + backoffMs(turn);
}

// --- The voter --------------------------------------------------------------------------------------------------

export function hearReserve(turn: Turn, sender: ClusterNode, header: Header, wanted: string): void {
  const { state } = turn;
  if (!isVoter(state.myself) || wanted.length !== ID_LENGTH + BITMAP_BYTES) return;
  const refusal = reasonToRefuse(turn, sender, header, wanted);
  const epoch = header.currentEpoch;
  if (refusal !== undefined) {
    turn.log("verbose", `Epoch ${epoch} denied to ${sender.id}: ${refusal}`);
    return denySpent(turn, sender, header);
  }
  if (!sender.linkUp) return; // the vote could not be sent: keep it
  turn.promise();
  state.lastVoteEpoch = epoch;
  const from = state.nodes.get(wanted.slice(0, ID_LENGTH));
  if (from !== undefined) noteTaker(turn, from, sender.id, epoch);
  sendToPeer(turn, sender, "grant", String(epoch));
}

/** Why this master does not vote for another to take slots, if it does not; for the log. */
function reasonToRefuse(turn: Turn, sender: ClusterNode, header: Header, wanted: string): string | undefined {
  const { state } = turn;
  if (!isMaster(sender)) return "it is a replica";
  const reason = reasonToKeepVote(turn, header, false);
  if (reason !== undefined) return reason;
  const from = state.nodes.get(wanted.slice(0, ID_LENGTH));
  // A replica that has our vote may have won, and the slots with it: these two may not know yet.
  if ([sender, from].some((node) => node !== undefined && mayBeReplaced(turn, node)))
    return "a replica may have the slots";
  let refusal: string | undefined;
  forEachSlot(bytesOf(wanted.slice(ID_LENGTH)), (slot) => {
    const owner = state.slots.owner(slot);
    if (owner === undefined || owner === sender || owner === from) return true;
    refusal = `slot ${slot} is ${owner.id}'s`;
    return false;
  });
  return refusal;
}

/** Whether this master voted for a replica of that one lately, and has not heard that it won. */
function mayBeReplaced({ state, nowMs }: Turn, { votedAtMs, slotCount }: ClusterNode): boolean {
  return votedAtMs !== 0 && slotCount > 0 && nowMs - votedAtMs < state.options.nodeTimeoutMs * 2;
}

/** A node will not use an epoch that it may have had our vote for. */
export function hearForgone({ state }: Turn, { id }: ClusterNode, epoch: number): void {
  const isOther = (taker: Taker): boolean => taker.id !== id || taker.epoch !== epoch;
  for (const node of state.nodes.values())
    if (!node.takers.every(isOther)) node.takers = node.takers.filter(isOther);
}
