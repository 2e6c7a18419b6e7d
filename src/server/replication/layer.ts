// Builds the replication layer: the master side, the replica side, and the transitions between the two roles.
import type { BaseLayer } from "../base/layer.ts";
import type { ConnectionsLayer } from "../connections/layer.ts";
import type { AccessLayer } from "../access/layer.ts";
import type { WritesLayer } from "../writes/layer.ts";
import type { PubSubLayer } from "../pubsub/layer.ts";
import type { ExecutionLayer } from "../execution/layer.ts";
import type { PersistenceLayer } from "../persistence/layer.ts";
import { AckWaiters } from "./ack-waiters.ts";
import { CoordinatedFailover } from "./coordinated-failover.ts";
import { FullSyncScheduler } from "./full-sync-scheduler.ts";
import { LocalWrites } from "./local-writes.ts";
import { MasterStream } from "./master-stream.ts";
import { ReplicationMaster } from "./master.ts";
import { Redirects } from "./redirects.ts";
import { ReplicaFeatures } from "./replica-features.ts";
import { ReplicationReplica } from "./replica.ts";
import { NodeReplication } from "./replication.ts";
import { RoleTransitions } from "./role-transitions.ts";
import { SavedAckState } from "./saved-ack-state.ts";
import { SavedPosition } from "./saved-position.ts";
import { ReplicationState } from "./state.ts";
import { WriteHold } from "./write-hold.ts";

interface LowerLayers {
  readonly base: BaseLayer;
  readonly connections: ConnectionsLayer;
  readonly access: AccessLayer;
  readonly writes: WritesLayer;
  readonly pubsub: PubSubLayer;
  readonly execution: ExecutionLayer;
  readonly persistence: PersistenceLayer;
}

export interface ReplicationLayer {
  readonly replication: NodeReplication;
}

export function createReplication(lower: LowerLayers): ReplicationLayer {
  const {
    args,
    backlog,
    conditions,
    config,
    databaseScope,
    gates,
    keys,
    links,
    log,
    memory,
    rdb,
    role,
    stats,
    table,
  } = lower.base;
  const { clients, replyBarrier, tls, users } = lower.connections;
  const { changes, cron, frame, pauses } = lower.writes;
  const { blockedClients } = lower.pubsub;
  const { admission, functions, longScripts, scripting } = lower.execution;
  const { aof, databases, dataDirectory, keyspace, persistence, snapshots, splitSlots, storedCatalog } =
    lower.persistence;

  const state = new ReplicationState();
  const fullSyncs = new FullSyncScheduler({
    backlog,
    config,
    dataDirectory,
    functions,
    keys,
    log,
    memory,
    rdb,
    role,
    scripting,
    snapshots,
    splitSlots,
    state,
    storedCatalog,
  });
  const writeHold = new WriteHold({ fullSyncs, pauses, role, snapshots, state });
  const features = new ReplicaFeatures({ args, config, functions, gates, keys, rdb, table });
  const master = new ReplicationMaster({
    aof,
    backlog,
    changes,
    clients,
    conditions,
    config,
    databaseScope,
    features,
    fullSyncs,
    keys,
    log,
    pauses,
    replyBarrier,
    role,
    state,
    stats,
    users,
    writeHold,
  });
  const waiters = new AckWaiters({ aof, backlog, blockedClients, changes, clients, config, master, role });

  const stream = new MasterStream({ backlog, clients, config, log, memory, role, state, storedCatalog });
  changes.log.add(new LocalWrites({ role, state, stream }));
  const replica = new ReplicationReplica(
    { aof, backlog, conditions, config, log, master, persistence, role, state, stats, stream, tls, users },
    {
      aof,
      backlog,
      changes,
      conditions,
      databases,
      frame,
      functions,
      keyspace,
      master,
      persistence,
      splitSlots,
      state,
      stats,
      storedCatalog,
    },
  );
  longScripts.suspended.on(() => replica.pauseInput());
  longScripts.finished.on(() => replica.resumeInput());

  const redirects = new Redirects({ blockedClients, config, gates, role, state });
  const transitions = new RoleTransitions({
    backlog,
    blockedClients,
    changes,
    config,
    databases,
    log,
    master,
    memory,
    redirects,
    replica,
    role,
    scripting,
    state,
  });
  const failover = new CoordinatedFailover({
    backlog,
    config,
    log,
    master,
    pauses,
    replica,
    role,
    state,
    transitions,
    users,
    waiters,
  });
  const position = new SavedPosition({
    backlog,
    config,
    databaseScope,
    keyspace,
    log,
    master,
    mutations: changes.log,
    role,
    scripting,
    state,
    stats,
  });
  const ackState = new SavedAckState({ position, state, stream });
  const replication = new NodeReplication(
    { aof, backlog, conditions, config, cron, log, rdb, role, users },
    state,
    master,
    replica,
    waiters,
    transitions,
    failover,
    position,
    ackState,
    writeHold,
  );

  links.connect(conditions, "countGoodReplicas", () => master.goodCount);
  links.connect(frame, "replicas", master);
  links.connect(admission, "redirects", redirects);
  links.connect(admission, "replicas", features);
  links.connect(aof, "onSyncStart", () => replica.onAofSyncStart());
  links.connect(aof, "onSynced", () => {
    replica.onAofSynced();
    waiters.check();
  });
  links.connect(aof, "currentAckState", () => ackState.current());
  links.connect(persistence, "currentHistory", () => {
    const history = position.forRdb();
    return history && { ...history, ackText: ackState.current()?.text };
  });
  transitions.demoting.on(() => position.onDemoting());
  links.connect(pauses, "mayBeReplaced", () => position.mayBeReplaced);
  links.declare(state, "exports", "cluster", "indexes");
  return { replication };
}
