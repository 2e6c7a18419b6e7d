// The in-sync list as a condition of the reply barrier: a reply waits until every awaited replica has the data that it may
// reveal. The condition applies to a client from its first key access on, so monitoring clients never wait.
// cluster/failover/in-sync/ decides on the list, from the progress that this class reports.
import type { NodeId } from "../../cluster/bus/message.ts";
import { membersToCommitOn, mayList, servesKeys } from "../../cluster/failover/in-sync/list-changes.ts";
import { lists, ownRecord } from "../../cluster/failover/in-sync/records.ts";
import type { ClusterState } from "../../cluster/state.ts";
import type { Member, ReplicaProgress } from "../../cluster/state/in-sync.ts";
import { ACKS_WITH_ASYNC, ACKS_WITHOUT_CLUSTER, type Config } from "../../config/config.ts";
import { ConfigError } from "../../config/kinds.ts";
import { soon, steadyMs } from "../../io/clock.ts";
import type { Backlog } from "../../replication/backlog.ts";
import { CommittedOffset } from "../../replication/committed-offset.ts";
import { formatEpochRecord, NO_POSITION, type Position } from "../../log/position.ts";
import type { Conditions } from "../base/conditions.ts";
import type { NodeRole } from "../base/role.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Clients } from "../connections/clients.ts";
import type { ReplyBarrier, ReplyCondition, ReplyQueue } from "../connections/reply-barrier.ts";
import type { NodeAof } from "../persistence/aof/aof.ts";
import type { Changes } from "../writes/changes.ts";
import type { Pauses } from "../writes/pauses.ts";
import { DiskWatch } from "./disk-watch.ts";
import { linksByNode } from "./node-links.ts";
import type { ReplicaLink } from "./replica-link.ts";
import type { ReplicationState } from "./state.ts";

/** The interval at which an idle replica sends ACKs. */
export const ACK_EVERY_MS = 1000;
/** A longer gap between two refreshes, or a longer fsync, is a stall of this master. No replica is blamed for it. */
const STALL_MS = 700;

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

interface Master {
  readonly replicas: readonly ReplicaLink[];
  /** Returns true if the replica may have skipped a write. */
  mayLackWrite(link: ReplicaLink): boolean;
  ensureBacklog(): void;
  requestAcks(): void;
  flush(): void;
}

export class WriteAcks implements ReplyCondition {
  readonly disk: DiskWatch;
  readonly #committed = new CommittedOffset();
  readonly #replies: ReplyQueue;
  #links: ReadonlyMap<NodeId, ReplicaLink> = new Map();
  /** The processes that a write waits for. Undefined while nothing may commit. */
  #awaited: readonly Member[] | undefined = [];
  /** The end of the control record with which this master has begun its epoch. */
  #epochEnd = 0;
  /** The end of the stream when this master stopped serving keys. Infinity while it serves keys. */
  #keysEnd = Infinity;
  /** The progress that the cluster state machine has last been notified of. */
  #reported = "";
  #refreshedAtMs = 0;
  /** The last write for which the foreign replicas have been sent a GETACK. */
  #requestedFor = 0;
  #isScheduled = false;
  #isStopped = false;
  /** The end of the backlog when `#recordCount` first had this count. */
  #lastWrite = { count: 0, logEnd: 0 };

  constructor(
    private readonly parts: WriteAcksParts,
    private readonly master: Master,
  ) {
    const { conditions, config } = parts;
    this.disk = new DiskWatch(parts);
    this.#replies = parts.replyBarrier.acks;
    if (config.number("cluster-write-acks") > 0) conditions.lacksAcksSinceMs.value = steadyMs();
    for (const name of ["cluster-write-acks", "async-replication"] as const)
      config.onChange(name, () => {
        if (config.number("cluster-write-acks") > 0) {
          if (!config.flag("cluster-enabled")) throw new ConfigError(ACKS_WITHOUT_CLUSTER);
          if (config.flag("async-replication")) throw new ConfigError(ACKS_WITH_ASYNC);
        }
        this.refresh();
      });
  }

  /** True while a write that is made now would wait. */
  get isWaiting(): boolean {
    return this.#awaited?.length !== 0;
  }

