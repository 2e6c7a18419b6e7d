// One node: the list of its layers, lowest first. No module imports this file.
import { commandTable } from "../commands/families.ts";
import type { CommandTable } from "../commands/table.ts";
import type { Config } from "../config/config.ts";
import type { Keys } from "../engine/keys.ts";
import type { Memory } from "../engine/memory.ts";
import type { FaultDomain } from "../io/fault-domain.ts";
import type { Log } from "../io/serving/log.ts";
import type { Backlog } from "../replication/backlog.ts";
import { createBase, type BaseLayer } from "./base/layer.ts";
import type { Clients } from "./connections/clients.ts";
import { createConnections, type ConnectionsLayer } from "./connections/layer.ts";
import { createAccess, type AccessLayer } from "./access/layer.ts";
import { createWrites, type WritesLayer } from "./writes/layer.ts";
import { createPubSub, type PubSubLayer } from "./pubsub/layer.ts";
import { createExecution, type ExecutionLayer } from "./execution/layer.ts";
import type { NodeAof } from "./persistence/aof/aof.ts";
import { createPersistence, type PersistenceLayer } from "./persistence/layer.ts";
import type { NodePersistence } from "./persistence/persistence.ts";
import { createReplication, type ReplicationLayer } from "./replication/layer.ts";
import type { NodeReplication } from "./replication/replication.ts";
import { createMigration, type MigrationLayer } from "./migration/layer.ts";
import type { Cluster } from "./cluster/cluster.ts";
import { createCluster, type ClusterLayer } from "./cluster/layer.ts";
import { createSearch, type SearchLayer } from "./search/layer.ts";
import type { Sentinel } from "./sentinel/sentinel.ts";
import { createIntrospection, type IntrospectionLayer } from "./introspection/layer.ts";
import { createLifecycle, createShutdown, type LifecycleLayer } from "./lifecycle/layer.ts";
import type { Shutdown } from "./lifecycle/shutdown.ts";
import { createCommandServer } from "./command-server.ts";
import type * as SentinelRole from "./sentinel/role.ts";

interface Layers {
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
  readonly sentinel: Sentinel | undefined;
  readonly introspection: IntrospectionLayer;
  readonly lifecycle: LifecycleLayer;
}

/** Each factory builds one layer from those below it, and connects their upward links to its modules. */
function createLayers(
  config: Config,
  commands: CommandTable,
  isDurable: boolean,
  sentinelRole?: typeof SentinelRole,
): Layers {
  const base = createBase(config, commands, isDurable);
  const connections = createConnections({ base });
  const access = createAccess({ base, connections });
  const writes = createWrites({ base, connections });
  const pubsub = createPubSub({ base, connections, access, writes });
  const execution = createExecution({ base, connections, access, writes, pubsub });
  const persistence = createPersistence({ base, connections, writes, pubsub, execution });
  const replication = createReplication({ base, connections, writes, pubsub, execution, persistence });
  const migration = createMigration({
    base,
    connections,
    writes,
    pubsub,
    execution,
    persistence,
    replication,
  });
  const cluster = createCluster({
    base,
    connections,
    writes,
    pubsub,
    execution,
    persistence,
    replication,
    migration,
  });
  const search = createSearch({
    base,
    connections,
    writes,
    pubsub,
    execution,
    persistence,
    migration,
    cluster,
  });
  const sentinel = sentinelRole?.createSentinel({ base, connections, pubsub });

  // The two highest layers cover the whole node.
  const lower = {
    base,
    connections,
    access,
    writes,
    pubsub,
    execution,
    persistence,
    replication,
    migration,
    cluster,
    search,
    sentinel,
  };
  const shutdown = createShutdown(lower);
  const introspection = createIntrospection(lower, shutdown);
  const lifecycle = createLifecycle(lower, introspection, shutdown);

  base.links.connect(execution.context, "server", createCommandServer(lower, introspection));
  base.links.verify();
  return { ...lower, introspection, lifecycle };
}

export class Node {
  readonly layers: Layers;
  // Shortcuts to the most used members of `layers`.
  readonly directory: string;
  readonly log: Log;
  readonly domain: FaultDomain;
  readonly memory: Memory;
  readonly keys: Keys;
  readonly backlog: Backlog;
  readonly clients: Clients;
  readonly persistence: NodePersistence;
  readonly aof: NodeAof;
  readonly replication: NodeReplication;
  readonly cluster: Cluster | undefined;
  readonly shutdown: Shutdown;
  /** Does not change with CONFIG SET port, because peers know this port. */
  readonly busPort: number;
  /** Called after a crash. The node is already closed. */
  onCrash: (cause: unknown) => void = () => {};
  /** Called when a shutdown has saved the data. Must stop the node. */
  onShutdown: () => void = () => this.stop();

  /**
   * Throws a StartError if `dir` or nodes.conf is unusable, a FatalConfigError for an invalid user or rename.
   * @param isDurable false if the directory is temporary, so that its files need not survive a crash
   * @param sentinelRole required for a sentinel. It is a parameter so that a server does not load the module.
   */
  constructor(
    readonly config: Config,
    readonly isDurable = true,
    sentinelRole?: typeof SentinelRole,
  ) {
    const commands = sentinelRole?.sentinelTable(() => this.#requireSentinel()) ?? commandTable;
    const layers = (this.layers = createLayers(config, commands, isDurable, sentinelRole));
    this.directory = layers.base.directory;
    this.log = layers.base.log;
    this.domain = layers.base.domain;
    this.memory = layers.base.memory;
    this.keys = layers.base.keys;
    this.backlog = layers.base.backlog;
    this.clients = layers.connections.clients;
    this.persistence = layers.persistence.persistence;
    this.aof = layers.persistence.aof;
    this.replication = layers.replication.replication;
    this.cluster = layers.cluster.cluster;
    this.shutdown = layers.lifecycle.shutdown;
    this.busPort = config.busPort;
    layers.base.status.crashed.on((cause) => this.onCrash(cause));
    this.shutdown.finished.on(() => this.onShutdown());
  }

  #requireSentinel(): Sentinel {
    const { sentinel } = this.layers;
    if (sentinel === undefined) throw new Error("a Sentinel command ran on a node that is not a sentinel");
    return sentinel;
  }

  get port(): number {
    return this.config.clientPort;
  }

  get isStopped(): boolean {
    return this.layers.base.status.isStopped;
  }

  /**
   * Opens the ports and loads the data. Rejects with a StartError if either fails.
   * @param onServing called when clients are accepted; a small data set is loaded by then
   */
  start(onServing: () => void = () => {}): Promise<void> {
    return this.layers.lifecycle.start(onServing);
  }

  /** Closes everything immediately, without saving. For an orderly shutdown, see `shutdown`. */
  stop(): void {
    this.layers.lifecycle.stop();
  }

  /** Adjusts the stored wall-clock times after `restoreWallClock`. Most timeouts use `steadyMs`, and need nothing. */
  onClockSetBack(ms: number): void {
    this.memory.nowMs -= ms;
    this.persistence.savedAtMs -= ms;
    this.clients.onClockSetBack(ms);
    this.layers.search.maintenance.onClockSetBack();
  }

  simulateCrash(): void {
    this.layers.base.status.simulateCrash();
  }
}
