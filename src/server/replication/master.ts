// The master side: accepts PSYNC and SYNC, and sends the RDB and the backlog to each replica. It also serves
// the chained replicas of a replica.
import { RDB_VERSION_NEWEST } from "../../../assembly/rdb/format.ts";
import type { Users } from "../../acl/users.ts";
import { compareStamps, NO_STAMP, ownRecord } from "../../cluster/failover/in-sync/records.ts";
import type { Client } from "../../commands/client.ts";
import type { ReplicaSetting } from "../../commands/replication.ts";
import { soon, steadyMs } from "../../io/clock.ts";
import { DiskError } from "../../io/disk.ts";
import {
  MASTER_CAPABILITY,
  MEMBER_CAPABILITY,
  parseMember,
  parseStamp,
  STAMP_CAPABILITY,
} from "../../replication/member-capabilities.ts";
import { answerPsync, type PsyncRequest } from "../../replication/psync.ts";
import { levelOfCapability } from "../../replication/peer-level.ts";
import { PINNED_CAPABILITY } from "../../replication/rdb-support.ts";
import type { Part } from "../../resp/encode.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { Emitter } from "../base/emitter.ts";
import { type ClientConnection, connectionOf } from "../connections/client.ts";
import type { FullSyncOrigin } from "./full-sync.ts";
import type { FullSyncScheduler } from "./full-sync-scheduler.ts";
import type { ReplicaFeatures } from "./replica-features.ts";
import { streamVersionOf } from "./replica-formats.ts";
import { ReplicaLink } from "./replica-link.ts";
import { Challenge, ChallengePoints, provableHashes } from "./replica-proofs.ts";
import type { ReplicaTypes } from "./replica-types.ts";
import { ACK_EVERY_MS, WriteAcks, type WriteAcksParts } from "./write-acks.ts";
import type { WriteHold } from "./write-hold.ts";
import type { Log } from "../../io/serving/log.ts";
import type { Stats } from "../base/stats.ts";
import { lacksDatabases, updatePinnedObstacle } from "./pinned-replicas.ts";
import type { Keys } from "../../engine/keys.ts";
import type { DatabaseScope } from "../../commands/databases.ts";

/** Bytes sent to all replicas together per event-loop iteration. */
export const BYTES_PER_ITERATION = 1 << 20;

const encoder = new TextEncoder();

interface MasterParts extends WriteAcksParts {
  readonly features: ReplicaFeatures;
  readonly fullSyncs: FullSyncScheduler;
  readonly databaseScope: DatabaseScope;
  readonly keys: Keys;
  readonly log: Log;
  readonly stats: Stats;
  readonly users: Users;
  readonly writeHold: WriteHold;
}

export class ReplicationMaster {
  readonly acks: WriteAcks;
  /** Emitted after each REPLCONF ACK and on each tick. */
  readonly progressed = new Emitter();
  /** By client ID. Includes clients that have only sent REPLCONF. */
  readonly #links = new Map<number, ReplicaLink>();
  readonly #challengePoints = new ChallengePoints();
  #pingedAtMs = 0;
  #lastReplicaAtMs = 0;
  #budgetBytes = BYTES_PER_ITERATION;
  #isBudgetExhausted = false;

  constructor(private readonly parts: MasterParts) {
    this.acks = new WriteAcks(parts, this);
    parts.fullSyncs.produced.on(() => this.flush());
  }

  /** Returns true if the replica may have skipped a write: Redis and Valkey skip the commands that they do not know. */
  mayLackWrite(link: ReplicaLink): boolean {
    return this.parts.features.mayHaveSkipped(link);
  }

  /** Appends a command that is not a write to the stream. */
  propagateControl(command: readonly Part[]): void {
    const { end } = this.parts.backlog;
    this.parts.backlog.appendBare(command);
    this.acks.exempt(end);
  }

