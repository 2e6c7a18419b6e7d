// Who owns which slot. One table of node ordinals for all 16384 slots, and each node's own set kept in step with it.
import { SLOT_COUNT } from "../../assembly/abi.ts";
import { FLAG_MYSELF, type NodeId, type SlotBitmap } from "./bus/message.ts";
import type { ClusterNode } from "./node.ts";
import {
  addSlot,
  emptyBitmap,
  forEachSlot,
  forEachSlotBeyond,
  hasSlot,
  removeShared,
  removeSlot,
  type SlotRange,
} from "./bus/slot-bitmap.ts";
import { SlotMap, SlotSet } from "./bus/slot-map.ts";

const UNOWNED = 0;

/** The node's own set, to be changed. */
function ownSlots(node: ClusterNode): SlotBitmap {
  if (node.areSlotsShared) node.slots = node.slots.slice();
  node.areSlotsShared = false;
  return node.slots;
}

/** The node's set as it is now, which later changes do not reach. */
export function shareSlots(node: ClusterNode): SlotBitmap {
  node.areSlotsShared = true;
  return node.slots;
}

/** Has a node's set be another bitmap that says the same and that nobody changes. */
export function adoptSlots(node: ClusterNode, same: SlotBitmap): void {
  if (same.byteOffset !== 0) return; // part of a whole frame, which would be kept too
  node.slots = same;
  node.areSlotsShared = true;
}

export class SlotTable {
  readonly #owners = new Uint16Array(SLOT_COUNT);
  readonly #byOrdinal: (ClusterNode | undefined)[] = [];
  readonly #free: number[] = [];
  #assigned = 0;
  /** Rises with every change of ownership, and never falls. */
  #version = 0;
  /** Slots whose owner, as far as we know it, does not claim them any more. */
  readonly #disowned = emptyBitmap();
  /** Slots of this node's that it hands over, and to whom. */
  readonly migrating = new Map<number, NodeId>();
  /** Slots this node takes over, and from whom. */
  readonly importing = new Map<number, NodeId>();
  /** Slots of this node's that another takes whole at this moment: nobody is served them (see requests/handover.ts). */
  readonly leaving = new SlotMap<NodeId>();

  /** Slots that left this node's shard, with no key imported since: keys of theirs in a file are stale (see stale-keys.ts). */
  readonly given = new SlotSet();
  /** Given slots that may have stale keys in memory. On a replica, the value is the offset at which the master had lost the slot. */
  readonly unverified = new Map<number, number>();
  /** Replica: slots into which the stream imported keys, until the master is seen to own them. */
  readonly replicatedImports = new SlotSet();
  /** Replica: the replication offset of the last imported key. */
  lastImportOffset = 0;

  /** Number of slots somebody owns. */
  get assigned(): number {
    return this.#assigned;
  }

  /** The ordinal for a node about to be made; `enroll` it afterwards. */
  takeOrdinal(): number {
    return this.#free.pop() ?? Math.max(1, this.#byOrdinal.length);
  }

  enroll(node: ClusterNode): void {
    this.#byOrdinal[node.ordinal] = node;
  }

  /** Takes all slots from a node and forgets it. */
  dismiss(node: ClusterNode): void {
    this.clear(node);
    this.#byOrdinal[node.ordinal] = undefined;
    this.#free.push(node.ordinal);
  }

  owner(slot: number): ClusterNode | undefined {
    const ordinal = this.#owners[slot] ?? UNOWNED;
    return ordinal === UNOWNED ? undefined : this.#byOrdinal[ordinal];
  }

  /** Gives a slot to a node, whoever had it. */
  assign(slot: number, node: ClusterNode): void {
    if (this.#owners[slot] === node.ordinal) return;
    this.unassign(slot);
    this.#owners[slot] = node.ordinal;
    if ((node.flags & FLAG_MYSELF) !== 0) this.unmarkGiven(slot);
    addSlot(ownSlots(node), slot);
    node.slotCount++;
    node.slotsVersion = ++this.#version;
    this.#assigned++;
  }

  /** Gives a run of slots to a node while the table is being made, when hardly any has an owner yet. */
  assignRun({ start, end }: SlotRange, node: ClusterNode): void {
    const owners = this.#owners;
    const slots = ownSlots(node);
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
    removeSlot(ownSlots(owner), slot);
    owner.slotCount--;
    owner.slotsVersion = ++this.#version;
    this.#assigned--;
  }

  /**
   * Its owner says it does not have the slot. It stays where it is until somebody claims it, for an owner that is
   * wrong costs a redirection, and none at all stops the cluster; but any claim beats the owner's now, and we do not
   * speak for the owner.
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

  /** A copy of the slots of a node's that it claims itself, as far as we know. */
  claimedBy(node: ClusterNode): SlotBitmap {
    const claimed = emptyBitmap();
    forEachSlotBeyond(node.slots, this.#disowned, (slot) => addSlot(claimed, slot));
    return claimed;
  }

  /** Its owner claims it, as it should. */
  confirm(slot: number): void {
    removeSlot(this.#disowned, slot);
  }

  /** Its owner claims these slots, as far as they are its own. */
  confirmAll(owner: ClusterNode, claimed: SlotBitmap): void {
    removeShared(this.#disowned, owner.slots, claimed);
  }

  /** The keys of this slot are no longer considered stale. @returns whether they were */
  unmarkGiven(slot: number): boolean {
    if (!this.given.delete(slot)) return false;
    this.unverified.delete(slot);
    return true;
  }

  /** Forgets which slots left the shard and which are returning. */
  clearHistory(): void {
    this.given.clear();
    this.unverified.clear();
    this.replicatedImports.clear();
  }

  /** Neither handed over nor taken over. */
  close(slot: number): void {
    this.migrating.delete(slot);
    this.importing.delete(slot);
  }

  /** Takes all slots from a node. @returns how many there were */
  clear(node: ClusterNode): number {
    const count = node.slotCount;
    if (count > 0) forEachSlot(node.slots, (slot) => this.unassign(slot));
    return count;
  }

  /** @returns puts the table back as it is now; the nodes' own sets are the caller's affair */
  remember(): () => void {
    const owners = this.#owners.slice();
    const byOrdinal = [...this.#byOrdinal];
    const free = [...this.#free];
    const assigned = this.#assigned;
    const disowned = this.#disowned.slice();
    const given = [...this.given];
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
      for (const slot of given) this.given.add(slot);
      for (const [slot, offset] of unverified) this.unverified.set(slot, offset);
      for (const slot of replicatedImports) this.replicatedImports.add(slot);
      for (const { slots, entries } of open) {
        slots.clear();
        for (const [slot, id] of entries) slots.set(slot, id);
      }
    };
  }
}
