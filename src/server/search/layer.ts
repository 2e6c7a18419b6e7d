// Builds the search layer: the indexes that derive from the catalogs and the keys, and the commands on them.
import type { BaseLayer } from "../base/layer.ts";
import type { ConnectionsLayer } from "../connections/layer.ts";
import type { WritesLayer } from "../writes/layer.ts";
import type { PubSubLayer } from "../pubsub/layer.ts";
import type { ExecutionLayer } from "../execution/layer.ts";
import type { PersistenceLayer } from "../persistence/layer.ts";
import type { ReplicationLayer } from "../replication/layer.ts";
import type { MigrationLayer } from "../migration/layer.ts";
import type { ClusterLayer } from "../cluster/layer.ts";
import { keyPatternsOf, SearchAccess } from "./access.ts";
import { Aggregations } from "./aggregations.ts";
import { type ClusterSearchLayer, createClusterSearch } from "./cluster/layer.ts";
import { Cursors } from "./cursors.ts";
import { DocumentDeletions } from "./deletions.ts";
import { Indexes } from "./indexes.ts";
import { IndexMaintenance } from "./maintenance.ts";
import { IndexScope } from "./scope.ts";
import { NodeSearch } from "./search.ts";

interface LowerLayers {
  readonly base: BaseLayer;
  readonly connections: ConnectionsLayer;
  readonly writes: WritesLayer;
  readonly pubsub: PubSubLayer;
  readonly execution: ExecutionLayer;
  readonly persistence: PersistenceLayer;
  readonly replication: ReplicationLayer;
  readonly migration: MigrationLayer;
  readonly cluster: ClusterLayer;
}

export interface SearchLayer {
  readonly access: SearchAccess;
  readonly maintenance: IndexMaintenance;
  readonly indexes: Indexes;
  readonly deletions: DocumentDeletions;
  readonly search: NodeSearch;
  /** Undefined when cluster mode is off. */
  readonly clusterSearch: ClusterSearchLayer | undefined;
}

export function createSearch(lower: LowerLayers): SearchLayer {
  const { catalogs, commands, conditions, config, keys, links, log, memory, role } = lower.base;
  const { changes, cron, eviction, feed, frame, memoryCeiling, pauses } = lower.writes;
  const { blockedClients } = lower.pubsub;
  const { router, scripting } = lower.execution;
  const { databases, snapshots } = lower.persistence;
  const keysInFlight = lower.migration.migration.inFlight;

  const access = new SearchAccess(commands);
  const maintenance = new IndexMaintenance({
    catalogs,
    conditions,
    cron,
    eviction,
    feed,
    importStaging: lower.migration.importStaging,
    keys,
    log,
    memory,
    memoryCeiling,
    userPatterns: () => keyPatternsOf(lower.connections.users),
  });
  const indexes = new Indexes({ changes, config, cron, frame, keys, maintenance, scripting });
  const deletions = new DocumentDeletions({
    changes,
    cron,
    feed,
    frame,
    keys,
    keysInFlight,
    memory,
    pauses,
    scripting,
    snapshots,
  });
  const cursors = new Cursors({ access, catalogs, nodeId: () => lower.cluster.cluster?.id });
  const aggregations = new Aggregations({ access, cursors, indexes, memory });
  const search = new NodeSearch({
    access,
    aggregations,
    blockedClients,
    catalogs,
    conditions,
    cursors,
    deletions,
    indexes,
    log,
    maintenance,
    memory,
    pauses,
    role,
    router,
    scope: new IndexScope(catalogs, keys.pinned, commands),
    scripting,
  });
  const local = { access, aggregations, cursors, maintenance, indexes, deletions, search };
  const { cluster } = lower.cluster;
  const clusterSearch = cluster && createClusterSearch(lower, cluster, local);

  databases.flushing.on((database) => search.beforeFlush(database));
  databases.replacing.on((database) => deletions.cancel("the database was replaced", database));
  role.changed.on((isReplica) => isReplica && deletions.cancel("this node has become a replica"));

  links.connect(frame, "indexes", maintenance);
  links.connect(eviction, "indexes", maintenance);
  links.connect(lower.replication.replication.state, "indexes", maintenance);
  links.declare(search, "cluster");
  links.connect(search, "cluster", clusterSearch?.commands);
  return { ...local, clusterSearch };
}
