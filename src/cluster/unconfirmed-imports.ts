// Keeps the keys of a key-by-key migration if the source's shard takes the slot back.
//
// SETSLOT NODE gives the target the slot under an epoch for which no master has voted. A node of the source's shard
// that misses this claim still announces the slot, and wins it with its next epoch, for example in an election. That
// node has the slot in the MIGRATING state, and only the target has the moved keys.
//
// So the import is "unconfirmed" until every node of the source's shard has sent a heartbeat without the slot. If the
// target loses the slot to that shard before then, it sets the slot to IMPORTING again. The mark is stored with the
// keys (server/persistence/split-slots.ts), so it survives a restart and a failover.
import { hasSlot } from "../base/slot-bitmap.ts";
import type { Header, NodeId } from "./bus/message.ts";
import { ownRecord } from "./failover/in-sync/records.ts";
import { promotedMember } from "./failover/successor.ts";
import { ping } from "./gossip/heartbeats.ts";
import { type ClusterNode, isMaster } from "./node.ts";
import { hasNextEpoch } from "./packet-validation.ts";
import { openImport } from "./stale-keys.ts";
import { type ClusterState, greatestEpoch, isFailingOver } from "./state.ts";
import type { StepContext } from "./step-context.ts";

/** Returns the ID of a source's shard, or undefined if the source has been forgotten. */
function shardOf(state: ClusterState, source: NodeId): string | undefined {
  const node = state.nodes.get(source);
  return node && state.shardIdOf(node);
}

/** Call when this master has taken a slot that it was importing from `source`. */
export function awaitConfirmation({ state }: StepContext, slot: number, source: NodeId): void {
  const shardId = shardOf(state, source);
  if (shardId !== undefined) state.slots.unconfirmed.set(slot, { shardId, confirmedBy: [] });
}

/**
 * Completes the imports that this master's predecessor closed without this node's knowledge. The source
 * accepts the predecessor's claim, so the slots would have no owner once the predecessor becomes a replica.
 * @param sender a master that has sent a heartbeat
 */
export function adoptClosedImports(step: StepContext, sender: ClusterNode, header: Header): void {
  const { state } = step;
  const { myself, slots } = state;
  if (slots.importing.size === 0 || !state.areInOneShard(sender, myself)) return;
  if (!isMaster(sender) || sender.slotCount > 0) return; // the sender may be this node's successor
  // Under Redis's rules, the predecessor may have keys that this node lacks, and so keeps the slots.
  const record = ownRecord(state);
  if (record?.isBinding !== true || record.master !== myself.id) return;
  if (!state.isCurrent || isFailingOver(state)) return;
  if (state.saveError !== undefined || !hasNextEpoch(greatestEpoch(state))) return;
  const closed = [...slots.importing].filter(
    ([slot]) => hasSlot(header.slots, slot) && header.configEpoch > (slots.owner(slot)?.configEpoch ?? 0),
  );
  if (closed.length === 0) return;
  step.beginDurableChange();
  myself.configEpoch = state.currentEpoch = greatestEpoch(state) + 1;
  for (const [slot, source] of closed) {
    slots.assign(slot, myself);
    slots.importing.delete(slot);
    awaitConfirmation(step, slot, source);
  }
  step.log(
    "notice",
    `Taking ${closed.length} slot(s) that the former master ${sender.id} has imported. configEpoch set to ${myself.configEpoch}`,
  );
  step.markTopologyChanged();
  step.pending.announce = true;
}

/** Returns the source's shard for each import, open or unconfirmed, that the dataset shows. */
function loggedImports({ keyspace, state }: StepContext): Map<number, string> {
  const imports = new Map(keyspace.unconfirmedImports?.());
  for (const { slot, state: kind, peer } of keyspace.openSlots?.() ?? []) {
    const shardId = kind === "importing" ? shardOf(state, peer) : undefined;
    if (shardId !== undefined) imports.set(slot, shardId);
  }
  for (const slot of keyspace.leavingSlots?.().keys() ?? []) imports.delete(slot);
  return imports;
}

/**
 * Restores the marks after a restart or a promotion. An import that the dataset shows as open counts too if this
 * master owns the slot, because nodes.conf and the cluster bus can be ahead of the log.
 */
export function restoreUnconfirmed(step: StepContext): void {
  const { myself, slots } = step.state;
  for (const [slot, shardId] of loggedImports(step))
    if (slots.owner(slot) === myself && !slots.migrating.has(slot))
      slots.unconfirmed.set(slot, { shardId, confirmedBy: [] });
}

/** Promoted replica: reopens the unconfirmed imports that the source's shard took back before the promotion. */
export function reopenTakenBack(step: StepContext): void {
  const { state } = step;
  for (const [slot, shardId] of loggedImports(step)) {
    const owner = state.slots.owner(slot);
    if (owner !== undefined && owner !== state.myself && state.shardIdOf(owner) === shardId)
      openImport(step, slot, owner.id);
  }
}

/** Returns true if this master must reopen the slot when `claimant` takes it. Call it before the owner changes. */
export function isTakenBack(state: ClusterState, slot: number, claimant: ClusterNode): boolean {
  const { myself, slots } = state;
  if (slots.unconfirmed.get(slot)?.shardId !== state.shardIdOf(claimant) || slots.leaving.has(slot))
    return false;
  // The successor of a replaced master has the same mark and newer keys.
  const isReplaced =
    promotedMember(state) !== undefined || (ownRecord(state)?.master ?? myself.id) !== myself.id;
  return !isReplaced;
}

/** Returns true if this replica's master reopens one of the slots that `claimant` has taken from it. */
export function masterReopens(step: StepContext, lost: readonly number[], claimant: ClusterNode): boolean {
  if (isMaster(step.state.myself)) return false;
  const imports = loggedImports(step);
  return lost.some((slot) => imports.get(slot) === step.state.shardIdOf(claimant));
}

/** Records the imports that a heartbeat confirms. A replica's heartbeat has its master's slots. */
export function noteConfirmations({ state }: StepContext, sender: ClusterNode, header: Header): void {
  const { unconfirmed } = state.slots;
  if (unconfirmed.size === 0) return;
  const senderShardId = state.shardIdOf(sender);
  for (const [slot, { shardId, confirmedBy }] of unconfirmed) {
    if (shardId !== senderShardId || hasSlot(header.slots, slot)) continue;
    if (!confirmedBy.includes(sender.id))
      unconfirmed.set(slot, { shardId, confirmedBy: [...confirmedBy, sender.id] });
  }
}

/**
 * Called at every tick. Removes the marks of confirmed imports, and pings the nodes that have yet to confirm one.
 * A failed node is awaited too, because it may return and be elected.
 */
export function settleUnconfirmed(step: StepContext): void {
  const { state } = step;
  const { unconfirmed } = state.slots;
  if (unconfirmed.size === 0) return;
  const others = state.peers().filter((node) => !state.isReplicaInShard(node));
  const shards = Map.groupBy(others, (node) => state.shardIdOf(node));
  const awaited = new Set<ClusterNode>();
  for (const [slot, { shardId, confirmedBy }] of unconfirmed) {
    const missing = shards.get(shardId)?.filter(({ id }) => !confirmedBy.includes(id)) ?? [];
    for (const node of missing) awaited.add(node);
    if (missing.length > 0) continue;
    unconfirmed.delete(slot);
    step.markTopologyChanged();
  }
  for (const node of awaited) if (node.pingSentAtMs === 0) ping(step, node);
}
