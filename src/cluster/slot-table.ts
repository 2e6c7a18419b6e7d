// Records which node owns each of the 16384 slots, and which slots are being migrated.
//
// Ownership is stored twice, and this file keeps the two forms consistent. One array maps each slot to its
// owner's ordinal, a small integer that identifies the node. Each node also has a bitmap of its own slots.
//
// The table also marks slots in these states:
// - disowned: the slot's recorded owner has stopped announcing the slot, and no other node has claimed it
//   yet.
// - leaving: this node owns the slot and is handing it over to another node.
// - departed: the slot used to belong to this node's shard (its master and replicas) and has moved to another
//   shard. Keys of the slot that remain on this node are stale.
// - unverified: the slot is departed, and this node may still have stale keys in it.
import { SLOT_COUNT } from "../../assembly/abi.ts";
import {
  addSlot,
  emptyBitmap,
  forEachSlot,
  forEachSlotNotIn,
  hasSlot,
  removeShared,
  removeSlot,
  type SlotBitmap,
  type SlotRange,
} from "../base/slot-bitmap.ts";
import { FLAG_MYSELF, type NodeId } from "./bus/message.ts";
import { SlotMap, SlotSet } from "./bus/slot-map.ts";
import type { ClusterNode } from "./node.ts";
import { PassedOffsets } from "./state/passed-offsets.ts";

/** An import is `complete` if the master owned the slot when it logged the keys, as in an atomic migration. */
export type ImportProgress = "partial" | "complete";

export interface UnconfirmedImport {
  /** The source's shard. */
  readonly shardId: string;
  /** The nodes of that shard that have stopped announcing the slot. */
  readonly confirmedBy: readonly NodeId[];
}

const UNOWNED = 0;

/**
 * The target in `SlotTable.migrating` of a slot that this shard has taken without its keys, in a recovery. Only the
 * client that fills the slot may use it. As for any open slot, the state is saved, and no tool moves the slot.
 * The digits are "slotmesh:unfilled" in ASCII, because a hand-written nodes.conf may well have an ID of zeros.
 */
export const UNFILLED: NodeId = "736c6f746d6573683a756e66696c6c6564000000";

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
 * Replaces the node's bitmap with `same`, an equal and immutable bitmap from a received packet. If the next
 * packet refers to the same bitmap object, comparing the references is then enough to see that nothing has
 * changed.
 */
export function adoptSlots(node: ClusterNode, same: SlotBitmap): void {
  if (same.byteOffset !== 0) return; // `same` is a view into the packet, so keeping it would keep the whole packet in memory
  node.slots = same;
  node.areSlotsShared = true;
}

/** A checkpoint (checkpoint.ts) covers every field except those named with `#`. */
export class SlotTable {
  private readonly owners = new Uint16Array(SLOT_COUNT);
  private readonly byOrdinal: (ClusterNode | undefined)[] = [];
  private readonly free: number[] = [];
  private assignedCount = 0;
  /**
   * Source of each node's `slotsVersion`. Incremented on every change of ownership. A checkpoint does not
   * restore it, so a version number is never used twice.
   */
  #version = 0;
  /** Slots whose known owner no longer claims them. */
  readonly disowned = emptyBitmap();
  /** Slots in the MIGRATING state, each with its target. */
  readonly migrating = new Map<number, NodeId>();
  /** Slots in the IMPORTING state, each with its source. */
  readonly importing = new Map<number, NodeId>();
  /** This node's imported slots that the source's shard may still take back (see unconfirmed-imports.ts). */
  readonly unconfirmed = new Map<number, UnconfirmedImport>();
  /**
   * This node's slots that it is handing over at the end of an atomic slot migration, each with its target.
   * Requests for these slots wait until the transfer has succeeded or failed (see
   * requests/ownership-transfer.ts).
   */
  readonly leaving = new SlotMap<NodeId>();

