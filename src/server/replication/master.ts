// The node as a master: replicas come by PSYNC, get a copy where they need one (full-sync-scheduler.ts) and then every change.
import type { ReplicaSetting } from "../../commands/context.ts";
import { after, nowMs, soon } from "../../io/clock.ts";
import { DiskError } from "../../io/disk.ts";
import { randomHex } from "../../io/random.ts";
import type { History } from "../../replication/history.ts";
import {
  MASTER_CAPABILITY,
  MEMBER_CAPABILITY,
  parseReplicaIdentity,
} from "../../replication/in-sync-replicas.ts";
import { answerPsync, type PsyncRequest } from "../../replication/psync.ts";
import type { Part } from "../../resp/encode.ts";
import { WAITAOF_WITHOUT_FILE } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { ClientConnection } from "../connections/client.ts";
import { FullSyncScheduler } from "./full-sync-scheduler.ts";
import { ReplicaLink } from "./replica-link.ts";
import type { ReplicationHost } from "./host.ts";
import { WriteAcks } from "./write-acks.ts";

/** Bytes that go to replicas, whoever they are, before everybody else has a turn. */
export const BYTES_PER_ITERATION = 1 << 20;

const encoder = new TextEncoder();

/** What a client waits for that said WAIT or WAITAOF. */
interface Waiter {
  readonly hasEnough: () => boolean;
  /** Tells how much there is, enough or not. */
  readonly notify: (reply: Reply) => void;
}

/** A part of this node that waits for replicas, or for our own disk. */
interface Watcher {
  readonly isDone: () => boolean;
  readonly notify: () => void;
}

export class ReplicationMaster {
  /** By client id; also clients that only introduced themselves. */
  readonly #links = new Map<number, ReplicaLink>();
  readonly #waiters = new Map<ClientConnection, Waiter>();
  readonly #watchers = new Set<Watcher>();
  #pingedAtMs = 0;
  #lastReplicaAtMs = 0;
  #isGetAckScheduled = false;
  readonly #fullSyncs: FullSyncScheduler;
  readonly acks: WriteAcks;
  /** Bytes that may still be sent in this turn. */
  #budgetBytes = BYTES_PER_ITERATION;
  /** They are used up: it goes on in the next. */
  #isBudgetExhausted = false;

