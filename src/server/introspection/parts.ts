// The modules that introspection reads. Each part names the ones that it receives.
import type { ExecutionLayer } from "../execution/layer.ts";
import type { PersistenceLayer } from "../persistence/layer.ts";
import type { ReplicationLayer } from "../replication/layer.ts";
import type { ReplicationMaster } from "../replication/master.ts";
import type { ReplicationReplica } from "../replication/replica.ts";
import type { ClusterLayer } from "../cluster/layer.ts";
import type { Sentinel } from "../sentinel/sentinel.ts";
import type { LowerModules } from "../execution/parts.ts";

interface Modules extends LowerModules, ExecutionLayer, PersistenceLayer, ReplicationLayer, ClusterLayer {
  readonly master: ReplicationMaster;
  readonly replica: ReplicationReplica;
  readonly sentinel: Sentinel | undefined;
}

export type Parts<Name extends keyof Modules> = Pick<Modules, Name>;
