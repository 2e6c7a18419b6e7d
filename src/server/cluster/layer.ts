// Builds the cluster layer: the cluster state machine, its effects on the node, and per-slot statistics.
import { NO_EPOCH } from "../../log/position.ts";
import type { BaseLayer } from "../base/layer.ts";
import type { ConnectionsLayer } from "../connections/layer.ts";
import type { WritesLayer } from "../writes/layer.ts";
import { SlotKeyInvalidator } from "../writes/slot-key-invalidator.ts";
import type { PubSubLayer } from "../pubsub/layer.ts";
import { CallTimer } from "../execution/call-timer.ts";
import type { ExecutionLayer } from "../execution/layer.ts";
import { SlotTimer } from "../execution/slot-timer.ts";
import type { PersistenceLayer } from "../persistence/layer.ts";
import type { ReplicationLayer } from "../replication/layer.ts";
import type { MigrationLayer } from "../migration/layer.ts";
import { AddressGate } from "./address-gate.ts";
import { Cluster } from "./cluster.ts";
import { ClusterEffects } from "./effects.ts";
import { SlotEffects } from "./slot-effects.ts";
import { NodeSlotStats } from "./slot-stats.ts";
import { SoloDatabases } from "./solo-databases.ts";
import { ConfigError } from "../../config/kinds.ts";
import type { AccessLayer } from "../access/layer.ts";
import { BoundConnections } from "./bound/connections.ts";
import { ReplayBuffers } from "./bound/replay-buffers.ts";
import { BoundPipelines } from "./bound/pipelines.ts";
import { SubscriberGate } from "./bound/subscriber-gate.ts";

interface LowerLayers {
  readonly base: BaseLayer;
  readonly connections: ConnectionsLayer;
  readonly access: AccessLayer;
  readonly writes: WritesLayer;
  readonly pubsub: PubSubLayer;
  readonly execution: ExecutionLayer;
  readonly persistence: PersistenceLayer;
  readonly replication: ReplicationLayer;
  readonly migration: MigrationLayer;
}

export interface ClusterLayer {
  readonly bindings: BoundConnections;
  readonly replayBuffers: ReplayBuffers;
  /** Undefined when cluster mode is off. */
  readonly cluster: Cluster | undefined;
  readonly disownedKeys: SlotKeyInvalidator;
  readonly slotStats: NodeSlotStats;
  readonly soloDatabases: SoloDatabases;
}

