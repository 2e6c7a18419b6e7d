// Implements failover elections, for both the candidate and the voter. A replica of a failed master requests
// votes under a new epoch from the masters that own slots, and wins with a majority. A master votes once per
// epoch and saves its vote to disk before sending it. An epoch therefore has at most one winner, despite lost
// messages, delays and restarts.
//
// There is one exception, which Redis shares. Suppose that replica B has just replaced master A, and A does
// not know it yet. A and B then both vote, although their shard should have one vote. If a network partition
// splits the other voters exactly in half, with A on one side and B on the other, each side can elect a
// winner in the same epoch. The two winners get distinct epochs when they reconnect (../claims.ts).
//
// Terms used in this file:
// - A "sibling" is another replica of the same master.
// - A replica's "rank" is its place in the order in which siblings should request votes. The replica with the
//   greatest replication offset has the best rank and goes first.
// - A node's "claim" is the set of slots that it announces as its own, together with its configEpoch. If two
//   nodes claim a slot, the greater configEpoch wins.
// - An "atomic slot migration" moves a set of slots from a source master to a target master in one step. The
//   target needs a new epoch for its claim, and the masters vote on that epoch as they do in an election.
// - `step` is the context of the event being handled (see ../step-context.ts).
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { hasNextEpoch } from "../packet-validation.ts";
import { broadcastPong } from "../gossip/heartbeats.ts";
import { endManual, hasNeverSynced, MANUAL_LIMIT_MS, mayElectManually } from "./manual-failover.ts";
import type { Header, NodeId } from "../bus/message.ts";
import { ASK_EVERY_MS, sendToPeer } from "./write-acks/messages.ts";
import { hasEveryWrite, missingWritesReason, withdraw } from "./write-acks/eligibility.ts";
import {
  hasFailed,
  isBarredFromFailover,
  isMaster,
  isReplica,
  isSuspectedOrFailed,
  type ClusterNode,
  type PreferredCandidate,
  type PendingTransfer,
} from "../node.ts";
import { electionMs } from "../options.ts";
import { becomeMaster } from "../roles.ts";
import { forEachSlot } from "../bus/slot-bitmap.ts";
import { settleAfterPromotion } from "../stale-keys.ts";
import { type ClusterState, isRedisServer } from "../state.ts";
import type { StepContext } from "../step-context.ts";

/**
 * Redis's election delays. A redis-server replica waits 500 ms for FAIL to reach the voters, a random time of
 * up to 500 ms more, and one second for each replica with a greater offset.
 */
const FIXED_DELAY_MS = 500;
const RANK_DELAY_MS = 1000;
/**
 * The stagger interval is a short delay between the vote requests of slotmesh candidates that would otherwise
 * start at the same time. It is the node timeout divided by STAGGER_TIMEOUT_DIVISOR, and at most
 * STAGGER_MAX_MS.
 */
const STAGGER_MAX_MS = 500;
const STAGGER_TIMEOUT_DIVISOR = 30;
/** Maximum random delay before retrying in a new epoch after a split vote. */
const MAX_BACKOFF_MS = 300;
/**
 * After a master has voted for the target of an atomic slot migration, it denies failover votes to the
 * replicas of the migration's source for at most this long. This time is shorter than the manual failover
 * timeout, so that a manual failover can wait it out and still complete.
 */
const TRANSFER_WINDOW_MS = 4000;
const PROPAGATION_MS = 1000;

// --- The candidate --------------------------------------------------------------------------------------------

/**
 * Advances this replica's election. Called after every event, because any event may allow the election to
 * proceed.
 */
