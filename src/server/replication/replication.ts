// Replication of one node: master of its replicas and replica of its master, who share one log and one history.
import type { Client, FailoverRequest, ReplicaSetting, Replication, Role } from "../../commands/context.ts";
import { every, nowMs, type Timer } from "../../io/clock.ts";
import { randomHex } from "../../io/random.ts";
import { History } from "../../replication/history.ts";
import type { PsyncRequest } from "../../replication/psync.ts";
import type { RdbOrigin } from "../../rdb/writer.ts";
import { fromUnicode, toUnicode } from "../../resp/byte-text.ts";
import { PSYNC_FAILOVER_TO_MASTER, PSYNC_FAILOVER_WRONG_REPLID } from "../../resp/errors.ts";
import type { Field } from "../../resp/info-fields.ts";
import type { Reply } from "../../resp/reply.ts";
import type { AckedWrites } from "../../cluster/state.ts";
import { connectionOf } from "../connections/client.ts";
import { CoordinatedFailover } from "./coordinated-failover.ts";
import type { ReplicationHost } from "./host.ts";
import { ReplicationMaster } from "./master.ts";
import { replicaStatus } from "./replica-status.ts";
import { ReplicationReplica } from "./replica.ts";

const TICK_MS = 100;
/** An idle node looks at its replicas at every fifth tick: their PINGs and time-outs are set in seconds. */
const IDLE_TICKS = 5;

export class NodeReplication implements Replication {
  readonly history = new History(randomHex(20));
  readonly master: ReplicationMaster;
  readonly replica: ReplicationReplica;
  readonly #failover: CoordinatedFailover;
  #timer: Timer | undefined;
  /** The data is a former master's of ours, in its history, until we know whether we still follow it. */
  #hasRestoredReplicaState = false;
  /** What this replica said of its offset last was that it has nothing. */
  #reportedZeroOffset = true;

  constructor(private readonly host: ReplicationHost) {
    this.master = new ReplicationMaster(host, this.history, () => this.replica.streamDatabase);
    const failover = new CoordinatedFailover(host, this);
    this.#failover = failover;
    this.replica = new ReplicationReplica(host, this.history, {
      disconnectReplicas: (reason) => this.master.dropReplicas(reason),
      logged: () => this.#onStreamApplied(),
      changed: () => this.host.replicationChanged(),
      onFailoverReply: (refusal) => failover.onPsyncReply(refusal),
      get isFailingOver() {
        return failover.isAwaitingTarget;
      },
    });
    host.aof.onSynced = () => {
      this.replica.onAofSynced();
      this.master.checkWaiters();
    };
    host.config.onChange("repl-backlog-size", (size) => {
      if (host.backlog.window > 0) host.backlog.window = size;
    });
  }

  /** The history the data is part of at this moment, for a file that is to hold both; undefined = none that is kept. */
  currentHistory(): RdbOrigin["replication"] {
    const { backlog } = this.host;
    if (backlog.window === 0 || !this.replica.hasHistory) return undefined;
    const database = this.replica.streamDatabase;
    // What follows says its database anew: whoever goes on from the file knows none.
    if (database === undefined) backlog.forgetDatabase();
    return { database: database ?? 0, replId: this.history.replId, offset: backlog.end };
  }

  /**
   * The data comes from a file: it is part of this history. A master begins one of its own from there, since it may have
   * gone on in the former one after the file was written; up to there replicas that have just as much need no copy.
   */
  resume({ replId, offset, database }: NonNullable<RdbOrigin["replication"]>, isMaster: boolean): void {
    const { backlog, config } = this.host;
    this.history.renew(replId);
    backlog.restart(offset);
    backlog.window = config.number("repl-backlog-size");
    this.master.restartBacklogTtl();
    if (isMaster) {
      this.master.acks.onPromoted();
      return this.history.shift(randomHex(20), offset);
    }
    this.replica.resume(database);
    this.#hasRestoredReplicaState = true;
  }

  /** The data is no longer part of any history others know. */
  beginHistory(): void {
    this.history.renew(randomHex(20));
  }