  /** Replicas that have requested a sync, oldest first. */
  get replicas(): readonly ReplicaLink[] {
    return [...this.#links.values()].filter((link) => link.phase !== "handshake");
  }

  /** The replicas that INFO and the metrics report. Sentinel would try to monitor a listed backup. */
  get listedReplicas(): readonly ReplicaLink[] {
    return this.replicas.filter((link) => !link.isBackup);
  }

  get hasForeignReplica(): boolean {
    return this.replicas.some((link) => !link.isSlotmesh);
  }

  get streamRdbVersion(): number {
    const isChecked = this.parts.config.flag("repl-check-commands");
    const limiting = this.replicas.filter((link) => isChecked || !link.isRedis8);
    return Math.min(RDB_VERSION_NEWEST, ...limiting.map(streamVersionOf));
  }

  get types(): ReplicaTypes {
    return this.parts.fullSyncs.formats.types;
  }

  get fullSyncBytes(): number {
    return this.parts.fullSyncs.memoryBytes;
  }

  isReplica(client: Client): boolean {
    return connectionOf(client).isReplica;
  }

  /** Returns true if the client expects another node at this address. */
  isReplicaOfOtherNode(client: Client): boolean {
    const masterId = this.#links.get(client.id)?.masterId;
    return masterId !== undefined && masterId !== this.parts.state.cluster?.id;
  }

  /** The number of replicas within `min-replicas-max-lag`, which counts whole seconds. */
  get goodCount(): number {
    const sinceMs = steadyMs() - this.parts.config.number("min-replicas-max-lag") * 1000 - 999;
    return this.countOnline((link) => link.ackAtMs >= sinceMs);
  }

  applySetting(client: Client, fact: ReplicaSetting): void {
    const link = this.#linkOf(connectionOf(client));
    switch (fact.type) {
      case "port":
        link.port = fact.port;
        break;
      case "address":
        link.address = fact.address;
        break;
      case "capability": {
        if (fact.name === "eof") link.supportsEof = true;
        if (fact.name === "psync2") link.supportsPsync2 = true;
        if (fact.name === "rdb-channel-repl") link.isRedis8 = true;
        const level = levelOfCapability(fact.name);
        if (level !== undefined) link.protocolLevel = Math.max(level, link.protocolLevel ?? 0);
        if (fact.name.startsWith(PINNED_CAPABILITY))
          link.pinnedDatabases = Number(fact.name.slice(PINNED_CAPABILITY.length)) || 0;
        if (fact.name.startsWith(MEMBER_CAPABILITY) && link.phase === "handshake")
          link.member = parseMember(fact.name.slice(MEMBER_CAPABILITY.length));
        if (fact.name.startsWith(MASTER_CAPABILITY))
          link.masterId = fact.name.slice(MASTER_CAPABILITY.length);
        if (fact.name.startsWith(STAMP_CAPABILITY))
          link.stamp = parseStamp(fact.name.slice(STAMP_CAPABILITY.length));
        break;
      }
      case "version":
        link.valkeyRelease = fact.major;
        break;
      case "rdbOnly":
        link.rdbOnly = fact.on;
        break;
      case "withoutKeys":
        link.withoutKeys = fact.on;
        break;
      default:
        fact satisfies never;
    }
  }

  challenge(client: Client): string {
    const link = this.#linkOf(connectionOf(client));
    link.challenge ??= new Challenge(this.#challengePoints.update(this.#provableHashes), link.user);
    return link.challenge.text;
  }

  handleProof(client: Client, proof: string): void {
    this.#links.get(client.id)?.challenge?.accept(proof);
  }

  /** Makes replicas reconnect after this node has got a new password, because only the handshake has a challenge. */
  renewChallenges(): void {
    for (const { challenge, client, phase } of this.#links.values())
      if (phase === "online" && challenge?.needsRenewal(this.#provableHashes) === true)
        client.close("the replica must reconnect to prove a new password");
  }

  get #provableHashes(): readonly string[] {
    return provableHashes(this.parts.users, this.parts.config.text("masterauth"));
  }

  attach(caller: Client, request: PsyncRequest | undefined, reply: Reply): void {
    this.#attach(caller, request, reply);
    this.#checkPinnedDatabases();
  }

  onPinningChanged(): void {
    const { backlog, keys } = this.parts;
    if (!keys.pinned.isOn) backlog.resumableFrom = backlog.end;
    this.#checkPinnedDatabases();
  }

  #checkPinnedDatabases(): void {
    updatePinnedObstacle(this.parts.keys.pinned, this.replicas, this.parts.state.cluster?.state);
  }

  #attach(caller: Client, request: PsyncRequest | undefined, reply: Reply): void {
    const { backlog, databaseScope, features, fullSyncs, keys, log, stats } = this.parts;
    const { history } = this.parts.state;
    const client = connectionOf(caller);
    const link = this.#linkOf(client);
    fullSyncs.formats.requireLevel(link);
    const view = this.parts.state.cluster?.state;
    if (view && link.stamp && compareStamps(link.stamp, ownRecord(view) ?? NO_STAMP) > 0)
      throw new ReplyError(
        "NOMASTERLINK Can't SYNC with a replica that may have newer data than this master",
      );
    const cut = this.parts.writeHold.takeCut(caller);
    const hasUsedOthers = databaseScope.hasUsedOthers || keys.pinned.inUse().length > 0;
    const canReadBacklog =
      !cut && !(hasUsedOthers && lacksDatabases(keys.pinned, link)) && !features.needsFullSync(link);
    const start = Math.max(backlog.start, backlog.resumableFrom);
    const backlogRange = backlog.window > 0 && canReadBacklog ? { start, end: backlog.end } : undefined;
    const answer = request && answerPsync(request, history, backlogRange);
    const refusal =
      answer?.type === "partial" ? undefined : (fullSyncs.formats.refuse(link) ?? features.refuseSync(link));
    if (refusal !== undefined) throw new ReplyError(refusal);
    if (cut !== undefined) link.becomeBackup();
    this.#closeEarlierLinks(link);
    this.parts.state.restored = undefined;
    client.isReplica = true;
    client.connection.hasPriority = true; // a write is on its way to the replica before its reply leaves
    client.onDrained = () => this.#pump(link);
    link.ackAtMs = steadyMs();
    if (request !== undefined && answer !== undefined) {
      if (answer.type === "partial") {
        stats.totals.partialSyncs++;
        reply.simple(link.supportsPsync2 ? `CONTINUE ${history.replId}` : "CONTINUE");
        link.reader = backlog.open("replica", answer.position);
        link.resyncedAtOffset = backlog.end;
        link.phase = "online";
        this.types.check(link);
        features.onSyncStarted(link);
        log.notice(
          `Partial resynchronization request from ${link.ip}:${link.port} accepted. Continuing from offset ${request.offset}.`,
        );
        return link.afterReply(() => {
          if (link.port !== 0) this.#beginStream();
          this.#pump(link);
          this.acks.refresh();
        });
      }
      const address = `${link.ip}:${link.port}`;
      if (request.replId === "?") {
        log.notice(`Full resync requested by replica ${address}`);
      } else {
        stats.totals.partialSyncsRefused++;
        log.notice(
          `Partial resynchronization not accepted: ${answer.reason}. Starting a full sync with replica ${address}`,
        );
      }
    }
    stats.totals.fullSyncs++;
    this.ensureBacklog();
    let isDeferred = false;
    const onStarted = ({ replId, offset }: FullSyncOrigin): void => {
      features.onSyncStarted(link);
      const line = `FULLRESYNC ${replId} ${offset}`;
      if (isDeferred) {
        if (request !== undefined) link.send(encoder.encode(`+${line}\r\n`));
        this.#pump(link);
        return;
      }
      if (request !== undefined) reply.simple(line);
    };
    if (cut === undefined) fullSyncs.request(link, onStarted);
    else fullSyncs.beginCut(link, cut, onStarted);
    isDeferred = true;
    link.afterReply(() => this.#pump(link));
    if (!link.rdbOnly && link.port !== 0) this.#beginStream();
    this.acks.refresh();
  }

  /**
   * A replica has one link at a time, so its earlier links are dead. If its machine crashed while this node had
   * nothing to send, such a link would stay open and retain the backlog until `repl-timeout`.
   */
  #closeEarlierLinks({ member }: ReplicaLink): void {
    if (member === undefined) return;
    for (const link of this.replicas)
      if (link.member?.id === member.id) link.client.close("the replica has connected again");
  }

  /**
   * In a cluster, a replica at offset 0 counts as loading and is not listed in CLUSTER SLOTS. An early PING
   * moves an empty stream past 0. Not called for a client without a listening port, which is not a node.
   */
  #beginStream(): void {
    const { backlog, pauses, role, state } = this.parts;
    if (state.cluster === undefined || backlog.end > 0 || role.isReplica || pauses.areWritesPaused) return;
    this.#pingedAtMs = steadyMs();
    this.propagateControl(["PING"]);
  }

  /**
   * Called before a manual failover, in which a replica takes equal offsets for equal data. Advances the stream
   * past offset 0, where a master that never had a replica has keys and an empty replica has none. Also skips
   * the offsets of replicas without a known link, which may be from before this node's restart.
   */
  leaveAmbiguousOffset(): void {
    const { backlog, state } = this.parts;
    const cluster = state.cluster?.state;
    const linked = new Set(this.replicas.map(({ member }) => member?.id));
    const unlinked = cluster?.replicasOf(cluster.myself).filter(({ id }) => !linked.has(id)) ?? [];
    const ambiguous = new Set([0, ...unlinked.map((node) => node.replicationOffset)]);
    if (!ambiguous.has(backlog.end)) return;
    this.ensureBacklog();
    this.restartBacklogTtl();
    while (ambiguous.has(backlog.end)) this.propagateControl(["PING"]);
    this.flush();
  }

  handleAck(client: Client, offset: number, syncedOffset = 0, importWork?: number, isStopping = false): void {
    const link = this.#links.get(client.id);
    if (link === undefined || link.phase === "handshake") return;
    link.ackAtMs = steadyMs();
    link.importWork = importWork;
    this.parts.fullSyncs.formats.onAcknowledged(link);
    // Ignore an offset beyond the end of the stream: WAIT must not count data that a replica cannot have.
    const { end } = this.parts.backlog;
    if (offset <= end) link.ackOffset = Math.max(link.ackOffset, offset);
    if (syncedOffset <= end) link.syncedOffset = Math.max(link.syncedOffset, syncedOffset);
    if (link.phase === "awaitingAck" && !link.rdbOnly) {
      link.phase = "online";
      this.parts.log.notice(`Synchronization with replica ${link.ip}:${link.port} succeeded`);
      this.#pump(link);
      this.acks.refresh();
    }
    if (link.isStopping !== isStopping) {
      link.isStopping = isStopping;
      this.acks.refresh();
    }
    this.acks.acknowledged(link);
    this.progressed.emit();
  }

  flush(): void {
    if (this.#isBudgetExhausted) return;
    for (const link of this.#links.values()) if (!this.#pump(link)) return;
  }

  /** Sends pending data to one replica. Returns false if the budget of this iteration is used up. */
  #pump(link: ReplicaLink): boolean {
    if (this.#isBudgetExhausted) return false;
    const { phase } = link;
    try {
      this.#budgetBytes -= link.pump(this.parts.backlog, this.#budgetBytes);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      link.client.close(`full SYNC failed: ${error.message}`);
    }
    if (phase === "transferring") {
      if (link.phase !== "transferring") this.parts.fullSyncs.leave(link);
      this.parts.fullSyncs.wake();
    }
    if (this.#budgetBytes > 0) return true;
    this.#isBudgetExhausted = true;
    soon(() => {
      this.#isBudgetExhausted = false;
      this.#budgetBytes = BYTES_PER_ITERATION;
      this.#flushAfter(link.client.id);
    });
    return false;
  }

  /** Like `flush`, but starts after the replica that used up the budget. */
  #flushAfter(id: number): void {
    for (const link of this.#links.values()) if (link.client.id > id && !this.#pump(link)) return;
    for (const link of this.#links.values()) if (link.client.id <= id && !this.#pump(link)) return;
  }

  onClientClosed(client: ClientConnection): void {
    this.parts.writeHold.release(client);
    const link = this.#links.get(client.id);
    if (link === undefined) return;
    this.#links.delete(client.id);
    client.isReplica = false;
    if (link.phase !== "handshake") {
      this.#lastReplicaAtMs = steadyMs();
      this.parts.log.notice(`Connection with replica ${link.ip}:${link.port} lost.`);
    }
    this.parts.fullSyncs.leave(link);
    this.parts.fullSyncs.formats.onClosed(link);
    this.parts.features.onClosed(link);
    link.onClosed(this.parts.backlog);
    this.#checkPinnedDatabases();
    this.acks.refresh();
    this.parts.conditions.replicaLagChanged.emit();
  }

  /** Counts the online replicas that have not acknowledged `offset`. */
  countLagging(offset: number): number {
    return this.countOnline((link) => link.ackOffset < offset);
  }

  dropReplicas(reason: string): void {
    for (const link of this.replicas) link.client.close(reason);
  }

  tick(): void {
    const { backlog, config, log, pauses, role, state } = this.parts;
    const now = steadyMs();
    for (const link of this.#links.values()) if (link.phase !== "handshake") this.#check(link, now);
    this.parts.fullSyncs.wake();
    if (this.parts.keys.pinned.obstacle !== undefined) this.#checkPinnedDatabases();
    this.progressed.emit(); // the AOF may have been turned off
    if (role.isReplica) return;
    this.acks.refresh();
    const hasReplicas = this.replicas.length > 0;
    if (!hasReplicas) this.#pingedAtMs = now; // the first PING comes a whole period after an attach
    const pingEveryMs = config.number("repl-ping-replica-period") * 1000;
    if (hasReplicas && !pauses.areWritesPaused && now - this.#pingedAtMs >= pingEveryMs) {
      this.#pingedAtMs = now;
      this.propagateControl(["PING"]);
      this.flush();
    }
    const backlogTtlMs = config.number("repl-backlog-ttl") * 1000;
    const hasExpired = backlogTtlMs > 0 && now - this.#lastReplicaAtMs > backlogTtlMs;
    if (!hasReplicas && backlog.window > 0 && hasExpired && !this.acks.isWaiting) {
      // Later writes are not in any backlog, so a returning replica must not resync partially.
      backlog.window = 0;
      state.renewHistory();
      log.notice(
        `Replication backlog freed after ${backlogTtlMs / 1000} seconds without connected replicas.`,
      );
    }
  }

  /** Sends REPLCONF GETACK, unless the stream must not grow now. */
  requestAcks(): void {
    const { backlog, changes, pauses, role } = this.parts;
    if (role.isReplica || !backlog.wanted || pauses.areWritesPaused) return;
    changes.flush();
    this.propagateControl(["REPLCONF", "GETACK", "*"]);
    this.flush();
  }

  countOnline(has: (link: ReplicaLink) => boolean): number {
    let count = 0;
    for (const link of this.#links.values()) if (link.phase === "online" && has(link)) count++;
    return count;
  }

  #linkOf(client: ClientConnection): ReplicaLink {
    let link = this.#links.get(client.id);
    if (link === undefined) {
      link = new ReplicaLink(client, this.parts.stats.totals);
      this.#links.set(client.id, link);
    }
    return link;
  }

  restartBacklogTtl(): void {
    this.#lastReplicaAtMs = this.#pingedAtMs = steadyMs();
  }

  /** Starts the backlog under a new ID, because earlier writes are in no history that a replica knows. */
  ensureBacklog(): void {
    const { backlog, config, state } = this.parts;
    if (backlog.window > 0) return;
    state.renewHistory();
    backlog.window = config.number("repl-backlog-size");
    this.restartBacklogTtl();
  }

  /** Returns true if only the replica's direction of the link is silent, which the replica itself cannot notice. */
  #tickSilence(link: ReplicaLink, lastActivityAtMs: number, now: number): boolean {
    const node = this.parts.state.cluster?.state.nodes.get(link.member?.id ?? "");
    const heartbeat = node && { atMs: node.replicationOffsetAtMs, offset: node.replicationOffset };
    const receivedAtMs = lastActivityAtMs + ACK_EVERY_MS; // the silence begins when the next ACK is due
    return link.silence.tick({ isOnline: true, offset: link.ackOffset, receivedAtMs }, heartbeat, now);
  }

  /** Closes a replica that has timed out or exceeded its output buffer limit. */
  #check(link: ReplicaLink, now: number): void {
    const { config, backlog } = this.parts;
    const timeoutMs = config.number("repl-timeout") * 1000;
    // A replica that is loading its RDB sends newlines instead of ACKs.
    const lastActivityAtMs = Math.max(link.ackAtMs, link.client.lastActiveAtMs);
    const expectsAcks = link.phase === "online" || (link.phase === "awaitingAck" && !link.rdbOnly);
    if (expectsAcks && now - lastActivityAtMs > timeoutMs) {
      return link.client.close(
        "Disconnecting timedout replica (streaming sync): nothing received within repl-timeout",
      );
    }
    if (link.phase === "online" && this.#tickSilence(link, lastActivityAtMs, now))
      return link.client.close(
        "Disconnecting replica: its link is silent, although the cluster bus reaches it",
      );
    if (link.phase === "online") this.parts.fullSyncs.formats.types.check(link);
    const arrived = this.parts.features.findSkipped(link);
    if (arrived !== undefined)
      return link.client.close(`the replica may lack ${arrived}, and needs a full sync`);
    const progressAtMs = link.checkProgress(now);
    if (link.phase === "transferring" && now - progressAtMs > timeoutMs) {
      return link.client.close(
        "Disconnecting timedout replica (full sync): the RDB transfer made no progress within repl-timeout",
      );
    }
    const limit = config.value("client-output-buffer-limit").replica;
    const close = (kind: string): void => {
      this.parts.stats.totals.outputLimitDisconnections++;
      link.client.close(
        `overcoming of output buffer limits (${kind} limit for replicas in client-output-buffer-limit)`,
      );
    };
    const waiting = link.lagBytes(backlog);
    if (limit.hardBytes > 0 && waiting > limit.hardBytes) return close("hard");
    if (limit.softBytes === 0 || waiting <= limit.softBytes) link.overSoftSinceMs = 0;
    else if (link.overSoftSinceMs === 0) link.overSoftSinceMs = now;
    else if (now - link.overSoftSinceMs > limit.softSeconds * 1000) close("soft");
  }
}
