// Slot ownership and migration state. One array maps each of the 16384 slots to its owner's ordinal, a small
// integer that identifies the node. Each node's slot bitmap is kept consistent with that array.
import { SLOT_COUNT } from "../../assembly/abi.ts";
import { FLAG_MYSELF, type NodeId, type SlotBitmap } from "./bus/message.ts";
import type { ClusterNode } from "./node.ts";
import {
  addSlot,
  emptyBitmap,
  forEachSlot,
  forEachSlotNotIn,
  hasSlot,
  removeShared,
  removeSlot,
  type SlotRange,
} from "./bus/slot-bitmap.ts";
import { SlotMap, SlotSet } from "./bus/slot-map.ts";

const UNOWNED = 0;

/** Returns the node's bitmap for modification, copying it first if it is shared. */
function writableSlots(node: ClusterNode): SlotBitmap {
  if (node.areSlotsShared) node.slots = node.slots.slice();
  node.areSlotsShared = false;
  return node.slots;
}

/**
 * Returns the node's bitmap as an immutable snapshot. A later change to the node's slots is made to a copy.
 */
export function shareSlots(node: ClusterNode): SlotBitmap {
  node.areSlotsShared = true;
  return node.slots;
}

/**
 * Replaces the node's bitmap with an equal, immutable bitmap from a packet, so that later comparisons can be
 * made by reference.
 */
export function adoptSlots(node: ClusterNode, same: SlotBitmap): void {
  if (same.byteOffset !== 0) return; // a view would keep the whole packet in memory
  node.slots = same;
  node.areSlotsShared = true;
}

export class SlotTable {
  readonly #owners = new Uint16Array(SLOT_COUNT);
  readonly #byOrdinal: (ClusterNode | undefined)[] = [];
  readonly #free: number[] = [];
  #assigned = 0;
  /** Incremented on every change of ownership, and never rolled back. */
  #version = 0;
  /** Slots whose known owner no longer claims them. */
  readonly #disowned = emptyBitmap();
  /** Slots in the MIGRATING state, each with its target. */
  readonly migrating = new Map<number, NodeId>();
  /** Slots in the IMPORTING state, each with its source. */
  readonly importing = new Map<number, NodeId>();
  /**
   * This node's slots that are frozen for an ownership transfer, each with its target. They are not served
   * (see requests/ownership-transfer.ts).
   */
  readonly leaving = new SlotMap<NodeId>();

  /**
   * Slots that have left this node's shard, and into which no key has been imported since. Any keys in these
   * slots, such as keys loaded from an older RDB or AOF file, are stale (see stale-keys.ts).
   */
  readonly departed = new SlotSet();
  /**
   * The `departed` slots that may have stale keys in memory. On a replica, the value is a replication offset
   * at which the master had already lost the slot.
   */
  readonly unverified = new Map<number, number>();
  /**
   * Replica: slots into which the replication stream has imported keys. A slot is removed once the master is
   * seen to own it.
   */
  readonly replicatedImports = new SlotSet();
  /** Replica: the replication offset of the last imported key. */
  lastImportOffset = 0;

  /** Number of slots that have an owner. */
  get assigned(): number {
    return this.#assigned;
  }

  /** Returns a free ordinal for a new node. Call `register` once the node exists. */
  takeOrdinal(): number {
    return this.#free.pop() ?? Math.max(1, this.#byOrdinal.length);
  }

  register(node: ClusterNode): void {
    this.#byOrdinal[node.ordinal] = node;
  }

  /** Unassigns all slots of a node and frees its ordinal. */
  unregister(node: ClusterNode): void {
    this.clear(node);
    this.#byOrdinal[node.ordinal] = undefined;
    this.#free.push(node.ordinal);
  }

  owner(slot: number): ClusterNode | undefined {
    const ordinal = this.#owners[slot] ?? UNOWNED;
    return ordinal === UNOWNED ? undefined : this.#byOrdinal[ordinal];
  }

