// The two role transitions. REPLICAOF, FAILOVER, the cluster state machine and start-up all change the role
// here. Lower layers react to `role.changed`, and higher layers to the events of this class.
import { EXPIRED_DELETED, EXPIRED_HIDDEN, STATE_KEEP_EXPIRED } from "../../../assembly/abi.ts";
import { randomHex } from "../../io/random.ts";
import { Emitter } from "../base/emitter.ts";
import type { Config } from "../../config/config.ts";
import type { Memory } from "../../engine/memory.ts";
import type { Log } from "../../io/serving/log.ts";
import type { Backlog } from "../../replication/backlog.ts";
import type { NodeRole } from "../base/role.ts";
import type { NodeDatabases } from "../persistence/databases.ts";
import type { BlockedClients } from "../pubsub/blocked-clients.ts";
import type { Changes } from "../writes/changes.ts";
import type { ReplicationMaster } from "./master.ts";
import type { Redirects } from "./redirects.ts";
import type { ReplicationReplica } from "./replica.ts";
import type { ReplicationState } from "./state.ts";

interface TransitionParts {
  readonly backlog: Backlog;
  readonly blockedClients: BlockedClients;
  readonly changes: Changes;
  readonly config: Config;
  readonly databases: NodeDatabases;
  readonly log: Log;
  readonly master: ReplicationMaster;
  readonly memory: Memory;
  readonly redirects: Redirects;
  readonly replica: ReplicationReplica;
  readonly role: NodeRole;
  readonly scripting: { readonly hasPartialWrites: boolean };
  readonly state: ReplicationState;
}

export class RoleTransitions {
  /** Emitted before the node starts to replicate a new master, which then decides which keys are deleted. */
  readonly demoting = new Emitter();
  /** Emitted when the node has become responsible for its keys: after a promotion, or a start as a master. */
  readonly promoted = new Emitter();

  constructor(private readonly parts: TransitionParts) {
    const { log, role } = parts;
    if (log.role !== "X") role.changed.on((isReplica) => (log.role = isReplica ? "S" : "M"));
  }

  /**
   * Returns false if the node already replicates this address.
   * @param sharesHistory whether the data belongs to the new master's history, if the cluster knows
   */
  becomeReplica(host: string, port: number, sharesHistory?: boolean): boolean {
    const { backlog, blockedClients, changes, config, master, memory, replica, role, state } = this.parts;
    if (replica.machine.master?.host === host && replica.machine.master.port === port) return false;
    this.demoting.emit();
    // The writes of a suspended script are in memory, but will never be in the backlog.
    const hasDiverged = !role.isReplica && this.parts.scripting.hasPartialWrites;
    changes.endUnit(); // inside a transaction, log its earlier writes first
    const { history, restored } = state;
    const isAsRestored = restored?.offset === backlog.end && state.historyStatus !== "lost" && !hasDiverged;
    // No other node knows the ID that a restarted master has chosen, but its successor knows the previous one.
    if (isAsRestored && history.replId2 === restored.replId) history.unshift();
    if (!role.isReplica) state.awaitsFirstSync = backlog.window === 0;
    backlog.isReplicating = true;
    backlog.window = config.number("repl-backlog-size");
    memory.setU32(STATE_KEEP_EXPIRED, EXPIRED_HIDDEN);
    replica.feed({ type: "replicate", host, port, sharesHistory: sharesHistory === true });
    if (sharesHistory === false || hasDiverged) state.forgetHistory(role.isReplica);
    // A node that was down during a failover may not know that the new master is from its shard.
    if (sharesHistory === false && isAsRestored) state.historyStatus = "unconfirmed";
    config.recordMaster({ host, port });
    master.dropReplicas("this node now replicates a different master");
    master.acks.onDemoted();
    blockedClients.disconnectAll((client) => this.parts.redirects.redirectBlocked(client));
    state.changed.emit();
    return true;
  }

  /**
   * Promotes the node. If it replicates no master, only emits `promoted`: it has just loaded its data as a
   * master, or it was a cluster replica that did not know its master's address.
   */
  becomeMaster(): void {
    const { backlog, config, databases, master, memory, replica, role, state } = this.parts;
    if (role.isReplica) {
      replica.feed({ type: "stop" });
      backlog.isReplicating = false;
      memory.setU32(STATE_KEEP_EXPIRED, EXPIRED_DELETED);
      if (state.hasHistory) state.history.shift(randomHex(20), backlog.end);
      else state.renewHistory();
      state.historyStatus = "valid";
      state.restored = undefined;
      backlog.forgetDatabase();
      databases.finishLoad();
      master.acks.onPromoted();
      master.restartBacklogTtl();
      config.recordMaster(undefined);
      master.dropReplicas("this node was promoted to master");
      state.changed.emit();
    }
    this.promoted.emit();
  }
}
