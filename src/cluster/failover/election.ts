// How a replica takes its failed master's place: it asks the masters that own slots for their votes under a fresh
// epoch, and wins with more than half. A master votes once per epoch, and remembers its vote on disk before it speaks
// it; so no epoch has two winners, whatever is lost, delayed or restarted. The exception is Redis's too: a master that was just replaced
// and does not know it votes beside its successor. If a partition then halves the other voters exactly, each half has a majority, and
// the two winners get epochs of their own when they meet (claims.ts).
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { hasNextEpoch } from "../door.ts";
import { broadcastPong } from "../gossip/heartbeats.ts";
import { endManual, hasNeverSynced, MANUAL_LIMIT_MS, mayElectManually } from "./manual-failover.ts";
import type { Header, NodeId } from "../bus/message.ts";
import { ASK_EVERY_MS, sendToPeer } from "./heirs/messages.ts";
import { hasEveryWrite, whyItMayLackWrites, withdraw } from "./heirs/standing.ts";
import {
  hasFailed,
  isBarredFromFailover,
  isMaster,
  isReplica,
  isSuspectedOrFailed,
  type ClusterNode,
  type Favourite,
  type Taker,
} from "../node.ts";
import { electionMs } from "../options.ts";
import { becomeMaster } from "../roles.ts";
import { forEachSlot } from "../bus/slot-bitmap.ts";
import { settleAfterPromotion } from "../stale-keys.ts";
import { type ClusterState, isForeign } from "../state.ts";
import type { Turn } from "../turn.ts";

/**
 * Redis's delays: before a replica of redis-server asks for votes it waits for half a second, in which FAIL reaches the
 * voters, up to as much again by chance, and a second for each replica that has more of the master's data.
 */
const FIXED_DELAY_MS = 500;
const RANK_DELAY_MS = 1000;
/** Replicas of ours that stand at the same time ask one after another, this far apart at most. */
const TURN_MAX_MS = 500;
const TURNS_IN_TIMEOUT = 30;
/** Where votes went to others, the next epoch is asked for within this. */
const MOST_BACKOFF_MS = 300;
/** A manual failover that has to wait for it is still in time. */
const HANDOVER_MS = 4000;
const SPREAD_MS = 1000;

// --- The candidate --------------------------------------------------------------------------------------------

/** Brings the election forward; called after every event, for each may be what it waits for. */
export function driveElection(turn: Turn): void {
  const { state } = turn;
  const { myself } = state;
  const master = isReplica(myself) ? state.masterOf(myself) : undefined;
  const manual = mayElectManually(state);
  if (master === undefined || master.slotCount === 0 || !(manual || hasFailed(master))) {
    withdraw(turn);
    state.election = { phase: "idle" };
    return;
  }
  const { election } = state;
  const reason = reasonToStay(turn, manual);
  if (reason !== undefined) {
    const isNews = election.phase !== "idle" || election.reason !== reason;
    if (isNews) turn.log("warning", `Currently unable to failover: ${reason}.`);
    state.election = { phase: "idle", reason };
    return;
  }
  switch (election.phase) {
    case "idle":
      return scheduleElection(turn, master, manual);
    case "resting":
      if (turn.nowMs >= election.untilMs || manual) scheduleElection(turn, master, manual);
      return;
    case "delayed": {
      // One of those was replaced: siblings that waited for it with us still go one after another, and from now on.
      const isNext = mastersAhead(state, master) < election.mastersAhead;
      if (isNext) beginToWait(turn, master);
      return awaitTurn(turn, master, isNext ? turn.nowMs : election.sinceMs, manual);
    }
    case "voting":
      // Its master has taken slots meanwhile, with an epoch of its own; or too many votes went to others.
      if (master.configEpoch >= election.epoch || turn.nowMs >= election.againAtMs) {
        if (hasEveryWrite(turn)) requestVotes(turn, master, manual);
      } else if (turn.nowMs > election.endAtMs) {
        turn.log("notice", `Failover election of epoch ${election.epoch} expired.`);
        state.election = { phase: "resting", untilMs: election.endAtMs + restMs(turn, master) };
      } else if (turn.nowMs - election.askedAtMs < ASK_EVERY_MS) return;
      // Another has won it, or a later one was voted for. Those who voted there are free to vote in the next.
      else if (isTaken(state, election.epoch) || isPast(turn, election.epoch)) {
        if (hasEveryWrite(turn)) requestVotes(turn, master, manual);
      } else if (
        state.currentEpoch === election.epoch &&
        election.againAtMs === Infinity && // the epoch is not lost
        turn.nowMs < election.endAtMs - ASK_EVERY_MS // later a vote might come too late, and bind its voter for nothing
      ) {
        state.election = { ...election, askedAtMs: turn.nowMs };
        askVoters(turn, master, manual, election.votes);
      }
      return;
    default:
      election satisfies never;
  }
}

