// cluster-write-acks: replies wait until so many replicas have what they may tell of. Who counts, and how much that is,
// is replication/in-sync-replicas.ts; which replica may take over then, cluster/failover/write-acks/eligibility.ts.
//
// A client's replies come this way from the first time it reads or writes a key. Whoever only asks how the node is never waits.
import { nowMs, soon } from "../../io/clock.ts";
import {
  formatInSyncReplicas,
  CommitTracker,
  type InSyncReplicas,
} from "../../replication/in-sync-replicas.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Clients } from "../connections/clients.ts";
import type { Conditions } from "../base/conditions.ts";
import type { ReplyBarrier, ReplyCondition, ReplyQueue } from "../connections/reply-barrier.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { ACKS_WITHOUT_CLUSTER, type Config } from "../../config/config.ts";
import { ConfigError } from "../../config/kinds.ts";
import type { Log } from "../../io/serving/log.ts";
import type { Pauses } from "../writes/pauses.ts";
import type { Changes } from "../writes/changes.ts";
import type { Backlog } from "../../replication/backlog.ts";
import type { ReplicationMaster } from "./master.ts";
import type { ReplicaLink } from "./replica-link.ts";

/** A replica that has nothing new says how far it is as often as this. */
const ACK_EVERY_MS = 1000;

export interface WriteAcksHost {
  readonly backlog: Backlog;
  readonly changes: Changes;
  readonly clients: Clients;
  readonly cluster: Cluster | undefined;
  readonly config: Config;
  readonly conditions: Conditions;
  readonly log: Log;
  readonly pauses: Pauses;
  readonly replyBarrier: ReplyBarrier;
}

export class WriteAcks implements ReplyCondition {
  /** How many replicas must have a write; 0 = its reply waits for none. */
  #requiredAcks = 0;
  readonly #writes: CommitTracker;
  readonly #replies: ReplyQueue;
  #isScheduled = false;
  /** Where the log ended when it was first seen with so many writes. */
  #lastWrite = { count: 0, logEnd: 0 };

