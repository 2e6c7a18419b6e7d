// Builds the migration layer: MIGRATE, which moves keys, and atomic migration, which moves whole slots.
import type { BaseLayer } from "../base/layer.ts";
import type { ConnectionsLayer } from "../connections/layer.ts";
import type { WritesLayer } from "../writes/layer.ts";
import type { PubSubLayer } from "../pubsub/layer.ts";
import type { ExecutionLayer } from "../execution/layer.ts";
import type { PersistenceLayer } from "../persistence/layer.ts";
import type { ReplicationLayer } from "../replication/layer.ts";
import { ExportTracker } from "./atomic/export-tracker.ts";
import { ImportClaims } from "./atomic/import-claims.ts";
import { ImportInvalidations } from "./atomic/import-invalidations.ts";
import { ImportStaging } from "./atomic/import-staging.ts";
import type { SlotDeletions } from "./atomic/slot-deletions.ts";
import { NodeSlotMigrations } from "./slot-migrations.ts";
import { NodeMigration } from "./migrate/migration.ts";

interface LowerLayers {
  readonly base: BaseLayer;
  readonly connections: ConnectionsLayer;
  readonly writes: WritesLayer;
  readonly pubsub: PubSubLayer;
  readonly execution: ExecutionLayer;
  readonly persistence: PersistenceLayer;
  readonly replication: ReplicationLayer;
}

export interface MigrationLayer {
  readonly migration: NodeMigration;
  readonly exportTracker: ExportTracker;
  readonly slotDeletions: SlotDeletions;
  readonly importInvalidations: ImportInvalidations;
  readonly importStaging: ImportStaging;
  readonly slotMigrations: NodeSlotMigrations;
}

export function createMigration(lower: LowerLayers): MigrationLayer {
  const { backlog, conditions, config, databaseScope, gates, keys, links, log, memory, role, table } =
    lower.base;
  const { clients, tls } = lower.connections;
  const { changes, cron, eviction, feed, frame, pauses } = lower.writes;
  const { blockedClients, blocking, tracking } = lower.pubsub;
  const { admission, dispatcher, scripting, transactions } = lower.execution;
  const { controlRecord, databases, keyspace, persistence, snapshots, storedCatalog } = lower.persistence;
  const { master, state, transitions, waiters } = lower.replication.replication;

  const migration = new NodeMigration({
    blockedClients,
    blocking,
    changes,
    clients,
    config,
    feed,
    frame,
    gates,
    keyspace,
    log,
    pauses,
    snapshots,
    tls,
    transactions,
  });
  const exportTracker = new ExportTracker({ changes, feed, frame, keyspace, pauses, snapshots });
  const slotDeletions = exportTracker.deletions;
  const importInvalidations = new ImportInvalidations({ keys, memory, tracking });
  const importStaging = new ImportStaging({
    blocking,
    changes,
    config,
    cron,
    dispatcher,
    eviction,
    exportTracker,
    feed,
    frame,
    importInvalidations,
    keyspace,
    master,
    pauses,
    snapshots,
  });
  const slotMigrations = new NodeSlotMigrations({
    blockedClients,
    config,
    duplicates: migration.duplicates,
    log,
    slotsInDoubt: migration.slotsInDoubt,
    table,
    tls,
    source: {
      changes,
      config,
      exportTracker,
      keys,
      log,
      pauses,
      scripting,
      snapshots,
      storedCatalog,
      tls,
      waiters,
    },
    target: {
      backlog,
      claims: new ImportClaims({ changes, frame, waiters }),
      clients,
      conditions,
      databaseScope,
      importStaging,
      master,
      pauses,
      persistence,
      pinned: keys.pinned,
      state,
      storedCatalog,
      waiters,
    },
  });

  for (const event of [controlRecord, state.controlRecordReceived]) {
    event.on((client, text) => importStaging.onControlRecord(client, text));
    event.on((_, text) => lower.persistence.splitSlots.onControlRecord(text));
  }
  transitions.demoting.on(() => slotMigrations.cancelDeletions());
  role.changed.on((isReplica) => isReplica && migration.abort());
  transitions.promoted.on(() => slotMigrations.recover());
  transitions.promoted.on(() => migration.slotsInDoubt.addAll());
  databases.flushing.on((database = 0) => database === 0 && slotMigrations.beforeFlush());

  links.connect(eviction, "reclaimers", [slotDeletions, importStaging]);
  links.connect(blocking, "keysInFlight", migration.inFlight);
  links.connect(admission, "keysInFlight", migration.inFlight);
  links.connect(admission, "slotsInDoubt", migration.slotsInDoubt);
  links.connect(state, "exports", exportTracker);
  links.declare(slotMigrations, "cluster");
  return { migration, exportTracker, slotDeletions, importInvalidations, importStaging, slotMigrations };
}