/** Throws a StartError if nodes.conf is in use or invalid. */
export function createCluster(lower: LowerLayers): ClusterLayer {
  const { backlog, config, directory, domain, isDurable, keys, links, log } = lower.base;
  const { conditions, databaseScope, gates, memory, reply, role, stats, table } = lower.base;
  const { clients, replyBarrier, tls } = lower.connections;
  const { changes, cron, feed, frame, pauses } = lower.writes;
  const { blockedClients, blocking, pubsub } = lower.pubsub;
  const { admission, dispatcher, observer, router, scripting, transactions } = lower.execution;
  const { aof, databases, persistence, splitSlots } = lower.persistence;
  const { replication } = lower.replication;
  const { exportTracker, importStaging, migration, slotDeletions, slotMigrations } = lower.migration;
  const { master, state } = replication;

  const { bindings, replayBuffers } = createBindings(lower);
  const disownedKeys = new SlotKeyInvalidator({ keys, memory }, feed);
  const slotStats = new NodeSlotStats({ blockedClients, cron, keys, reply });
  const slotEffects = new SlotEffects({
    blocking,
    cron,
    disownedKeys,
    exportTracker,
    frame,
    importStaging,
    keys,
    pauses,
    pubsub,
    scripting,
    slotDeletions,
    slotMigrations,
    slotStats,
    splitSlots,
    transactions,
  });
  const soloDatabases = new SoloDatabases({
    blockedClients,
    clients,
    conditions,
    databaseScope,
    frame,
    keys,
    log,
    persistence,
    scripting,
    state,
  });
  const effects = new ClusterEffects({
    bindings,
    replayBuffers,
    cron,
    databases,
    frame,
    log,
    migration,
    pauses,
    pubsub,
    replication,
    role,
    scripting,
    slotEffects,
    slotMigrations,
    soloDatabases,
  });
  const openCluster = (): Cluster =>
    new Cluster({
      acl: lower.access.acl,
      bindings,
      replayBuffers,
      backlog,
      config,
      directory,
      effects,
      isDurable,
      keys,
      log,
      memory,
      persistence,
      pubsub,
      replyBarrier,
      role,
      slotEffects,
      soloDatabases,
      splitSlots,
      table,
      tls,
    });
  const cluster = config.flag("cluster-enabled") ? domain.within(openCluster) : undefined;

  config.watch("cluster-pinned-databases", (isOn) => {
    const obstacle = soloDatabases.setPinning(isOn);
    if (obstacle !== undefined) throw new ConfigError(obstacle);
  });
  keys.pinned.areLocal = () => role.isReplica && !config.flag("cluster-pinned-databases");
  soloDatabases.pinningChanged.on(() => replication.onPinningChanged());
  for (const event of [frame.stalled, state.changed, migration.settledWhilePaused])
    event.on(() => cluster?.reportReplication());
  cluster?.wasReset.on(() => (state.epoch = NO_EPOCH));
  migration.starting.on(() => cluster && slotEffects.logSplitSlots(cluster));
  config.watch("cluster-slot-stats-enabled", (enabled) => {
    if (!slotStats.enable(enabled, cluster?.state)) return;
    const { counters } = slotStats;
    if (counters === undefined) return dispatcher.setTimer(new CallTimer(stats, observer, table));
    dispatcher.setTimer(
      new SlotTimer(
        { backlog, blockedClients, changes, master, memory, observer, router, slotStats, stats, table },
        counters,
      ),
    );
  });

  links.connect(admission, "address", cluster && new AddressGate(cluster, gates, table));
  links.connect(bindings, "cluster", cluster);
  links.connect(clients, "bus", cluster?.bus);
  links.connect(pubsub, "cluster", cluster);
  links.connect(pubsub, "slotStats", slotStats);
  links.connect(blockedClients, "slotStats", slotStats);
  links.connect(blocking, "cluster", cluster);
  links.connect(router, "authority", cluster?.routing);
  links.connect(aof, "bus", cluster?.bus);
  links.connect(state, "cluster", cluster);
  links.connect(slotMigrations, "cluster", cluster);
  return { bindings, cluster, disownedKeys, replayBuffers, slotStats, soloDatabases };
}

function createBindings(lower: LowerLayers): { bindings: BoundConnections; replayBuffers: ReplayBuffers } {
  const { conditions, config, gates, links, table } = lower.base;
  const { clients } = lower.connections;
  const { acl } = lower.access;
  const { blockedClients, notifications, pubsub, tracking } = lower.pubsub;
  const { admission, longScripts, router, transactions } = lower.execution;

  const replayBuffers = new ReplayBuffers(lower.writes.feed, notifications);
  const subscriberGate = new SubscriberGate(gates, table);
  const pipelines = new BoundPipelines({ conditions, pubsub, router, table });
  const bindings = new BoundConnections({
    acl,
    blockedClients,
    clients,
    config,
    replayBuffers,
    pipelines,
    pubsub,
    subscriberGate,
    table,
    tracking,
    transactions,
  });

  notifications.published.on((database, channel, payload) =>
    replayBuffers.onNotification(database, channel, payload),
  );
  clients.clientClosed.on((client) => bindings.onClientClosed(client));
  longScripts.suspended.on((client, busy) => pipelines.onScriptSuspended(client, busy));
  transactions.replacing.on((database) => replayBuffers.onReplaced(database));
  links.connect(admission, "subscribers", subscriberGate);
  links.declare(bindings, "cluster");
  return { bindings, replayBuffers };
}
