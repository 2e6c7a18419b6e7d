// Collects the modules that command handlers may use, as `ctx.server`.
import { EXPIRED_ALIVE, STATE_KEEP_EXPIRED } from "../../assembly/abi.ts";
import type { Server } from "../commands/context.ts";
import type { BaseLayer } from "./base/layer.ts";
import type { AccessLayer } from "./access/layer.ts";
import type { PubSubLayer } from "./pubsub/layer.ts";
import type { ExecutionLayer } from "./execution/layer.ts";
import type { PersistenceLayer } from "./persistence/layer.ts";
import type { ReplicationLayer } from "./replication/layer.ts";
import type { MigrationLayer } from "./migration/layer.ts";
import type { ClusterLayer } from "./cluster/layer.ts";
import type { SearchLayer } from "./search/layer.ts";
import type { SeriesLayer } from "./series/layer.ts";
import type { SettingsLayer } from "./settings/layer.ts";
import type { IntrospectionLayer } from "./introspection/layer.ts";

interface LowerLayers {
  readonly base: BaseLayer;
  readonly access: AccessLayer;
  readonly pubsub: PubSubLayer;
  readonly execution: ExecutionLayer;
  readonly persistence: PersistenceLayer;
  readonly replication: ReplicationLayer;
  readonly migration: MigrationLayer;
  readonly cluster: ClusterLayer;
  readonly search: SearchLayer;
  readonly series: SeriesLayer;
  readonly settings: SettingsLayer | undefined;
}

export function createCommandServer(lower: LowerLayers, { admin }: IntrospectionLayer): Server {
  const { config, databaseScope, keys, memory, role, table } = lower.base;
  const { acl } = lower.access;
  const { blocking, pubsub, tracking } = lower.pubsub;
  const { functions, hotKeys, restores, router, scripting, transactions } = lower.execution;
  const { databases } = lower.persistence;
  const { replication } = lower.replication;
  const { migration, slotMigrations } = lower.migration;
  const { bindings, cluster, slotStats } = lower.cluster;

  return {
    table,
    acl,
    bindings,
    blocking,
    pubsub,
    tracking,
    functions,
    hotKeys,
    restores,
    search: lower.search.search,
    series: lower.series.series,
    serveSettings: lower.settings?.serve,
    scripting,
    transactions,
    databases,
    replication,
    migration,
    slotMigrations,
    cluster,
    slotStats,
    admin,
    clusterEnabled: config.flag("cluster-enabled"),
    databaseScope,
    get requiresSameSlot() {
      return router.bindsKeys && keys.pinned.slotOf(memory.database) === undefined;
    },
    get keepsExpired() {
      return role.isReplica || memory.getU32(STATE_KEEP_EXPIRED) === EXPIRED_ALIVE;
    },
  };
}