/**
 * How long a candidate rests after an election that nobody won. Voters that stayed with a sibling are free again by then, and the first
 * to ask has them; two that ask together halve them again. So the one that goes first has a head start, and chance parts the others.
 */
function restMs(turn: Turn, master: ClusterNode): number {
  const chance = turn.state.random();
  return turn.state.options.nodeTimeoutMs * (delayOf(turn, master) === 0 ? chance / 4 : 0.5 + chance);
}

/** Whether nobody votes in this epoch any more. */
const isPast = (turn: Turn, epoch: number): boolean =>
  turn.state.currentEpoch > epoch && !hasForeignVoter(turn);

/** A redis-server that has voted for us in one epoch would not do so again soon in another. */
const hasForeignVoter = (turn: Turn): boolean => votersOf(turn).some((node) => isForeign(turn.state, node));

/** Whether another master has this epoch. */
function isTaken({ nodes }: ClusterState, epoch: number): boolean {
  for (const { configEpoch } of nodes.values()) if (configEpoch === epoch) return true;
  return false;
}

/**
 * Why this replica does not stand for election though it has cause to, if it does not.
 * 1. It could not save the epoch it would ask for votes under.
 * 2. It was configured not to.
 * 3. It may lack writes that were acknowledged, and an operator has not had it wait until it has everything.
 * 4. Its data is too old: the link to the master was down for long before the master failed, or never up.
 */
function reasonToStay(turn: Turn, manual: boolean): string | undefined {
  const { options, replication, saveFault } = turn.state;
  const lack = hasAll(turn) ? undefined : whyItMayLackWrites(turn);
  if (saveFault !== undefined || !hasNextEpoch(turn.state.currentEpoch)) return "it can save no fresh epoch";
  if (lack !== undefined) return lack;
  if (manual) return undefined;
  if (options.noFailover) return "configured not to fail over";
  if (options.validityFactor === 0) return undefined;
  const sinceMs = replication.masterLinkUp ? turn.nowMs : replication.masterLastSeenAtMs;
  const ageMs = Math.max(0, turn.nowMs - sinceMs - options.nodeTimeoutMs);
  const limitMs = options.replicationPingPeriodSec * 1000 + options.nodeTimeoutMs * options.validityFactor;
  if (ageMs <= limitMs) return undefined;
  return "it has not heard its master for too long; start the master again, or accept losing its newer writes with CLUSTER FAILOVER FORCE";
}

/** The master stood still until this replica had caught up, and no copy is taking the place of that. */
const hasAll = ({ state: { manual, replication } }: Turn): boolean =>
  manual.phase === "ready" && manual.hasAll && replication.isLoadingCopy !== true;

function scheduleElection(turn: Turn, master: ClusterNode, manual: boolean): void {
  const { state, nowMs } = turn;
  beginToWait(turn, master);
  const delayMs = manual ? 0 : Math.ceil(delayOf(turn, master));
  turn.log("notice", `Start of election delayed for ${delayMs} milliseconds.`);
  // Siblings learn our offset, and rank themselves by it.
  broadcastPong(turn, state.replicasOf(master));
  awaitTurn(turn, master, nowMs, manual);
}

function beginToWait({ state, nowMs }: Turn, master: ClusterNode): void {
  state.election = { phase: "delayed", sinceMs: nowMs, mastersAhead: mastersAhead(state, master) };
}

function mastersAhead(state: ClusterState, master: ClusterNode): number {
  let count = 0;
  for (const node of state.peers())
    if (isMaster(node) && isSuspectedOrFailed(node) && node.slotCount > 0 && node.id < master.id) count++;
  return count;
}

