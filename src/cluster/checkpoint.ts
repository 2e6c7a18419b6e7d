// Saves and restores the cluster state, for rollback. The cluster state machine (machine.ts) takes a
// checkpoint before a change that other nodes will rely on, such as a vote. If nodes.conf then cannot be
// saved, the checkpoint is restored, as if the change had never happened.
//
// A "step" is the state machine's handling of one event or request. A step changes the state and returns
// effects, such as messages to send.
import type { ClusterNode } from "./node.ts";
import { SlotMap, SlotSet } from "./bus/slot-map.ts";
import { shareSlots, SlotTable } from "./slot-table.ts";
import { type ClusterState, PersistedState } from "./state.ts";

type Restore = () => void;

const PERSISTED_FIELDS = Object.keys(new PersistedState());

/**
 * Takes a checkpoint of every field of `PersistedState`.
 * @returns a function that restores the checkpoint. Call the function only right after the step that took the
 * checkpoint, before that step's effects are executed.
 */
export function takeCheckpoint(state: ClusterState): Restore {
  return restoreAll([checkpointFields(state, PERSISTED_FIELDS), ...state.nodes.all.map(checkpointNode)]);
}

function checkpointFields(owner: object, names: readonly string[]): Restore {
  const values = Object.fromEntries(names.map((name): [string, unknown] => [name, Reflect.get(owner, name)]));
  return restoreAll([() => Object.assign(owner, values), ...Object.values(values).map(checkpointContents)]);
}

/** Collections are restored in place, because other modules keep references to them. */
function checkpointContents(value: unknown): Restore | undefined {
  if (value instanceof SlotTable) return checkpointFields(value, Object.keys(value));
  if (value instanceof Map || value instanceof SlotMap) return checkpointMap(value);
  if (value instanceof Set || value instanceof SlotSet) {
    const members = [...value];
    return () => {
      value.clear();
      for (const member of members) value.add(member);
    };
  }
  if (value instanceof Uint8Array || value instanceof Uint16Array) {
    const copy = value.slice();
    return () => value.set(copy);
  }
  if (!Array.isArray(value)) return undefined;
  const items = [...value];
  return () => value.splice(0, Infinity, ...items);
}

function restoreAll(parts: readonly (Restore | undefined)[]): Restore {
  return () => {
    for (const restore of parts) restore?.();
  };
}

/**
 * Takes a small checkpoint that covers a change to one slot's owner or migration state, but no change of
 * epoch or role. Thousands of slots may change in a row, and a full checkpoint would cost more than the
 * change itself.
 */
export function takeSlotCheckpoint(state: ClusterState, slot: number): Restore {
  const { slots, ok, size } = state;
  const owner = slots.owner(slot);
  const isDisowned = slots.isDisowned(slot);
  const target = slots.migrating.get(slot);
  const source = slots.importing.get(slot);
  const unconfirmed = slots.unconfirmed.get(slot);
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
    restoreEntry(slots.unconfirmed, slot, unconfirmed);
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

function checkpointMap<K, V>(
  map: Iterable<readonly [K, V]> & { clear(): void; set(key: K, value: V): void },
): Restore {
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
function checkpointNode(node: ClusterNode): Restore {
  shareSlots(node);
  const copy: ClusterNode = { ...node, pendingNews: node.pendingNews && new Set(node.pendingNews) };
  return () => Object.assign(node, copy);
}
