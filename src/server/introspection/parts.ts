// The types of the modules that introspection reads. Each part names the ones that it receives.
import type { Cron } from "../base/cron.ts";
import type { Ports } from "../connections/ports.ts";
import type { ActiveExpiry } from "../writes/active-expiry.ts";
import type { Defrag } from "../writes/defrag.ts";
import type { IdleMemory } from "../writes/idle-memory.ts";
import type { NodePubSub } from "../pubsub/pubsub.ts";
import type { CommandLogs } from "../execution/command-log.ts";
import type { NodeFunctions } from "../execution/scripting/functions.ts";
import type { NodeScripting } from "../execution/scripting/scripting.ts";
import type { NodeAof } from "../persistence/aof/aof.ts";
import type { NodeDatabases } from "../persistence/databases.ts";
import type { NodePersistence } from "../persistence/persistence.ts";
import type { Snapshots } from "../persistence/snapshots.ts";
import type { ReplicationMaster } from "../replication/master.ts";
import type { ReplicationReplica } from "../replication/replica.ts";
import type { NodeReplication } from "../replication/replication.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Sentinel } from "../sentinel/sentinel.ts";
import type { LowerModules } from "../execution/parts.ts";

interface Modules extends LowerModules {
  readonly commandLogs: CommandLogs;
  readonly cron: Cron;
  readonly ports: Ports;
  readonly expiry: ActiveExpiry;
  readonly defrag: Defrag;
  readonly idleMemory: IdleMemory;
  readonly pubsub: NodePubSub;
  readonly functions: NodeFunctions;
  readonly scripting: NodeScripting;
  readonly aof: NodeAof;
  readonly databases: NodeDatabases;
  readonly persistence: NodePersistence;
  readonly snapshots: Snapshots;
  readonly master: ReplicationMaster;
  readonly replica: ReplicationReplica;
  readonly replication: NodeReplication;
  readonly cluster: Cluster | undefined;
  readonly sentinel: Sentinel | undefined;
}

export type Parts<Name extends keyof Modules> = Pick<Modules, Name>;
