// Tracks the slots that this node is exporting and propagates them as control records. If the node fails
// during an ownership transfer, a promoted replica or the restarted node deletes the keys of transferred
// slots and asks the target about the others (../slot-migrations.ts).
//
// Keys of exported slots move to a staging database in one step and are deleted there, so a client that scans
// all masters finds each key once.
import { EXPORTED_DATABASE } from "../../../../assembly/abi.ts";
import type { NodeId } from "../../../cluster/bus/message.ts";
import type { ClusterNode } from "../../../cluster/node.ts";
import { formatClaim, formatControlRecord, slotsByTarget } from "../../../migration/control-records.ts";
import { OUT_OF_MEMORY } from "../../../resp/errors.ts";
import { SlotDeletions, type SlotDeletionsParts } from "./slot-deletions.ts";
import type { ExecutionFrame } from "../../writes/frame.ts";
import type { ClusterAccess } from "../cluster-access.ts";
import type { PeerRecord } from "../../../migration/peer-records.ts";

interface ExportTrackerParts extends SlotDeletionsParts {
  readonly frame: ExecutionFrame;
}

export class ExportTracker {
  cluster: Pick<ClusterAccess, "ownershipOf" | "noteImport"> | undefined;
  /** Deletes the keys of exported slots. */
  readonly deletions: SlotDeletions;
  /** The target of each leaving slot. */
  readonly #targets = new Map<number, NodeId>();
  readonly #stale = new Set<number>();
  /** The slots of each unfinished import of a Redis or Valkey master, by job. */
  readonly #peerImports = new Map<string, readonly number[]>();

