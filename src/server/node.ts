// One node, as its owner uses it: a server process, an embedding program or a test. No module in server/
// imports this file.
import { commandTable } from "../commands/families.ts";
import type { Config } from "../config/config.ts";
import type { Keys } from "../engine/keys.ts";
import type { Memory } from "../engine/memory.ts";
import type { FaultDomain } from "../io/fault-domain.ts";
import type { Log } from "../io/serving/log.ts";
import type { Backlog } from "../replication/backlog.ts";
import { keyTimeMs } from "../io/clock.ts";
import type { Clients } from "./connections/clients.ts";
import type { NodeAof } from "./persistence/aof/aof.ts";
import type { NodePersistence } from "./persistence/persistence.ts";
import type { NodeReplication } from "./replication/replication.ts";
import type { Cluster } from "./cluster/cluster.ts";
import type { Sentinel } from "./sentinel/sentinel.ts";
import type { Shutdown } from "./lifecycle/shutdown.ts";
import { createLayers, type Layers } from "./layers.ts";
import type * as SentinelRole from "./sentinel/role.ts";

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

  /**
   * Like `start`, for `openServer`, which already owns the directory's lock. Clients wait until all data is loaded,
   * so that none gets -LOADING after a takeover.
   */
  startOpened(lockName: string): Promise<void> {
    return this.layers.lifecycle.startOpened(lockName);
  }

  /** Closes everything immediately, without saving. For an orderly shutdown, see `shutdown`. */
  stop(): void {
    this.layers.lifecycle.stop();
  }

  /** Adjusts the stored wall-clock times after `restoreWallClock`. */
  onClockSetBack(ms: number): void {
    this.memory.nowMs = keyTimeMs();
    this.persistence.savedAtMs -= ms;
    this.layers.search.maintenance.onClockSetBack();
  }

  simulateCrash(): void {
    this.layers.base.status.simulateCrash();
  }
}