  get committedPosition(): Position {
    const { value } = this.#committed;
    const hasEpoch = this.#epochEnd > 0 && value >= this.#epochEnd;
    return hasEpoch
      ? { epoch: this.parts.state.epoch, offset: this.#committed.lastWriteBefore(value) }
      : NO_POSITION;
  }

  get #hasTooFewReplicas(): boolean {
    return this.parts.conditions.lacksAcksSinceMs.value !== undefined;
  }

  /** True while a write is about to commit. A manual failover waits, because a demotion would discard its reply. */
  get isCommitting(): boolean {
    return !this.#hasTooFewReplicas && !this.isCommitted(this.parts.backlog.end);
  }

  /** Returns true if the stream up to `offset` is committed, on as many replicas as `cluster-write-acks` requires. */
  isAcknowledged(offset: number): boolean {
    return !this.#hasTooFewReplicas && this.isCommitted(offset);
  }

  /** Returns true if every replica that may be promoted has the stream up to `offset`. */
  isCommitted(offset: number): boolean {
    return !this.isWaiting || this.#committed.value >= offset;
  }

  progressOf(id: NodeId): ReplicaProgress | undefined {
    const link = this.#links.get(id);
    if (link === undefined) return undefined;
    const { phase } = link.pace;
    return { session: link.session, phase: phase === "inSync" || phase === "lagging" ? phase : "catchingUp" };
  }

  isMet(): boolean {
    if (!this.isWaiting || this.parts.conditions.areKeysUnavailable.value) return true;
    return !this.parts.changes.isInsideUnit && this.#isAllAcknowledged();
  }

  #isAllAcknowledged(): boolean {
    if (this.#hasTooFewReplicas) this.#exemptExpiries();
    return !this.isWaiting || this.#committed.value >= this.parts.backlog.end;
  }

