// Builds the part of the search layer that a node in cluster mode adds: the shard, the coordinator and anti-entropy.
import type { BaseLayer } from "../../base/layer.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { ConnectionsLayer } from "../../connections/layer.ts";
import type { ExecutionLayer } from "../../execution/layer.ts";
import { Peers } from "../../peers/peers.ts";
import type { PubSubLayer } from "../../pubsub/layer.ts";
import type { WritesLayer } from "../../writes/layer.ts";
import type { SearchAccess } from "../access.ts";
import type { Aggregations } from "../aggregations.ts";
import type { ClusterSearch } from "../cluster-link.ts";
import type { Cursors } from "../cursors.ts";
import type { DocumentDeletions } from "../deletions.ts";
import type { Indexes } from "../indexes.ts";
import type { IndexMaintenance } from "../maintenance.ts";
import type { NodeSearch } from "../search.ts";
import { ClusterCommands } from "./commands.ts";
import { Coordinator } from "./coordinator.ts";
import { DefinitionSync } from "./definition-sync.ts";
import { PeerRequests } from "./peer-requests.ts";
import { isDeletion, SEARCH_PROTOCOL, type SearchPeers } from "./peers.ts";
import { RemoteCursors } from "./remote-cursors.ts";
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
  readonly aggregations: Aggregations;
  readonly cursors: Cursors;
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
  const { catalog, catalogs, conditions, config, gates, keys, log, table } = lower.base;
  const { clients, tls, users } = lower.connections;
  const { frame, pauses } = lower.writes;
  const { blockedClients } = lower.pubsub;
  const { scripting } = lower.execution;
  const { access, aggregations, cursors, indexes, maintenance, search } = local;
  const { state } = cluster;

  const shared = new SharedCatalog({
    catalogs,
    cluster,
    conditions,
    frame,
    gates,
    maintenance,
    pauses,
    scripting,
  });
  const shard = new LocalShard({ ...local, cluster, conditions, frame, keys, scripting, shared, users });
  const endpoint = new PeerRequests({ blockedClients, clients, cluster, shard, table });
  const peerParts = { config, handle: shard.handle.bind(shard), protocol: SEARCH_PROTOCOL, state, tls };
  const peers: SearchPeers = new Peers({ ...peerParts, isSlow: isDeletion });
  // A replica can have cursors too, so each of these requests has its own connection, which no sweep closes.
  const cursorPeers: SearchPeers = new Peers({ ...peerParts, isSlow: () => true });
  const remoteCursors = new RemoteCursors({ cursors, peers: cursorPeers, state, users });
  const sync = new DefinitionSync({ cluster, log, peers, shared });
  const coordinator = new Coordinator({ access, aggregations, catalog, indexes, peers, state, users });
  const commands = new ClusterCommands({
    blockedClients,
    cluster,
    coordinator,
    endpoint,
    indexes,
    log,
    remoteCursors,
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
      cursorPeers.stop();
    },
  };
}
