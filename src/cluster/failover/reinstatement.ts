// Reinstates a master that returns from a crash, a pause or a partition while its peers still flag it FAIL. A
// replica can be elected for as long as the voters keep that flag, and would lack the master's new writes. So
// the master serves no client until it has been replaced or has ruled out the election:
//
// 1. A node that flags a master reports the flag in every heartbeat to that master (../gossip/heartbeats.ts).
// 2. The master asks the voters to clear the flag. Once a majority has confirmed, no new election can be won.
// 3. The master then asks its replicas, which ends their elections. The voters come first, because a master
//    that only its replicas can reach must still be replaced.
// 4. A voter reports a vote that is still valid. The master waits for that candidate. If the vote expires first,
//    the candidate may have won, so ../failover-abort.ts applies.
//
// The master asks nothing while a replica that flags it has more data, so that the replica can be elected.
// Redis and Valkey report no flag, so their heartbeats count as confirmations.
import type { GossipEntry } from "../bus/message.ts";
import { sendToPeer } from "./write-acks/messages.ts";
import { clearFailure, quorum } from "../failure.ts";
import { ping } from "../gossip/heartbeats.ts";
import { type ClusterNode, hasFailed, isSuspectedOrFailed } from "../node.ts";
import { electionMs } from "../options.ts";
import type { Reinstatement } from "../state/failover.ts";
import type { StepContext } from "../step-context.ts";
import { isVoter } from "./majority.ts";
import { abortElections } from "./manual-failover.ts";

/** Minimum interval between two requests to the same peer. */
const RETRY_MS = 100;

/**
 * Master: records whether a heartbeat flags this node.
 * @param isPong only a PONG can confirm, because a PING does not show that the peer receives from this node
 */
export function noteOwnFlags(
  step: StepContext,
  sender: ClusterNode,
  gossip: readonly GossipEntry[],
  isPong: boolean,
): void {
  const { state } = step;
  const { myself, reinstatement } = state;
  if (!isVoter(myself)) return;
  const entry = sender.dialect === "slotmesh" ? gossip.find(({ id }) => id === myself.id) : undefined;
  if (entry !== undefined && isSuspectedOrFailed(entry)) return onFlagged(step, sender, hasFailed(entry));
  if (reinstatement === undefined || !isPong) return;
  reinstatement.flaggedAtMs.delete(sender.id);
  reinstatement.confirmed.add(sender.id);
  step.pending.health = true;
}

function onFlagged(step: StepContext, sender: ClusterNode, isFail: boolean): void {
  const { state } = step;
  if (state.replicasOf(state.myself).length === 0) return;
  // Only a candidate interrupts a master that is serving. Another peer's flag may just be outdated.
  if (!state.ok || (isFail && sender.masterId === state.myself.id)) {
    const { flaggedAtMs, confirmed } = beginReinstatement(step);
    flaggedAtMs.set(sender.id, step.nowMs);
    confirmed.delete(sender.id);
  } else if (isFail) sendToPeer(step, sender, "reinstate");
}

/** Master: handles a voter's notice that one of this node's replicas has a valid vote. */
export function handleVoteNotice(step: StepContext, text: string): void {
  const { state, nowMs } = step;
  const [id = "", validMs] = text.split(" ");
  if (!isVoter(state.myself) || !state.nodes.has(id) || !(Number(validMs) > 0)) return;
  const { votesEndAtMs, confirmed } = beginReinstatement(step);
  const endAtMs = nowMs + Math.min(Number(validMs), electionMs(state.options));
  votesEndAtMs.set(id, Math.max(endAtMs, votesEndAtMs.get(id) ?? 0));
  confirmed.delete(id);
}

function beginReinstatement({ state, pending }: StepContext): Reinstatement {
  pending.health = true;
  return (state.reinstatement ??= {
    flaggedAtMs: new Map(),
    confirmed: new Set(),
    votesEndAtMs: new Map(),
    askedAtMs: new Map(),
  });
}

/** Master: sends the requests that are due, and ends the reinstatement once no election can succeed. */
export function driveReinstatement(step: StepContext): void {
  const { state, nowMs } = step;
  const { myself, reinstatement } = state;
  if (reinstatement === undefined || state.isLoading) return;
  if (!isVoter(myself)) {
    state.reinstatement = undefined;
    return;
  }
  const { flaggedAtMs, confirmed, votesEndAtMs } = reinstatement;
  const flagsMe = ({ id, linkUp }: ClusterNode): boolean =>
    linkUp && nowMs - (flaggedAtMs.get(id) ?? -Infinity) <= state.options.nodeTimeoutMs;
  const isCandidate = (node: ClusterNode): boolean =>
    (node.masterId === myself.id && flagsMe(node)) || nowMs < (votesEndAtMs.get(node.id) ?? 0);
  const peers = state.peers();
  const unconfirmed = peers.filter(({ id }) => !confirmed.has(id));
  const candidates = unconfirmed.filter(isCandidate);
  if (candidates.some((node) => flagsMe(node) && node.replicationOffset > state.replication.offset)) return;

  const hasMajority =
    1 + peers.filter((node) => isVoter(node) && confirmed.has(node.id)).length >= quorum(step);
  for (const node of unconfirmed) {
    const isDue = isCandidate(node) ? hasMajority : isVoter(node) || flagsMe(node);
    if (isDue) requestConfirmation(step, reinstatement, node);
  }
  if (!hasMajority || candidates.length > 0) return;
  state.reinstatement = undefined;
  const silent = [...votesEndAtMs.keys()].filter((id) => !confirmed.has(id));
  if (silent.length > 0) abortElections(step, silent);
}

function requestConfirmation(step: StepContext, reinstatement: Reinstatement, node: ClusterNode): void {
  const { askedAtMs, flaggedAtMs } = reinstatement;
  if (!node.linkUp || step.nowMs - (askedAtMs.get(node.id) ?? -Infinity) < RETRY_MS) return;
  askedAtMs.set(node.id, step.nowMs);
  if (flaggedAtMs.has(node.id)) sendToPeer(step, node, "reinstate");
  ping(step, node);
}

/** Handles a master's request to clear its FAIL flag. */
export function handleReinstate(step: StepContext, master: ClusterNode): void {
  if (hasFailed(master) && master.linkUp) clearFailure(step, master);
}
