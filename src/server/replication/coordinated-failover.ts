// FAILOVER: a master and one of its replicas change places, and nothing written is lost. Writes wait until the replica has all there
// is. Then this node follows it, and its PSYNC says that the replica is to be master: while that is not answered neither of them
// takes writes, so there are never two masters.
import type { FailoverRequest } from "../../commands/context.ts";
import { after, soon, type Timer } from "../../io/clock.ts";
import {
  FAILOVER_FORCE_NEEDS_TARGET,
  FAILOVER_NOT_REPLICA,
  FAILOVER_OF_REPLICA,
  FAILOVER_OFFLINE,
  FAILOVER_IN_PROGRESS,
  FAILOVER_WITHOUT_REPLICAS,
  NO_FAILOVER,
} from "../../resp/errors.ts";
import type { ReplicationHost } from "./host.ts";
import type { ReplicationMaster } from "./master.ts";
import type { ReplicaLink } from "./replica-link.ts";

/** The node whose place another is to take. */
interface Master {
  readonly master: ReplicationMaster;
  readonly isReplicating: boolean;
  replicateFrom(host: string, port: number): boolean;
  promote(): void;
}

export class CoordinatedFailover {
  /** As INFO has it. */
  state: "no-failover" | "waiting-for-sync" | "failover-in-progress" = "no-failover";
  #target: FailoverRequest["target"];
  #timeout: Timer | undefined;
  #stopWatching: (() => boolean) | undefined;

  constructor(
    private readonly host: ReplicationHost,
    private readonly node: Master,
  ) {}

  get isRunning(): boolean {
    return this.state !== "no-failover";
  }

  /** This node follows the replica, which does not know yet that it is to be master. */
  get isAwaitingTarget(): boolean {
    return this.state === "failover-in-progress";
  }

  /** Throws a ReplyError when there is nobody to take over, or not now. */
  begin({ target, isForced, timeoutMs }: FailoverRequest): void {
    const { log, pauses } = this.host;
    const { isReplicating, master } = this.node;
    if (this.isRunning) throw FAILOVER_IN_PROGRESS;
    if (isReplicating) throw FAILOVER_OF_REPLICA;
    if (master.replicas.length === 0) throw FAILOVER_WITHOUT_REPLICAS;
    if (isForced && (timeoutMs === 0 || target === undefined)) throw FAILOVER_FORCE_NEEDS_TARGET;
    this.#target = target;
    if (target !== undefined) {
      const link = this.#candidates()[0];
      if (link === undefined) throw FAILOVER_NOT_REPLICA;
      if (link.phase !== "online") throw FAILOVER_OFFLINE;
    }
    log.notice(`FAILOVER requested to ${this.#name}.`);
    this.state = "waiting-for-sync";
    master.requestAcks();
    pauses.begin("failover", "write", Infinity);
    if (timeoutMs > 0) this.#timeout = after(timeoutMs, () => this.#timedOut(isForced));
    this.#stopWatching = master.watch(
      () => this.#syncedCandidate() !== undefined,
      () => {
        const candidate = this.#syncedCandidate();
        if (candidate === undefined || this.state !== "waiting-for-sync") return; // aborted a moment ago
        this.#target = { host: candidate.ip, port: candidate.port };
        log.notice(`Failover target ${this.#name} is synced, failing over.`);
        this.#switchRoles();
      },
    );
  }

  /** FAILOVER ABORT. Throws a ReplyError when none runs. */
  abort(): void {
    if (!this.isRunning) throw NO_FAILOVER;
    this.#abortWith("Failover manually aborted");
  }

  /** The replica has answered: it is our master now, or does not want to be. */
  onPsyncReply(refusal: string | undefined): void {
    if (refusal === undefined) return this.#end();
    // Not amid what the link does with the answer.
    soon(() => {
      if (this.isAwaitingTarget) this.#abortWith(`Failover target rejected psync request: ${refusal}`);
    });
  }

  get #name(): string {
    return this.#target === undefined ? "any replica" : `${this.#target.host}:${this.#target.port}`;
  }

  #candidates(): readonly ReplicaLink[] {
    const target = this.#target;
    const { replicas } = this.node.master;
    if (target === undefined) return replicas;
    return replicas.filter(({ ip, port }) => ip === target.host && port === target.port);
  }

  #syncedCandidate(): ReplicaLink | undefined {
    return this.#candidates().find((link) => this.node.master.isCaughtUp(link));
  }

  #timedOut(isForced: boolean): void {
    if (this.state !== "waiting-for-sync") return;
    if (!isForced) return this.#abortWith("Replica never caught up before timeout");
    this.host.log.warn(`FAILOVER to ${this.#name} time out exceeded, failing over.`);
    this.#switchRoles();
  }

  #switchRoles(): void {
    this.#stopWaiting();
    this.state = "failover-in-progress";
    this.node.replicateFrom(this.#target!.host, this.#target!.port);
  }

  #abortWith(reason: string): void {
    this.host.log.warn(`FAILOVER to ${this.#name} aborted: ${reason}`);
    if (this.isAwaitingTarget) this.node.promote();
    this.#end();
  }

  #end(): void {
    this.#stopWaiting();
    this.state = "no-failover";
    this.host.pauses.end("failover");
  }

  #stopWaiting(): void {
    this.#stopWatching?.();
    this.#timeout?.stop();
  }
}