  /**
   * Keeps expiries from blocking reads while replicas are missing. New writes are rejected then, but a long
   * script or a blocked client may still complete one, and that write is not exempt.
   */
  #exemptExpiries(): void {
    const { backlog, changes } = this.parts;
    changes.flush();
    const count = this.#recordCount;
    if (count !== this.#lastWrite.count) {
      if (changes.isInsideUnit) return; // the unit may not be fully logged yet
      this.#lastWrite = { count, logEnd: backlog.end };
    }
    this.#committed.skip(Math.max(this.#lastWrite.logEnd, this.#epochEnd), backlog.end);
  }

  get #recordCount(): number {
    return this.parts.changes.loggedWrites + this.parts.changes.loggedControlRecords;
  }

  /** Seals the queued replies after the current batch, when all of its writes are logged. */
  onQueued(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    soon(() => {
      this.#isScheduled = false;
      this.parts.changes.flush();
      this.#replies.seal(this.parts.backlog.end);
      this.#requestForeignAcks();
      this.#isAllAcknowledged();
      this.#commit();
    });
  }

  /** Declares that the stream contains no write from `from` to its end. */
  exempt(from: number): void {
    const { aof, backlog } = this.parts;
    this.#committed.skip(from, backlog.end);
    // After a crash, a foreign replica's offset would otherwise look as if it had later writes than the AOF.
    if (this.#hasForeignLink) aof.annotateAckState(true);
  }

  get #hasForeignLink(): boolean {
    for (const link of this.#links.values()) if (link.isForeign && link.pace.phase !== "lagging") return true;
    return false;
  }

  /** A foreign replica sends an ACK only once per second, unless the stream asks for one. */
  #requestForeignAcks(): void {
    const lastWrite = this.#committed.lastWriteBefore(this.parts.backlog.end);
    if (lastWrite === this.#requestedFor || this.parts.changes.isInsideUnit || !this.#hasForeignLink) return;
    if (!this.parts.pauses.areWritesPaused) this.#requestedFor = lastWrite;
    this.master.requestAcks();
  }

  acknowledged(link: ReplicaLink): void {
    if (this.parts.role.isReplica || this.parts.state.cluster === undefined) return;
    // A foreign replica acknowledges the commands that it has skipped too.
    if (link.pace.phase === "inSync" && !link.isForeign) this.#commit();
    else if (link.pace.phase !== "lagging" || link.ackAtMs - this.#refreshedAtMs > 10) this.refresh();
    else this.#commit();
  }

  /** Releases the replies whose writes all awaited nodes have. */
  #commit(): void {
    const { backlog, conditions, pauses, state } = this.parts;
    if (this.#awaited === undefined) return;
    const delaysFailover = pauses.areWritesPaused && this.isCommitting;
    let offset = backlog.end;
    for (const { id, session } of this.#awaited) {
      const link = this.#links.get(id);
      // The previous master has sent the data with which this epoch began.
      const known = id === state.cluster!.state.term?.predecessor ? this.#epochEnd : 0;
      offset = Math.min(offset, Math.max(known, link?.session === session ? link.countedOffset : 0));
    }
    // A replica without the epoch's control record would lose a comparison with a node of an earlier epoch.
    if (offset >= this.#epochEnd) this.#committed.advance(offset);
    this.#replies.release(this.#committed.value);
    if (conditions.areKeysUnavailable.value) this.#updateAvailability();
    if (delaysFailover && !this.isCommitting) state.cluster!.reportReplication();
  }

  /** Called periodically, when a replica connects or disconnects, and when the list or a node's flags may have changed. */
  refresh(): void {
    const { cluster } = this.parts.state;
    if (cluster === undefined || this.#isStopped || this.parts.role.isReplica) return;
    const view = cluster.state;
    if (!this.#replies.hasCondition && view.term === undefined) return this.#updateAvailability();
    // Earlier replies did not wait. The data that a restarted master has loaded is not known to be committed.
    if (!this.isWaiting && view.term?.isConfirmed !== false) this.#committed.advance(this.parts.backlog.end);
    if (view.options.isAsync !== true) this.parts.clients.setAckCondition(this);
    const hasEpoch = this.#beginEpoch(view);
    this.#updateLinks(view);
    this.#abandonUnownedWrites(view);
    const listed = hasEpoch ? membersToCommitOn(view) : undefined;
    const joined = [...this.#links].flatMap(([id, { pace, session }]) =>
      pace.isAwaited ? [{ id, session }] : [],
    );
    this.#awaited = listed && [...listed, ...joined];
    this.#requestForeignAcks();
    this.#commit();
    this.#updateAvailability();
    const progress = [...this.#links]
      .map(([id, link]) => `${id} ${link.client.id} ${link.pace.phase}`)
      .join();
    if (progress === this.#reported) return;
    this.#reported = progress;
    cluster.reportReplication();
  }

  /**
   * A master without keys does not wait for a node that it is removing (see `membersToCommitOn`). That node may have
   * been elected and have passed the slots on, so the replies from before the loss of the slots must not be sent.
   */
  #abandonUnownedWrites(view: Readonly<ClusterState>): void {
    this.#keysEnd = servesKeys(view) ? Infinity : Math.min(this.#keysEnd, this.parts.backlog.end);
    const skipsNode = !servesKeys(view) && (view.term?.removing.length ?? 0) > 0;
    if (!skipsNode || this.#committed.value >= this.#keysEnd) return;
    this.#keysEnd = 0;
    this.#abandon("the new owner of the slots may lack the data that this client wrote or read");
  }

  /** Marks the start of a new epoch in the stream and in the AOF. Returns false if that must wait. */
  #beginEpoch(view: Readonly<ClusterState>): boolean {
    const { aof, backlog, changes, config, state } = this.parts;
    const record = ownRecord(view);
    if (view.term === undefined || (record!.epoch === state.epoch && this.#epochEnd > 0)) return true;
    if (changes.isInsideUnit) return false;
    this.master.ensureBacklog();
    changes.flush();
    state.epoch = record!.epoch;
    backlog.appendBare(["ECHO", formatEpochRecord(state.epoch)]);
    this.#epochEnd = backlog.end;
    aof.annotateAckState(true);
    // The writes that commit from now on must not lose against the data of a candidate that this master has beaten.
    if (record!.isBinding && aof.state === "on" && config.value("appendfsync") === "always")
      aof.writer.finish();
    this.master.flush();
    return true;
  }

  #updateLinks(view: Readonly<ClusterState>): void {
    const nowMs = steadyMs();
    const hasStalled = nowMs - this.#refreshedAtMs > STALL_MS;
    const isDiskStalled = this.disk.stalledMs > STALL_MS;
    this.#refreshedAtMs = nowMs;
    // The stream waits for the fsync, so the replicas close their silent links. They must stay listed to take over.
    if (isDiskStalled && this.parts.conditions.aofError === undefined) {
      for (const link of this.#links.values()) link.pace.excuse(nowMs);
      return;
    }
    this.#links = linksByNode(view, this.master.replicas);
    const lastWrite = this.#committed.lastWriteBefore(this.parts.backlog.end);
    for (const [id, link] of this.#links) {
      link.lacksWrite ||= this.master.mayLackWrite(link);
      if (hasStalled || isDiskStalled) link.pace.excuse(nowMs);
      if (link.phase !== "online" || link.lacksWrite || link.isStopping || !mayList(view, view.nodes.get(id)))
        link.pace.exclude();
      else
        link.pace.update(
          { ackOffset: link.ackOffset, ackAtMs: hasStalled ? nowMs : link.ackAtMs },
          lastWrite,
          nowMs,
        );
      if (link.isForeign && !link.lacksWrite) link.checkedOffset = link.ackOffset;
    }
  }

  /** Returns true if fewer listed replicas respond than `cluster-write-acks` requires. */
  #isShort(view: Readonly<ClusterState>): boolean {
    const { config } = this.parts;
    const required = config.number("cluster-write-acks");
    if (required === 0) return false;
    const isResponsive = ([id, link]: [NodeId, ReplicaLink]): boolean =>
      lists(ownRecord(view), id) &&
      mayList(view, view.nodes.get(id)) &&
      link.phase === "online" &&
      !link.lacksWrite &&
      steadyMs() - link.ackAtMs <= config.number("cluster-node-timeout") + ACK_EVERY_MS;
    const responsive = [...this.#links].filter(isResponsive).map(([id]) => id);
    return new Set([...responsive, ...(view.term?.attaching ?? [])]).size < required;
  }

  #updateAvailability(): void {
    const { areKeysUnavailable, lacksAcksSinceMs } = this.parts.conditions;
    const view = this.parts.state.cluster!.state;
    const isStuck = view.status.kind === "blocked" || (view.status.kind === "recovering" && this.isWaiting);
    if (isStuck || this.#isShort(view)) lacksAcksSinceMs.value ??= steadyMs();
    else lacksAcksSinceMs.value = undefined;
    const isOverdue = steadyMs() - (lacksAcksSinceMs.value ?? Infinity) > view.options.nodeTimeoutMs;
    const hadTimedOut = areKeysUnavailable.value;
    if (!hadTimedOut && !this.#hasTooFewReplicas) return;
    areKeysUnavailable.value = !this.#isAllAcknowledged() && (hadTimedOut || isOverdue);
    if (areKeysUnavailable.value && !hadTimedOut)
      this.#abandon("the in-sync replicas did not acknowledge the data that this client wrote or read");
  }

  /** Closes the clients with a queued reply or a blocked request, because the outcome is unknown. */
  #abandon(reason: string): void {
    const outlets = this.#replies.abandon();
    const isWaiting = (client: ClientConnection): boolean =>
      outlets.has(client.connection) || (client.state.kind === "blocked" && client.output.waitsForAcks);
    for (const client of [...this.parts.clients.all()].filter(isWaiting)) client.close(reason);
  }

  /** Appends nothing more: a replica must not get past the position that the node saves. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Releases the replies whose data the new owners have committed. The replicas are about to leave this master. */
  onExportedAll(): void {
    this.#keysEnd = 0;
    this.#replies.releaseAll();
  }

  /** A blocked client stays open, because it has read nothing and gets a redirect. */
  onDemoted(): void {
    const { clients, conditions } = this.parts;
    conditions.lacksAcksSinceMs.value = undefined;
    conditions.areKeysUnavailable.value = false;
    this.#links = new Map();
    this.#awaited = [];
    const lost = this.#replies.abandon();
    for (const client of [...clients.all()].filter(({ connection }) => lost.has(connection)))
      client.close("this node now replicates a master that may lack the data that this client wrote or read");
  }

  /** Also called when a master has loaded its files. Nothing that it has is known to be committed. */
  onPromoted(): void {
    const { backlog, state } = this.parts;
    this.#lastWrite = { count: this.#recordCount, logEnd: backlog.end };
    this.#committed.reset();
    this.#epochEnd = 0;
    if (state.cluster?.state.term !== undefined) this.#awaited = undefined;
    this.refresh();
  }
}
