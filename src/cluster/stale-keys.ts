// Deletes stale keys: keys in slots that this node's shard no longer owns. The new owner may have changed or
// deleted these keys since, and the old values would reappear if the slot returned. A lagging replica still
// has stale keys in memory, and any member of the shard may have them in an older RDB or AOF file.
//
// Not every key in another shard's slot is stale. The key may be the only copy: it may come from an import in
// progress, from a migration that was closed too early, or from the time before the node joined a cluster. So
// this node tracks two sets of slots:
//
// - A slot is "departed" (`slots.departed`) if this node saw the slot leave its shard, and has seen no key
//   imported into the slot since. Only keys in departed slots are deleted.
// - A departed slot is also "unverified" (`slots.unverified`) while it may still contain stale keys.
//
// A master clears the departed mark when it starts to import the slot. After a restart, a master deletes the
// keys of an unverified slot only once another master claims the slot, because nodes.conf may be older than
// the data.
//
// A replica is not notified of its master's imports, so it clears the departed mark when it applies an
// imported key. On a replica, a departed slot stays unverified until the replica has reached an offset at
// which the master no longer owned the slot. If keys remain after that, the master has kept them on purpose,
// and the replica clears the departed mark. If the replica is promoted while the slot is unverified, it
// deletes the slot's keys.
//
// A master may also have keys only because it delays their deletion, after a restart or in lost-slots.ts. It
// announces such slots as stale in the replication stream, and a promoted replica treats them as unverified.
import { hasSlot, rangesOf, rangeText, type SlotBitmap } from "../base/slot-bitmap.ts";
import type { Header, NodeId } from "./bus/message.ts";
import { hasNeverSynced } from "./failover/validity.ts";
import { ping } from "./gossip/heartbeats.ts";
import { watchRemainingKeys } from "./lost-slots.ts";
import { type ClusterNode, isMaster, isReplica } from "./node.ts";
import type { ImportProgress } from "./slot-table.ts";
import type { ReplicationFacts } from "./state.ts";
import type { StepContext } from "./step-context.ts";

/**
 * Placeholder in `slots.unverified` until a heartbeat of the master supplies the replication offset that this
 * replica must reach.
 */
const UNKNOWN_OFFSET = Infinity;

/**
 * Records that these slots left this node's shard. Call it after the slot table and this node's role are
 * updated.
 */
export function markDeparted({ state }: StepContext, departed: Iterable<number>): void {
  const { myself, slots } = state;
  const shardMaster = state.shardMasterOf(myself);
  for (const slot of departed) {
    if (shardMaster !== undefined && slots.owner(slot) === shardMaster) continue;
    if (slots.importing.has(slot) || slots.replicatedImports.has(slot)) continue;
    slots.departed.add(slot);
    if (isReplica(myself)) slots.unverified.set(slot, UNKNOWN_OFFSET);
  }
}

/**
 * Marks the departed slots that contain keys as unverified. Called after the data was loaded from a file, and
 * when this node starts to replicate another master.
 */
export function markMovedSlotsUnverified({ state: { slots }, keyspace }: StepContext): void {
  for (const slot of slots.departed)
    if (!slots.importing.has(slot) && keyspace.countKeysInSlot(slot) > 0)
      slots.unverified.set(slot, UNKNOWN_OFFSET);
}

/** Master: sets a slot to importing. Its keys are kept from now on. */
export function openImport(step: StepContext, slot: number, source: NodeId): void {
  const { slots } = step.state;
  slots.importing.set(slot, source);
  if (!slots.unmarkDeparted(slot)) return;
  // With the AOF enabled, fsync nodes.conf before any key is imported. Otherwise a power failure could keep
  // both the imported keys and the old departed mark, and the keys would be deleted as stale after the
  // restart.
  if (step.keyspace.isDurable?.() === true) step.saveNow();
  else step.saveWithoutFsync();
}

/** Replica: records that the replication stream has imported keys into these slots. */
export function noteReplicatedImports(
  step: StepContext,
  imported: ReadonlyMap<number, ImportProgress>,
): void {
  const { myself, replication, slots } = step.state;
  for (const [slot, progress] of imported) {
    if (slots.unmarkDeparted(slot)) step.saveWithoutFsync();
    if (isReplica(myself)) slots.replicatedImports.set(slot, progress);
  }
  slots.lastImportOffset = replication.offset;
  // The master announced its new slots before it logged their import, and they can leave before the next tick.
  const master = step.state.masterOf(myself);
  if (master !== undefined && [...imported.values()].includes("complete")) ping(step, master);
}

/**
 * Replica: called when the link to the master comes up. Checks the departed slots for remaining keys, because
 * a full sync may have included keys that the master is importing.
 */
export function noteResync(step: StepContext): void {
  const { departed, unverified } = step.state.slots;
  for (const slot of departed) if (!unverified.has(slot)) watchRemainingKeys(step, slot);
}

/**
 * Checks unverified slots against a master's heartbeat. The heartbeat's slot claims must already be applied.
 */
export function checkClaims(step: StepContext, sender: ClusterNode, header: Header): void {
  const { myself } = step.state;
  if (isMaster(myself)) deleteClaimed(step, sender, header.slots);
  else if (myself.masterId === sender.id) compareWithMaster(step, header);
}

function deleteClaimed(step: StepContext, claimant: ClusterNode, claimed: SlotBitmap): void {
  const { slots } = step.state;
  if (slots.unverified.size === 0) return;
  const isClaimed = (slot: number): boolean => slots.owner(slot) === claimant && hasSlot(claimed, slot);
  deleteStaleKeys(step, [...slots.unverified.keys()].filter(isClaimed));
}

