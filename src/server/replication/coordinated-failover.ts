// FAILOVER swaps the roles of a master and a replica without losing writes. The master pauses writes until
// the replica has caught up, becomes its replica, and promotes it with `PSYNC ... FAILOVER`. Neither node
// accepts writes until the reply, so there are never two masters.
import type { Users } from "../../acl/users.ts";
import type { Config } from "../../config/config.ts";
import type { FailoverRequest } from "../../commands/replication.ts";
import { after, soon, type Timer } from "../../io/clock.ts";
import {
  FAILOVER_FORCE_NEEDS_TARGET,
  FAILOVER_NOT_REPLICA,
  FAILOVER_OF_REPLICA,
  FAILOVER_OFFLINE,
  FAILOVER_IN_PROGRESS,
  FAILOVER_WITHOUT_REPLICAS,
  NO_FAILOVER,
  PSYNC_FAILOVER_TO_MASTER,
  PSYNC_FAILOVER_WRONG_REPLID,
  ReplyError,
} from "../../resp/errors.ts";
import type { ReplicaLink } from "./replica-link.ts";
import type { Log } from "../../io/serving/log.ts";
import type { Backlog } from "../../replication/backlog.ts";
import type { NodeRole } from "../base/role.ts";
import type { Pauses } from "../writes/pauses.ts";
import type { AckWaiters } from "./ack-waiters.ts";
import type { ReplicationMaster } from "./master.ts";
import type { ReplicationReplica } from "./replica.ts";
import type { RoleTransitions } from "./role-transitions.ts";
import { masterauthHashes, verifiedAmong } from "./replica-proofs.ts";
import type { ReplicationState } from "./state.ts";

interface FailoverParts {
  readonly backlog: Backlog;
  readonly config: Config;
  readonly log: Log;
  readonly master: ReplicationMaster;
  readonly pauses: Pauses;
  readonly replica: ReplicationReplica;
  readonly role: NodeRole;
  readonly state: ReplicationState;
  readonly transitions: RoleTransitions;
  readonly users: Users;
  readonly waiters: AckWaiters;
}

const NO_VERIFIED_REPLICA = new ReplyError(
  "ERR FAILOVER would send masterauth to a replica that has not proved this password. Name a trusted replica with TO.",
);

export class CoordinatedFailover {
  #target: FailoverRequest["target"];
  #timeout: Timer | undefined;
  #stopWatching: (() => boolean) | undefined;

  constructor(private readonly parts: FailoverParts) {
    parts.replica.failoverReplied.on((refusal) => this.#onPsyncReply(refusal));
  }

  get isRunning(): boolean {
    return this.parts.state.failover !== "no-failover";
  }

  begin({ target, isForced, timeoutMs }: FailoverRequest): void {
    const { log, master, pauses, role, state, waiters } = this.parts;
    if (this.isRunning) throw FAILOVER_IN_PROGRESS;
    if (role.isReplica) throw FAILOVER_OF_REPLICA;
    if (master.listedReplicas.length === 0) throw FAILOVER_WITHOUT_REPLICAS;
    if (isForced && (timeoutMs === 0 || target === undefined)) throw FAILOVER_FORCE_NEEDS_TARGET;
    this.#target = target;
    if (target !== undefined) {
      const link = this.#candidates()[0];
      if (link === undefined) throw FAILOVER_NOT_REPLICA;
      if (link.phase !== "online") throw FAILOVER_OFFLINE;
    } else if (this.#candidates().length === 0) throw NO_VERIFIED_REPLICA;
    log.notice(`FAILOVER requested to ${this.#name}.`);
    state.failover = "waiting-for-sync";
    master.requestAcks();
    pauses.begin("standalone failover", "write", Infinity);
    if (timeoutMs > 0) this.#timeout = after(timeoutMs, () => this.#timedOut(isForced));
    this.#stopWatching = waiters.watch(
      () => this.#syncedCandidate() !== undefined,
      () => {
        const candidate = this.#syncedCandidate();
        // Aborted in the meantime.
        if (candidate === undefined || state.failover !== "waiting-for-sync") return;
        this.#target = { host: candidate.ip, port: candidate.port };
        log.notice(`Failover target ${this.#name} is synced, failing over.`);
        this.#switchRoles();
      },
    );
  }

  abort(): void {
    if (!this.isRunning) throw NO_FAILOVER;
    this.#abortWith("Failover manually aborted");
  }

  /** Handles `PSYNC ... FAILOVER` on the target. */
  takeOver(replId: string): void {
    const { log, role, state, transitions } = this.parts;
    if (!role.isReplica) throw PSYNC_FAILOVER_TO_MASTER;
    // After an interrupted full sync, the ID is still the master's but the data is not.
    if (replId.toLowerCase() !== state.history.replId || !state.hasHistory) throw PSYNC_FAILOVER_WRONG_REPLID;
    log.warn("MASTER MODE enabled (failover request from the master)");
    transitions.becomeMaster();
  }

  #onPsyncReply(refusal: string | undefined): void {
    if (refusal === undefined) return this.#end();
    // Deferred, because the replica state machine is still executing the effects of this reply.
    soon(() => {
      if (this.parts.state.failover === "failover-in-progress")
        this.#abortWith(`Failover target rejected psync request: ${refusal}`);
    });
  }

  get #name(): string {
    return this.#target === undefined ? "any replica" : `${this.#target.host}:${this.#target.port}`;
  }

  #candidates(): readonly ReplicaLink[] {
    const target = this.#target;
    const { replicas, types } = this.parts.master;
    if (target !== undefined)
      return replicas.filter(({ ip, port }) => ip === target.host && port === target.port);
    const { config, users } = this.parts;
    const hashes = masterauthHashes(users, config.text("masterauth"));
    const verifiedLinks = verifiedAmong(users, replicas, hashes);
    const verified = replicas.filter((link) => verifiedLinks.has(link));
    // A replica acknowledges the commands that it has skipped, so its offset does not show that it lacks keys.
    const confirmed = verified.filter((link) => link.phase === "online" && !types.mayLack(link));
    return confirmed.length > 0 ? confirmed : verified;
  }

  #syncedCandidate(): ReplicaLink | undefined {
    const { end } = this.parts.backlog;
    return this.#candidates().find(({ phase, ackOffset }) => phase === "online" && ackOffset === end);
  }

  #timedOut(isForced: boolean): void {
    if (this.parts.state.failover !== "waiting-for-sync") return;
    if (!isForced) return this.#abortWith("Replica never caught up before timeout");
    this.parts.log.warn(`FAILOVER to ${this.#name} time out exceeded, failing over.`);
    this.#switchRoles();
  }

  #switchRoles(): void {
    this.#stopWaiting();
    this.parts.state.failover = "failover-in-progress";
    this.parts.transitions.becomeReplica(this.#target!.host, this.#target!.port);
  }

  #abortWith(reason: string): void {
    this.parts.log.warn(`FAILOVER to ${this.#name} aborted: ${reason}`);
    if (this.parts.state.failover === "failover-in-progress") this.parts.transitions.becomeMaster();
    this.#end();
  }

  #end(): void {
    this.#stopWaiting();
    this.parts.state.failover = "no-failover";
    this.parts.pauses.end("standalone failover");
  }

  #stopWaiting(): void {
    this.#stopWatching?.();
    this.#timeout?.stop();
  }
}