/**
 * How long others go first.
 * 1. A sibling with more of the master's data, if it is well: as long as a redis-server would wait. One of ours asks at once as a
 *    rule; but it may be late, or take turns itself, and whoever overtakes it costs the shard writes.
 *    A replica that has never synchronized waits for every sibling, whatever the offsets are: its own may be 0 like a master's that
 *    loaded its keys from disk, or belong to another history.
 * 2. One with more data that does not answer, or with as much and a smaller id: a short turn, lest two ask at once. So, too, one
 *    that has not said how much it has since the master fell silent.
 * 3. Replicas of other failed masters: a voter has one vote an epoch, and two that ask under the same one halve them.
 */
function delayOf({ state }: Turn, master: ClusterNode): number {
  const { myself, options, replication } = state;
  const lacksData = hasNeverSynced(state);
  let rank = 0;
  let turns = mastersAhead(state, master);
  for (const node of state.peers()) {
    if (node.masterId !== master.id || isBarredFromFailover(node)) continue;
    const leadBytes = node.replicationOffset - replication.offset;
    const isUnheard = node.replicationOffsetAtMs < master.pingSentAtMs;
    // Twice the rank: this replica's offset may make the sibling wait one rank as well.
    if (lacksData && !isSuspectedOrFailed(node)) rank += 2;
    else if (leadBytes > 0 && !isSuspectedOrFailed(node)) rank++;
    else if (leadBytes > 0 || isUnheard || (leadBytes === 0 && node.id < myself.id)) turns++;
  }
  const turnMs = Math.min(TURN_MAX_MS, options.nodeTimeoutMs / TURNS_IN_TIMEOUT);
  return turns * turnMs + (rank === 0 ? 0 : FIXED_DELAY_MS + rank * RANK_DELAY_MS);
}

/**
 * Whether a sibling has yet to say how much it has of our master's data, which has been silent for half the timeout: should
 * the master be replaced, that decides who goes first.
 */
export function owesOffset({ state, nowMs }: Turn, node: ClusterNode): boolean {
  if (node.masterId === null || node.masterId !== state.myself.masterId) return false; // asked of all peers
  const master = state.masterOf(node);
  if (master === undefined || master.pingSentAtMs === 0) return false;
  const quietAtMs = master.pingSentAtMs + state.options.nodeTimeoutMs / 2;
  return nowMs >= quietAtMs && node.replicationOffsetAtMs < quietAtMs;
}

function awaitTurn(turn: Turn, master: ClusterNode, sinceMs: number, manual: boolean): void {
  if (votersOf(turn).length < votesNeeded(turn)) return; // nobody could elect it
  if (!hasEveryWrite(turn)) return; // siblings are being asked
  if (manual || turn.nowMs - sinceMs >= delayOf(turn, master)) requestVotes(turn, master, manual);
}

function requestVotes(turn: Turn, master: ClusterNode, manual: boolean): void {
  const { state, nowMs } = turn;
  turn.promise();
  state.currentEpoch++;
  const votes = new Set<NodeId>();
  const endAtMs = nowMs + electionMs(state.options);
  state.election = {
    phase: "voting",
    epoch: state.currentEpoch,
    votes,
    denials: new Set(),
    endAtMs,
    askedAtMs: nowMs,
    againAtMs: Infinity,
  };
  turn.log("notice", `Starting a failover election for epoch ${state.currentEpoch}.`);
  askVoters(turn, master, manual, votes);
}

/** Masters that own slots have votes. */
export const isVoter = (node: ClusterNode): boolean => isMaster(node) && node.slotCount > 0;

/**
 * More than half of the voters, those included that we have yet to hear of. A master that says it follows its replica has no slots any
 * more, and that replica has none until we hear it. If we counted neither, a minority could elect us.
 */
export function votesNeeded({ state }: Turn): number {
  const unheard =
    state.slots.assigned === SLOT_COUNT ? 0 : state.nodes.all.filter((node) => leadsRing(state, node)).length;
  return Math.floor((state.size + unheard) / 2) + 1;
}