/**
 * Returns true if the heartbeat seems to come from a master that has restarted since this replica last
 * synchronized. Its offset then belongs to another history, and does not show that this replica has applied the
 * deletions. There are three signs of a restart. Each one alone also occurs without a restart.
 */
function seemsRestarted({ offset, clusterOk }: Header, replication: ReplicationFacts): boolean {
  return [!clusterOk, !replication.masterLinkUp, offset < replication.offset].filter(Boolean).length >= 2;
}

/** Ends the replicated imports whose outcome the master's heartbeat shows. */
function settleImports(step: StepContext, header: Header): void {
  const { replication, slots } = step.state;
  if (slots.replicatedImports.size === 0 || header.offset < slots.lastImportOffset) return;
  const isSameProcess = !seemsRestarted(header, replication);
  for (const [slot, progress] of slots.replicatedImports) {
    const isOwned = hasSlot(header.slots, slot);
    const hasLeft = !isOwned && progress === "complete" && isSameProcess;
    if (isOwned || hasLeft) slots.replicatedImports.delete(slot);
    if (hasLeft) markDeparted(step, [slot]);
  }
}

function compareWithMaster(step: StepContext, header: Header): void {
  const { replication, slots } = step.state;
  if (slots.unverified.size + slots.replicatedImports.size === 0) return;
  settleImports(step, header);
  const { offset, slots: claimed } = header;
  // Record the offset that this replica must reach for each slot that the master no longer claims. Keep the
  // lowest such offset: a master that restarts can fall back to a lower offset, and this replica might then
  // never reach the higher one.
  if (!seemsRestarted(header, replication))
    for (const [slot, neededOffset] of slots.unverified) {
      // A power failure can leave the link up. Only an offset from long ago then shows the restart.
      const isTooOld = offset < Math.min(slots.passedOffsets.of(slot), replication.offset);
      if (!isTooOld && !hasSlot(claimed, slot)) slots.unverified.set(slot, Math.min(neededOffset, offset));
    }
}

/**
 * Called on a replica at every tick. Removes a slot from `slots.unverified` once this replica has reached the
 * slot's offset. Pings the master if any remaining slot needs a new heartbeat.
 */
export function verifyMovedSlots(step: StepContext): void {
  const { state } = step;
  const { replication, slots } = state;
  const master = state.masterOf(state.myself);
  const waiting = [...slots.unverified.keys()].filter(
    (slot) => slots.unverified.get(slot) === UNKNOWN_OFFSET,
  );
  slots.passedOffsets.tick(replication.offset, waiting);
  if (master === undefined || !replication.masterLinkUp) return;
  slots.lastImportOffset = Math.min(slots.lastImportOffset, replication.offset); // a full sync may lower the offset
  if (slots.unverified.size + slots.replicatedImports.size === 0) return;
  verifyCaughtUp(step);
  const needsHeartbeat =
    waiting.length > 0 || [...slots.replicatedImports.keys()].some((slot) => slots.owner(slot) === master);
  if (needsHeartbeat && master.pingSentAtMs === 0) ping(step, master);
}

function verifyCaughtUp(step: StepContext): void {
  const { replication, slots } = step.state;
  for (const [slot, neededOffset] of slots.unverified) {
    if (replication.offset < neededOffset) continue;
    slots.unverified.delete(slot);
    watchRemainingKeys(step, slot);
  }
}

/**
 * Deletes stale keys after this replica was promoted and took its former master's slots. The keys of a slot
 * without a known owner are kept until a master claims the slot.
 */
export function settleAfterPromotion(step: StepContext): void {
  const { keyspace, state } = step;
  const { slots } = state;
  if (!hasNeverSynced(state)) verifyCaughtUp(step);
  state.lostSlots.clear();
  endReplicatedImports(step);
  for (const slot of keyspace.staleSlots?.() ?? []) {
    if (slots.owner(slot) === state.myself) continue;
    slots.departed.add(slot);
    slots.unverified.set(slot, UNKNOWN_OFFSET);
  }
  for (const slot of slots.departed)
    if (!slots.unverified.has(slot) && keyspace.countKeysInSlot(slot) > 0) slots.unmarkDeparted(slot);
  deleteStaleKeys(
    step,
    [...slots.unverified.keys()].filter((slot) => slots.owner(slot) !== undefined),
  );
}

/** Handles the slots that the former master imported, but that this promoted replica does not own. */
function endReplicatedImports(step: StepContext): void {
  const { keyspace, state } = step;
  const { slots } = state;
  const stale = keyspace.staleSlots?.();
  const doubtful: number[] = [];
  for (const [slot, progress] of slots.replicatedImports) {
    if (slots.owner(slot) === state.myself) continue;
    // A slot that left again right after its import has no departed mark, and the files may still have its keys.
    if (keyspace.countKeysInSlot(slot) === 0) slots.departed.add(slot);
    else if (progress === "complete" && stale?.has(slot) !== true) doubtful.push(slot);
  }
  slots.replicatedImports.clear();
  if (doubtful.length === 0) return;
  step.log(
    "warning",
    `This node keeps imported keys in slots that it does not own: ${rangesOf(doubtful).map(rangeText).join(" ")}. If the former master moved those slots on, the keys are outdated. Compare them with the owner's keys (CLUSTER GETKEYSINSLOT) before you run redis-cli --cluster fix or reshard, which would make them visible.`,
  );
}

function deleteStaleKeys(step: StepContext, stale: readonly number[]): void {
  for (const slot of stale) step.state.slots.unverified.delete(slot);
  const slots = stale.filter((slot) => step.keyspace.countKeysInSlot(slot) > 0);
  if (slots.length === 0) return;
  step.log("notice", `Deleting stale keys in ${slots.length} slot(s) that another master owns.`);
  step.do({ type: "deleteSlotKeys", slots });
}
