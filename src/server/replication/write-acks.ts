// `cluster-write-acks` as a condition of the reply barrier: a reply waits until enough replicas have the data
// that it may reveal. It applies to a client from its first key access on, so monitoring clients never wait.
// src/replication/in-sync-replicas.ts decides which replicas count, and
// src/cluster/failover/write-acks/eligibility.ts decides which of them may be promoted.
import { every, monotonicMs, soon, steadyMs, type Timer } from "../../io/clock.ts";
import { isSuspectedOrFailed } from "../../cluster/node.ts";
import { formatInSyncReplicas, type CommitTracker } from "../../replication/in-sync-replicas.ts";
import type { Part } from "../../resp/encode.ts";
import type { NodeRole } from "../base/role.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Clients } from "../connections/clients.ts";
import type { Conditions } from "../base/conditions.ts";
import type { ReplyBarrier, ReplyCondition, ReplyQueue } from "../connections/reply-barrier.ts";
import { ACKS_WITHOUT_CLUSTER, type Config } from "../../config/config.ts";
import { ConfigError } from "../../config/kinds.ts";
import type { Pauses } from "../writes/pauses.ts";
import type { Changes } from "../writes/changes.ts";
import type { Backlog } from "../../replication/backlog.ts";
import type { NodeAof } from "../persistence/aof/aof.ts";
import type { ReplicationState } from "./state.ts";
import type { ReplicaLink } from "./replica-link.ts";

/** The interval at which an idle replica sends ACKs. */
export const ACK_EVERY_MS = 1000;
/** How long writes wait for replicas after a planned failover, before they are rejected. */
const ATTACH_TIMEOUT_MS = 500;
const ATTACH_POLL_MS = 5;

export interface WriteAcksParts {
  readonly aof: NodeAof;
  readonly backlog: Backlog;
  readonly changes: Changes;
  readonly clients: Clients;
  readonly config: Config;
  readonly conditions: Conditions;
  readonly pauses: Pauses;
  readonly replyBarrier: ReplyBarrier;
  readonly role: NodeRole;
  readonly state: ReplicationState;
}

export class WriteAcks implements ReplyCondition {
  #requiredAcks = 0;
  readonly #writes: CommitTracker;
  readonly #replies: ReplyQueue;
  #isScheduled = false;
  #isStopped = false;
  /** Set while a promoted replica waits for its first replicas. */
  #attachWait: { readonly untilMs: number; readonly timer: Timer } | undefined;
  /** The end of the backlog when `loggedWrites` first had this count. */
  #lastWrite = { count: 0, logEnd: 0 };
  #replicaLostAtMs = 0;
  /** Since when enough replicas have responded while commits wait for a member of an earlier set. */
  #blockedSinceMs: number | undefined;

