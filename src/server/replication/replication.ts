// The entry point to replication: start-up, the timer, and the queries that involve both sides.
import type { User, Users } from "../../acl/users.ts";
import { toUnicode } from "../../base/byte-text.ts";
import type { Client } from "../../commands/client.ts";
import type { Replication, Role } from "../../commands/replication.ts";
import type { Config } from "../../config/config.ts";
import { every, type Timer } from "../../io/clock.ts";
import type { Backlog } from "../../replication/backlog.ts";
import type { Field } from "../../resp/info-fields.ts";
import type { Conditions } from "../base/conditions.ts";
import type { Cron } from "../base/cron.ts";
import type { NodeRole } from "../base/role.ts";
import type { NodeAof } from "../persistence/aof/aof.ts";
import type { AckWaiters } from "./ack-waiters.ts";
import type { CoordinatedFailover } from "./coordinated-failover.ts";
import type { ReplicationMaster } from "./master.ts";
import { verifiedAmong } from "./replica-proofs.ts";
import { replicationFields } from "./replica-status.ts";
import type { ReplicationReplica } from "./replica.ts";
import type { RoleTransitions } from "./role-transitions.ts";
import type { SavedAckState } from "./saved-ack-state.ts";
import type { SavedPosition } from "./saved-position.ts";
import type { ReplicationState } from "./state.ts";
import { type VectorUpdateParts, warnOfVectorUpdates } from "./vector-updates.ts";
import type { WriteHold } from "./write-hold.ts";

const TICK_MS = 100;
/** An idle node checks its replicas at every fifth tick. Their PING period and timeouts are whole seconds. */
const IDLE_TICKS = 5;

interface ReplicationParts extends VectorUpdateParts {
  readonly aof: NodeAof;
  readonly backlog: Backlog;
  readonly conditions: Conditions;
  readonly config: Config;
  readonly cron: Cron;
  readonly role: NodeRole;
  readonly users: Users;
}

export class NodeReplication implements Replication {
  #timer: Timer | undefined;

  constructor(
    private readonly parts: ReplicationParts,
    readonly state: ReplicationState,
    readonly master: ReplicationMaster,
    readonly replica: ReplicationReplica,
    readonly waiters: AckWaiters,
    readonly transitions: RoleTransitions,
    readonly failover: CoordinatedFailover,
    readonly position: SavedPosition,
    readonly ackState: SavedAckState,
    readonly writeHold: WriteHold,
  ) {
    const { backlog, conditions, config } = parts;
    state.changed.on(() => {
      if (replica.machine.isOnline) state.awaitsFirstSync = false;
      conditions.lacksMasterData.value =
        conditions.isMasterLinkDown.value && (state.awaitsFirstSync || !state.hasHistory);
    });
    config.onChange("repl-backlog-size", (size) => {
      if (backlog.window > 0) backlog.window = size;
    });
  }

  start(): void {
    const { conditions, config, cron, role } = this.parts;
    const configured = config.value("replicaof");
    if (configured !== undefined) this.transitions.becomeReplica(toUnicode(configured.host), configured.port);
    this.#confirmRole();
    this.state.changed.emit();
    let ticks = 0;
    this.#timer = every(TICK_MS, () => {
      if (role.isReplica) {
        this.replica.feed({ type: "tick" });
        warnOfVectorUpdates(this.parts, this.state);
      }
      if (++ticks % IDLE_TICKS === 0) {
        this.replica.sendProof();
        this.master.renewChallenges();
      } else if (cron.isIdle) return;
      this.master.tick();
      conditions.replicaLagChanged.emit();
    });
  }

  /** Called when the data has been loaded from disk. A replica then connects to its master immediately. */
  loaded(): void {
    this.#confirmRole();
    if (this.parts.role.isReplica) this.replica.feed({ type: "tick" });
    this.state.changed.emit();
  }

  /** A replica that restarts with data has synced before. */
  #confirmRole(): void {
    this.position.confirmRole();
    if (this.position.hasLoadedData) this.state.awaitsFirstSync = false;
  }

  stop(): void {
    this.#timer?.stop();
    this.master.acks.stop();
    this.writeHold.stop();
    this.replica.feed({ type: "stop" });
  }

  /** `master_repl_offset`. */
  get offset(): number {
    return this.parts.backlog.end;
  }

  get role(): Role {
    const { machine } = this.replica;
    if (machine.master !== undefined) {
      const { host, port } = machine.master;
      return { name: "slave", host, port, state: machine.state, offset: machine.isOnline ? this.offset : -1 };
    }
    const online = this.master.replicas.filter((link) => link.phase === "online");
    const replicas = online.map((link) => ({ ip: link.ip, port: link.port, offset: link.ackOffset }));
    return { name: "master", offset: this.offset, replicas };
  }

  /** Called when the data was deleted without a log record. The replicas then need a full sync too. */
  onDataDiscarded(): void {
    this.state.forgetHistory(this.parts.role.isReplica);
    this.master.dropReplicas("this node's data was flushed");
  }

  /** A replica reconnects, because its handshake announces whether it stores pinned databases. */
  onPinningChanged(): void {
    this.master.onPinningChanged();
    if (this.parts.role.isReplica)
      this.replica.feed({ type: "closed", reason: "cluster-pinned-databases has changed" });
  }

  refusal(client: Client): string | undefined {
    if (this.master.isReplicaOfOtherNode(client))
      return "NOMASTERLINK Can't SYNC with the replica of another node";
    if (this.failover.isRunning) return "NOMASTERLINK Can't SYNC while failing over";
    if (this.state.cluster?.state.status.kind === "recovering")
      return "NOMASTERLINK Can't SYNC while recovering from a restart: a replica may have newer data";
    const isLinkDown = this.parts.conditions.isMasterLinkDown.value;
    return isLinkDown ? "NOMASTERLINK Can't SYNC while not connected with my master" : undefined;
  }

  /** @param reader the user who asks. A replica that would learn this user's password from a login is marked. */
  fields(reader?: User): readonly Field[] {
    const { backlog, config, users } = this.parts;
    const hashes = this.state.isClusterMember ? [] : Array.from(reader?.rules.passwordHashes ?? []);
    const verified =
      hashes.length === 0 ? undefined : verifiedAmong(users, this.master.listedReplicas, hashes);
    return replicationFields(this.state, this.master, this.replica.machine, backlog, config, verified);
  }
}
