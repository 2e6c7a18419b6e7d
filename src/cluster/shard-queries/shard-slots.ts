// Derives from the cluster state which slots a node may answer for, and which masters a query must ask.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import {
  bitmapOf,
  countSlots,
  differenceOf,
  emptyBitmap,
  hasSlot,
  intersectionOf,
  isSubset,
  type SlotBitmap,
  unionOf,
} from "../../base/slot-bitmap.ts";
import {
  type ClusterNode,
  hasNoAddress,
  isInHandshake,
  isMaster,
  isReplica,
  isSuspectedOrFailed,
} from "../node.ts";
import type { ClusterState } from "../state.ts";

type State = Readonly<ClusterState>;

export interface CoveredSlots {
  readonly slots: SlotBitmap;
  /** Why requested slots are left out, as a predicate whose subject is the node. Empty if none is. */
  readonly cause: string;
}

/** Returns the requested slots for which this node would serve a GET of any key, present or not. */
export function coveredSlots(state: State, requested: SlotBitmap): CoveredSlots {
  const { myself, ok, options } = state;
  const { importing, leaving, migrating } = state.slots;
  if (!ok && !options.allowReadsWhenDown) return { slots: emptyBitmap(), cause: "sees the cluster as down" };
  const owned = { slots: intersectionOf(requested, myself.slots), cause: "" };
  if (!isSubset(requested, myself.slots)) owned.cause = "is not the owner";
  if (leaving.size + migrating.size + importing.size === 0) return owned;
  const stable = without(owned, leaving.bits, "is transferring the ownership");
  const open = bitmapOf([...migrating.keys(), ...importing.keys()]);
  return without(stable, open, "has a key-by-key migration open");
}

/** Returns true if this node can answer a query without the other masters. */
export function servesAllSlots(state: State): boolean {
  const { slots, slotCount } = state.myself;
  return slotCount === SLOT_COUNT && countSlots(coveredSlots(state, slots).slots) === SLOT_COUNT;
}

export function without(covered: CoveredSlots, excluded: SlotBitmap, cause: string): CoveredSlots {
  const slots = differenceOf(covered.slots, excluded);
  return isSubset(covered.slots, slots) ? covered : { slots, cause };
}

/** Returns the slots that have keys here although this node does not own them. */
export function foreignSlots({ myself }: State, hasKeys: (slot: number) => boolean): number[] {
  const found: number[] = [];
  for (let slot = 0; slot < SLOT_COUNT; slot++)
    if (!hasSlot(myself.slots, slot) && hasKeys(slot)) found.push(slot);
  return found;
}

/**
 * Returns the slots in which this node may have the only copy of a key. The keys of a departed slot are old copies
 * (cluster/stale-keys.ts).
 * @param foreign see `foreignSlots`. A target that was promoted during a migration has keys, but no IMPORTING state.
 */
export function heldSlots({ myself, slots }: State, foreign: readonly number[]): SlotBitmap {
  const imported = [...slots.importing.keys(), ...foreign.filter((slot) => !slots.departed.has(slot))];
  return unionOf(myself.slots, bitmapOf(imported));
}

/** True for a master that a query depends on. A replaced master stays in the map, without slots, until it returns. */
export const isActiveMaster = (node: ClusterNode): boolean =>
  isMaster(node) &&
  !isInHandshake(node) &&
  (node.slotCount > 0 || !(isSuspectedOrFailed(node) || hasNoAddress(node)));

export const activeMasters = ({ nodes }: State): ClusterNode[] => [...nodes.values()].filter(isActiveMaster);

/**
 * Returns the number of shards that may have slots. A node that has missed a failover can learn that the old master
 * is a replica before it learns who has the slots. That shard still counts.
 */
export function countShardsWithSlots(state: State): number {
  const nodes = [...state.nodes.values()];
  const ownerCount = nodes.filter(({ slotCount }) => slotCount > 0).length;
  if (state.slots.assigned === SLOT_COUNT) return ownerCount;
  const lacksMaster = (node: ClusterNode): boolean => {
    if (!isReplica(node)) return false;
    const master = state.masterOf(node);
    // An unreachable replica of an unknown master is what CLUSTER FORGET has left of a lost shard.
    return master === undefined ? !isSuspectedOrFailed(node) : !isMaster(master);
  };
  return ownerCount + new Set(nodes.filter(lacksMaster).map((node) => state.shardIdOf(node))).size;
}
