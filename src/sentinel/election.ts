// Elects the sentinel that leads a failover. Each sentinel has one vote per epoch and master, and saves that
// vote to disk before sending it. A candidate needs votes from a majority of all known sentinels, so an epoch
// has at most one leader. The number of votes must also reach the master's `quorum`.
import { sendCommand } from "./connections.ts";
import type { Master, Peer } from "./instance.ts";
import { isConnected } from "./link.ts";
import { parseInteger } from "./number.ts";
import type { StepContext } from "./step-context.ts";

/**
 * After voting for another sentinel, this sentinel postpones its own failover attempt. This is the maximum
 * random delay added to that wait, so that the voters do not all retry at once.
 */
const DESYNC_MS = 1000;
/**
 * Shorter `ask-period` (the interval between queries to the other sentinels), used while a master is SDOWN
 * but not yet ODOWN.
 */
const FAST_ASK_PERIOD_MS = 100;
/** How long the shorter period applies after the master became SDOWN. */
const FAST_ASK_WINDOW_MS = 2000;
/** Another sentinel's reply expires after this many times the `ask-period`. */
const REPLY_EXPIRY_PERIODS = 5;

/**
 * Largest accepted epoch. Real failovers never reach this value. Without a limit, a bogus huge epoch would
 * spread to all sentinels.
 */
const MAX_EPOCH = 1e14;

export const isEpoch = (epoch: number): boolean => epoch >= 0 && epoch <= MAX_EPOCH;

/** Parses an epoch. Returns undefined if it is invalid or out of range. */
export function parseEpoch(word: string): number | undefined {
  const epoch = parseInteger(word);
  return epoch !== undefined && isEpoch(epoch) ? epoch : undefined;
}

export interface Vote {
  readonly leader: string | undefined;
  readonly epoch: number;
}

/**
 * Votes for `candidate`, unless this sentinel has already voted in `epoch` or is in a later epoch. Returns
 * this sentinel's latest vote.
 */
export function vote(step: StepContext, master: Master, epoch: number, candidate: string): Vote {
  const { state, nowMs } = step;
  if (epoch > state.currentEpoch) raiseEpoch(step, master, epoch);
  if (master.voteEpoch < epoch && state.currentEpoch <= epoch) {
    master.votedFor = candidate;
    master.voteEpoch = epoch;
    step.save();
    step.emitEvent("warning", "+vote-for-leader", `${candidate} ${epoch}`, master);
    // Delay this sentinel's own failover attempt, to give the candidate time to complete the failover.
    if (candidate !== state.id) master.lastAttemptAtMs = nowMs + step.random() * DESYNC_MS;
  }
  return { leader: master.votedFor, epoch: master.voteEpoch };
}

export function raiseEpoch(step: StepContext, master: Master, epoch: number): void {
  step.state.currentEpoch = epoch;
  step.save();
  step.emitEvent("warning", "+new-epoch", String(epoch), master);
}

export type Outcome =
  /** This sentinel is the leader. */
  | "won"
  /** This sentinel cannot win. Another sentinel has won or still can. */
  | "lost"
  /** The vote is split: no sentinel can win in this epoch. */
  | "split"
  /**
   * The failover of another master has started a newer epoch. Only votes in the current epoch count, so the
   * election must be repeated.
   */
  | "overtaken"
  | "open";

/**
 * Counts the votes of an election in which this sentinel is a candidate. If this sentinel has not voted yet,
 * it votes for the candidate with the most votes, or for itself if there are no votes. Returns "open" while
 * the election is undecided.
 */
export function countVotes(step: StepContext, master: Master, epoch: number): Outcome {
  const { state } = step;
  const peers = [...master.sentinels.values()];
  const votes = new Map<string, number>();
  const add = (leader: string): void => void votes.set(leader, (votes.get(leader) ?? 0) + 1);
  for (const peer of peers) if (hasVoted(peer, epoch)) add(peer.votedFor ?? "");
  const [favourite] = [...votes].toSorted(([, a], [, b]) => b - a)[0] ?? [state.id];
  const own = vote(step, master, epoch, favourite);
  if (state.currentEpoch !== epoch) return own.leader === state.id ? "overtaken" : "lost";
  if (own.leader !== undefined && own.epoch === epoch) add(own.leader);
  const needed = votesNeeded(master);
  if ((votes.get(state.id) ?? 0) >= needed) return "won";
  if (!canElect(master)) return "open"; // unreachable sentinels may come back
  const outstanding = peers.filter((peer) => !peer.isDown && !hasVoted(peer, epoch)).length;
  const most = Math.max(...votes.values());
  if (most + outstanding < needed) return "split";
  return (votes.get(state.id) ?? 0) + outstanding < needed ? "lost" : "open";
}

const votesNeeded = ({ sentinels, settings }: Master): number =>
  Math.max(Math.floor((sentinels.size + 1) / 2) + 1, settings.quorum);

/** Returns true if enough sentinels are reachable to elect a leader. */
export const canElect = (master: Master): boolean =>
  1 + [...master.sentinels.values()].filter(({ isDown }) => !isDown).length >= votesNeeded(master);

const hasVoted = ({ votedFor, voteEpoch }: Peer, epoch: number): boolean =>
  votedFor !== undefined && voteEpoch === epoch;

/**
 * Asks the other sentinels whether they also consider the master down. During a failover, also requests their
 * votes.
 * @param isUrgent true to query all of them now, even those that replied recently
 */
export function askPeers(step: StepContext, master: Master, isUrgent = false): void {
  const { state, nowMs } = step;
  const { askPeriod } = state.timings;
  const isUndecided = !master.isObjectivelyDown && nowMs - master.downSinceMs < FAST_ASK_WINDOW_MS;
  for (const peer of master.sentinels.values()) {
    const replyAgeMs = nowMs - peer.lastReplyAtMs;
    if (replyAgeMs > askPeriod * REPLY_EXPIRY_PERIODS) {
      peer.reportsMasterDown = false;
      peer.votedFor = undefined;
    }
    if (!master.isDown || !isConnected(peer)) continue;
    const period =
      isUndecided && !peer.reportsMasterDown ? Math.min(FAST_ASK_PERIOD_MS, askPeriod) : askPeriod;
    if (!isUrgent && (peer.hasPendingQuery || replyAgeMs < period)) continue;
    const candidate = master.failover.phase === "none" ? "*" : state.id;
    const address = [state.announcedHost(master.address), String(master.address.port)];
    const request = ["SENTINEL", "is-master-down-by-addr", ...address, String(state.currentEpoch), candidate];
    sendCommand(step, peer, request, { type: "state", peer });
    peer.hasPendingQuery = true;
  }
}
