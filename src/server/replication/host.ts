// What replication needs of the node it belongs to.
import type { Keys } from "../../engine/keys.ts";
import type { Memory } from "../../engine/memory.ts";
import type { Rdb } from "../../engine/rdb.ts";
import type { Backlog } from "../../replication/backlog.ts";
import type { Changes } from "../writes/changes.ts";
import type { ReplyBarrier } from "../connections/reply-barrier.ts";
import type { Clients } from "../connections/clients.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Log } from "../../io/serving/log.ts";
import type { Pauses } from "../writes/pauses.ts";
import type { Dispatcher } from "../execution/dispatch.ts";
import type { NodeFunctions } from "../execution/scripting/functions.ts";
import type { ExecutionFrame } from "../writes/frame.ts";
import type { ImportStaging } from "../migration/atomic/import-staging.ts";
import type { ExportTracker } from "../migration/atomic/export-tracker.ts";
import type { NodeDatabases } from "../persistence/databases.ts";
import type { Config } from "../../config/config.ts";
import type { Conditions } from "../base/conditions.ts";
import type { Gates } from "../base/gates.ts";
import type { NodeAof } from "../persistence/aof/aof.ts";
import type { NodePersistence } from "../persistence/persistence.ts";
import type { Snapshots } from "../persistence/snapshots.ts";
import type { NodeRole } from "../base/role.ts";
import type { Stats } from "../base/stats.ts";
import type { BlockedClients } from "../pubsub/blocked-clients.ts";

export interface ReplicationHost {
  readonly memory: Memory;
  readonly keys: Keys;
  readonly rdb: Rdb;
  readonly backlog: Backlog;
  readonly changes: Changes;
  readonly config: Config;
  readonly cron: { readonly isIdle: boolean };
  readonly gates: Gates;
  readonly conditions: Conditions;
  readonly snapshots: Snapshots;
  readonly persistence: NodePersistence;
  readonly aof: NodeAof;
  readonly role: NodeRole;
  readonly stats: Stats;
  readonly blockedClients: BlockedClients;
  /** Where clients reach this node. */
  readonly port: number;
  /** How many databases there are: one in a cluster. */
  readonly loadedDatabases: number;
  readonly dispatcher: Dispatcher;
  readonly clients: Clients;
  /** Undefined when cluster mode is off. */
  readonly cluster: Cluster | undefined;
  readonly pauses: Pauses;
  readonly scripting: { readonly hasPartialWrites: boolean };
  readonly frame: ExecutionFrame;
  readonly databases: NodeDatabases;
  readonly functions: NodeFunctions;
  readonly importStaging: ImportStaging;
  readonly exportTracker: ExportTracker;
  readonly log: Log;
  readonly replyBarrier: ReplyBarrier;
  /** Role, link or loading changed: others decide by them. */
  replicationChanged(): void;
}