export function driveElection(step: StepContext): void {
  const { state } = step;
  const { myself } = state;
  const master = isReplica(myself) ? state.masterOf(myself) : undefined;
  const manual = mayElectManually(state);
  if (master === undefined || master.slotCount === 0 || !(manual || hasFailed(master))) {
    withdraw(step);
    state.election = { phase: "idle" };
    return;
  }
  const { election } = state;
  const reason = reasonNotToRun(step, manual);
  if (reason !== undefined) {
    const isNewReason = election.phase !== "idle" || election.reason !== reason;
    if (isNewReason) step.log("warning", `Currently unable to failover: ${reason}.`);
    state.election = { phase: "idle", reason };
    return;
  }
  switch (election.phase) {
    case "idle":
      return scheduleElection(step, master, manual);
    case "backoff":
      if (step.nowMs >= election.untilMs || manual) scheduleElection(step, master, manual);
      return;
    case "delayed": {
      // This replica's delay includes a wait for each failed master with a smaller id (see
      // `electionDelayMs`). When one of those masters has been replaced, the delay becomes shorter, so count
      // it from now. Otherwise the shorter delay could already be over for several siblings, and they would
      // all request votes at once.
      const isNext = mastersAhead(state, master) < election.mastersAhead;
      if (isNext) startDelay(step, master);
      return requestVotesWhenDue(step, master, isNext ? step.nowMs : election.sinceMs, manual);
    }
    case "voting":
      // Retry in a new epoch in either of two cases:
      // - The master has imported slots meanwhile, and its configEpoch has reached the election's epoch. A
      //   claim in this epoch would no longer beat the master's claim.
      // - The vote was split, and the retry that `handleElectionDenied` scheduled is due.
      if (master.configEpoch >= election.epoch || step.nowMs >= election.retryAtMs) {
        if (hasEveryWrite(step)) requestVotes(step, master, manual);
      } else if (step.nowMs > election.endAtMs) {
        step.log("notice", `Failover attempt expired for epoch ${election.epoch}.`);
        state.election = { phase: "backoff", untilMs: election.endAtMs + retryDelayMs(step, master) };
      } else if (step.nowMs - election.askedAtMs < ASK_EVERY_MS) return;
      // Retry in a new epoch if another node has won this epoch, or if a later epoch has started. The masters
      // cannot vote in this epoch any more, but they can vote in a new one.
      else if (isTaken(state, election.epoch) || isPast(step, election.epoch)) {
        if (hasEveryWrite(step)) requestVotes(step, master, manual);
      } else if (
        state.currentEpoch === election.epoch &&
        election.retryAtMs === Infinity && // this epoch can still be won
        step.nowMs < election.endAtMs - ASK_EVERY_MS // do not ask just before the deadline: a late vote does not count, but the voter would still deny this replica's siblings afterwards
      ) {
        state.election = { ...election, askedAtMs: step.nowMs };
        askVoters(step, master, manual, election.votes);
      }
      return;
    default:
      election satisfies never;
  }
}

/**
 * Returns the delay before the next attempt after an election has expired. By then, each voter's preference
 * for a candidate has expired too (see `preferredCandidate`), so the voter votes for the first candidate that
 * asks. If all candidates asked at once, they would split the vote again. So a candidate that has no election
 * delay retries within a quarter of the node timeout. The other candidates retry at a random time between 0.5
 * and 1.5 node timeouts.
 */
function retryDelayMs(step: StepContext, master: ClusterNode): number {
  const jitter = step.state.random();
  return step.state.options.nodeTimeoutMs * (electionDelayMs(step, master) === 0 ? jitter / 4 : 0.5 + jitter);
}

/**
 * Returns true if the cluster has moved past this epoch and the candidate should retry in a new epoch. Always
 * false if any voter is a redis-server (see `hasRedisVoter`).
 */
const isPast = (step: StepContext, epoch: number): boolean =>
  step.state.currentEpoch > epoch && !hasRedisVoter(step);

/**
 * Returns true if any reachable voter is a redis-server. After voting for a replica, a redis-server does not
 * vote in that shard again for some time, even in a new epoch.
 */
const hasRedisVoter = (step: StepContext): boolean =>
  votersOf(step).some((node) => isRedisServer(step.state, node));