/** Whether a node has the smallest id of replicas that follow each other in a ring, as far as we know: one of them is a master by now. */
function leadsRing(state: ClusterState, first: ClusterNode): boolean {
  let node = state.masterOf(first);
  for (let left = state.nodes.size; left > 0 && node !== undefined && node.id > first.id; left--)
    node = state.masterOf(node);
  return node === first;
}

/** Those that can be reached. */
export function votersOf({ state }: Turn): ClusterNode[] {
  return state.peers().filter((node) => isVoter(node) && node.linkUp);
}

function askVoters(turn: Turn, master: ClusterNode, manual: boolean, votes: ReadonlySet<NodeId>): void {
  for (const voter of votersOf(turn)) {
    const { id, link } = voter;
    if (link === undefined || votes.has(id)) continue;
    // On the same link, so each voter knows of the failure before it is asked, whoever told us.
    if (hasFailed(master)) turn.send(link, { type: "fail", node: master.id });
    if (turn.state.options.writeAcks > 0) sendToPeer(turn, voter, "vouch");
    turn.send(link, { type: "authRequest" }, { forceAck: manual });
  }
}

/**
 * This process stood still for so long, which its clock leaves out. Votes that were given meanwhile are as old as they are: the master may
 * have come back since.
 */
export function ageElection({ state }: Turn, sleptMs: number): void {
  const { election } = state;
  if (election.phase === "voting") state.election = { ...election, endAtMs: election.endAtMs - sleptMs };
}

/** A vote. It counts when it comes from a master with slots and was given at our epoch or later. */
export function hearAuthAck(turn: Turn, sender: ClusterNode, header: Header): void {
  const { election } = turn.state;
  if (election.phase !== "voting" || turn.nowMs > election.endAtMs) return;
  if (!isVoter(sender) || header.currentEpoch < election.epoch) return;
  election.votes.add(sender.id);
  if (election.votes.size < votesNeeded(turn) || turn.state.saveFault !== undefined) return;
  turn.promise();
  turn.log("notice", `Failover election won: I'm the new master.`);
  takeOver(turn, election.epoch);
}

/** A voter of ours has voted for another in this epoch. Once too few are left, a fresh one is asked for. */
export function hearElectionDenied(turn: Turn, sender: ClusterNode, epoch: number): void {
  const { state } = turn;
  const { election } = state;
  if (election.phase !== "voting" || election.epoch !== epoch) return;
  if (election.votes.has(sender.id)) return; // it was asked twice
  // It was asked twice and has answered twice. Who has said nothing all that time is not waited for.
  if (election.denials.has(sender.id) && !hasForeignVoter(turn))
    for (const { id } of votersOf(turn)) if (!election.votes.has(id)) election.denials.add(id);
  election.denials.add(sender.id);
  const master = state.masterOf(state.myself);
  if (master === undefined || canStillWin(turn, election.denials)) return;
  // Siblings go one after another again: each voter stays with the one it has voted for, for a while.
  const waitMs = hasFailed(master) ? delayOf(turn, master) : backoffMs(turn);
  state.election = { ...election, againAtMs: turn.nowMs + waitMs };
}

export const canStillWin = (turn: Turn, denials: ReadonlySet<NodeId>): boolean =>
  votersOf(turn).filter(({ id }) => !denials.has(id)).length + (isVoter(turn.state.myself) ? 1 : 0) >=
  votesNeeded(turn);

/** Two that halve the votes do not ask again at the same time. */
export const backoffMs = ({ state }: Turn): number => state.random() * MOST_BACKOFF_MS;

/** Makes this replica a master with its master's slots, under an epoch it won or made up for itself. */
export function takeOver(turn: Turn, configEpoch: number): void {
  const { state } = turn;
  const { myself } = state;
  const old = state.masterOf(myself);
  if (old === undefined) return;
  turn.promise();
  if (configEpoch > myself.configEpoch) myself.configEpoch = configEpoch;
  // Its master may have voted in this epoch, and nobody's slots have two votes.
  state.lastVoteEpoch = state.currentEpoch;
  state.askedSiblingsAtMs = 0; // those who were asked go on to acknowledge nothing to the old master
  const claimed = old.slots.slice();
  becomeMaster(turn);
  forEachSlot(claimed, (slot) => state.slots.assign(slot, myself));
  settleAfterPromotion(turn);
  state.election = { phase: "idle" };
  endManual(turn);
  turn.noteTopology();
  turn.notes.announce = true;
}