  /** Lets time pass: PINGs, acknowledgements, time-outs, new attempts. */
  start(): void {
    const { config } = this.host;
    const configured = config.value("replicaof");
    if (configured !== undefined) this.replicateFrom(toUnicode(configured.host), configured.port);
    if (this.#hasRestoredReplicaState && !this.isReplicating) this.history.shift(randomHex(20), this.offset);
    this.#hasRestoredReplicaState = false;
    this.host.replicationChanged();
    const { cron } = this.host;
    let ticks = 0;
    this.#timer = every(TICK_MS, () => {
      this.replica.tick();
      if (++ticks % IDLE_TICKS !== 0 && cron.isIdle) return;
      this.master.tick(!this.replica.isReplicating);
      this.host.conditions.replicaLagChanged.emit();
    });
  }

  /** The data of the last run is in memory: our master need not wait any longer. */
  loaded(): void {
    this.replica.tick();
    this.host.replicationChanged();
  }

  stop(): void {
    this.#timer?.stop();
    this.replica.feed({ type: "stop" });
  }

  /** More of the master's stream was applied. That there is any data at all is told at once. */
  #onStreamApplied(): void {
    this.master.flush();
    if (!this.#reportedZeroOffset) return;
    this.#reportedZeroOffset = this.electionOffset === 0;
    if (!this.#reportedZeroOffset) this.host.replicationChanged();
  }

  get isReplicating(): boolean {
    return this.replica.isReplicating;
  }

  get loading(): ReplicationReplica["loading"] {
    return this.replica.loading;
  }

  /** A replica that does not hear its master. */
  get isMasterLinkDown(): boolean {
    return this.host.conditions.isMasterLinkDown.value;
  }

  /** When the link to our master was last alive; 0 = never, or nothing is left of what came then. */
  get masterSeenAtMs(): number {
    const { machine, hasMasterData } = this.replica;
    if (!hasMasterData) return 0;
    return machine.isOnline ? machine.receivedAtMs : machine.wentDownAtMs;
  }

  /** Bytes of our history this node has: what INFO calls master_repl_offset. */
  get offset(): number {
    return this.host.backlog.end;
  }

  /** How much of the master's data this node would bring into an election. */
  get electionOffset(): number {
    const hasData = this.replica.hasMasterData && !this.host.persistence.isLoading;
    return this.isReplicating && !hasData ? 0 : this.offset;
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

  /** @param sharesHistory whether what the node holds is of this master's history, where the cluster knows */
  replicateFrom(host: string, port: number, sharesHistory?: boolean): boolean {
    const { master } = this.replica.machine;
    if (master?.host === host && master.port === port) return false;
    this.host.importStaging.cancelDeletions();
    this.replica.replicateFrom(host, port, sharesHistory);
    this.host.config.recordMaster({ host, port });
    this.master.dropReplicas("this node now replicates a different master");
    this.master.acks.onDemoted();
    this.host.blockedClients.disconnectAll();
    this.#reportedZeroOffset = true;
    this.host.replicationChanged();
    return true;
  }

  promote(): void {
    if (!this.isReplicating) return;
    this.replica.stop();
    this.master.acks.onPromoted(this.replica.inSyncReplicas);
    this.replica.inSyncReplicas = undefined;
    this.master.restartBacklogTtl();
    this.host.config.recordMaster(undefined);
    this.master.dropReplicas("this node was promoted to master");
    this.host.replicationChanged();
    this.host.importStaging.recover();
  }

  /** The data was emptied behind the log's back: it is part of no history any more, and neither are copies of it. */
  onDataDiscarded(): void {
    this.replica.forgetHistory();
    this.master.dropReplicas("this node's data was flushed");
  }

  isReplica(client: Client): boolean {
    return this.master.isReplica(client);
  }

  /** What this replica knows of acknowledged writes, for elections. */
  get acked(): AckedWrites | undefined {
    const { inSyncReplicas, isInSync, isFenced } = this.replica;
    if (!this.isReplicating || inSyncReplicas === undefined) return undefined;
    const { requiredAcks, epoch, sessions } = inSyncReplicas;
    const { replId } = this.history;
    return { replId, epoch, requiredAcks, inSyncReplicas: [...sessions.keys()], isInSync, isFenced };
  }

  get isFailingOver(): boolean {
    return this.#failover.isRunning;
  }

  failOver(request: FailoverRequest): void {
    this.#failover.begin(request);
  }

  abortFailover(): void {
    this.#failover.abort();
  }

  takeOver(replId: string): void {
    if (!this.isReplicating) throw PSYNC_FAILOVER_TO_MASTER;
    // After an interrupted full sync the id is still the master's, but the data is not.
    if (replId.toLowerCase() !== this.history.replId || !this.replica.hasHistory)
      throw PSYNC_FAILOVER_WRONG_REPLID;
    this.host.log.warn("MASTER MODE enabled (failover request from the master)");
    this.promote();
  }

  refusal(client: Client): string | undefined {
    if (this.master.isReplicaOfOtherNode(client))
      return "NOMASTERLINK Can't SYNC with the replica of another node";
    if (this.isFailingOver) return "NOMASTERLINK Can't SYNC while failing over";
    if (this.host.cluster?.isRecovering === true)
      return "NOMASTERLINK Can't SYNC while recovering from a restart: a replica may have newer data";
    return this.isMasterLinkDown ? "NOMASTERLINK Can't SYNC while not connected with my master" : undefined;
  }

  applyReplicaSetting(client: Client, fact: ReplicaSetting): void {
    this.master.learn(connectionOf(client), fact);
  }

  attach(client: Client, request: PsyncRequest | undefined, reply: Reply): void {
    this.master.attach(connectionOf(client), request, reply);
  }

  handleAck(client: Client, offset: number, syncedOffset: number | undefined): void {
    this.master.acknowledged(connectionOf(client), offset, syncedOffset);
  }

  handleGetAck(client: Client): void {
    if (this.replica.isMaster(client)) this.replica.acknowledge();
  }

  wait(client: Client, count: number, timeoutMs: number, reply: Reply): void {
    this.master.wait(connectionOf(client), count, timeoutMs, reply);
  }

  waitForAof(client: Client, local: boolean, count: number, timeoutMs: number, reply: Reply): void {
    this.master.waitForFiles(connectionOf(client), local, count, timeoutMs, reply);
  }

  /** The replication section of INFO. */
  fields(): readonly Field[] {
    const { host, history } = this;
    const { backlog } = host;
    const isActive = backlog.window > 0;
    return [
      ["role", this.isReplicating ? "slave" : "master"],
      ...(this.isReplicating ? this.#replicaFields() : []),
      ...this.#masterFields(),
      ["master_failover_state", this.#failover.state],
      ["master_replid", history.replId],
      ["master_replid2", history.replId2],
      ["master_repl_offset", backlog.end],
      ["second_repl_offset", history.secondOffset],
      ["repl_backlog_active", isActive ? 1 : 0],
      ["repl_backlog_size", host.config.number("repl-backlog-size")],
      ["repl_backlog_first_byte_offset", isActive ? backlog.start + 1 : 0],
      ["repl_backlog_histlen", isActive ? backlog.end - backlog.start : 0],
    ];
  }

  #replicaFields(): Field[] {
    const { machine } = this.replica;
    const { config } = this.host;
    const seconds = (sinceMs: number): number => Math.floor((nowMs() - sinceMs) / 1000);
    const fields: Field[] = [
      ["master_host", fromUnicode(machine.master?.host ?? "")],
      ["master_port", machine.master?.port ?? 0],
      ["master_link_status", machine.isOnline ? "up" : "down"],
      ["master_last_io_seconds_ago", machine.isOnline ? seconds(machine.receivedAtMs) : -1],
      ["master_sync_in_progress", machine.state === "sync" ? 1 : 0],
      ["slave_read_repl_offset", this.offset],
      ["slave_repl_offset", this.offset],
    ];
    const progress = machine.transferProgress;
    if (progress !== undefined) {
      const { received, total } = progress;
      fields.push(
        ["master_sync_total_bytes", total ?? 0],
        ["master_sync_read_bytes", received],
        ["master_sync_left_bytes", total === undefined ? 0 : total - received],
        [
          "master_sync_perc",
          total === undefined ? "0.00" : ((received / Math.max(total, 1)) * 100).toFixed(2),
        ],
        ["master_sync_last_io_seconds_ago", seconds(machine.receivedAtMs)],
      );
    }
    if (!machine.isOnline) {
      const downAtMs = machine.wentDownAtMs;
      fields.push(["master_link_down_since_seconds", downAtMs === 0 ? -1 : seconds(downAtMs)]);
    }
    fields.push(
      ["slave_priority", config.number("replica-priority")],
      ["slave_read_only", config.flag("replica-read-only") ? 1 : 0],
      ["replica_announced", config.flag("replica-announced") ? 1 : 0],
    );
    return fields;
  }

  #masterFields(): Field[] {
    const { replicas, goodCount } = this.master;
    const { config } = this.host;
    const fields: Field[] = [["connected_slaves", replicas.length]];
    if (config.number("min-replicas-to-write") > 0 && config.number("min-replicas-max-lag") > 0) {
      fields.push(["min_slaves_good_slaves", goodCount]);
    }
    const now = nowMs();
    for (const [i, link] of replicas.entries()) fields.push([`slave${i}`, replicaStatus(link, now)]);
    return fields;
  }
}