  constructor(
    private readonly parts: WriteAcksParts,
    private readonly master: {
      readonly eligibleReplicas: readonly ReplicaLink[];
      flush(): void;
      propagateControl(command: readonly Part[]): void;
    },
  ) {
    const { clients, config } = parts;
    this.#replies = parts.replyBarrier.acks;
    this.#writes = parts.state.commits;
    this.#requiredAcks = config.number("cluster-write-acks");
    if (this.#requiredAcks > 0) this.parts.conditions.lacksAcksSinceMs.value = steadyMs();
    clients.setAckCondition(this.#requiredAcks > 0 ? this : undefined);
    config.onChange("cluster-write-acks", (requiredAcks) => {
      if (requiredAcks > 0 && !config.flag("cluster-enabled")) throw new ConfigError(ACKS_WITHOUT_CLUSTER);
      // Earlier replies did not wait.
      if (this.#requiredAcks === 0) this.#writes.committedOffset = parts.backlog.end;
      this.#requiredAcks = requiredAcks;
      clients.setAckCondition(requiredAcks > 0 ? this : undefined);
      this.refresh();
    });
  }

  get #hasTooFewReplicas(): boolean {
    return this.parts.conditions.lacksAcksSinceMs.value !== undefined;
  }

  /** True if only a failover can end the wait for a member of an earlier set. */
  get isBlocked(): boolean {
    return steadyMs() - (this.#blockedSinceMs ?? Infinity) > this.parts.config.number("cluster-node-timeout");
  }

  /** Returns true if the required number of replicas has acknowledged `offset`. */
  isAcknowledged(offset: number): boolean {
    if (this.#requiredAcks === 0) return true;
    const acknowledging = this.master.eligibleReplicas.filter(({ ackOffset }) => ackOffset >= offset);
    return acknowledging.length >= this.#requiredAcks && this.#writes.committedOffset >= offset;
  }

  isMet(): boolean {
    const isSafe = !this.parts.changes.isInsideUnit && this.#isAllAcknowledged();
    return isSafe || this.parts.conditions.areKeysUnavailable.value || this.parts.role.isReplica;
  }

  #isAllAcknowledged(): boolean {
    if (this.#hasTooFewReplicas) this.#exemptExpiries();
    return this.#writes.committedOffset >= this.parts.backlog.end;
  }

  /**
   * Keeps expiries from blocking reads while replicas are missing. New writes are rejected then, but a long
   * script or a blocked client may still complete one, and that write is not exempt.
   */
  #exemptExpiries(): void {
    const { backlog, changes } = this.parts;
    changes.flush();
    if (changes.loggedWrites !== this.#lastWrite.count) {
      if (changes.isInsideUnit) return; // the unit may not be fully logged yet
      this.#lastWrite = { count: changes.loggedWrites, logEnd: backlog.end };
    }
    this.#writes.skipNonWrites(this.#lastWrite.logEnd, backlog.end);
  }

  /** Seals the queued replies after the current batch, when all of its writes are logged. */
  onQueued(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    soon(() => {
      this.#isScheduled = false;
      this.parts.changes.flush();
      this.#replies.seal(this.parts.backlog.end);
      this.#isAllAcknowledged();
      this.#replies.release(this.#writes.committedOffset);
    });
  }

  /** Declares that the stream contains no write from `from` to its end. */
  exempt(from: number): void {
    if (this.#requiredAcks > 0) this.#writes.skipNonWrites(from, this.parts.backlog.end);
  }

  acknowledged(link: ReplicaLink): void {
    if (this.#requiredAcks === 0) return;
    if (!this.#writes.isAnnounced(link)) this.refresh();
    else this.#countAcks();
  }

  #countAcks(): void {
    if (!this.#writes.updateCommittedOffset(this.master.eligibleReplicas)) return;
    this.#replies.release(this.#writes.committedOffset);
    if (this.parts.conditions.areKeysUnavailable.value) this.#updateAvailability();
  }

  onReplicaLost(): void {
    this.#replicaLostAtMs = steadyMs();
    this.refresh();
  }

  /** Called periodically, when a replica connects, and when a node's flags may have changed. */
  refresh(): void {
    const { aof, backlog, changes, pauses, state } = this.parts;
    const isOff =
      this.#requiredAcks === 0 && this.#writes.inSyncReplicas === undefined && !this.#hasTooFewReplicas;
    const replicas = isOff ? [] : this.master.eligibleReplicas;
    if (this.#attachWait !== undefined) {
      if (replicas.length < this.#requiredAcks && monotonicMs() < this.#attachWait.untilMs) return;
      this.#endAttachWait();
    }
    if (isOff || this.#isStopped || this.parts.role.isReplica) return;
    const active = replicas.filter((link) => !this.#isSilent(link));
    // The remaining replicas may have gone silent just before the other one disconnected.
    const mayShrink =
      active.filter(({ ackAtMs }) => ackAtMs > this.#replicaLostAtMs).length >= this.#requiredAcks;
    const inSyncReplicas = this.#writes.nextSet(this.#requiredAcks, active, mayShrink);
    const mayAnnounce = active.length > 0 && !pauses.areWritesPaused && !changes.isInsideUnit;
    // Announce the in-sync replicas only after nodes.conf is fsynced: a restarted master asks the replicas
    // that it finds there.
    if (inSyncReplicas !== undefined && mayAnnounce && state.cluster?.syncToDisk() === true) {
      this.master.propagateControl(["ECHO", formatInSyncReplicas(inSyncReplicas)]);
      this.#writes.onAnnounced(inSyncReplicas, active, backlog.end);
      state.adoptSet(inSyncReplicas, true);
      aof.annotateAckState();
      // A complete master that restarts must know every set that a replica has.
      if (state.cluster.state.options.syncsAckedWrites === true && aof.state === "on") aof.writer.finish();
      this.master.flush();
    }
    this.#countAcks();
    this.#updateAvailability();
  }

  /** A silent replica leaves the set within the node timeout, so that an election does not have to wait for it. */
  #isSilent({ ackAtMs, member }: ReplicaLink): boolean {
    const { config, state } = this.parts;
    const node = state.cluster?.state.nodes.get(member?.id ?? "");
    const graceMs = node !== undefined && isSuspectedOrFailed(node) ? 0 : ACK_EVERY_MS;
    return steadyMs() - ackAtMs > graceMs + config.number("cluster-node-timeout") / 2;
  }

  #updateAvailability(): void {
    const { areKeysUnavailable, lacksAcksSinceMs } = this.parts.conditions;
    const timeoutMs = this.parts.config.number("cluster-node-timeout");
    const isResponsive = ({ ackAtMs }: ReplicaLink): boolean =>
      steadyMs() - ackAtMs <= timeoutMs + ACK_EVERY_MS;
    const responsive = this.master.eligibleReplicas.filter(isResponsive);
    if (this.#requiredAcks === 0 || this.#writes.hasEnoughReplicas(this.#requiredAcks, responsive))
      lacksAcksSinceMs.value = undefined;
    else lacksAcksSinceMs.value ??= steadyMs();
    const announced = responsive.filter((link) => this.#writes.isAnnounced(link));
    if (!this.#hasTooFewReplicas || announced.length < this.#requiredAcks) this.#blockedSinceMs = undefined;
    else this.#blockedSinceMs ??= steadyMs();
    const isOverdue = steadyMs() - (lacksAcksSinceMs.value ?? Infinity) > timeoutMs;
    const hadTimedOut = areKeysUnavailable.value;
    areKeysUnavailable.value =
      this.#requiredAcks > 0 && !this.#isAllAcknowledged() && (hadTimedOut || isOverdue);
    if (areKeysUnavailable.value && !hadTimedOut)
      this.#abandon(
        "too few replicas acknowledged the data that this client wrote or read (cluster-write-acks)",
      );
  }

  /** Closes the clients with a queued reply or a blocked request, because the outcome is unknown. */
  #abandon(reason: string): void {
    const outlets = this.#replies.abandon();
    const isWaiting = (client: ClientConnection): boolean =>
      outlets.has(client.connection) || (client.state.kind === "blocked" && client.output.waitsForAcks);
    for (const client of [...this.parts.clients.all()].filter(isWaiting)) client.close(reason);
  }

  /**
   * Call at a promotion while the former master is alive. That node and its other replicas attach within a few
   * round trips, so writes are postponed until then instead of rejected. The wait polls, because a replica
   * counts only once the cluster bus has confirmed its role.
   */
  awaitReplicas(): void {
    if (this.#requiredAcks === 0) return;
    const timer = every(ATTACH_POLL_MS, () => this.refresh());
    this.#attachWait = { untilMs: monotonicMs() + ATTACH_TIMEOUT_MS, timer };
    this.parts.pauses.begin("promotion", "write", Infinity);
  }

  #endAttachWait(): void {
    this.#attachWait?.timer.stop();
    this.#attachWait = undefined;
    this.parts.pauses.end("promotion");
  }

  /** Call when a recovery ends. The data set is then readable, although no replica may have it yet. */
  onRecovered(): void {
    if (!this.#hasTooFewReplicas) return;
    this.#abandon("the cluster was recovered without the replicas (cluster-write-acks)");
    this.parts.changes.flush();
    this.#writes.committedOffset = this.parts.backlog.end;
    this.refresh();
  }

  /** Announces nothing more: a replica must not get past the position that the node saves. */
  stop(): void {
    this.#isStopped = true;
    this.#endAttachWait();
  }

  onDemoted(): void {
    this.#endAttachWait();
    this.#blockedSinceMs = undefined;
    this.parts.conditions.lacksAcksSinceMs.value = undefined;
    this.parts.conditions.areKeysUnavailable.value = false;
    this.#abandon("this node now replicates a master that may lack the data that this client wrote or read");
  }

  /** Also called when a master has loaded its files. */
  onPromoted(): void {
    const { backlog, changes, state } = this.parts;
    this.#lastWrite = { count: changes.loggedWrites, logEnd: backlog.end };
    this.#writes.onPromoted(state.inSyncReplicas, backlog.end);
    this.refresh();
  }
}