/** Returns true if a known node has this epoch as its configEpoch. */
function isTaken({ nodes }: ClusterState, epoch: number): boolean {
  for (const { configEpoch } of nodes.values()) if (configEpoch === epoch) return true;
  return false;
}

/**
 * Returns the reason why this replica must not start an election, or undefined if it may. The possible
 * reasons are:
 * 1. The replica cannot save a new epoch.
 * 2. cluster-write-acks is enabled, and the replica may lack writes that the master confirmed to clients.
 *    This check is skipped if the replica has caught up with its master in a manual failover.
 * 3. The replica is configured not to fail over (automatic failover only).
 * 4. The replica's data is too old: the link to the master was down for too long before the failure, or was
 *    never up (automatic failover only).
 */
function reasonNotToRun(step: StepContext, manual: boolean): string | undefined {
  const { options, replication, saveError } = step.state;
  const dataLossRisk = hasAllData(step) ? undefined : missingWritesReason(step);
  if (saveError !== undefined || !hasNextEpoch(step.state.currentEpoch))
    return "a new epoch cannot be saved to the cluster configuration file";
  if (dataLossRisk !== undefined) return dataLossRisk;
  if (manual) return undefined;
  if (options.noFailover) return "cluster-replica-no-failover is enabled";
  if (options.validityFactor === 0) return undefined;
  const sinceMs = replication.masterLinkUp ? step.nowMs : replication.masterLastSeenAtMs;
  const ageMs = Math.max(0, step.nowMs - sinceMs - options.nodeTimeoutMs);
  const limitMs = options.replicationPingPeriodSec * 1000 + options.nodeTimeoutMs * options.validityFactor;
  if (ageMs <= limitMs) return undefined;
  return "Disconnected from master for longer than allowed by cluster-replica-validity-factor; restart the master, or accept losing its newer writes with CLUSTER FAILOVER FORCE";
}

/**
 * Returns true if a manual failover has established that this replica has all the data, and no full sync is
 * replacing that data.
 */
const hasAllData = ({ state: { manual, replication } }: StepContext): boolean =>
  manual.phase === "ready" && manual.hasAllData && replication.isLoadingFullSync !== true;

function scheduleElection(step: StepContext, master: ClusterNode, manual: boolean): void {
  const { state, nowMs } = step;
  startDelay(step, master);
  const delayMs = manual ? 0 : Math.ceil(electionDelayMs(step, master));
  step.log("notice", `Start of election delayed for ${delayMs} milliseconds.`);
  // Send this replica's offset to its siblings, so that they can compute their rank.
  broadcastPong(step, state.replicasOf(master));
  requestVotesWhenDue(step, master, nowMs, manual);
}

function startDelay({ state, nowMs }: StepContext, master: ClusterNode): void {
  state.election = { phase: "delayed", sinceMs: nowMs, mastersAhead: mastersAhead(state, master) };
}

function mastersAhead(state: ClusterState, master: ClusterNode): number {
  let count = 0;
  for (const node of state.peers())
    if (isMaster(node) && isSuspectedOrFailed(node) && node.slotCount > 0 && node.id < master.id) count++;
  return count;
}

/**
 * Returns how long this replica waits so that other candidates go first. The delay is the sum of three parts:
 *
 * 1. If healthy siblings have a greater offset: FIXED_DELAY_MS, plus RANK_DELAY_MS for each of them, as in
 *    redis-server. The sibling with the most data normally starts at once, but it may be held up. If this
 *    replica won instead, the writes that only that sibling has would be lost.
 *
 *    A replica that has never synced with this master waits for every healthy sibling, because its offset
 *    cannot be compared with theirs. For example, the offset may come from a different master. Or the offset
 *    is 0, and so is the offset of a sibling that has synced with a master that only loaded keys from disk.
 *
 * 2. One stagger interval for each other sibling that might request votes at the same time. Such a sibling
 *    has a greater offset but is unreachable, or has the same offset and a smaller id, or has not reported
 *    its offset since the master went silent.
 *
 * 3. One stagger interval for each other failed master with a smaller id. The replicas of that master need
 *    votes too, and each voter has only one vote per epoch.
 */
