// Builds the time series layer. The samples are in the engine, so this layer only runs queries.
import { DUPLICATE_POLICIES } from "../../engine/series/model.ts";
import { SeriesStore } from "../../engine/series/store.ts";
import type { BaseLayer } from "../base/layer.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { ClusterLayer } from "../cluster/layer.ts";
import type { ConnectionsLayer } from "../connections/layer.ts";
import type { ExecutionLayer } from "../execution/layer.ts";
import { Peers } from "../peers/peers.ts";
import { SlotReport } from "../peers/slot-report.ts";
import type { PubSubLayer } from "../pubsub/layer.ts";
import type { WritesLayer } from "../writes/layer.ts";
import { Jobs } from "./jobs.ts";
import { SERIES_PROTOCOL } from "./messages.ts";
import { type ClusterSeries, NodeSeries } from "./series.ts";
import { SeriesShard } from "./shard.ts";

interface LowerLayers {
  readonly base: BaseLayer;
  readonly connections: ConnectionsLayer;
  readonly writes: WritesLayer;
  readonly pubsub: PubSubLayer;
  readonly execution: ExecutionLayer;
  readonly cluster: ClusterLayer;
}

export interface SeriesLayer {
  readonly series: NodeSeries;
  /** The periodic task. */
  tick(): void;
  stop(): void;
}

export function createSeries(lower: LowerLayers): SeriesLayer {
  const { commands, config, links, memory } = lower.base;
  const { cluster } = lower.cluster;
  const { blockedClients } = lower.pubsub;
  const { users } = lower.connections;

  // The store allocates 4 KB. Its first user may be the router, which cannot handle a failed allocation.
  const store = new SeriesStore(memory);
  const jobs = new Jobs(store);
  const clustered = cluster && createClusterSeries(lower, cluster, jobs);
  const series = new NodeSeries({ blockedClients, clustered, commands, config, jobs, store, users });

  config.watch("ts-duplicate-policy", (policy) =>
    memory.wasm.seriesSetDefaultPolicy(DUPLICATE_POLICIES.indexOf(policy) + 1),
  );
  links.connect(lower.execution.router, "linkedKeys", series);
  return {
    series,
    tick: () => clustered?.peers.sweep(false),
    stop: () => {
      jobs.stop();
      clustered?.peers.stop();
    },
  };
}

function createClusterSeries(lower: LowerLayers, cluster: Cluster, jobs: Jobs): ClusterSeries {
  const { commands, conditions, config, keys, memory, table } = lower.base;
  const { clients, tls, users } = lower.connections;
  const { state } = cluster;

  const shard = new SeriesShard({
    blockedClients: lower.pubsub.blockedClients,
    clients,
    cluster,
    commands,
    frame: lower.writes.frame,
    jobs,
    memory,
    report: new SlotReport({ cluster, conditions, keys }),
    scripting: lower.execution.scripting,
    table,
    users,
  });
  const peers = new Peers({
    config,
    handle: shard.handle.bind(shard),
    protocol: SERIES_PROTOCOL,
    state,
    tls,
  });

  const bindSlots = (): void => memory.wasm.seriesBindSlots(!state.solo);
  cluster.routesChanged.on(bindSlots);
  bindSlots();
  return { cluster, peers, shard };
}