  /**
   * Slots that have moved from this node's shard to another shard. Any keys in these slots are stale, for
   * example keys loaded from an older RDB or AOF file (see stale-keys.ts). A slot is removed from the set
   * when this shard owns the slot again or starts to import it.
   */
  readonly departed = new SlotSet();
  /**
   * The `departed` slots that may still have stale keys in memory.
   *
   * On a replica, the value is a replication offset at which the master no longer owned the slot. Once the
   * replica has reached that offset, the slot is removed from this map. The value is Infinity until the
   * master has reported such an offset. A master does not use the value.
   */
  readonly unverified = new Map<number, number>();
  /**
   * Used on a replica: the slots into which the replication stream has imported keys. A slot is removed once a
   * heartbeat shows that the master owns it, or has given it away after a complete import.
   */
  readonly replicatedImports = new SlotMap<ImportProgress>();
  /** Used on a replica: the replication offset at which it applied the last imported key. */
  lastImportOffset = 0;
  readonly passedOffsets = new PassedOffsets();

  /** Number of slots that have an owner. */
  get assigned(): number {
    return this.assignedCount;
  }

  /** Returns a free ordinal for a new node. Call `register` once the node exists. */
  takeOrdinal(): number {
    return this.free.pop() ?? Math.max(1, this.byOrdinal.length);
  }

  register(node: ClusterNode): void {
    this.byOrdinal[node.ordinal] = node;
  }

  /** Unassigns all slots of a node and frees its ordinal. */
  unregister(node: ClusterNode): void {
    this.clear(node);
    this.byOrdinal[node.ordinal] = undefined;
    this.free.push(node.ordinal);
  }

  owner(slot: number): ClusterNode | undefined {
    const ordinal = this.owners[slot] ?? UNOWNED;
    return ordinal === UNOWNED ? undefined : this.byOrdinal[ordinal];
  }

  /** Assigns a slot to a node, replacing any previous owner. */
  assign(slot: number, node: ClusterNode): void {
    if (this.owners[slot] === node.ordinal) return;
    this.unassign(slot);
    this.owners[slot] = node.ordinal;
    if ((node.flags & FLAG_MYSELF) !== 0) this.unmarkDeparted(slot);
    addSlot(writableSlots(node), slot);
    node.slotCount++;
    node.slotsVersion = ++this.#version;
    this.assignedCount++;
  }

  /** Assigns a range of slots. Optimized for loading nodes.conf, when almost all slots are unassigned. */
  assignRun({ start, end }: SlotRange, node: ClusterNode): void {
    const owners = this.owners;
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
    this.assignedCount += added;
  }

  unassign(slot: number): void {
    this.confirm(slot);
    const owner = this.owner(slot);
    if (owner === undefined) return;
    this.owners[slot] = UNOWNED;
    if ((owner.flags & FLAG_MYSELF) !== 0) this.unconfirmed.delete(slot);
    removeSlot(writableSlots(owner), slot);
    owner.slotCount--;
    owner.slotsVersion = ++this.#version;
    this.assignedCount--;
  }

  /**
   * Records that the slot's owner no longer claims the slot. From now on, any node that claims the slot gets
   * it, whatever that node's configEpoch is. This node does not answer such a claim with an UPDATE message,
   * and does not deny a vote because of it.
   *
   * Until then, the slot stays assigned to the old owner. A wrong owner only costs clients an extra
   * redirection, whereas an unassigned slot would take the cluster down.
   */
  disown(slot: number): void {
    addSlot(this.disowned, slot);
  }

  isDisowned(slot: number): boolean {
    return hasSlot(this.disowned, slot);
  }

  /** Returns a new bitmap with the node's slots, excluding disowned slots. */
  claimedBy(node: ClusterNode): SlotBitmap {
    const claimed = emptyBitmap();
    forEachSlotNotIn(node.slots, this.disowned, (slot) => addSlot(claimed, slot));
    return claimed;
  }

  /** Clears the slot's disowned mark. */
  confirm(slot: number): void {
    removeSlot(this.disowned, slot);
  }

  /** Clears the disowned mark of every slot that is both assigned to `owner` and included in `claimed`. */
  confirmAll(owner: ClusterNode, claimed: SlotBitmap): void {
    removeShared(this.disowned, owner.slots, claimed);
  }

  /**
   * Removes the slot from `departed` and `unverified`, so that its keys are no longer treated as stale.
   * @returns true if the slot was in `departed`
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
}
