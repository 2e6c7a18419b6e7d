// Builds the introspection layer: INFO, metrics, and the interface of the administrative commands.
import type { Administration } from "../../commands/administration.ts";
import type { BaseLayer } from "../base/layer.ts";
import type { ConnectionsLayer } from "../connections/layer.ts";
import type { AccessLayer } from "../access/layer.ts";
import type { WritesLayer } from "../writes/layer.ts";
import type { PubSubLayer } from "../pubsub/layer.ts";
import type { ExecutionLayer } from "../execution/layer.ts";
import type { PersistenceLayer } from "../persistence/layer.ts";
import type { ReplicationLayer } from "../replication/layer.ts";
import type { MigrationLayer } from "../migration/layer.ts";
import type { ClusterLayer } from "../cluster/layer.ts";
import type { SearchLayer } from "../search/layer.ts";
import type { SettingsLayer } from "../settings/layer.ts";
import type { Sentinel } from "../sentinel/sentinel.ts";
import { configAdmin } from "./configure.ts";
import { controlAdmin, type ShutdownControl } from "./control.ts";
import { NodeDebugging } from "./debugging.ts";
import { Info, type Sections } from "./info.ts";
import { memoryAdmin } from "./memory.ts";
import { collectSamples } from "./metrics/metric-samples.ts";
import { MetricsPort } from "./metrics/port.ts";
import { memoryFields } from "./sections/memory.ts";
import { peerSections } from "./sections/peers.ts";
import { persistenceFields } from "./sections/persistence.ts";
import { processSections } from "./sections/process.ts";
import { searchFields } from "./sections/search.ts";
import { latencyOf, seriesSections } from "./sections/series.ts";
import { resetStatistics, statsFields } from "./sections/stats.ts";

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
  readonly cluster: ClusterLayer;
  readonly search: SearchLayer;
  readonly settings: SettingsLayer | undefined;
  readonly sentinel: Sentinel | undefined;
}

export interface IntrospectionLayer {
  readonly metrics: MetricsPort;
  readonly admin: Administration & { readonly debugging: NodeDebugging };
}

export function createIntrospection(lower: LowerLayers, shutdown: ShutdownControl): IntrospectionLayer {
  const { backlog, conditions, config, directory, domain, keys, latencyMonitor, log } = lower.base;
  const { memory, rdb, reply, role, stats, status, table } = lower.base;
  const { clients, ports, tlsPorts, users } = lower.connections;
  const { changes, cron, defrag, eviction, expiry, idleMemory, pauses } = lower.writes;
  const { blockedClients, pubsub, tracking } = lower.pubsub;
  const { commandLogs, functions, scripting } = lower.execution;
  const { aof, databases, persistence, snapshots } = lower.persistence;
  const { replication } = lower.replication;
  const { migration } = lower.migration;
  const { cluster, slotStats } = lower.cluster;
  const { master } = replication;

  const memoryUsage = memoryAdmin({
    aof,
    backlog,
    clients,
    cluster,
    config,
    defrag,
    functions,
    idleMemory,
    keys,
    maintenance: lower.search.maintenance,
    master,
    memory,
    replica: replication.replica,
    scripting,
    stats,
  });
  const info = createInfo(lower, shutdown, memoryUsage);
  const metrics = new MetricsPort({ config, directory, domain, log }, () =>
    collectSamples({ cluster, commandLogs, config, info, keys, latencyMonitor, master, stats, table }),
  );
  const debugging = new NodeDebugging({
    aof,
    backlog,
    blockedClients,
    clients,
    cluster,
    conditions,
    cron,
    databases,
    expiry,
    log,
    memory,
    rdb,
    replication,
    role,
    scripting,
    snapshots,
    status,
  });
  const admin: IntrospectionLayer["admin"] = {
    ...memoryUsage,
    ...configAdmin({ blockedClients, config, log, metrics, ports, reply, tlsPorts, users }),
    ...controlAdmin({ blockedClients, clients, log, pauses, scripting, shutdown }),
    commandLogs,
    latencyMonitor,
    persistence,
    appendOnly: aof,
    debugging,
    get isReplica() {
      return role.isReplica;
    },
    info: (names, reader) => info.render(names, reader),
    latencyOf: (id) => latencyOf(stats, id),
    resetStatistics: () =>
      resetStatistics({
        aof,
        changes,
        commandLogs,
        defrag,
        eviction,
        keys,
        memory,
        migration,
        pubsub,
        slotStats,
        stats,
        tracking,
      }),
  };
  config.watch("latency-tracking", (isOn) => (stats.tracksLatency = isOn));
  return { metrics, admin };
}

function createInfo(
  lower: LowerLayers,
  shutdown: ShutdownControl,
  memoryUsage: Pick<Administration, "memoryStats">,
): Info {
  const { conditions, config, keys, stats, status, table } = lower.base;
  const { clients, tls } = lower.connections;
  const { acl } = lower.access;
  const { changes, defrag, eviction } = lower.writes;
  const { blockedClients, blocking, pubsub, tracking } = lower.pubsub;
  const { commandLogs, functions, hotKeys, transactions } = lower.execution;
  const { aof, persistence } = lower.persistence;
  const { replication } = lower.replication;
  const { migration, slotMigrations } = lower.migration;
  const { cluster } = lower.cluster;
  const { maintenance } = lower.search;
  const { sentinel } = lower;
  const { replica } = replication;

  const sections: Sections = {
    ...processSections(config, tls, status, shutdown),
    ...peerSections({
      blockedClients,
      blocking,
      clients,
      cluster,
      config,
      hold: lower.settings?.hold,
      pubsub,
      replication,
      sentinel,
      tracking,
      transactions,
    }),
    ...seriesSections({ commandLogs, config, keys, stats, table }),
    Memory: () => memoryFields(memoryUsage.memoryStats(), { config, functions, slotMigrations, stats }),
    Persistence: () => persistenceFields({ aof, changes, conditions, persistence, replica }),
    Threads: () => [
      ["io_thread_0", { clients: clients.count, reads: stats.totals.reads, writes: stats.totals.writes }],
    ],
    Hotkeys: () => hotKeys.infoFields(),
    Search: () => searchFields(maintenance),
    Stats: () =>
      statsFields({
        acl,
        changes,
        commandLogs,
        defrag,
        eviction,
        keys,
        migration,
        pubsub,
        stats,
        table,
        tracking,
      }),
  };
  return new Info(config, sections, maintenance);
}
