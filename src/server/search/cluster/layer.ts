// Builds the part of the search layer that a node in cluster mode adds: the shard, the coordinator and anti-entropy.
import type { BaseLayer } from "../../base/layer.ts";
import type { ConnectionsLayer } from "../../connections/layer.ts";
import type { WritesLayer } from "../../writes/layer.ts";
import type { PubSubLayer } from "../../pubsub/layer.ts";
import type { ExecutionLayer } from "../../execution/layer.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { Peers } from "../../catalogs/peers.ts";
import type { SearchAccess } from "../access.ts";
import type { ClusterSearch } from "../cluster-link.ts";
import type { DocumentDeletions } from "../deletions.ts";
import type { Indexes } from "../indexes.ts";
import type { IndexMaintenance } from "../maintenance.ts";
import type { NodeSearch } from "../search.ts";
import { ClusterCommands } from "./commands.ts";
import { Coordinator } from "./coordinator.ts";
import { DefinitionSync } from "./definition-sync.ts";
import { PeerRequests } from "./peer-requests.ts";
import { isDeletion, SEARCH_PROTOCOL, type SearchPeers } from "./peers.ts";
import { LocalShard } from "./shard.ts";
import { SharedCatalog } from "./shared-catalog.ts";

interface LowerLayers {
  readonly base: BaseLayer;
  readonly connections: ConnectionsLayer;
  readonly writes: WritesLayer;
  readonly pubsub: PubSubLayer;
  readonly execution: ExecutionLayer;
}

interface LocalSearch {
  readonly access: SearchAccess;
  readonly deletions: DocumentDeletions;
  readonly indexes: Indexes;
  readonly maintenance: IndexMaintenance;
  readonly search: NodeSearch;
}

export interface ClusterSearchLayer {
  readonly commands: ClusterSearch;
  /** The periodic task. */
  tick(): void;
  stop(): void;
}

export function createClusterSearch(
  lower: LowerLayers,
  cluster: Cluster,
  local: LocalSearch,
): ClusterSearchLayer {
  const { catalog, conditions, config, gates, keys, log, table } = lower.base;
  const { clients, tls, users } = lower.connections;
  const { frame, pauses } = lower.writes;
  const { blockedClients } = lower.pubsub;
  const { scripting } = lower.execution;
  const { access, indexes, search } = local;
  const { state } = cluster;

  const shared = new SharedCatalog({ catalog, cluster, conditions, frame, gates, pauses, scripting });
  const shard = new LocalShard({ ...local, cluster, conditions, frame, keys, scripting, shared, users });
  const endpoint = new PeerRequests({ blockedClients, clients, cluster, shard, table });
  const peers: SearchPeers = new Peers({
    config,
    handle: (request, onResponse) => shard.handle(request, onResponse),
    isSlow: isDeletion,
    protocol: SEARCH_PROTOCOL,
    state,
    tls,
  });
  const sync = new DefinitionSync({ cluster, log, peers, shared });
  const coordinator = new Coordinator({ access, catalog, indexes, peers, state, users });
  const commands = new ClusterCommands({
    blockedClients,
    cluster,
    coordinator,
    endpoint,
    indexes,
    log,
    search,
    shared,
    users,
  });
  return {
    commands,
    tick: () => {
      peers.sweep(!sync.isActive);
      sync.tick();
    },
    stop: () => {
      commands.stop();
      peers.stop();
    },
  };
}
