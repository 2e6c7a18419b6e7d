// What the cluster machine wants done to the rest of the node: to its role, its keys and its clients. What concerns the bus
// alone is the bus's affair.
import type { NodeEffect } from "../../cluster/bus/bus.ts";
import type { SlotBitmap } from "../../cluster/bus/message.ts";
import { hasSlot } from "../../cluster/bus/slot-bitmap.ts";
import { soon } from "../../io/clock.ts";
import { contained } from "../../io/fault-domain.ts";
import type { Log } from "../../io/serving/log.ts";
import type { Pauses } from "../writes/pauses.ts";
import type { ImportStaging } from "../migration/atomic/import-staging.ts";
import type { ExportTracker } from "../migration/atomic/export-tracker.ts";
import type { NodeSlotMigrations } from "../migration/atomic/slot-migrations.ts";
import type { NodeReplication } from "../replication/replication.ts";
import type { ExecutionFrame } from "../writes/frame.ts";
import type { BlockedKeys } from "../pubsub/blocked-keys.ts";
import type { NodePubSub } from "../pubsub/pubsub.ts";
import type { Cron } from "../base/cron.ts";
import type { NodeDatabases } from "../persistence/databases.ts";
import type { Cluster } from "./cluster.ts";
import type { SlotKeyInvalidator } from "../writes/slot-key-invalidator.ts";
import type { SlotDeletions } from "../migration/atomic/slot-deletions.ts";
import type { NodeSlotStats } from "./slot-stats.ts";

export interface EffectParts {
  readonly importStaging: ImportStaging;
  readonly blocking: BlockedKeys;
  readonly cluster: Cluster | undefined;
  readonly cron: Cron;
  readonly exportTracker: ExportTracker;
  readonly disownedKeys: SlotKeyInvalidator;
  readonly databases: NodeDatabases;
  readonly frame: ExecutionFrame;
  readonly log: Log;
  readonly pauses: Pauses;
  readonly pubsub: NodePubSub;
  readonly replication: NodeReplication;
  readonly scripting: { whenIdle(work: () => void): void };
  readonly slotDeletions: SlotDeletions;
  readonly slotMigrations: NodeSlotMigrations;
  readonly slotStats: NodeSlotStats;
}

export class ClusterEffects {
  /** @param reportReplication has the machine hear how replication stands */
  constructor(
    private readonly parts: EffectParts,
    private readonly reportReplication: () => void,
  ) {}

  execute(effect: NodeEffect): void {
    const { blocking, cluster, cron, databases, frame, log, pauses, pubsub } = this.parts;
    const { exportTracker, disownedKeys, replication, slotDeletions, slotMigrations, slotStats } = this.parts;
    switch (effect.type) {
      case "log":
        return log.write(effect.level, effect.text);
      case "emptyKeyspace":
        frame.run(() => databases.discard(false));
        databases.finishLoad();
        return replication.onDataDiscarded();
      case "deleteSlotKeys":
        return this.#onSlotsLost(effect.slots);
      case "disownSlotKeys":
        disownedKeys.add(effect.slots);
        return this.#wakeLater();
      case "replicateFrom":
        slotDeletions.cancel();
        return void replication.replicateFrom(effect.ip, effect.port, effect.sharesHistory);
      case "promote":
        replication.promote();
        slotMigrations.recover(exportTracker.recover());
        return cron.wake();
      case "pauseWrites":
        replication.master.leaveOffsetZero();
        pauses.begin("failover", "write", effect.untilMs);
        slotMigrations.wake(); // the masters are to vote for the replica, not for slots that move
        // Nothing written after this moment can be acknowledged any more: the offset is final.
        return this.reportReplication();
      case "fenceAcks":
        replication.replica.isFenced = effect.on;
        return this.reportReplication(); // what was acknowledged so far is all there is
      case "resumeWrites":
        return pauses.end("failover");
      case "deliver":
        return void pubsub.publish(effect.shard ? "shard" : "channel", effect.channel, effect.payload);
      case "subscriptionsKnown":
        return pubsub.onSubscriptionsConfirmed();
      case "epochReserved":
        return slotMigrations.wake();
      case "routesChanged":
        slotMigrations.routesChanged();
        for (const slot of cluster?.state.slots.importing.keys() ?? []) exportTracker.noteImport(slot);
        if (cluster !== undefined) this.#deleteServed(cluster.servedSlots);
        cluster?.routing.routesChanged();
        slotStats.routesChanged();
        blocking.redirectMovedKeys();
        return pubsub.routesChanged();
      default:
        effect satisfies never;
    }
  }

  /**
   * Slots have left: their keys go out of sight. Clients that waited for the new owner are told of it before, and are released only
   * by an effect that follows.
   */
  #onSlotsLost(slots: readonly number[]): void {
    const hide = (): void => {
      const { cluster, cron, exportTracker } = this.parts;
      if (cluster?.isMaster !== true) return;
      const served = cluster.servedSlots;
      exportTracker.onSlotsLost(slots.filter((slot) => !hasSlot(served, slot)));
      cron.wake();
    };
    queueMicrotask(contained(() => soon(() => this.parts.scripting.whenIdle(hide))));
  }

  /** What is still to be deleted of slots that may be served here from now on: it is not to be taken for what is written then. */
  #deleteServed(served: SlotBitmap): void {
    const { importStaging, frame, slotDeletions } = this.parts;
    frame.run(() => {
      slotDeletions.finish(served);
      importStaging.finishDeletions(served);
    });
  }

  /** There is work for the background tasks; clients that waited for the slots' new owner are told first. */
  #wakeLater(): void {
    soon(() => this.parts.cron.wake());
  }
}