  /** Assigns a slot to a node, replacing any previous owner. */
  assign(slot: number, node: ClusterNode): void {
    if (this.#owners[slot] === node.ordinal) return;
    this.unassign(slot);
    this.#owners[slot] = node.ordinal;
    if ((node.flags & FLAG_MYSELF) !== 0) this.unmarkDeparted(slot);
    addSlot(writableSlots(node), slot);
    node.slotCount++;
    node.slotsVersion = ++this.#version;
    this.#assigned++;
  }

  /** Assigns a range of slots. Optimized for loading nodes.conf, when almost all slots are unassigned. */
  assignRun({ start, end }: SlotRange, node: ClusterNode): void {
    const owners = this.#owners;
    const slots = writableSlots(node);
    let added = 0;
    for (let slot = start; slot <= end; slot++) {
      if (owners[slot] !== UNOWNED) {
        this.assign(slot, node);
        continue;
      }
      owners[slot] = node.ordinal;
      addSlot(slots, slot);
      added++;
    }
    node.slotCount += added;
    node.slotsVersion = ++this.#version;
    this.#assigned += added;
  }

  unassign(slot: number): void {
    this.confirm(slot);
    const owner = this.owner(slot);
    if (owner === undefined) return;
    this.#owners[slot] = UNOWNED;
    removeSlot(writableSlots(owner), slot);
    owner.slotCount--;
    owner.slotsVersion = ++this.#version;
    this.#assigned--;
  }

  /**
   * Records that the slot's owner no longer claims the slot. The slot stays assigned until another node
   * claims it, because a wrong owner only costs a redirection, while an unassigned slot takes the cluster
   * down. Any claim now wins the slot, whatever its epoch. This node no longer rejects such claims with
   * UPDATE messages or denied votes.
   */
  disown(slot: number): void {
    addSlot(this.#disowned, slot);
  }

  get disowned(): SlotBitmap {
    return this.#disowned;
  }

  isDisowned(slot: number): boolean {
    return hasSlot(this.#disowned, slot);
  }

  /** Returns a new bitmap with the node's slots, excluding disowned slots. */
  claimedBy(node: ClusterNode): SlotBitmap {
    const claimed = emptyBitmap();
    forEachSlotNotIn(node.slots, this.#disowned, (slot) => addSlot(claimed, slot));
    return claimed;
  }

  /** Clears the slot's disowned mark. */
  confirm(slot: number): void {
    removeSlot(this.#disowned, slot);
  }

  /** Clears the disowned mark of the claimed slots that are assigned to `owner`. */
  confirmAll(owner: ClusterNode, claimed: SlotBitmap): void {
    removeShared(this.#disowned, owner.slots, claimed);
  }

  /**
   * Stops treating the slot's keys as stale.
   * @returns true if the slot was marked as departed
   */
  unmarkDeparted(slot: number): boolean {
    if (!this.departed.delete(slot)) return false;
    this.unverified.delete(slot);
    return true;
  }

  /** Clears the records of departed slots and replicated imports. */
  clearHistory(): void {
    this.departed.clear();
    this.unverified.clear();
    this.replicatedImports.clear();
  }

  /** Clears the slot's MIGRATING and IMPORTING states. */
  close(slot: number): void {
    this.migrating.delete(slot);
    this.importing.delete(slot);
  }

  /**
   * Unassigns all slots of a node.
   * @returns the number of slots that it owned
   */
  clear(node: ClusterNode): number {
    const count = node.slotCount;
    if (count > 0) forEachSlot(node.slots, (slot) => this.unassign(slot));
    return count;
  }

  /**
   * Returns a function that restores the table to its current state. The caller must restore the nodes' own
   * bitmaps.
   */
  checkpoint(): () => void {
    const owners = this.#owners.slice();
    const byOrdinal = [...this.#byOrdinal];
    const free = [...this.#free];
    const assigned = this.#assigned;
    const disowned = this.#disowned.slice();
    const departed = [...this.departed];
    const unverified = [...this.unverified];
    const replicatedImports = [...this.replicatedImports];
    const open = [this.migrating, this.importing, this.leaving].map((slots) => ({
      slots,
      entries: [...slots],
    }));
    return () => {
      this.#owners.set(owners);
      this.#byOrdinal.splice(0, Infinity, ...byOrdinal);
      this.#free.splice(0, Infinity, ...free);
      this.#assigned = assigned;
      this.#disowned.set(disowned);
      this.clearHistory();
      for (const slot of departed) this.departed.add(slot);
      for (const [slot, offset] of unverified) this.unverified.set(slot, offset);
      for (const slot of replicatedImports) this.replicatedImports.add(slot);
      for (const { slots, entries } of open) {
        slots.clear();
        for (const [slot, id] of entries) slots.set(slot, id);
      }
    };
  }
}
