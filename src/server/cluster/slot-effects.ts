// Applies changes of slot ownership to the node's keys and to the clients that wait for them.
import { addSlot, hasSlot, type SlotBitmap } from "../../base/slot-bitmap.ts";
import type { NodeId } from "../../cluster/bus/message.ts";
import type { ClusterState } from "../../cluster/state.ts";
import type { Keys } from "../../engine/keys.ts";
import { soon } from "../../io/clock.ts";
import { contained } from "../../io/fault-domain.ts";
import type { Cron } from "../base/cron.ts";
import type { NodeScripting } from "../execution/scripting/scripting.ts";
import type { NodeTransactions } from "../execution/transactions.ts";
import type { ExportTracker } from "../migration/atomic/export-tracker.ts";
import type { ImportStaging } from "../migration/atomic/import-staging.ts";
import type { SlotDeletions } from "../migration/atomic/slot-deletions.ts";
import type { NodeSlotMigrations } from "../migration/slot-migrations.ts";
import type { SplitSlots } from "../persistence/split-slots.ts";
import type { BlockedKeys } from "../pubsub/blocked-keys.ts";
import type { NodePubSub } from "../pubsub/pubsub.ts";
import type { ExecutionFrame } from "../writes/frame.ts";
import type { Pauses } from "../writes/pauses.ts";
import type { SlotKeyInvalidator } from "../writes/slot-key-invalidator.ts";
import type { NodeSlotStats } from "./slot-stats.ts";

/** The part of the cluster that the effects of its state machine use. */
export interface ClusterView {
  readonly state: Readonly<ClusterState>;
  readonly isMaster: boolean;
  readonly routing: { routesChanged(): void };
  reportReplication(): void;
  syncToDisk(): boolean;
}

interface SlotEffectsParts {
  readonly blocking: BlockedKeys;
  readonly cron: Cron;
  readonly disownedKeys: SlotKeyInvalidator;
  readonly exportTracker: ExportTracker;
  readonly frame: ExecutionFrame;
  readonly importStaging: ImportStaging;
  readonly keys: Keys;
  readonly pauses: Pauses;
  readonly pubsub: NodePubSub;
  readonly scripting: NodeScripting;
  readonly slotDeletions: SlotDeletions;
  readonly slotMigrations: NodeSlotMigrations;
  readonly slotStats: NodeSlotStats;
  readonly splitSlots: SplitSlots;
  readonly transactions: NodeTransactions;
}

export class SlotEffects {
  /** Lost slots whose keys are about to be hidden. */
  readonly #lost = new Set<number>();
  /** Lost slots whose keys stay until nodes.conf can be saved. */
  readonly #postponed = new Set<number>();
  #areSplitSlotsOutdated = false;

  constructor(private readonly parts: SlotEffectsParts) {}

  /** True while the keyspace may still show the keys of a slot that another master owns. */
  get showsLostKeys(): boolean {
    return this.#lost.size > 0 || this.#postponed.size > 0;
  }

  get staleSlots(): ReadonlySet<number> {
    return this.parts.exportTracker.staleSlots;
  }

  get leavingSlots(): ReadonlyMap<number, NodeId> {
    return this.parts.exportTracker.targets;
  }

