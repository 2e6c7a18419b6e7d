// Counts the voters and their majority, for failover elections and for epoch reservations
// (../requests/reservations.ts).
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import type { NodeId } from "../bus/message.ts";
import { isMaster, type ClusterNode } from "../node.ts";
import type { ClusterState } from "../state.ts";
import type { StepContext } from "../step-context.ts";

/** Retry interval for requests between nodes, which are lost if a link is down at either end. */
export const ASK_EVERY_MS = 500;
/** Maximum random delay before retrying in a new epoch after a split vote. */
const MAX_BACKOFF_MS = 300;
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

/** Returns true if a majority of the voters answers this node's pings. A link can be up although it carries nothing. */
export function reachesMajority(step: StepContext): boolean {
  const answers = ({ pingSentAtMs }: ClusterNode): boolean =>
    pingSentAtMs === 0 || step.nowMs - pingSentAtMs <= step.state.options.nodeTimeoutMs;
  return votersOf(step).filter(answers).length >= votesNeeded(step);
}

export const canStillWin = (step: StepContext, denials: ReadonlySet<NodeId>): boolean =>
  votersOf(step).filter(({ id }) => !denials.has(id)).length + (isVoter(step.state.myself) ? 1 : 0) >=
  votesNeeded(step);

/**
 * Returns a new epoch that no candidate of another shard chooses. If several candidates ask at once, the voters
 * then cannot split: the candidate with the greatest epoch gets all their votes.
 */
export function distinctEpoch({ state }: StepContext): number {
  const own = state.shardIdOf(state.myself);
  const shards = state.nodes.all.filter(isVoter).map((node) => state.shardIdOf(node));
  const rank = shards.filter((id) => id < own).length;
  const epoch = (Math.floor(state.currentEpoch / shards.length) + 1) * shards.length + rank;
  return Number.isSafeInteger(epoch) ? epoch : state.currentEpoch + 1;
}

/** Returns a random delay, so that two candidates that split the vote do not retry at the same time. */
export const backoffMs = ({ state }: StepContext): number => state.random() * MAX_BACKOFF_MS;
