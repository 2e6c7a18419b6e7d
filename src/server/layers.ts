// Builds the layers of a node, lowest first. Only node.ts imports this file.
import type { RunnableTable } from "../commands/family.ts";
import type { Config } from "../config/config.ts";
import { withShared } from "../config/shared/stored.ts";
import { createBase, type BaseLayer } from "./base/layer.ts";
import { createConnections, type ConnectionsLayer } from "./connections/layer.ts";
import { createAccess, type AccessLayer } from "./access/layer.ts";
import { createWrites, type WritesLayer } from "./writes/layer.ts";
import { createPubSub, type PubSubLayer } from "./pubsub/layer.ts";
import { createExecution, type ExecutionLayer } from "./execution/layer.ts";
import { createPersistence, type PersistenceLayer } from "./persistence/layer.ts";
import { createReplication, type ReplicationLayer } from "./replication/layer.ts";
import { createMigration, type MigrationLayer } from "./migration/layer.ts";
import { createCluster, type ClusterLayer } from "./cluster/layer.ts";
import { createSearch, type SearchLayer } from "./search/layer.ts";
import { createSeries, type SeriesLayer } from "./series/layer.ts";
import { createSettings, type SettingsLayer } from "./settings/layer.ts";
import type { Sentinel } from "./sentinel/sentinel.ts";
import { createIntrospection, type IntrospectionLayer } from "./introspection/layer.ts";
import { createLifecycle, createShutdown, type LifecycleLayer } from "./lifecycle/layer.ts";
import { createCommandServer } from "./command-server.ts";
import type * as SentinelRole from "./sentinel/role.ts";

export interface Layers {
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
  readonly series: SeriesLayer;
  readonly settings: SettingsLayer | undefined;
  readonly sentinel: Sentinel | undefined;
  readonly introspection: IntrospectionLayer;
  readonly lifecycle: LifecycleLayer;
}

/** Each factory builds one layer from those below it, and connects their upward links to its modules. */
export function createLayers(
  config: Config,
  commands: RunnableTable,
  isDurable: boolean,
  sentinelRole?: typeof SentinelRole,
): Layers {
  const base = createBase(withShared(config), commands, isDurable);
  const connections = createConnections({ base });
  const access = createAccess({ base, connections });
  const writes = createWrites({ base, connections });
  const pubsub = createPubSub({ base, connections, access, writes });
  const execution = createExecution({ base, connections, access, writes, pubsub });
  const persistence = createPersistence({ base, connections, writes, pubsub, execution });
  const core = { base, connections, writes, pubsub, execution, persistence };
  const replication = createReplication({ ...core, access });
  const migration = createMigration({ ...core, replication });
  const cluster = createCluster({ ...core, access, replication, migration });
  const search = createSearch({ ...core, replication, migration, cluster });
  const series = createSeries({ ...core, cluster });
  const settings = createSettings({ ...core, replication, cluster });
  const sentinel = sentinelRole?.createSentinel({ base, connections, pubsub });

  // The two highest layers cover the whole node.
  const lower = { ...core, access, replication, migration, cluster, search, series, settings, sentinel };
  const shutdown = createShutdown(lower);
  const introspection = createIntrospection(lower, shutdown);
  const lifecycle = createLifecycle(lower, introspection, shutdown);

  base.links.connect(execution.context, "server", createCommandServer(lower, introspection));
  base.links.verify();
  return { ...lower, introspection, lifecycle };
}
