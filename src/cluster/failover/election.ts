// The candidate's side of a failover election. A replica of a failed master waits for its turn
// (election-delay.ts), requests votes under a new epoch from the masters that own slots (voting.ts), and wins
// with a majority and the promises of in-sync/campaign.ts. It then claims its master's slots. If two nodes claim a slot, the greater configEpoch wins.
import { forEachSlot } from "../../base/slot-bitmap.ts";
import { PINNED_SLOTS } from "../../engine/pinned-slots.ts";
import type { Header, NodeId } from "../bus/message.ts";
import { broadcastPong } from "../gossip/heartbeats.ts";
import { endHandover } from "../handover.ts";
import { hasFailed, isReplica, type ClusterNode } from "../node.ts";
import { freezeLeavingSlots, reopenSlots } from "../open-slots.ts";
import { electionMs } from "../options.ts";
import { hasNextEpoch } from "../packet-validation.ts";
import { becomeMaster } from "../roles.ts";
import { settleAfterPromotion } from "../stale-keys.ts";
import { type ClusterState, isRedisServer } from "../state.ts";
import type { StepContext } from "../step-context.ts";
import { electionDelayMs, mastersAhead, retryDelayMs } from "./election-delay.ts";
import { hasWon, mustRetry, requestPromises, startCampaign } from "./in-sync/campaign.ts";
import { beginTerm, overrideRecord } from "./in-sync/list-changes.ts";
import { compareStamps, isElectable, lists, NO_STAMP, ownRecord } from "./in-sync/records.ts";
import {
  ASK_EVERY_MS,
  isVoter,
  votesNeeded,
  votersOf,
  canStillWin,
  backoffMs,
  distinctEpoch,
  reachesMajority,
} from "./majority.ts";
import { endManual, hasAllData, mayElectManually } from "./manual-failover.ts";
import { hasRecentData } from "./validity.ts";

/**
 * Advances this replica's election. Called after every event, because any event may allow the election to
 * proceed.
 */
export function driveElection(step: StepContext): void {
  const { state } = step;
  const { myself } = state;
  const master = isReplica(myself) ? state.masterOf(myself) : undefined;
  const manual = mayElectManually(state);
  // A master without slots may be importing keys. After a restart, it asks a replica that has them to take over.
  const isForced = manual && !hasAllData(state) && ownRecord(state) !== undefined;
  if (master === undefined || (master.slotCount === 0 && !isForced) || !(manual || hasFailed(master))) {
    state.election = { phase: "idle" };
    return;
  }
  const { election } = state;
  const reason = reasonNotToRun(step, master, manual);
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
      if (election.votes.size >= votesNeeded(step) && step.nowMs <= election.endAtMs && hasWon(step))
        return win(step, master, election.epoch);
      requestPromises(step);
      // Retry in a new epoch in any of four cases:
      // - A voter has promised this epoch to another node.
      // - The master has imported slots meanwhile, and its configEpoch has reached the election's epoch. A
      //   claim in this epoch would no longer beat the master's claim.
      // - The vote was split, and the retry that `handleElectionDenied` scheduled is due.
      // - A planned failover of another shard has replaced a voter, and the new voter has not been asked.
      if (
        master.configEpoch >= election.epoch ||
        step.nowMs >= election.retryAtMs ||
        mustRetry(step) ||
        (isPlanned(step, master) && hasNewVoter(step, election.voters))
      ) {
        requestVotes(step, master);
      } else if (step.nowMs > election.endAtMs) {
        step.log("notice", `Failover attempt expired for epoch ${election.epoch}.`);
        state.election = { phase: "backoff", untilMs: election.endAtMs + retryDelayMs(step, master) };
      } else if (step.nowMs - election.askedAtMs < ASK_EVERY_MS) return;
      // Retry in a new epoch if another node has won this epoch, or if a later epoch has started. The masters
      // cannot vote in this epoch any more, but they can vote in a new one.
      else if (isTaken(state, election.epoch) || isPast(step, election.epoch)) {
        requestVotes(step, master);
      } else if (
        state.currentEpoch === election.epoch &&
        election.retryAtMs === Infinity && // this epoch can still be won
        step.nowMs < election.endAtMs - ASK_EVERY_MS // do not ask just before the deadline: a late vote does not count, but the voter would still deny this replica's siblings afterwards
      ) {
        state.election = { ...election, askedAtMs: step.nowMs };
        askVoters(
          step,
          master,
          votersOf(step).filter(({ id }) => !election.votes.has(id)),
        );
      }
      return;
    default:
      election satisfies never;
  }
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