  routesChanged(cluster: ClusterView): void {
    const { isMaster, routing, state } = cluster;
    const { blocking, exportTracker, frame, importStaging, slotDeletions } = this.parts;
    this.parts.slotMigrations.routesChanged();
    const served = servedSlots(state);
    for (const slots of [this.#lost, this.#postponed])
      for (const slot of slots) if (!isMaster || hasSlot(served, slot)) slots.delete(slot);
    this.#updateFrozen(state);
    if (isMaster && !state.isLoading)
      exportTracker.updateStale(
        [...state.lostSlots.keys(), ...state.slots.unverified.keys()],
        (slot) => hasSlot(served, slot) || state.slots.owner(slot) === undefined,
      );
    for (const slot of state.slots.importing.keys()) exportTracker.noteImport(slot);
    // Finish the pending deletions in served slots now, or they would delete newly written keys.
    frame.run(() => {
      slotDeletions.finish(served);
      importStaging.finishDeletions(served);
    });
    this.#areSplitSlotsOutdated = true;
    this.logSplitSlots(cluster);
    // A bound connection's watches follow the database, and no key changes while its slot is leaving.
    this.parts.transactions.routesChanged(
      (slot, isBound) =>
        (state.slots.leaving.has(slot) && !isBound) ||
        state.slots.owner(slot) !== state.shardMasterOf(state.myself),
    );
    routing.routesChanged();
    this.parts.slotStats.routesChanged(state);
    blocking.redirectMovedKeys();
    this.parts.pubsub.routesChanged();
  }

  /** Logs the changes of the open slots, unless the log must not grow now. Call it again before keys can move. */
  logSplitSlots({ isMaster, state }: ClusterView): void {
    const { pauses, scripting, splitSlots } = this.parts;
    if (!this.#areSplitSlotsOutdated || !isMaster || state.isLoading) return;
    if (!pauses.allowsLocalDeletions || scripting.busy !== undefined) return;
    this.#areSplitSlotsOutdated = false;
    splitSlots.update(state);
  }

  /** Hides the keys of lost slots, after a later effect has redirected the waiting clients. */
  onSlotsLost(slots: readonly number[], cluster: ClusterView): void {
    for (const slot of slots) this.#lost.add(slot);
    this.#updateFrozen(cluster.state);
    const hide = (): void => {
      for (const slot of slots) this.#lost.delete(slot);
      this.#hide(slots, cluster);
    };
    queueMicrotask(contained(() => soon(() => this.parts.scripting.whenIdle(hide))));
  }

  /** Retries the deletions that a failed save of nodes.conf has postponed. */
  retryDeletions(cluster: ClusterView): void {
    if (this.#postponed.size === 0 || this.parts.scripting.busy !== undefined) return;
    const slots = [...this.#postponed];
    this.#postponed.clear();
    this.#hide(slots, cluster);
  }

  #hide(slots: readonly number[], cluster: ClusterView): void {
    if (!cluster.isMaster) return;
    const { cron, exportTracker, keys } = this.parts;
    const served = servedSlots(cluster.state);
    const nonEmpty = slots.filter((slot) => !hasSlot(served, slot) && keys.pinned.countInSlot(slot) > 0);
    // The new owner must be on disk before the deletion is. Otherwise this node could restart without the
    // keys, find that the target has failed, and take the empty slots back.
    if (nonEmpty.length === 0 || cluster.syncToDisk()) exportTracker.onSlotsLost(nonEmpty);
    else for (const slot of nonEmpty) this.#postponed.add(slot);
    this.#updateFrozen(cluster.state);
    cron.wake();
  }

  /** Leaves expiry and eviction to the other master, in the slots that it owns or may already own. */
  #updateFrozen({ slots }: Readonly<ClusterState>): void {
    this.parts.keys.slots.setFrozen([...slots.leaving.keys(), ...this.#lost, ...this.#postponed]);
  }

  /** Invalidates the keys in the background, after the waiting clients have been redirected. */
  disown(slots: readonly number[]): void {
    this.parts.disownedKeys.add(slots);
    soon(() => this.parts.cron.wake());
  }

  noteImport(slot: number): void {
    this.#postponed.delete(slot);
    this.parts.exportTracker.noteImport(slot);
  }

  finishDeletions(): void {
    this.parts.frame.run(() => this.parts.slotDeletions.finish());
  }
}

function servedSlots({ myself, slots }: Readonly<ClusterState>): SlotBitmap {
  const served = myself.slots.slice();
  for (const slot of slots.importing.keys()) addSlot(served, slot);
  return served;
}
