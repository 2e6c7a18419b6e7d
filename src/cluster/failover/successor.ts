// Chooses the master to replicate after this shard's master has lost its last slot.
//
// A master whose slots were all migrated away replicates the node that took the last slot, as in Redis. But a
// master that was replaced while it was offline must rejoin its own shard, and so must any replica that
// missed the failover. The shard's new master is called the "successor".
//
// The node that takes the last slot is not always the successor. For example, replica B replaces master A and
// then migrates one slot to C in another shard. When A returns, it may learn of B's slots first and of C's
// slot last. A must still replicate B.
//
// The Redis 7.0 bus carries no shard id, so the shard is identified by its "members": the old master's
// replicas.
import type { NodeId } from "../bus/message.ts";
import { ping } from "../gossip/heartbeats.ts";
import { RESTART_DELAY_MS } from "../health.ts";
import { type ClusterNode, hasFailed, isMaster } from "../node.ts";
import { becomeReplicaOf } from "../roles.ts";
import type { ClusterState } from "../state.ts";
import type { StepContext } from "../step-context.ts";
import type { SavedShardChange, ShardChange } from "../state/failover.ts";

/**
 * A replaced master deletes the keys of the slots that it has lost after about 2 s (../lost-slots.ts). For
 * this shorter time after losing the first slots, the master is certain to still have all its keys.
 */
const COMPLETE_DATA_MS = 1500;

const changeOf = ({ state, nowMs }: StepContext): ShardChange =>
  state.shardChange ?? { sinceMs: nowMs, members: [], takers: new Map() };

/** Rebuilds `state.shardChange` from nodes.conf after a restart. */
export function restoreShardChange(state: ClusterState, saved: SavedShardChange, nowMs: number): void {
  const members = saved.successor === undefined ? [] : [saved.successor];
  // An older nodes.conf has only the successor.
  const takers = new Map([...members.map((id) => [id, 1] as const), ...saved.takers]);
  const change = { sinceMs: nowMs - COMPLETE_DATA_MS, members, takers };
  state.shardChange = saved.isRejoining ? { ...change, pending: waitForReplicas(state, nowMs) } : change;
}

function waitForReplicas(state: ClusterState, nowMs: number): NonNullable<ShardChange["pending"]> {
  const replicas = state.peers().filter((node) => state.isReplicaInShard(node) && !hasFailed(node));
  return { replicas: replicas.map(({ id }) => id), untilMs: nowMs + RESTART_DELAY_MS };
}

/**
 * Returns the id of the former replica in this shard that took slots from the shard's master, if there is
 * one.
 */
export function promotedMember({ shardChange }: Readonly<ClusterState>): NodeId | undefined {
  return shardChange?.members.findLast((id) => shardChange.takers.has(id));
}

/** Returns true if slots were taken from the shard's master without its cooperation. */
export const isBeingReplaced = ({ shardChange }: ClusterState): boolean =>
  shardChange !== undefined && shardChange.takers.size > 0;

/**
 * Called after applying the current role of a node that was a replica in this shard. Records the node as a
 * member if it no longer replicates the old master, and stops waiting for the node's reply.
 */
export function noteMemberRole(step: StepContext, node: ClusterNode): void {
  const { state } = step;
  if (!state.isReplicaInShard(node)) {
    const change = changeOf(step);
    state.shardChange = { ...change, members: [...change.members.filter((id) => id !== node.id), node.id] };
  }
  const change = state.shardChange;
  if (change?.pending === undefined) return;
  const replicas = change.pending.replicas.filter((id) => id !== node.id);
  state.shardChange = { ...change, pending: { ...change.pending, replicas } };
}

/** Records that a node took `count` slots from the shard's master, which was offline or has been replaced. */
export function noteTakenSlots(step: StepContext, taker: ClusterNode, count: number): void {
  const { state, nowMs } = step;
  const change = changeOf(step);
  const isFirst = change.takers.size === 0;
  const takers = new Map(change.takers).set(taker.id, (change.takers.get(taker.id) ?? 0) + count);
  state.shardChange = { ...change, takers, sinceMs: isFirst ? nowMs : change.sinceMs };
  // Other masters may own the remaining slots. Ping them instead of waiting for their next heartbeats.
  const hasSlotsLeft = (state.shardMasterOf(state.myself)?.slotCount ?? 0) > 0;
  if (isFirst && hasSlotsLeft) for (const node of state.peers()) ping(step, node);
}

/**
 * Called when the shard's master has lost its last slot. Replicates the successor immediately if the
 * successor is known. Otherwise pings the shard's replicas and waits for them to report their roles.
 */
export function rejoinShard(step: StepContext): void {
  const { state, nowMs } = step;
  state.shardChange = { ...changeOf(step), pending: waitForReplicas(state, nowMs) };
  replicateSuccessor(step);
  for (const id of state.shardChange?.pending?.replicas ?? []) ping(step, state.nodes.get(id)!);
}

/**
 * Completes `rejoinShard` when a promoted member is known, when one node has exactly this shard's slots, when
 * all replicas have reported their roles, or when the deadline has passed.
 */