/**
 * Returns true during a manual failover of a healthy master, if all voters are slotmesh nodes. The master's
 * clients are paused, and other shards may be doing the same, so such an election retries without a delay.
 */
const isPlanned = (step: StepContext, master: ClusterNode): boolean =>
  mayElectManually(step.state) && !hasFailed(master) && !hasRedisVoter(step);

const hasNewVoter = (step: StepContext, known: ReadonlySet<NodeId>): boolean =>
  votersOf(step).some(({ id }) => !known.has(id));

/** Returns true if a known node has this epoch as its configEpoch. */
function isTaken({ nodes }: ClusterState, epoch: number): boolean {
  for (const { configEpoch } of nodes.values()) if (configEpoch === epoch) return true;
  return false;
}

/** Returns the reason why this replica must not run for election, or undefined if it may. */
function reasonNotToRun(step: StepContext, master: ClusterNode, manual: boolean): string | undefined {
  const { state } = step;
  const { options, saveError } = state;
  if (saveError !== undefined || !hasNextEpoch(state.currentEpoch))
    return "a new epoch cannot be saved to the cluster configuration file";
  if (options.noFailover && !manual) return "cluster-replica-no-failover is enabled";
  const record = ownRecord(state);
  // A master of this release sends each replica its record, so a replica without one is not listed.
  if (record?.isBinding ?? (master.release === "current" && !options.isAsync))
    return missingWritesReason(state);
  if (manual || options.validityFactor === 0 || hasRecentData(step, options.validityFactor)) return undefined;
  return "Disconnected from master for longer than allowed by cluster-replica-validity-factor; restart the master, or accept losing its newer writes with slotmesh recover, which promotes the most current replica";
}

function missingWritesReason(state: ClusterState): string | undefined {
  const { manual, myself, replication } = state;
  const record = ownRecord(state);
  if (replication.isLoadingFullSync === true) return "this replica is loading a full sync";
  const nomination = manual.phase === "ready" ? manual.nomination : undefined;
  const isNominated = nomination !== undefined && compareStamps(nomination, record ?? NO_STAMP) === 0;
  if (isElectable(state) || isNominated) return undefined;
  const cause = lists(record, myself.id) ? "has restarted" : "is not in the in-sync list";
  const others = record?.list.map(({ id }) => id).filter((id) => id !== myself.id) ?? [myself.masterId];
  return `this replica ${cause}, and may lack acknowledged writes. The shard waits for node ${others.join(" or node ")}. If that node is lost, accept losing its writes with slotmesh recover`;
}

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

function requestVotesWhenDue(step: StepContext, master: ClusterNode, sinceMs: number, manual: boolean): void {
  if (!reachesMajority(step)) return;
  if (manual || step.nowMs - sinceMs >= electionDelayMs(step, master)) requestVotes(step, master);
}