function electionDelayMs({ state }: StepContext, master: ClusterNode): number {
  const { myself, options, replication } = state;
  const lacksData = hasNeverSynced(state);
  let rank = 0;
  let staggerSteps = mastersAhead(state, master);
  for (const node of state.peers()) {
    if (node.masterId !== master.id || isBarredFromFailover(node)) continue;
    const leadBytes = node.replicationOffset - replication.offset;
    const isOffsetStale = node.replicationOffsetAtMs < master.pingSentAtMs;
    // This replica has no data, but its offset may look greater than the sibling's. The sibling then waits
    // one RANK_DELAY_MS for this replica. Count the sibling twice, so that the sibling still goes first.
    if (lacksData && !isSuspectedOrFailed(node)) rank += 2;
    else if (leadBytes > 0 && !isSuspectedOrFailed(node)) rank++;
    else if (leadBytes > 0 || isOffsetStale || (leadBytes === 0 && node.id < myself.id)) staggerSteps++;
  }
  const staggerMs = Math.min(STAGGER_MAX_MS, options.nodeTimeoutMs / STAGGER_TIMEOUT_DIVISOR);
  return staggerSteps * staggerMs + (rank === 0 ? 0 : FIXED_DELAY_MS + rank * RANK_DELAY_MS);
}

/**
 * Returns true if the node is a sibling whose offset should be refreshed. Once the master has been silent for
 * half the node timeout, each sibling must report its offset again. The offsets decide the order of
 * candidates if the master fails.
 */
export function needsFreshOffset({ state, nowMs }: StepContext, node: ClusterNode): boolean {
  if (node.masterId === null || node.masterId !== state.myself.masterId) return false; // called for every peer, so check this first
  const master = state.masterOf(node);
  if (master === undefined || master.pingSentAtMs === 0) return false;
  const quietAtMs = master.pingSentAtMs + state.options.nodeTimeoutMs / 2;
  return nowMs >= quietAtMs && node.replicationOffsetAtMs < quietAtMs;
}

function requestVotesWhenDue(step: StepContext, master: ClusterNode, sinceMs: number, manual: boolean): void {
  if (votersOf(step).length < votesNeeded(step)) return; // too few reachable voters to win
  if (!hasEveryWrite(step)) return; // with cluster-write-acks, wait for the siblings to report their offsets
  if (manual || step.nowMs - sinceMs >= electionDelayMs(step, master)) requestVotes(step, master, manual);
}

function requestVotes(step: StepContext, master: ClusterNode, manual: boolean): void {
  const { state, nowMs } = step;
  step.beginDurableChange();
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
    retryAtMs: Infinity,
  };
  step.log("notice", `Starting a failover election for epoch ${state.currentEpoch}.`);
  askVoters(step, master, manual, votes);
}

/** Returns true for a master that owns slots. Only these nodes vote. */
export const isVoter = (node: ClusterNode): boolean => isMaster(node) && node.slotCount > 0;

/**
 * Returns the number of votes that form a majority of the masters with slots.
 *
 * Just after a failover, this node may know that the old master has become a replica, but not yet that the
 * promoted replica has become a master. `state.size` then counts neither node. Such shards are added to the
 * total here, because otherwise a minority of the masters could win an election.
 */
export function votesNeeded({ state }: StepContext): number {
  const unknownMasters =
    state.slots.assigned === SLOT_COUNT ? 0 : state.nodes.all.filter((node) => leadsRing(state, node)).length;
  return Math.floor((state.size + unknownMasters) / 2) + 1;
}

/**
 * Returns true if the node is in a cycle of replicas (for example, A replicates B and B replicates A) and has
 * the smallest id in that cycle. Such a cycle exists only in an outdated view: one of its nodes has in fact
 * been promoted. The test for the smallest id makes each cycle count once.
 */