  constructor(
    private readonly host: WriteAcksHost,
    private readonly master: Pick<
      ReplicationMaster,
      "eligibleReplicas" | "flush" | "isMaster" | "propagateControl"
    >,
  ) {
    const { clients, config } = host;
    this.#replies = host.replyBarrier.acks;
    this.#writes = new CommitTracker(
      () => host.cluster?.id,
      (id) => host.cluster?.isPossibleCandidate(id) === true,
      () => host.cluster?.state.myself.configEpoch ?? 0,
    );
    this.#requiredAcks = config.number("cluster-write-acks");
    if (this.#requiredAcks > 0) this.host.conditions.lacksAcksSinceMs.value = nowMs();
    clients.setAckCondition(this.#requiredAcks > 0 ? this : undefined);
    config.onChange("cluster-write-acks", (requiredAcks) => {
      if (requiredAcks > 0 && !config.flag("cluster-enabled")) throw new ConfigError(ACKS_WITHOUT_CLUSTER);
      if (this.#requiredAcks === 0) this.#writes.committedOffset = host.backlog.end; // nothing was promised so far
      this.#requiredAcks = requiredAcks;
      clients.setAckCondition(requiredAcks > 0 ? this : undefined);
      this.refresh();
    });
  }

  /** See CommitTracker. */
  get inSyncReplicas(): InSyncReplicas | undefined {
    return this.#writes.inSyncReplicas;
  }

  /** Writes are refused: their replies would wait for replicas that are not there. */
  get hasTooFewReplicas(): boolean {
    return this.host.conditions.lacksAcksSinceMs.value !== undefined;
  }

  /** Whether replicas have the stream up to there, as many as must. */
  isAcknowledged(offset: number): boolean {
    if (this.#requiredAcks === 0) return true;
    const acknowledging = this.master.eligibleReplicas.filter(({ ackOffset }) => ackOffset >= offset);
    return acknowledging.length >= this.#requiredAcks && this.#writes.committedOffset >= offset;
  }

  // --- Replies -------------------------------------------------------------------------------------------------

  isMet(): boolean {
    const isSafe = !this.host.changes.isInsideUnit && this.#isAllAcknowledged();
    return isSafe || this.host.conditions.areKeysUnavailable.value || !this.master.isMaster;
  }

  #isAllAcknowledged(): boolean {
    if (this.hasTooFewReplicas) this.#exemptExpiries();
    return this.#writes.committedOffset >= this.host.backlog.end;
  }

  /**
   * Reads go on without replicas, though keys expire. New writes are refused then, but one that had begun may still come: of a long script,
   * or of a blocked client.
   */
  #exemptExpiries(): void {
    const { backlog, changes } = this.host;
    changes.flush();
    if (changes.loggedWrites !== this.#lastWrite.count) {
      if (changes.isInsideUnit) return; // some of it may not be in the log yet
      this.#lastWrite = { count: changes.loggedWrites, logEnd: backlog.end };
    }
    this.#writes.skipNonWrites(this.#lastWrite.logEnd, backlog.end);
  }

  /** The batch at hand has ended by then, and all that it wrote is logged. */
  onQueued(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    soon(() => {
      this.#isScheduled = false;
      this.host.changes.flush();
      this.#replies.seal(this.host.backlog.end);
      this.#isAllAcknowledged();
      this.#replies.release(this.#writes.committedOffset);
    });
  }

  // --- Replicas ------------------------------------------------------------------------------------------------

  /** The stream has something else than a write from there to its end. */
  exempt(from: number): void {
    if (this.#requiredAcks > 0) this.#writes.skipNonWrites(from, this.host.backlog.end);
  }

  /** A replica has more. */
  acknowledged(link: ReplicaLink): void {
    if (this.#requiredAcks === 0) return;
    if (!this.#writes.isAnnounced(link)) this.refresh();
    else this.#countAcks();
  }

  #countAcks(): void {
    if (!this.#writes.updateCommittedOffset(this.master.eligibleReplicas)) return;
    this.#replies.release(this.#writes.committedOffset);
    if (this.host.conditions.areKeysUnavailable.value) this.#updateAvailability();
  }

  /** Replicas may have come or gone. To be called now and then too. */
  refresh(): void {
    const { backlog, changes, cluster, pauses } = this.host;
    const isOff = this.#requiredAcks === 0 && this.inSyncReplicas === undefined && !this.hasTooFewReplicas;
    if (isOff || !this.master.isMaster) return;
    const replicas = this.master.eligibleReplicas;
    const inSyncReplicas = this.#writes.nextSet(this.#requiredAcks, replicas);
    const mayAnnounce = replicas.length > 0 && !pauses.areWritesPaused && !changes.isInsideUnit;
    // Were this process started anew, it would have to know whom to ask.
    if (inSyncReplicas !== undefined && mayAnnounce && cluster?.isOnDisk === true) {
      this.master.propagateControl(["ECHO", formatInSyncReplicas(inSyncReplicas)]);
      this.#writes.onAnnounced(inSyncReplicas, replicas, backlog.end);
      this.master.flush();
    }
    this.#countAcks();
    this.#updateAvailability();
  }

  #updateAvailability(): void {
    const { config } = this.host;
    const timeoutMs = config.number("cluster-node-timeout");
    const isResponsive = ({ ackAtMs }: ReplicaLink): boolean => nowMs() - ackAtMs <= timeoutMs + ACK_EVERY_MS;
    const responsive = this.master.eligibleReplicas.filter(isResponsive);
    if (this.#requiredAcks === 0 || this.#writes.hasEnoughReplicas(this.#requiredAcks, responsive))
      this.host.conditions.lacksAcksSinceMs.value = undefined;
    else this.host.conditions.lacksAcksSinceMs.value ??= nowMs();
    const isOverdue = nowMs() - (this.host.conditions.lacksAcksSinceMs.value ?? Infinity) > timeoutMs;
    const hadTimedOut = this.host.conditions.areKeysUnavailable.value;
    this.host.conditions.areKeysUnavailable.value =
      this.#requiredAcks > 0 && !this.#isAllAcknowledged() && (hadTimedOut || isOverdue);
    if (this.host.conditions.areKeysUnavailable.value && !hadTimedOut)
      this.#abandon(
        "too few replicas acknowledged the data that this client wrote or read (cluster-write-acks)",
      );
  }

  /** Whoever waits is not answered, nor a request that has yet to end, as a long script: nobody knows what becomes of it. */
  #abandon(reason: string): void {
    const outlets = this.#replies.abandon();
    const isWaiting = (client: ClientConnection): boolean =>
      outlets.has(client.connection) || (client.state.kind === "blocked" && client.output.waitsForAcks);
    for (const client of [...this.host.clients.all()].filter(isWaiting)) client.close(reason);
  }

  /** This node follows another from here on, which may lack what clients wait for. */
  onDemoted(): void {
    this.host.conditions.lacksAcksSinceMs.value = undefined;
    this.host.conditions.areKeysUnavailable.value = false;
    this.#abandon("this node now replicates a master that may lack the data that this client wrote or read");
  }

  /** This node is a master from here on. @param inSyncReplicas as its own master named them last */
  onPromoted(inSyncReplicas?: InSyncReplicas): void {
    const { backlog, changes } = this.host;
    this.#lastWrite = { count: changes.loggedWrites, logEnd: backlog.end };
    this.#writes.onPromoted(inSyncReplicas, backlog.end);
    this.refresh();
  }
}
