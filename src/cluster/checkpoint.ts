// Saves and restores the cluster state, for rollback. The cluster state machine (machine.ts) takes a
// checkpoint before a change that other nodes will rely on, such as a vote. If nodes.conf then cannot be
// saved, the checkpoint is restored, as if the change had never happened.
//
// A "step" is the state machine's handling of one event or request. A step changes the state and returns
// effects, such as messages to send.
import type { ClusterNode } from "./node.ts";
import { shareSlots } from "./slot-table.ts";
import type { ClusterState } from "./state.ts";

/**
 * Takes a checkpoint of the state.
 * @returns a function that restores the checkpoint. Call the function only right after the step that took the
 * checkpoint, before that step's effects are executed.
 */
export function takeCheckpoint(state: ClusterState): () => void {
  const { currentEpoch, lastVoteEpoch, ok, isCurrent, size, solo, unsettledSinceMs, election, manual } =
    state;
  const { transferEpoch, replacedTicks, askedSiblingsAtMs, fence, recovery, peersDueAtMs } = state;
  const plain: Partial<ClusterState> = {
    currentEpoch,
    lastVoteEpoch,
    transferEpoch,
    replacedTicks,
    askedSiblingsAtMs,
    fence,
    recovery,
    peersDueAtMs,
    ok,
    isCurrent,
    size,
    solo,
    unsettledSinceMs,
    election,
    manual,
    shardChange: state.shardChange,
  };
  const { links, blacklist, sent, claimedForKeys, lostSlots, reservations } = state;
  const restoreMaps = [
    checkpointMap(links),
    checkpointMap(blacklist),
    checkpointMap(sent),
    checkpointMap(claimedForKeys),
    checkpointMap(lostSlots),
    checkpointMap(reservations),
  ];
  const nodes = [...state.nodes.values()].map(checkpointNode);
  const restoreSlots = state.slots.checkpoint();
  return () => {
    Object.assign(state, plain);
    for (const restore of restoreMaps) restore();
    state.nodes.clear();
    for (const restore of nodes) {
      const node = restore();
      state.nodes.set(node.id, node);
    }
    restoreSlots();
  };
}

/**
 * Takes a small checkpoint that covers a change to one slot's owner or migration state, but no change of
 * epoch or role. Thousands of slots may change in a row, and a full checkpoint would cost more than the
 * change itself.
 */
export function takeSlotCheckpoint(state: ClusterState, slot: number): () => void {
  const { slots, ok, size } = state;
  const owner = slots.owner(slot);
  const isDisowned = slots.isDisowned(slot);
  const target = slots.migrating.get(slot);
  const source = slots.importing.get(slot);
  const isDeparted = slots.departed.has(slot);
  const unverified = slots.unverified.get(slot);
  const restoreSent = checkpointMap(state.sent);
  return () => {
    Object.assign(state, { ok, size });
    if (owner === undefined) slots.unassign(slot);
    else slots.assign(slot, owner);
    if (isDisowned) slots.disown(slot);
    restoreEntry(slots.migrating, slot, target);
    restoreEntry(slots.importing, slot, source);
    if (isDeparted) slots.departed.add(slot);
    else slots.departed.delete(slot);
    restoreEntry(slots.unverified, slot, unverified);
    restoreSent();
  };
}

function restoreEntry<K, V>(map: Map<K, V>, key: K, value: V | undefined): void {
  if (value === undefined) map.delete(key);
  else map.set(key, value);
}

function checkpointMap<K, V>(map: Map<K, V>): () => void {
  const entries = [...map];
  return () => {
    map.clear();
    for (const [key, value] of entries) map.set(key, value);
  };
}

/**
 * Takes a checkpoint of one node. The node's failure reports are not copied, because they remain valid
 * whether or not nodes.conf is saved.
 */
function checkpointNode(node: ClusterNode): () => ClusterNode {
  shareSlots(node);
  const copy: ClusterNode = { ...node, pendingNews: node.pendingNews && new Set(node.pendingNews) };
  return () => Object.assign(node, copy);
}
