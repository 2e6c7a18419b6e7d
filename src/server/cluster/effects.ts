// Executes the effects of the cluster state machine on the rest of the node, and collects the replication
// facts that the machine needs. The bus executes its own effects.
import type { NodeEffect } from "../../cluster/bus/bus.ts";
import type { ReplicationFacts } from "../../cluster/state.ts";
import type { DataPosition } from "../../cluster/options.ts";
import { steadyMs } from "../../io/clock.ts";
import type { Log } from "../../io/serving/log.ts";
import type { Cron } from "../base/cron.ts";
import type { NodeRole } from "../base/role.ts";
import type { NodeScripting } from "../execution/scripting/scripting.ts";
import type { NodeSlotMigrations } from "../migration/slot-migrations.ts";
import type { NodeMigration } from "../migration/migrate/migration.ts";
import type { NodeDatabases } from "../persistence/databases.ts";
import type { NodePubSub } from "../pubsub/pubsub.ts";
import type { NodeReplication } from "../replication/replication.ts";
import type { WriteAcks } from "../replication/write-acks.ts";
import type { ExecutionFrame } from "../writes/frame.ts";
import type { Pauses } from "../writes/pauses.ts";
import type { ClusterView, SlotEffects } from "./slot-effects.ts";
import type { SoloDatabases } from "./solo-databases.ts";
import type { BoundConnections } from "./bound/connections.ts";
import type { ReplayBuffers } from "./bound/replay-buffers.ts";

interface EffectParts {
  readonly bindings: BoundConnections;
  readonly replayBuffers: ReplayBuffers;
  readonly cron: Cron;
  readonly databases: NodeDatabases;
  readonly frame: ExecutionFrame;
  readonly log: Log;
  readonly migration: NodeMigration;
  readonly pauses: Pauses;
  readonly pubsub: NodePubSub;
  readonly replication: NodeReplication;
  readonly role: NodeRole;
  readonly scripting: NodeScripting;
  readonly slotEffects: SlotEffects;
  readonly slotMigrations: NodeSlotMigrations;
  readonly soloDatabases: SoloDatabases;
}

const OWNERSHIP_EFFECTS: ReadonlySet<NodeEffect["type"]> = new Set([
  "emptyKeyspace",
  "disownSlotKeys",
  "replicateFrom",
  "resumeWrites",
  "routesChanged",
]);

export class ClusterEffects {
  /** Until then, a manual failover waits for the last write to commit. Only the successor may be able to commit it. */
  #commitDeadlineMs = 0;

  constructor(private readonly parts: EffectParts) {}

  execute(effect: Exclude<NodeEffect, { type: "resolve" }>, cluster: ClusterView): void {
    const { cron, databases, frame, replayBuffers, log, pauses, pubsub, replication, slotEffects } =
      this.parts;
    // A ticket must precede the replies and invalidations that a lost slot causes.
    if (OWNERSHIP_EFFECTS.has(effect.type)) this.parts.bindings.update();
    switch (effect.type) {
      case "log":
        return log.write(effect.level, effect.text);
      case "emptyKeyspace":
        frame.run(() => databases.discard(false));
        databases.finishLoad();
        return replication.onDataDiscarded();
      case "deleteSlotKeys":
        return slotEffects.onSlotsLost(effect.slots, cluster);
      case "disownSlotKeys":
        return slotEffects.disown(effect.slots);
      case "routesChanged":
        this.parts.soloDatabases.update(cluster.state);
        replication.writeHold.routesChanged();
        replication.position.onRoutesChanged();
        replication.master.acks.refresh();
        return slotEffects.routesChanged(cluster);
      case "replicateFrom":
        replication.transitions.becomeReplica(effect.ip, effect.port, effect.sharesHistory);
        return;
      case "promote":
        replication.transitions.becomeMaster();
        return cron.wake();
      case "pauseWrites":
        replication.master.leaveAmbiguousOffset();
        pauses.begin("failover", "write", Infinity);
        this.#commitDeadlineMs = steadyMs() + cluster.state.options.manualFailoverTimeoutMs / 2;
        this.parts.slotMigrations.wake(); // the masters must vote for the replica, not for a slot transfer
        return cluster.reportReplication(); // the offset may be final now
      case "exportedLastSlot":
        return replication.master.acks.onExportedAll();
      case "listChanged":
        return replication.master.acks.refresh();
      case "resumeWrites":
        return pauses.end("failover");
      case "deliver":
        if (replayBuffers.isActive) replayBuffers.onMessage(effect, effect.publisher, effect.position);
        return pubsub.publishFromPeer(effect, effect.position);
      case "handoverStarted":
        return replayBuffers.onHandoverStarted(effect.handover, effect.databases);
      case "handoverEnded":
        return this.parts.bindings.onHandoverEnded(effect.id, effect.database, effect.isTaken);
      case "handoverReported":
        return this.parts.bindings.onHandoverReported(effect.report);
      case "subscriptionsKnown":
        return pubsub.onSubscriptionsConfirmed();
      case "handoverReady":
      case "epochReserved":
        return this.parts.slotMigrations.wake();
      default:
        effect satisfies never;
    }
  }

  dataPosition(): DataPosition {
    return this.parts.replication.position.forComparison();
  }

  get acks(): WriteAcks {
    return this.parts.replication.master.acks;
  }

  replicationFacts(): ReplicationFacts {
    const { migration, pauses, role, scripting } = this.parts;
    const { master, replica, state } = this.parts.replication;
    const indexes = role.isReplica ? state.indexes.buildState : undefined;
    // MIGRATE may still delete the keys in flight, and a running script may still write.
    const mayStillWrite = !migration.inFlight.isEmpty || scripting.busy !== undefined;
    const mayStillCommit = master.acks.isCommitting && steadyMs() < this.#commitDeadlineMs;
    return {
      offset: replica.electionOffset,
      masterLinkUp: replica.machine.isOnline,
      masterLastSeenAtMs: replica.masterSeenAtMs,
      writesPaused: pauses.areWritesPaused && !mayStillWrite && !mayStillCommit,
      ...(replica.isLoading && { isLoadingFullSync: true as const }),
      ...(indexes && { indexes }),
      session: state.hasHistory ? state.session : undefined,
      ...(master.acks.disk.isFailing && { isDiskFailing: true as const }),
    };
  }
}