function leadsRing(state: ClusterState, first: ClusterNode): boolean {
  let node = state.masterOf(first);
  for (let left = state.nodes.size; left > 0 && node !== undefined && node.id > first.id; left--)
    node = state.masterOf(node);
  return node === first;
}

/** Returns the other voters whose link is up. */
export function votersOf({ state }: StepContext): ClusterNode[] {
  return state.peers().filter((node) => isVoter(node) && node.linkUp);
}

function askVoters(
  step: StepContext,
  master: ClusterNode,
  manual: boolean,
  votes: ReadonlySet<NodeId>,
): void {
  for (const voter of votersOf(step)) {
    const { id, link } = voter;
    if (link === undefined || votes.has(id)) continue;
    // Send FAIL first on the same link, so that the voter knows of the failure before it sees the request.
    if (hasFailed(master)) step.send(link, { type: "fail", node: master.id });
    if (step.state.options.writeAcks > 0) sendToPeer(step, voter, "inSync");
    step.send(link, { type: "authRequest" }, { forceAck: manual });
  }
}

/**
 * Shortens the election's remaining time by the length of a stall, which is a period in which this process
 * did not run. The state machine's clock stops during a stall (../clock.ts), so the election would otherwise
 * last longer in real time. It could then count old votes, although the master may have recovered since they
 * were sent.
 */
export function ageElection({ state }: StepContext, stalledMs: number): void {
  const { election } = state;
  if (election.phase === "voting") state.election = { ...election, endAtMs: election.endAtMs - stalledMs };
}

/**
 * Handles a vote. The vote counts if it comes from a master with slots and its epoch is at least the
 * election's epoch.
 */
export function handleAuthAck(step: StepContext, sender: ClusterNode, header: Header): void {
  const { election } = step.state;
  if (election.phase !== "voting" || step.nowMs > election.endAtMs) return;
  if (!isVoter(sender) || header.currentEpoch < election.epoch) return;
  election.votes.add(sender.id);
  if (election.votes.size < votesNeeded(step) || step.state.saveError !== undefined) return;
  step.beginDurableChange();
  step.log("notice", `Failover election won: I'm the new master.`);
  takeOver(step, election.epoch);
}

/**
 * Handles a slotmesh voter's notice that it can no longer vote in this epoch. Schedules a retry in a new
 * epoch once a majority is impossible.
 */
export function handleElectionDenied(step: StepContext, sender: ClusterNode, epoch: number): void {
  const { state } = step;
  const { election } = state;
  if (election.phase !== "voting" || election.epoch !== epoch) return;
  if (election.votes.has(sender.id)) return; // the denial answers a repeated request
  // This voter has now denied the request twice, so the other voters have had a full retry interval to reply.
  // Treat every voter that has not voted for this replica as a denial.
  if (election.denials.has(sender.id) && !hasRedisVoter(step))
    for (const { id } of votersOf(step)) if (!election.votes.has(id)) election.denials.add(id);
  election.denials.add(sender.id);
  const master = state.masterOf(state.myself);
  if (master === undefined || canStillWin(step, election.denials)) return;
  // If the master has failed, wait for the election delay again, so that the siblings retry in rank order. If
  // they retried together, each voter would vote for the same sibling as before, and the vote would stay
  // split. In a manual failover of a healthy master, a random delay is enough.
  const waitMs = hasFailed(master) ? electionDelayMs(step, master) : backoffMs(step);
  state.election = { ...election, retryAtMs: step.nowMs + waitMs };
}

export const canStillWin = (step: StepContext, denials: ReadonlySet<NodeId>): boolean =>
  votersOf(step).filter(({ id }) => !denials.has(id)).length + (isVoter(step.state.myself) ? 1 : 0) >=
  votesNeeded(step);