// --- The voter ------------------------------------------------------------------------------------------------

export function hearAuthRequest(turn: Turn, sender: ClusterNode, header: Header): void {
  const { state } = turn;
  if (!isVoter(state.myself)) return;
  const refusal = reasonToRefuse(turn, sender, header);
  if (refusal !== undefined) {
    turn.log("warning", `Failover auth denied to ${sender.id} for epoch ${header.currentEpoch}: ${refusal}`);
    noteWaiting(turn, sender);
    return denySpent(turn, sender, header);
  }
  if (sender.link === undefined || !sender.linkUp) return; // the vote could not be sent: keep it
  turn.promise();
  const master = state.masterOf(sender);
  if (master !== undefined) {
    master.votedAtMs = turn.nowMs;
    if (favourite(turn, master) === undefined) master.votedFor = { id: sender.id, sinceMs: turn.nowMs };
  }
  state.lastVoteEpoch = state.currentEpoch;
  turn.log("notice", `Failover auth granted to ${sender.id} for epoch ${state.currentEpoch}`);
  turn.send(sender.link, { type: "authAck" });
}

/**
 * Why this master refuses its vote to a replica, if it does.
 * @returns a reason for the log, never sent; undefined = vote granted. Throws nothing.
 * Source: Redis Cluster specification, "Replica election and promotion".
 */
function reasonToRefuse(turn: Turn, sender: ClusterNode, header: Header): string | undefined {
  const { state } = turn;
  const master = state.masterOf(sender);
  const reason = reasonToKeepVote(turn, header, master === state.myself);
  if (reason !== undefined) return reason;
  if (master === state.myself && doOthersGoFirst(turn)) return "the replica of another master goes first";
  // 5. Only the replica of a failed master stands, unless an operator wants it.
  if (isMaster(sender)) return "it is a master node";
  if (master === undefined) return "I don't know its master";
  if (!hasFailed(master) && !header.forceAck) return "its master is up";
  // 6. It could not win against its master's own claim, which has an epoch of its own making.
  if (header.currentEpoch <= master.configEpoch) return "its master has reached that epoch";
  // 7. It must have every write that was acknowledged, where that is promised.
  if (state.options.writeAcks > 0 && sender.vouchedEpoch !== header.currentEpoch)
    return "it does not say that it has every acknowledged write";
  // 8. Another node may be taking some of the slots.
  if (master.takers.some((taker) => mayTake(turn, taker))) return "slots of its master are changing hands";
  // 9. A winner needs time to spread the word before another stands for the same slots.
  const chosen = favourite(turn, master);
  if (chosen === undefined) return undefined;
  master.votedFor = reconsider(turn, chosen, sender);
  return chosen.id === sender.id && chosen.rival === undefined
    ? undefined
    : "can't vote about this master so soon again";
}

/** Whether our vote for a replica of our own binds us still: it may have our slots, and votes for them then. */
const isVoteWithOurs = ({ state, nowMs }: Turn): boolean =>
  state.myself.votedAtMs !== 0 && nowMs - state.myself.votedAtMs < MANUAL_LIMIT_MS;

function noteWaiting(turn: Turn, candidate: ClusterNode): void {
  const master = turn.state.masterOf(candidate);
  if (master !== undefined && isVoteWithOurs(turn)) master.heirWaitsAtMs = turn.nowMs;
}

/**
 * Masters that all want to be replaced would each vote for their own replica for ever, and none would win. So one that has done so once
 * lets those of masters with smaller ids have the next turn, if they still ask.
 */
function doOthersGoFirst({ state, nowMs }: Turn): boolean {
  const { id, votedAtMs } = state.myself;
  if (votedAtMs === 0 || nowMs - votedAtMs >= 2 * MANUAL_LIMIT_MS) return false;
  return state
    .peers()
    .some(
      (node) =>
        isVoter(node) &&
        node.id < id &&
        node.heirWaitsAtMs >= votedAtMs &&
        nowMs - node.heirWaitsAtMs <= 2 * ASK_EVERY_MS,
    );
}

