// A picture of the state, taken before a step makes a promise to others. When the promise cannot be saved, the picture
// is put back: what is not on disk has not happened.
import type { ClusterNode } from "./node.ts";
import { shareSlots } from "./slot-table.ts";
import type { ClusterState } from "./state.ts";

/** Remembers the state as it is. @returns puts it back; for the end of the same step, while its effects still wait */
export function takePicture(state: ClusterState): () => void {
  const { currentEpoch, lastVoteEpoch, ok, current, size, solo, unsettledSinceMs, election, manual } = state;
  const { epochSetAside, replacedTicks, askedSiblingsAtMs, withholding, recovery, peersDueAtMs } = state;
  const plain = {
    currentEpoch,
    lastVoteEpoch,
    epochSetAside,
    replacedTicks,
    askedSiblingsAtMs,
    withholding,
    recovery,
    peersDueAtMs,
    ok,
    current,
    size,
    solo,
    unsettledSinceMs,
    election,
    manual,
    shardChange: state.shardChange,
  };
  const { links, blacklist, sent, claimedForKeys, lostSlots, reservations } = state;
  const restoreMaps = [
    rememberMap(links),
    rememberMap(blacklist),
    rememberMap(sent),
    rememberMap(claimedForKeys),
    rememberMap(lostSlots),
    rememberMap(reservations),
  ];
  const nodes = [...state.nodes.values()].map(rememberNode);
  const restoreSlots = state.slots.remember();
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
 * Remembers what a change of one slot's owner or open state can touch, as far as no epoch and no role changes with it:
 * slots change by the thousand, and a picture of everything costs more than the change.
 */
export function takeSlotPicture(state: ClusterState, slot: number): () => void {
  const { slots, ok, size } = state;
  const owner = slots.owner(slot);
  const isDisowned = slots.isDisowned(slot);
  const target = slots.migrating.get(slot);
  const source = slots.importing.get(slot);
  const isGiven = slots.given.has(slot);
  const unverified = slots.unverified.get(slot);
  const restoreSent = rememberMap(state.sent);
  return () => {
    Object.assign(state, { ok, size });
    if (owner === undefined) slots.unassign(slot);
    else slots.assign(slot, owner);
    if (isDisowned) slots.disown(slot);
    putBack(slots.migrating, slot, target);
    putBack(slots.importing, slot, source);
    if (isGiven) slots.given.add(slot);
    else slots.given.delete(slot);
    putBack(slots.unverified, slot, unverified);
    restoreSent();
  };
}

function putBack<K, V>(map: Map<K, V>, key: K, value: V | undefined): void {
  if (value === undefined) map.delete(key);
  else map.set(key, value);
}

function rememberMap<K, V>(map: Map<K, V>): () => void {
  const entries = [...map];
  return () => {
    map.clear();
    for (const [key, value] of entries) map.set(key, value);
  };
}

/** What others reported of it stays as it is by then: that was heard, whatever is saved. */
function rememberNode(node: ClusterNode): () => ClusterNode {
  shareSlots(node);
  const copy = { ...node, untold: node.untold && new Set(node.untold) };
  return () => Object.assign(node, copy);
}
