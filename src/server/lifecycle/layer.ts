// Builds the lifecycle layer: starting and stopping the node, and all work whose order spans several layers.
import { StartError } from "../../io/serving/start-error.ts";
import type { BaseLayer } from "../base/layer.ts";
import type { OwnedLock } from "../../io/directory-lock.ts";
import { lockOrRefuse } from "../base/opened-directory.ts";
import type { ConnectionsLayer } from "../connections/layer.ts";
import { lazyFree } from "../writes/idle-memory.ts";
import type { WritesLayer } from "../writes/layer.ts";
import type { PubSubLayer } from "../pubsub/layer.ts";
import type { ExecutionLayer } from "../execution/layer.ts";
import type { PersistenceLayer } from "../persistence/layer.ts";
import type { ReplicationLayer } from "../replication/layer.ts";
import type { MigrationLayer } from "../migration/layer.ts";
import type { ClusterLayer } from "../cluster/layer.ts";
import type { SearchLayer } from "../search/layer.ts";
import type { SeriesLayer } from "../series/layer.ts";
import type { SettingsLayer } from "../settings/layer.ts";
import type { Sentinel } from "../sentinel/sentinel.ts";
import type { IntrospectionLayer } from "../introspection/layer.ts";
import type { MetricsPort } from "../introspection/metrics/port.ts";
import { logCrash } from "./crash-log.ts";
import { recoverStep } from "./recovery.ts";
import { Shutdown } from "./shutdown.ts";
import { startUp, type StartupParts } from "./startup.ts";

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
  readonly search: SearchLayer;
  readonly series: SeriesLayer;
  readonly settings: SettingsLayer | undefined;
  readonly sentinel: Sentinel | undefined;
}

export interface LifecycleLayer {
  readonly shutdown: Shutdown;
  /** See `Node.start`. */
  start(onServing: () => void): Promise<void>;
  /** See `Node.startOpened`. */
  startOpened(lockName: string): Promise<void>;
  /** Closes everything immediately, without saving. */
  stop(): void;
}

/** Called before introspection is built, because SHUTDOWN and INFO use the result. */
export function createShutdown(lower: LowerLayers): Shutdown {
  const { conditions, config, keys, log } = lower.base;
  const { tls } = lower.connections;
  const { changes, frame, pauses } = lower.writes;
  const { scripting } = lower.execution;
  const { aof, fileCheck, persistence } = lower.persistence;
  const { replication } = lower.replication;
  const { migration, slotDeletions } = lower.migration;
  const { cluster } = lower.cluster;

  return new Shutdown({
    aof,
    changes,
    cluster,
    conditions,
    config,
    fileCheck,
    frame,
    keys,
    keysInFlight: migration.inFlight,
    log,
    pauses,
    persistence,
    replication,
    scripting,
    slotDeletions,
    tls,
  });
}

export function createLifecycle(
  lower: LowerLayers,
  { admin, metrics }: IntrospectionLayer,
  shutdown: Shutdown,
): LifecycleLayer {
  const { conditions, config, log, memory, stats, status, table } = lower.base;
  const { clients, ports, tlsPorts } = lower.connections;
  const { cron, frame } = lower.writes;
  const { aof, persistence } = lower.persistence;
  const { replication } = lower.replication;
  const { slotDeletions } = lower.migration;
  const { cluster } = lower.cluster;
  const { sentinel } = lower;

  status.failed.on((cause) => logCrash({ clients, config, log, memory, table }, cause));
  registerNeededFiles(lower);
  scheduleTasks(lower);
  releaseClosedClients(lower);
  const loadStep = (budgetUs?: number): boolean =>
    recoverStep(
      { admin, aof, cluster, config, frame, persistence, replication, slotDeletions, stats },
      budgetUs,
    );
  let lock: OwnedLock | undefined;
  const startup: StartupParts = {
    aof,
    clients,
    cluster,
    conditions,
    config,
    cron,
    loadStep,
    lockFiles: () => persistence.lockFiles(),
    metrics,
    ports,
    replication,
    sentinel,
    stats,
    status,
    tlsPorts,
  };
  const lockDirectory = async (): Promise<void> => {
    lock = await lockOrRefuse(lower.base.directory);
    status.domain.own({ abort: lock.release });
    if (clients.users.default.rules.isPasswordless && !lower.base.config.loaded.has("requirepass"))
      throw new StartError(
        `openServer protects the data in ${lower.base.directory} with a password: set requirepass, or set it to "" to admit every local user`,
      );
  };
  const stop = (): void => {
    stopAll(lower, metrics, shutdown);
    lock?.release();
  };
  return {
    shutdown,
    start: (onServing) =>
      startUp(lower.base.isOpenedDirectory ? { ...startup, lockDirectory } : startup, onServing, stop),
    startOpened(lockName) {
      status.directoryLock = lockName;
      const loadAll = (): boolean => {
        while (!loadStep());
        return true;
      };
      return startUp(aof.bucket === undefined ? { ...startup, loadStep: loadAll } : startup, () => {}, stop);
    },
    stop,
  };
}