function requestVotes(step: StepContext, master: ClusterNode): void {
  const { state, nowMs } = step;
  // A candidate that cannot win would still take the votes that a sibling needs.
  if (!reachesMajority(step)) return startDelay(step, master);
  step.beginDurableChange();
  const isRetry = state.election.phase === "voting";
  state.currentEpoch = isRetry && isPlanned(step, master) ? distinctEpoch(step) : state.currentEpoch + 1;
  const endAtMs = nowMs + electionMs(state.options);
  state.election = {
    phase: "voting",
    epoch: state.currentEpoch,
    voters: new Set(
      state
        .peers()
        .filter(isVoter)
        .map(({ id }) => id),
    ),
    votes: new Set(),
    denials: new Set(),
    endAtMs,
    askedAtMs: nowMs,
    retryAtMs: Infinity,
  };
  startCampaign(step);
  requestPromises(step);
  step.log("notice", `Starting a failover election for epoch ${state.currentEpoch}.`);
  const isMasterLast = isPlanned(step, master) && votesNeeded(step) > 1;
  askVoters(
    step,
    master,
    votersOf(step).filter((voter) => voter !== master || !isMasterLast),
  );
}

/**
 * Requests the master's vote in a planned failover, once that vote completes the majority. A master that has voted
 * for its own replica denies all other candidates (voting.ts). If it voted earlier, simultaneous failovers of most
 * shards could leave every candidate without a majority.
 */
function askMasterLast(step: StepContext, epoch: number): void {
  const master = step.state.masterOf(step.state.myself);
  if (master === undefined || !isPlanned(step, master)) return;
  // A request carries the current epoch, so it is too late to request a vote in an earlier one.
  if (step.state.currentEpoch === epoch) askVoters(step, master, [master]);
  else handleElectionDenied(step, master, epoch);
}

function askVoters(step: StepContext, master: ClusterNode, voters: readonly ClusterNode[]): void {
  const { state } = step;
  for (const { link } of voters) {
    if (link === undefined) continue;
    // Send FAIL first on the same link, so that the voter knows of the failure before it sees the request.
    if (hasFailed(master)) step.send(link, { type: "fail", node: master.id });
    step.send(link, { type: "authRequest" }, { forceAck: mayElectManually(state) });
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
  if (election.votes.size === votesNeeded(step) - 1) askMasterLast(step, election.epoch);
}

function win(step: StepContext, master: ClusterNode, epoch: number): void {
  const record = ownRecord(step.state);
  const hasItsData = record?.master === master.id && step.keyspace.dataPosition?.()?.epoch === record.epoch;
  step.beginDurableChange();
  step.log("notice", `Failover election won: I'm the new master.`);
  promote(step, master, epoch);
  beginTerm(step, epoch, hasItsData ? master.id : undefined);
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
  // split. In a manual failover of a healthy master, a distinct epoch or a random delay is enough.
  let waitMs = 0;
  if (hasFailed(master)) waitMs = electionDelayMs(step, master);
  else if (!isPlanned(step, master)) waitMs = backoffMs(step);
  state.election = { ...election, retryAtMs: step.nowMs + waitMs };
}

/** Promotes this replica without an election, under the configEpoch that the caller has chosen. */
export function takeOver(step: StepContext, master: ClusterNode): void {
  step.beginDurableChange();
  promote(step, master, step.state.myself.configEpoch);
  overrideRecord(step);
}

/** Makes this replica a master with the slots of the old one. */
function promote(step: StepContext, old: ClusterNode, configEpoch: number): void {
  const { state } = step;
  const { myself } = state;
  if (configEpoch > myself.configEpoch) myself.configEpoch = configEpoch;
  // This node replaces the old master as a voter, and the old master may already have voted in this epoch.
  // Mark the epoch as used, so that the shard does not vote in it twice.
  state.lastVoteEpoch = state.currentEpoch;
  const claimed = old.slots.slice();
  const hasYielded = hasAllData(state);
  endHandover(step, PINNED_SLOTS, hasYielded);
  becomeMaster(step);
  forEachSlot(claimed, (slot) => state.slots.assign(slot, myself));
  reopenSlots(step);
  if (!hasYielded) freezeLeavingSlots(step); // a master yields only after its ownership transfers have ended
  settleAfterPromotion(step);
  state.election = { phase: "idle" };
  endManual(step);
  step.markTopologyChanged();
  step.pending.announce = true;
}