export function replicateSuccessor(step: StepContext): void {
  const { state, nowMs } = step;
  const change = state.shardChange;
  if (change?.pending === undefined) return;
  const successor = successorOf(state);
  const isPromoted = successor !== undefined && change.members.includes(successor.id);
  const master = successor ?? largestTaker(state, change);
  const tookNothingElse = master !== undefined && master.slotCount <= (change.takers.get(master.id) ?? 0);
  const isKnown = isPromoted || (tookNothingElse && change.takers.size === 1);
  if (!isKnown && change.pending.replicas.length > 0 && nowMs < change.pending.untilMs) return;
  state.shardChange = undefined;
  step.saveSoon();
  if ((state.shardMasterOf(state.myself)?.slotCount ?? 0) > 0) return; // the shard's master was assigned slots meanwhile
  if (master === undefined) return;
  if (successor === undefined && !tookNothingElse && !state.options.allowReplicaMigration) return;
  step.log("notice", `Configuration change detected. Reconfiguring myself as a replica of ${master.id}`);
  const isComplete = change.takers.size === 1 || nowMs - change.sinceMs < COMPLETE_DATA_MS;
  becomeReplicaOf(step, master, isPromoted && change.takers.has(master.id) && isComplete);
}

/**
 * Returns the shard's current master. The first choice is a member that has been promoted. The second choice
 * is a node that took slots from the old master and that a member now replicates.
 */
export function successorOf(state: ClusterState): ClusterNode | undefined {
  const change = state.shardChange;
  if (change === undefined) return undefined;
  const members = change.members.flatMap((id) => state.nodes.get(id) ?? []);
  const masters = members.flatMap((node) => state.masterOf(node) ?? []);
  const takers = masters.filter(({ id }) => change.takers.has(id));
  return mostSlotsTaken(members, change) ?? mostSlotsTaken(takers, change);
}

function largestTaker({ nodes }: ClusterState, change: ShardChange): ClusterNode | undefined {
  return mostSlotsTaken(
    [...change.takers.keys()].flatMap((id) => nodes.get(id) ?? []),
    change,
  );
}

function mostSlotsTaken(nodes: readonly ClusterNode[], { takers }: ShardChange): ClusterNode | undefined {
  const taken = ({ id }: ClusterNode): number => takers.get(id) ?? 0;
  return nodes
    .filter((node) => isMaster(node) && node.slotCount > 0)
    .toSorted((a, b) => taken(b) - taken(a) || b.configEpoch - a.configEpoch)[0];
}

/**
 * A new replica can crash before it has saved its master's slots. It then sees no slot change its owner in a
 * failover, so only the shard ID identifies the successor.
 * @param claimant a master that has sent a heartbeat
 */
export function replicateUnnoticedSuccessor(step: StepContext, claimant: ClusterNode): void {
  const { state } = step;
  const master = state.masterOf(state.myself);
  if (master === undefined || master.slotCount > 0 || !hasFailed(master) || claimant.slotCount === 0) return;
  if (state.shardChange?.pending !== undefined || !state.areInOneShard(claimant, master)) return;
  if (claimant.configEpoch <= master.configEpoch) return; // a predecessor that has returned
  step.log("notice", `Configuration change detected. Reconfiguring myself as a replica of ${claimant.id}`);
  becomeReplicaOf(step, claimant);
}

/**
 * Called at every tick. Discards `state.shardChange` if the old master still serves slots two node timeouts
 * after the change. The old master and the promoted replica then remain separate shards.
 */
export function ageShardChange(step: StepContext): void {
  const { state, nowMs } = step;
  replicateSuccessor(step);
  const change = state.shardChange;
  if (change === undefined || change.pending !== undefined) return;
  const isServing = isMaster(state.myself) ? state.isCurrent : state.replication.masterLinkUp;
  if (!isServing || nowMs - change.sinceMs <= 2 * state.options.nodeTimeoutMs) return;
  state.shardChange = undefined;
  step.saveSoon();
}

/**
 * If this node's master has become a replica, switches to the master's master (the "grandmaster"). A cluster
 * does not chain replicas.
 * @param isPromotedReplica see `becomeReplicaOf`
 */
export function replicateFromGrandmaster(step: StepContext, isPromotedReplica = false): void {
  const { state } = step;
  const master = isMaster(state.myself) ? undefined : state.masterOf(state.myself);
  if (master === undefined || isMaster(master)) return;
  // Prefer the replica that has replaced this shard's master. A replaced redis-server replicates the node
  // that took its last slot, and that node may be in another shard.
  const successor = isBeingReplaced(state) ? successorOf(state) : undefined;
  const grandmaster = successor ?? state.masterOf(master);
  if (grandmaster === undefined || grandmaster === state.myself || !isMaster(grandmaster)) return;
  // A failed grandmaster without slots has just been replaced, by this node's master. The packet that showed
  // this node's master as a replica was therefore outdated. Wait for the master to announce its real role
  // again.
  if (hasFailed(grandmaster) && grandmaster.slotCount === 0) return;
  step.log(
    "notice",
    `I'm a sub-replica! Reconfiguring myself as a replica of grandmaster ${grandmaster.id} (my master ${master.id} is now a replica)`,
  );
  becomeReplicaOf(step, grandmaster, isPromotedReplica || state.replacedBy.get(master.id) === grandmaster.id);
}