/** Returns a random delay, so that two candidates that split the vote do not retry at the same time. */
export const backoffMs = ({ state }: StepContext): number => state.random() * MAX_BACKOFF_MS;

/**
 * Promotes this replica and takes over its master's slots.
 * @param configEpoch the epoch that this replica won in an election, or chose without a vote (CLUSTER
 * FAILOVER TAKEOVER)
 */
export function takeOver(step: StepContext, configEpoch: number): void {
  const { state } = step;
  const { myself } = state;
  const old = state.masterOf(myself);
  if (old === undefined) return;
  step.beginDurableChange();
  if (configEpoch > myself.configEpoch) myself.configEpoch = configEpoch;
  // This node replaces the old master as a voter, and the old master may already have voted in this epoch.
  // Mark the epoch as used, so that the shard does not vote in it twice.
  state.lastVoteEpoch = state.currentEpoch;
  state.askedSiblingsAtMs = 0; // with cluster-write-acks, this prevents a later `withdraw` message, which would let the siblings acknowledge the old master's writes again
  const claimed = old.slots.slice();
  becomeMaster(step);
  forEachSlot(claimed, (slot) => state.slots.assign(slot, myself));
  settleAfterPromotion(step);
  state.election = { phase: "idle" };
  endManual(step);
  step.markTopologyChanged();
  step.pending.announce = true;
}

// --- The voter ------------------------------------------------------------------------------------------------

export function handleAuthRequest(step: StepContext, sender: ClusterNode, header: Header): void {
  const { state } = step;
  if (!isVoter(state.myself)) return;
  const refusal = reasonToRefuse(step, sender, header);
  if (refusal !== undefined) {
    step.log("warning", `Failover auth denied to ${sender.id} for epoch ${header.currentEpoch}: ${refusal}`);
    recordDeferredCandidate(step, sender);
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
  // 7. With cluster-write-acks, the candidate must have declared that it has every write that its master
  //    confirmed to clients.
  if (state.options.writeAcks > 0 && sender.inSyncEpoch !== header.currentEpoch)
    return "it has not confirmed that it has every acknowledged write (cluster-write-acks)";
  // 8. No other node may be taking slots from the master in an atomic migration.
  if (master.pendingTransfers.some((transfer) => isTransferPending(step, transfer)))
    return "slots of its master are being transferred to another node";
  // 9. If this node recently voted for a sibling, that sibling may have won. Give it time to announce itself
  //    before voting for another replica of the same master.
  const chosen = preferredCandidate(step, master);
  if (chosen === undefined) return undefined;
  master.votedFor = updatePreference(step, chosen, sender);
  return chosen.id === sender.id && chosen.nextCandidate === undefined
    ? undefined
    : "can't vote about this master again so soon";
}

/**
 * Returns true if this master recently voted for its own replica. That replica may now own this master's
 * slots, and would then vote in this master's place.
 */
const hasVotedForOwnReplica = ({ state, nowMs }: StepContext): boolean =>
  state.myself.votedAtMs !== 0 && nowMs - state.myself.votedAtMs < MANUAL_LIMIT_MS;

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
  if (votedAtMs === 0 || nowMs - votedAtMs >= 2 * MANUAL_LIMIT_MS) return false;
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
 * another vote in a later epoch. Its siblings must wait for two node timeouts.
 */
function preferredCandidate(
  { state, nowMs }: StepContext,
  { votedFor }: ClusterNode,
): PreferredCandidate | undefined {
  const isRecent = votedFor !== undefined && nowMs - votedFor.sinceMs < state.options.nodeTimeoutMs * 2;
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
  if (id === candidate.id) return { id: nextCandidate, sinceMs };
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
    sendToPeer(step, sender, "deny", String(currentEpoch));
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
    if (state.slots.isDisowned(slot)) return true;
    refusal = `slot ${slot} epoch (${owner.configEpoch}) > reqEpoch (${header.configEpoch})`;
    return false;
  });
  return refusal;
}