/** The AOF comes first, because it creates a missing data directory again. */
function registerNeededFiles({ base, cluster, persistence: layer, sentinel, settings }: LowerLayers): void {
  const { aof, fileCheck, persistence } = layer;
  const others = base.isDurable ? [persistence, cluster.cluster, settings?.file, sentinel] : [];
  for (const files of [aof, ...others]) if (files !== undefined) fileCheck.add(files);
}

/** Tasks run in the order of registration. */
function scheduleTasks(lower: LowerLayers): void {
  const { keys, memory } = lower.base;
  const { clients, tls } = lower.connections;
  const { cron, defrag, eviction, expiry, idleMemory } = lower.writes;
  const { blocking, tracking } = lower.pubsub;
  const { aof, fileCheck, persistence } = lower.persistence;
  const { importInvalidations, importStaging, slotDeletions } = lower.migration;
  const { disownedKeys, slotStats } = lower.cluster;
  const { clusterSearch, deletions, indexes, search } = lower.search;

  cron.addPeriodic(eviction, { tick: () => clients.checks.run(memory.steadyMs) }, tracking);
  cron.addPeriodic(expiry, fileCheck, persistence, aof, idleMemory, defrag, tls, search, blocking);
  if (clusterSearch !== undefined) cron.addPeriodic(clusterSearch);
  cron.addPeriodic(lower.series);
  if (lower.settings !== undefined) cron.addPeriodic(lower.settings.hold);
  cron.addBackground(lazyFree(keys), expiry, eviction, slotDeletions, disownedKeys);
  cron.addBackground(importInvalidations, importStaging, slotStats, defrag, idleMemory, indexes, deletions);
}

function releaseClosedClients(lower: LowerLayers): void {
  const { blockedClients, pubsub, tracking } = lower.pubsub;
  const { restores, transactions } = lower.execution;
  const { master } = lower.replication.replication;

  lower.connections.clients.clientClosed.on((client) => {
    master.onClientClosed(client);
    tracking.onClientClosed(client);
    transactions.onClientClosed(client);
    pubsub.unsubscribeAll(client);
    blockedClients.onClientClosed(client);
    restores.onClientClosed(client);
  });
}

function stopAll(lower: LowerLayers, metrics: MetricsPort, shutdown: Shutdown): void {
  const { clients, ports, tlsPorts } = lower.connections;
  const { cron, pauses } = lower.writes;
  const { faults, hotKeys } = lower.execution;
  const { aof, persistence } = lower.persistence;
  const { replication } = lower.replication;
  const { migration, slotMigrations } = lower.migration;
  const { cluster } = lower.cluster;

  const isCleanShutdown = shutdown.isPrepared && !lower.base.status.isStopped;
  lower.base.status.isStopped = true;
  cron.stop();
  shutdown.stop();
  faults.stop();
  hotKeys.stop();
  ports.stop();
  tlsPorts.stop();
  metrics.stop();
  migration.stop();
  slotMigrations.stop();
  lower.search.clusterSearch?.stop();
  lower.series.stop();
  lower.settings?.stop();
  // A replica applies its master's stream until it stops, so its position is not final any earlier.
  const position = isCleanShutdown ? replication.position.forAof() : undefined;
  replication.stop();
  persistence.dumpRecord.update();
  aof.stop(position);
  aof.bucket?.stop();
  clients.closeAll();
  pauses.stop(); // not earlier: an unpaused master would log the loss of each replica that it closes
  persistence.stop();
  cluster?.stop();
  lower.sentinel?.stop();
}
