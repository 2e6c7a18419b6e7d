// Builds the persistence layer: snapshots, the RDB file, the AOF, and operations on whole databases.
import { type KeyspaceParts } from "../../rdb/keyspace-sink.ts";
import { Emitter } from "../base/emitter.ts";
import type { BaseLayer } from "../base/layer.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { ConnectionsLayer } from "../connections/layer.ts";
import type { WritesLayer } from "../writes/layer.ts";
import type { PubSubLayer } from "../pubsub/layer.ts";
import type { ExecutionLayer } from "../execution/layer.ts";
import { NodeAof } from "./aof/aof.ts";
import type { AofReplayParts } from "./aof/aof-replay.ts";
import { DataDirectory } from "./data-directory.ts";
import { NodeDatabases } from "./databases.ts";
import { FileCheck } from "./file-check.ts";
import { NodePersistence } from "./persistence.ts";
import { SlotFlushes } from "./slot-flush/slot-flushes.ts";
import { Snapshots } from "./snapshots.ts";
import type { SnapshotFileParts } from "./snapshot-file.ts";
import { SplitSlots } from "./split-slots.ts";
import { StoredCatalog } from "./stored-catalog.ts";

interface LowerLayers {
  readonly base: BaseLayer;
  readonly connections: ConnectionsLayer;
  readonly writes: WritesLayer;
  readonly pubsub: PubSubLayer;
  readonly execution: ExecutionLayer;
}

export interface PersistenceLayer {
  /** What loaders write keys into. */
  readonly keyspace: KeyspaceParts;
  readonly snapshots: Snapshots;
  readonly snapshotFile: SnapshotFileParts;
  readonly splitSlots: SplitSlots;
  readonly storedCatalog: StoredCatalog;
  readonly dataDirectory: DataDirectory;
  readonly fileCheck: FileCheck;
  readonly aof: NodeAof;
  /** What an `AofReplay` needs. */
  readonly replay: AofReplayParts;
  readonly persistence: NodePersistence;
  readonly databases: NodeDatabases;
  /** Emitted for each control record that is replayed from the AOF. */
  readonly controlRecord: Emitter<[client: ClientConnection, text: string]>;
}

export function createPersistence(lower: LowerLayers): PersistenceLayer {
  const { conditions, config, directory, gates, isDurable, keys, latencyMonitor, links } = lower.base;
  const { args, catalogs, databaseScope, log, memory, rdb, role, stats, status } = lower.base;
  const { clients, logs, replyBarrier } = lower.connections;
  const { changes, frame, pauses } = lower.writes;
  const { blocking, notifications, tracking } = lower.pubsub;
  const { admission, dispatcher, functions, preparations, router, scripting, transactions } = lower.execution;

  const splitSlots = new SplitSlots(changes, frame);
  const keyspace: KeyspaceParts = {
    clusterEnabled: config.flag("cluster-enabled"),
    keys,
    memory,
    rdb,
    get loadedDatabases() {
      return databaseScope.hasAll ? databaseScope.count : keys.pinned.highest + 1;
    },
    onOtherDatabase: () => void (databaseScope.hasUsedOthers = true),
    onAuxField: (name, value) => splitSlots.onAuxField(name, value),
  };
  const snapshots = new Snapshots({ blocking, frame, gates, keys, rdb, router });
  const storedCatalog = new StoredCatalog(catalogs, changes, keyspace);
  const dataDirectory = new DataDirectory(config, conditions, directory, isDurable);
  const fileCheck = new FileCheck(log, dataDirectory);
  const snapshotFile: SnapshotFileParts = {
    changes,
    config,
    functions,
    isDurable,
    keyspace,
    snapshots,
    splitSlots,
    stats,
    storedCatalog,
  };
  const controlRecord = new Emitter<[ClientConnection, string]>();
  const replay = {
    changes,
    clients,
    config,
    controlRecord,
    dispatcher,
    functions,
    keyspace,
    log,
    storedCatalog,
  };
  const aof = new NodeAof({
    changes,
    conditions,
    config,
    dataDirectory,
    fileCheck,
    latencyMonitor,
    log,
    pauses,
    replay,
    replyBarrier,
    role,
    scripting,
    snapshotFile,
    status,
  });
  links.declare(aof.rewriter, "rdbSaves");
  const persistence = new NodePersistence({
    aof,
    changes,
    conditions,
    config,
    dataDirectory,
    log,
    role,
    scripting,
    snapshotFile,
  });
  const slotFlushes = new SlotFlushes({
    args,
    blocking,
    changes,
    keys,
    memory,
    notifications,
    snapshots,
    tracking,
    transactions,
  });
  const databases = new NodeDatabases({
    changes,
    memory,
    aof,
    blocking,
    frame,
    functions,
    keys,
    log,
    persistence,
    slotFlushes,
    snapshots,
    storedCatalog,
    tracking,
    transactions,
  });

  links.connect(aof.rewriter, "rdbSaves", persistence);
  links.connect(logs, "aof", aof);
  const isFailing = (): boolean => conditions.aofWriteError.value !== undefined && aof.waitingBytes > 0;
  links.connect(replyBarrier.aof, "isFailing", isFailing);
  links.connect(blocking, "snapshots", snapshots);
  links.connect(admission, "snapshots", snapshots);
  links.connect(preparations, "slotFlushes", slotFlushes);
  links.declare(aof, "onSyncStart", "onSynced", "currentAckState", "bus");
  links.declare(persistence, "currentHistory");
  return {
    keyspace,
    snapshots,
    snapshotFile,
    splitSlots,
    storedCatalog,
    dataDirectory,
    fileCheck,
    aof,
    replay,
    persistence,
    databases,
    controlRecord,
  };
}