/** Which replica of a master we have voted for lately. It may ask again, in a later epoch; the others have their turn after a while. */
function favourite({ state, nowMs }: Turn, { votedFor }: ClusterNode): Favourite | undefined {
  const isLately = votedFor !== undefined && nowMs - votedFor.sinceMs < state.options.nodeTimeoutMs * 2;
  return isLately ? votedFor : undefined;
}

/**
 * Whom our next vote goes to, now that this candidate asks. Voters that each stay with another sibling would elect nobody: so one that
 * asks again, and has not won, gives way to the sibling that goes first of those that asked in vain meanwhile.
 */
function reconsider(turn: Turn, chosen: Favourite, candidate: ClusterNode): Favourite {
  const { id, sinceMs, rival = id } = chosen;
  if (id === candidate.id) return { id: rival, sinceMs };
  const first = turn.state.nodes.get(rival);
  const isFirst = first === undefined || goesBefore(candidate, first);
  return isFirst ? { ...chosen, rival: candidate.id } : chosen;
}

const goesBefore = (one: ClusterNode, other: ClusterNode): boolean =>
  one.replicationOffset > other.replicationOffset ||
  (one.replicationOffset === other.replicationOffset && one.id < other.id);

/** Notes our vote for another node to take slots of this one. */
export function noteTaker(turn: Turn, giver: ClusterNode, id: NodeId, epoch: number): void {
  const others = giver.takers.filter((taker) => mayTake(turn, taker));
  giver.takers = [...others, { id, epoch, votedAtMs: turn.nowMs }];
}

/**
 * Whether a node that we have voted for may still take the slots, or has taken them and was not heard. A replica that stood for them
 * would claim them too. Once the node has that epoch, or a greater one, its slots are known with it.
 */
function mayTake({ state, nowMs }: Turn, { id, epoch, votedAtMs }: Taker): boolean {
  const configEpoch = state.nodes.get(id)?.configEpoch ?? 0;
  return configEpoch < epoch && nowMs - votedAtMs < handoverMs(state);
}

/** How long the votes for such an epoch keep replicas from being elected, where nobody says how it went. */
const handoverMs = ({ options }: ClusterState): number => Math.min(HANDOVER_MS, options.nodeTimeoutMs);

/** How long the epoch may be used, on however slow a machine; the rest is for the word to spread. */
export function usableMs(state: ClusterState): number {
  const wholeMs = handoverMs(state);
  return Math.max(wholeMs / 2, wholeMs - SPREAD_MS);
}

/** Whoever asks for a vote that is given already need not wait for it. */
export function denySpent(turn: Turn, sender: ClusterNode, { currentEpoch }: Header): void {
  if (currentEpoch <= turn.state.lastVoteEpoch || currentEpoch < turn.state.currentEpoch)
    sendToPeer(turn, sender, "deny", String(currentEpoch));
}

/**
 * Why this master has no vote to give for an epoch, whoever asks for it under whatever claims, if it has none.
 * @param isForOurs it is for a replica of its own
 */
export function reasonToKeepVote(turn: Turn, header: Header, isForOurs: boolean): string | undefined {
  const { state } = turn;
  // 1. The request is older than what we know.
  if (header.currentEpoch < state.currentEpoch) return `its epoch is older than ${state.currentEpoch}`;
  // 2. One vote per epoch.
  if (state.lastVoteEpoch >= state.currentEpoch) return `already voted for epoch ${state.currentEpoch}`;
  if (state.saveFault !== undefined) return `a vote cannot be saved (${state.saveFault})`;
  // 3. Once its own replica may have its slots, that one votes for them.
  if (!isForOurs && isVoteWithOurs(turn)) return "my own replica takes over";
  // 4. Nobody who won a claimed slot since must be overruled.
  let refusal: string | undefined;
  forEachSlot(header.slots, (slot) => {
    const owner = state.slots.owner(slot);
    if (owner === undefined || owner.configEpoch <= header.configEpoch) return true;
    if (state.slots.isDisowned(slot)) return true;
    refusal = `slot ${slot} epoch (${owner.configEpoch}) > reqConfigEpoch (${header.configEpoch})`;
    return false;
  });
  return refusal;
}