  constructor(
    private readonly host: ReplicationHost,
    private readonly history: History,
    /** The database the stream of our own master is in; undefined = we have no master. */
    private readonly streamDatabase: () => number | undefined,
  ) {
    host.conditions.countGoodReplicas = () => this.goodCount;
    this.#fullSyncs = new FullSyncScheduler(host, history, {
      streamDatabase,
      inSyncReplicas: () => this.acks.inSyncReplicas,
      onData: () => this.flush(),
    });
    this.acks = new WriteAcks(host, this);
  }

  /** Replicas that count for cluster-write-acks: they follow our stream, and may take our place. */
  get eligibleReplicas(): readonly ReplicaLink[] {
    const { cluster } = this.host;
    if (!this.isMaster || cluster === undefined) return [];
    const counts = ({ member, phase }: ReplicaLink): boolean =>
      phase === "online" && member !== undefined && cluster.isEligibleCandidate(member.id);
    return [...this.#links.values()].filter(counts);
  }

  /** Nobody is followed: the stream is our own. */
  get isMaster(): boolean {
    return this.streamDatabase() === undefined;
  }

  /** What the stream holds beside changes. */
  propagateControl(parts: readonly Part[]): void {
    const { backlog } = this.host;
    const { end } = backlog;
    backlog.appendBare(parts);
    this.acks.exempt(end);
  }

  /** Replicas that asked for the data, in the order they came. */
  get replicas(): readonly ReplicaLink[] {
    return [...this.#links.values()].filter((link) => link.phase !== "handshake");
  }

  get #hasReplicas(): boolean {
    for (const { phase } of this.#links.values()) if (phase !== "handshake") return true;
    return false;
  }

  /** Bytes of copies kept until replicas have taken them. */
  get fullSyncBytes(): number {
    return this.#fullSyncs.memoryBytes;
  }

  isReplica(client: { readonly id: number }): boolean {
    const phase = this.#links.get(client.id)?.phase ?? "handshake";
    return phase !== "handshake";
  }

  /** Whether a client has said that it is the replica of another node, whose address we have got. */
  isReplicaOfOtherNode(client: { readonly id: number }): boolean {
    const masterId = this.#links.get(client.id)?.masterId;
    return masterId !== undefined && masterId !== this.host.cluster?.id;
  }

  /** Replicas that acknowledged lately enough for min-replicas-to-write. */
  get goodCount(): number {
    const maxLagMs = this.host.config.number("min-replicas-max-lag") * 1000;
    const now = nowMs();
    return this.replicas.filter((link) => link.phase === "online" && now - link.ackAtMs <= maxLagMs + 999)
      .length;
  }

  learn(client: ClientConnection, fact: ReplicaSetting): void {
    const link = this.#linkOf(client);
    switch (fact.type) {
      case "port":
        link.port = fact.port;
        break;
      case "address":
        link.address = fact.address;
        break;
      case "capability":
        if (fact.name === "eof") link.supportsEof = true;
        if (fact.name === "psync2") link.supportsPsync2 = true;
        if (fact.name.startsWith(MEMBER_CAPABILITY))
          link.member = parseReplicaIdentity(fact.name.slice(MEMBER_CAPABILITY.length));
        if (fact.name.startsWith(MASTER_CAPABILITY))
          link.masterId = fact.name.slice(MASTER_CAPABILITY.length);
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

  attach(client: ClientConnection, request: PsyncRequest | undefined, reply: Reply): void {
    const { host, history } = this;
    const { backlog, stats } = host;
    const link = this.#linkOf(client);
    client.isReplica = true;
    client.onDrained = () => this.#pump(link);
    link.ackAtMs = nowMs();
    if (request !== undefined) {
      const backlogRange = backlog.window > 0 ? { start: backlog.start, end: backlog.end } : undefined;
      const answer = answerPsync(request, history, backlogRange);
      if (answer.type === "partial") {
        stats.totals.partialSyncs++;
        reply.simple(link.supportsPsync2 ? `CONTINUE ${history.replId}` : "CONTINUE");
        link.reader = backlog.open("replica", answer.position);
        link.phase = "online";
        host.log.notice(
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
        host.log.notice(`Full resync requested by replica ${address}`);
      } else {
        stats.totals.partialSyncsRefused++;
        host.log.notice(
          `Partial resynchronization not accepted: ${answer.reason}. Starting a full sync with replica ${address}`,
        );
      }
    }
    stats.totals.fullSyncs++;
    this.#ensureBacklog();
    let isDeferred = false;
    this.#fullSyncs.request(link, ({ replId, offset }) => {
      const line = `FULLRESYNC ${replId} ${offset}`;
      if (isDeferred) {
        if (request !== undefined) link.send(encoder.encode(`+${line}\r\n`));
        return this.#pump(link);
      }
      if (request !== undefined) reply.simple(line);
    });
    isDeferred = true;
    link.afterReply(() => this.#pump(link));
    if (!link.rdbOnly && link.port !== 0) this.#beginStream();
  }

  /**
   * In a cluster a replica at offset 0 counts as one that is still loading, and is in no CLUSTER SLOTS. Where nothing was
   * written yet, a PING that does not wait for its time takes it beyond. Who names no port of its own is no node, and only listens.
   */
  #beginStream(): void {
    const { backlog, cluster } = this.host;
    if (cluster === undefined || backlog.end > 0 || !this.isMaster || this.host.pauses.areWritesPaused)
      return;
    this.#pingedAtMs = nowMs();
    this.propagateControl(["PING"]);
  }

  /**
   * Before a manual failover: a master that never had a replica has keys at offset 0, which is also the offset of a replica without
   * data. Redis's replicas take equal offsets for equal data.
   */
  leaveOffsetZero(): void {
    if (this.host.backlog.end > 0) return;
    this.#ensureBacklog();
    this.restartBacklogTtl();
    this.propagateControl(["PING"]);
    this.flush();
  }

  acknowledged(client: ClientConnection, offset: number, syncedOffset = 0): void {
    const link = this.#links.get(client.id);
    if (link === undefined || link.phase === "handshake") return;
    link.ackAtMs = nowMs();
    // Nobody has more than there is: whoever says so must not make WAIT count what it does not have.
    const { end } = this.host.backlog;
    if (offset <= end) link.ackOffset = Math.max(link.ackOffset, offset);
    if (syncedOffset <= end) link.syncedOffset = Math.max(link.syncedOffset, syncedOffset);
    if (link.phase === "awaitingAck" && !link.rdbOnly) {
      link.phase = "online";
      this.host.log.notice(`Synchronization with replica ${link.ip}:${link.port} succeeded`);
      this.#pump(link);
    }
    this.acks.acknowledged(link);
    this.checkWaiters();
  }

  /** Replicas or our own disk have more: it may be enough for some who wait. */
  checkWaiters(): void {
    for (const [client, { hasEnough, notify }] of this.#waiters)
      if (hasEnough()) this.host.blockedClients.unblockWithReply(client, notify);
    for (const watcher of this.#watchers) if (watcher.isDone()) watcher.notify();
  }

  /** What is new in the log, and in copies, goes to the replicas. */
  flush(): void {
    if (this.#isBudgetExhausted) return;
    for (const link of this.#links.values()) if (!this.#pump(link)) return;
  }

  /** Sends a replica what there is for it; false = no more may be sent in this turn. */
  #pump(link: ReplicaLink): boolean {
    if (this.#isBudgetExhausted) return false;
    const { phase } = link;
    try {
      this.#budgetBytes -= link.pump(this.host.backlog, this.#budgetBytes);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      link.client.close(`full SYNC failed: ${error.message}`);
    }
    if (phase === "transferring") {
      if (link.phase !== "transferring") this.#fullSyncs.leave(link);
      this.#fullSyncs.wake();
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

  /** As `flush`, beginning behind the one that was last. */
  #flushAfter(id: number): void {
    for (const link of this.#links.values()) if (link.client.id > id && !this.#pump(link)) return;
    for (const link of this.#links.values()) if (link.client.id <= id && !this.#pump(link)) return;
  }

  left(client: ClientConnection): void {
    const link = this.#links.get(client.id);
    if (link === undefined) return;
    this.#links.delete(client.id);
    client.isReplica = false;
    if (link.phase !== "handshake") {
      this.#lastReplicaAtMs = nowMs();
      this.host.log.notice(`Connection with replica ${link.ip}:${link.port} lost.`);
    }
    this.#fullSyncs.leave(link);
    link.onClosed(this.host.backlog);
    this.acks.refresh();
    this.host.conditions.replicaLagChanged.emit();
  }

  /** How many replicas that follow the stream have not acknowledged it up to here. */
  countLagging(offset: number): number {
    return this.replicas.filter((link) => link.phase === "online" && link.ackOffset < offset).length;
  }

  /**
   * Calls back once replicas, and the disk where every write waits for it, have all that is logged now, or when time is up.
   * Never within the batch at hand.
   * @param run is told whether so many replicas have it as `cluster-write-acks` asks for
   */
  whenAcknowledged(withinMs: number, run: (isAcknowledged: boolean) => void): void {
    const { aof, backlog, changes, config } = this.host;
    changes.flush();
    const [offset, logged] = [backlog.end, aof.loggedTo];
    const needsDisk = config.flag("appendonly") && config.text("appendfsync") === "always";
    const isDone = (): boolean =>
      this.countLagging(offset) === 0 &&
      this.acks.isAcknowledged(offset) &&
      (!needsDisk || aof.syncedTo >= logged);
    const notify = (): void => run(this.acks.isAcknowledged(offset));
    const stop = this.watch(isDone, () => {
      timer.stop();
      notify();
    });
    const timer = after(withinMs, () => {
      if (stop()) notify();
    });
    if (!isDone()) this.#scheduleGetAck();
  }

  /**
   * Calls back, once, when something has come true that replicas' acknowledgements or our own disk decide. Never within the batch
   * at hand.
   * @returns ends it; false = it has come true already
   */
  watch(isDone: () => boolean, run: () => void): () => boolean {
    const watcher = {
      isDone,
      notify: () => {
        if (this.#watchers.delete(watcher)) soon(run);
      },
    };
    this.#watchers.add(watcher);
    if (isDone()) watcher.notify();
    return () => this.#watchers.delete(watcher);
  }

  /** Whether a replica that follows the stream has acknowledged all of it. */
  isCaughtUp({ phase, ackOffset }: ReplicaLink): boolean {
    return phase === "online" && ackOffset === this.host.backlog.end;
  }

  /** Every replica must ask anew. */
  dropReplicas(reason: string): void {
    for (const link of this.replicas) link.client.close(reason);
  }

  tick(isMaster: boolean): void {
    const { host } = this;
    const { backlog, config } = host;
    const now = nowMs();
    for (const link of this.#links.values()) if (link.phase !== "handshake") this.#check(link, now);
    this.#fullSyncs.wake();
    this.checkWaiters(); // the append-only file may have been turned off
    if (!isMaster) return;
    this.acks.refresh();
    const hasReplicas = this.#hasReplicas;
    if (!hasReplicas) this.#pingedAtMs = now; // the first PING follows a whole period after a replica attaches
    const pingEveryMs = config.number("repl-ping-replica-period") * 1000;
    if (hasReplicas && !host.pauses.areWritesPaused && now - this.#pingedAtMs >= pingEveryMs) {
      this.#pingedAtMs = now;
      this.propagateControl(["PING"]);
      this.flush();
    }
    const backlogTtlMs = config.number("repl-backlog-ttl") * 1000;
    if (
      !hasReplicas &&
      backlog.window > 0 &&
      backlogTtlMs > 0 &&
      now - this.#lastReplicaAtMs > backlogTtlMs
    ) {
      // What is written from here on is in no log: whoever comes back must not think it has everything.
      backlog.window = 0;
      this.history.renew(randomHex(20));
      host.log.notice(
        `Replication backlog freed after ${backlogTtlMs / 1000} seconds without connected replicas.`,
      );
    }
  }

  wait(client: ClientConnection, count: number, timeoutMs: number, reply: Reply): void {
    const offset = client.offsetBeforeRequest(this.host.backlog.end);
    const replicas = (): number => this.#countOnline((link) => link.ackOffset >= offset);
    this.#wait(client, timeoutMs, reply, {
      hasEnough: () => replicas() >= count,
      notify: (out) => out.integer(replicas()),
    });
  }

  waitForFiles(
    client: ClientConnection,
    local: boolean,
    count: number,
    timeoutMs: number,
    reply: Reply,
  ): void {
    const { aof, backlog, config } = this.host;
    const offset = client.offsetBeforeRequest(backlog.end);
    const loggedTo = client.offsetBeforeRequest(aof.loggedTo, client.aofOffset);
    const lacksAof = (): boolean => local && !config.flag("appendonly");
    const isSynced = (): boolean => aof.syncedTo >= loggedTo;
    const replicas = (): number => this.#countOnline((link) => link.syncedOffset >= offset);
    this.#wait(client, timeoutMs, reply, {
      hasEnough: () => lacksAof() || ((!local || isSynced()) && replicas() >= count),
      notify: (out) => {
        if (lacksAof()) throw WAITAOF_WITHOUT_FILE;
        out.array(2);
        out.integer(isSynced() ? 1 : 0);
        out.integer(replicas());
      },
    });
  }

  #wait(client: ClientConnection, timeoutMs: number, reply: Reply, waiter: Waiter): void {
    if (waiter.hasEnough() || client.cannotBlock) return waiter.notify(reply);
    this.#waiters.set(client, waiter);
    this.host.blockedClients.block(client, timeoutMs, {
      timedOut: waiter.notify,
      ended: () => this.#waiters.delete(client),
    });
    this.#scheduleGetAck();
  }

  /**
   * Replicas are asked how far they are, once for all who began to wait in this turn, and behind the batch at hand: what
   * its client has seen of the log ends before the question, as the replicas' answers do.
   */
  #scheduleGetAck(): void {
    if (this.#isGetAckScheduled) return;
    this.#isGetAckScheduled = true;
    soon(() => {
      this.#isGetAckScheduled = false;
      this.requestAcks();
    });
  }

  /** Replicas are asked to say at once how far they are, unless nothing may reach the log now. */
  requestAcks(): void {
    const { backlog, changes, pauses } = this.host;
    if (!this.isMaster || !backlog.wanted || pauses.areWritesPaused) return;
    changes.flush();
    this.propagateControl(["REPLCONF", "GETACK", "*"]);
    this.flush();
  }

  #countOnline(has: (link: ReplicaLink) => boolean): number {
    let count = 0;
    for (const link of this.#links.values()) if (link.phase === "online" && has(link)) count++;
    return count;
  }

  #linkOf(client: ClientConnection): ReplicaLink {
    let link = this.#links.get(client.id);
    if (link === undefined) {
      link = new ReplicaLink(client, this.host.stats.totals);
      this.#links.set(client.id, link);
    }
    return link;
  }

  /** The backlog is kept although no replica came yet: one may come back. */
  restartBacklogTtl(): void {
    this.#lastReplicaAtMs = this.#pingedAtMs = nowMs();
  }

  /** From now on changes are kept. Those made before are not part of any history others know. */
  #ensureBacklog(): void {
    const { backlog, config } = this.host;
    if (backlog.window > 0) return;
    this.history.renew(randomHex(20));
    backlog.window = config.number("repl-backlog-size");
    this.#pingedAtMs = nowMs();
  }

  /** Closes a replica that is silent or takes too little. */
  #check(link: ReplicaLink, now: number): void {
    const { config, backlog } = this.host;
    // A replica that loads its copy sends empty lines instead of acknowledgements.
    const lastActivityAtMs = Math.max(link.ackAtMs, link.client.lastActiveAtMs);
    const expectsAcks = link.phase === "online" || (link.phase === "awaitingAck" && !link.rdbOnly);
    if (expectsAcks && now - lastActivityAtMs > config.number("repl-timeout") * 1000) {
      return link.client.close(
        "Disconnecting timedout replica (streaming sync): nothing received within repl-timeout",
      );
    }
    const progressAtMs = link.checkProgress(now);
    if (link.phase === "transferring" && now - progressAtMs > config.number("repl-timeout") * 1000) {
      return link.client.close(
        "Disconnecting timedout replica (full sync): the RDB transfer made no progress within repl-timeout",
      );
    }
    const limit = config.value("client-output-buffer-limit").replica;
    const waiting = link.lagBytes(backlog);
    if (limit.hardBytes > 0 && waiting > limit.hardBytes)
      return link.client.close(
        "overcoming of output buffer limits (hard limit for replicas in client-output-buffer-limit)",
      );
    if (limit.softBytes === 0 || waiting <= limit.softBytes) {
      link.overSoftSinceMs = 0;
    } else if (link.overSoftSinceMs === 0) {
      link.overSoftSinceMs = now;
    } else if (now - link.overSoftSinceMs > limit.softSeconds * 1000) {
      link.client.close(
        "overcoming of output buffer limits (soft limit for replicas in client-output-buffer-limit)",
      );
    }
  }
}
