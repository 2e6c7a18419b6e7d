// Slots that this node hands over as a whole, as those that follow it know them. Should it end before they know how that went, a
// replica that takes its place, or the node itself when it comes back, finds out: keys of slots that are another's by then are
// deleted, and whoever may have the others is asked (slot-migrations.ts).
//
// Keys of slots that have left go out of sight in one step, into a database of their own, and are deleted there: whoever looks at all
// masters finds each key once.
import { EXPORTED_DATABASE } from "../../../../assembly/abi.ts";
import type { NodeId } from "../../../cluster/bus/message.ts";
import { formatControlRecord, slotsByTarget } from "../../../migration/control-records.ts";
import { OUT_OF_MEMORY } from "../../../resp/errors.ts";
import { SlotDeletions, type SlotDeletionsParts } from "./slot-deletions.ts";
import type { Snapshots } from "../../persistence/snapshots.ts";
import type { ExecutionFrame } from "../../writes/frame.ts";
import type { ClusterAccess } from "./cluster-access.ts";

interface ExportTrackerParts extends SlotDeletionsParts {
  readonly frame: ExecutionFrame;
  readonly snapshots: Snapshots;
}

export class ExportTracker {
  cluster: Pick<ClusterAccess, "ownershipOf"> | undefined;
  /** Deletes the keys of exported slots. */
  readonly deletions: SlotDeletions;
  /** By slot: who is to have it. */
  readonly #targets = new Map<number, NodeId>();

  constructor(private readonly parts: ExportTrackerParts) {
    this.deletions = new SlotDeletions(parts, EXPORTED_DATABASE, (slots) => this.#propagateLeft(slots));
  }

  /** Another node may have the slots at any moment from here on. */
  markLeaving(slots: readonly number[], target: NodeId): void {
    for (const slot of slots) this.#targets.set(slot, target);
    this.#propagate(formatControlRecord({ type: "leaving", slots, target }), slots);
  }

  /**
   * It will not, or their keys are deleted. While writes are held nobody is told: a replica may be about to take over, and waits for
   * the very end of the log. It asks the target then, which has not taken them.
   */
  clearLeaving(slots: readonly number[]): void {
    for (const slot of slots) this.#targets.delete(slot);
    if (!this.parts.pauses.areWritesPaused)
      this.#propagate(formatControlRecord({ type: "staying", slots }), slots);
  }

  /** This slot is being imported again. Its keys may be the only copy, so `recover` must not delete them. */
  noteImport(slot: number): void {
    this.#targets.delete(slot);
  }

  /** They are another node's: nobody sees their keys here any more, which are deleted a few at a time. */
  onSlotsLost(slots: readonly number[]): void {
    this.parts.frame.run(() => this.deletions.add(this.#moveToStaging(slots)));
  }

  /** Our master says so, or an append-only file: it says as well when which key is deleted. */
  onLeftRecord(slots: readonly number[]): void {
    for (const slot of slots) this.#targets.delete(slot); // any later key in these slots was imported
    this.parts.frame.run(() => {
      this.#moveToStaging(slots);
      this.#propagateLeft(slots);
    });
  }

  #propagateLeft(slots: readonly number[]): void {
    this.#propagate(formatControlRecord({ type: "left", slots }), slots);
  }

  /** @returns those whose keys are still to be deleted */
  #moveToStaging(slots: readonly number[]): readonly number[] {
    const { keys } = this.parts.keyspace;
    const nonEmpty = slots.filter((slot) => keys.countInSlot(slot, 0) > 0);
    this.parts.snapshots.moving(nonEmpty, 0, EXPORTED_DATABASE);
    try {
      for (const slot of nonEmpty) keys.moveSlot(slot, 0, EXPORTED_DATABASE);
      return nonEmpty;
    } catch (error) {
      if (error !== OUT_OF_MEMORY) throw error;
      this.#deleteAtOnce(nonEmpty);
      return [];
    }
  }

  /** There is not even room for the tables of another database. */
  #deleteAtOnce(slots: readonly number[]): void {
    const deletions = new SlotDeletions(this.parts, 0);
    deletions.add(slots);
    deletions.finish();
  }

  /** Our master's copy takes the place of our data, and says anew which slots are leaving. */
  reset(): void {
    this.#targets.clear();
  }

  /** What those that follow us from here on have to know, and would have read in the log before. */
  get controlRecords(): readonly string[] {
    return [...slotsByTarget(this.#targets)].map(([target, slots]) =>
      formatControlRecord({ type: "leaving", slots, target }),
    );
  }

  /**
   * This node decides about its keys from here on, after a start or a failover.
   * @returns slots that are its own, as far as it knows, and that another node may have taken
   */
  recover(): ReadonlyMap<number, NodeId> {
    const { cluster } = this;
    const unresolved = new Map(this.#targets);
    this.#targets.clear();
    this.onSlotsLost([...unresolved.keys()].filter((slot) => cluster?.ownershipOf(slot) === "other"));
    for (const slot of unresolved.keys()) if (cluster?.ownershipOf(slot) !== "self") unresolved.delete(slot);
    return unresolved;
  }

  #propagate(record: string, slots: readonly number[]): void {
    const { changes, frame } = this.parts;
    frame.run(() => changes.logControlRecord(record, slots[0] ?? 0));
  }
}