  constructor(private readonly parts: ExportTrackerParts) {
    this.deletions = new SlotDeletions(parts, EXPORTED_DATABASE, (slots) => this.#propagateLeft(slots));
  }

  /**
   * The slots whose keys a promoted replica deletes (cluster/stale-keys.ts): those that the shard's master will
   * delete after a delay, and those of its unfinished imports.
   */
  get staleSlots(): ReadonlySet<number> {
    return new Set([...this.#stale, ...[...this.#peerImports.values()].flat()]);
  }

  get targets(): ReadonlyMap<number, NodeId> {
    return this.#targets;
  }

  onPeerRecord(record: PeerRecord): void {
    if (record.type === "progress") return;
    if (record.type === "importStarted") {
      this.#peerImports.set(record.job, record.slots);
      return;
    }
    if (record.type === "importSucceeded")
      for (const slot of this.#peerImports.get(record.job) ?? []) this.cluster?.noteImport(slot);
    this.#peerImports.delete(record.job);
  }

  /**
   * Master: propagates changes of `staleSlots`, so that a promoted replica deletes the same keys. A mark stays
   * until the keys are deleted or kept. Pauses are ignored, because an outdated mark could destroy the only copy.
   * @param pending the slots whose deletion is delayed
   * @param isKept true if this node no longer intends to delete the slot's keys
   */
  updateStale(pending: readonly number[], isKept: (slot: number) => boolean): void {
    const { keys } = this.parts.keyspace;
    const kept = [...this.#stale].filter(isKept);
    for (const slot of kept) this.#stale.delete(slot);
    if (kept.length > 0) this.#propagate(formatControlRecord({ type: "staying", slots: kept }), kept);
    const slots = pending.filter(
      (slot) => !this.#stale.has(slot) && !isKept(slot) && keys.pinned.countMigrating(slot, 0) > 0,
    );
    this.onStaleRecord(slots);
    if (slots.length > 0) this.#propagate(formatControlRecord({ type: "stale", slots }), slots);
  }

  onStaleRecord(slots: readonly number[]): void {
    for (const slot of slots) this.#stale.add(slot);
  }

  /** From now on, the target may take the slots at any moment. */
  markLeaving(slots: readonly number[], target: NodeId): void {
    for (const slot of slots) this.#targets.set(slot, target);
    this.#propagate(formatControlRecord({ type: "leaving", slots, target }), slots);
  }

  /**
   * The export was aborted, or its keys are deleted. Propagates nothing while writes are paused, because a
   * failover candidate may be waiting for the end of the log. After its promotion, it asks the target.
   */
  clearLeaving(slots: readonly number[]): void {
    for (const slot of slots) this.#forget(slot);
    if (!this.parts.pauses.areWritesPaused)
      this.#propagate(formatControlRecord({ type: "staying", slots }), slots);
  }

  /** Precedes the deletion of the keys, so that no replica lacks both the keys and their new owner. */
  markGiven(slots: readonly number[], owner: ClusterNode): void {
    if (!this.parts.pauses.areWritesPaused) this.#propagate(formatClaim(owner, slots), slots);
  }

  /** The slot is imported again. Its keys may be the only copy, so `recover` must not delete them. */
  noteImport(slot: number): void {
    this.#forget(slot);
  }

  #forget(slot: number): void {
    this.#targets.delete(slot);
    this.#stale.delete(slot);
  }

  /** Hides the keys of slots that another node owns now, and deletes them incrementally. */
  onSlotsLost(slots: readonly number[]): void {
    this.parts.frame.run(() => this.deletions.add(this.#moveToStaging(slots)));
  }

  /** Applies a record from the master or the AOF. That stream also carries the deletions. */
  onLeftRecord(slots: readonly number[]): void {
    for (const slot of slots) this.#targets.delete(slot); // any later key in these slots was imported
    this.parts.frame.run(() => {
      this.#moveToStaging(slots);
      this.#propagateLeft(slots);
    });
  }

  #propagateLeft(slots: readonly number[]): void {
    for (const slot of slots) this.#stale.delete(slot);
    this.#propagate(formatControlRecord({ type: "left", slots }), slots);
  }

  /** Returns the slots that still have keys to delete. */
  #moveToStaging(slots: readonly number[]): readonly number[] {
    const { keys } = this.parts.keyspace;
    const nonEmpty = slots.filter((slot) => keys.pinned.countMigrating(slot, 0) > 0);
    this.parts.snapshots.moving(nonEmpty, 0, EXPORTED_DATABASE);
    try {
      for (const slot of nonEmpty) keys.pinned.moveSlot(slot, 0, EXPORTED_DATABASE);
      return nonEmpty;
    } catch (error) {
      if (error !== OUT_OF_MEMORY) throw error;
      // There is no memory for the staging database's hashtables, so delete the keys in place.
      this.parts.snapshots.abandonCuts();
      const deletions = new SlotDeletions(this.parts, 0);
      deletions.add(nonEmpty);
      deletions.finish();
      return [];
    }
  }

  /** A full sync replaces the dataset and supplies its own lists of leaving and stale slots. */
  reset(): void {
    this.#targets.clear();
    this.#peerImports.clear();
    this.#stale.clear();
  }

  /** The records that a full sync must include, because the new replica has missed them in the log. */
  get controlRecords(): readonly string[] {
    const records = [...slotsByTarget(this.#targets)].map(([target, slots]) =>
      formatControlRecord({ type: "leaving", slots, target }),
    );
    if (this.#stale.size > 0) records.push(formatControlRecord({ type: "stale", slots: [...this.#stale] }));
    return records;
  }

  /** Call after startup or promotion. Returns this node's slots that a target may have taken. */
  recover(): ReadonlyMap<number, NodeId> {
    const { cluster } = this;
    const unresolved = new Map(this.#targets);
    this.#targets.clear();
    this.#peerImports.clear();
    this.onSlotsLost([...unresolved.keys()].filter((slot) => cluster?.ownershipOf(slot) === "other"));
    for (const slot of unresolved.keys()) if (cluster?.ownershipOf(slot) !== "self") unresolved.delete(slot);
    return unresolved;
  }

  #propagate(record: string, slots: readonly number[]): void {
    const { changes, frame } = this.parts;
    frame.run(() => changes.logControlRecord(record, slots[0] ?? 0));
  }
}
