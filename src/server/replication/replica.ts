// The node as a replica: carries out what the machine of replication/replica.ts wants, and applies the master's stream
// through the path every request takes. What was applied joins our own log byte for byte, so that replicas of ours
// count the same offsets.
import { EXPIRED_ALIVE, EXPIRED_DELETED, EXPIRED_HIDDEN, STATE_KEEP_EXPIRED } from "../../../assembly/abi.ts";
import { nowMs } from "../../io/clock.ts";
import { contained } from "../../io/fault-domain.ts";
import { randomHex } from "../../io/random.ts";
import { reasonOf } from "../../io/reason.ts";
import { connect, type Connection } from "../../io/sockets.ts";
import type { History } from "../../replication/history.ts";
import {
  type InSyncReplicas,
  isInSync,
  formatReplicaIdentity,
  parseInSyncReplicas,
} from "../../replication/in-sync-replicas.ts";
import { ReplicaMachine } from "../../replication/replica.ts";
import type { ReplicaEffect, ReplicaEvent } from "../../replication/replica-events.ts";
import { bytesOf } from "../../resp/byte-text.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { LoadProgress } from "../persistence/stepped-load.ts";
import { createStreamClient } from "../execution/stream-client.ts";
import { ReplicaLoader } from "./replica-loader.ts";
import type { ReplicationHost } from "./host.ts";
import { SyncedOffset } from "./synced-offset.ts";

/** What the rest of replication does when this side changes. */
export interface ReplicaListener {
  /** Replicas of ours must ask anew: the data or its history is another now. */
  disconnectReplicas(reason: string): void;
  /** The log has more. */
  logged(): void;
  /** Loading, link or role changed. */
  changed(): void;
  /** The replica that is to take our place has answered. */
  onFailoverReply(refusal: string | undefined): void;
  /** Whether we follow it, and it has not. */
  readonly isFailingOver: boolean;
}

export class ReplicationReplica {
  readonly machine: ReplicaMachine;
  #loadingSinceMs = 0;
  /** False once the data is in no history: after a copy that failed half-way. */
  #hasHistory = true;
  #connection: Connection | undefined;
  #attempt = 0;
  #client: ClientConnection | undefined;
  /** Database the stream is in. */
  #database = 0;
  /** Bytes of the stream whose command has not come whole, and how many they are. */
  #unapplied: Uint8Array[] = [];
  #unappliedBytes = 0;
  #loader: ReplicaLoader | undefined;
  readonly #eventQueue: ReplicaEvent[] = [];
  #isFeeding = false;
  #mustAcknowledge = false;
  #isInputPaused = false;
  readonly #synced: SyncedOffset;
  /** Our master asked how far we are when not all up to here was on disk; it is told again as that changes. */
  #getAckOffset: number | undefined;
  /** Drawn at the start: what this process holds in memory is gone with it. */
  readonly #session = randomHex(4);
  /** Who must have a write before our master acknowledges it, as its stream says; undefined = it does not wait for anybody. */
  inSyncReplicas: InSyncReplicas | undefined;
  /** Nothing is acknowledged until the cluster says so: another replica may be taking our master's place. */
  isFenced = false;
  /** A command of the stream that we cannot run at all. */
  #streamError: string | undefined;

  constructor(
    private readonly host: ReplicationHost,
    private readonly history: History,
    private readonly listener: ReplicaListener,
  ) {
    const synced = new SyncedOffset(host);
    this.#synced = synced;
    host.aof.onSyncStart = () => synced.markSyncStart();
    const hasHistory = (): boolean => this.#hasHistory;
    const session = this.#session;
    const suppressesAcks = (): boolean => this.isFenced || this.#awaitsDisk;
    const masterId = (): string | undefined => this.#masterId;
    const bytesIfSet = (value: string): Uint8Array | undefined => (value === "" ? undefined : bytesOf(value));
    this.machine = new ReplicaMachine({
      get replId() {
        return hasHistory() ? history.replId : undefined;
      },
      get offset() {
        return host.backlog.end;
      },
      get syncedOffset() {
        return synced.value;
      },
      get isLoading() {
        return host.persistence.isLoading;
      },
      get port() {
        return host.config.number("replica-announce-port") || host.port;
      },
      get announceIp() {
        return bytesIfSet(host.config.text("replica-announce-ip"));
      },
      get user() {
        return bytesIfSet(host.config.text("masteruser"));
      },
      get password() {
        return bytesIfSet(host.config.text("masterauth"));
      },
      get timeoutMs() {
        return host.config.number("repl-timeout") * 1000;
      },
      get member() {
        return host.cluster === undefined ? undefined : formatReplicaIdentity(host.cluster.id, session);
      },
      get masterId() {
        return masterId();
      },
      get isFenced() {
        return suppressesAcks();
      },
      get isFailingOver() {
        return listener.isFailingOver;
      },
    });
  }

  /** Whether the data has every write that our master may have counted us for. */
  get isInSync(): boolean {
    const { cluster } = this.host;
    return cluster !== undefined && isInSync(this.inSyncReplicas, { id: cluster.id, session: this.#session });
  }

  /**
   * True while an ACK would cover writes that `appendfsync always` has not stored. Once the link is a client, its ACKs wait for the
   * next fsync like any reply.
   */
  get #awaitsDisk(): boolean {
    const { aof } = this.host;
    return this.#client === undefined ? aof.isBehind : aof.lacksBase;
  }

  get isLoading(): boolean {
    return this.host.conditions.isLoadingSync.value;
  }

  /** True while `repl-diskless-load swapdb` receives an RDB and the old data is still served. */
  get isLoadingAsync(): boolean {
    const isSwapping = this.host.config.value("repl-diskless-load") === "swapdb";
    return isSwapping && this.#loader !== undefined && !this.isLoading;
  }

  /** Whose replica this node of a cluster is. */
  get #masterId(): string | undefined {
    return this.host.cluster?.state.myself.masterId ?? undefined;
  }

  get isReplicating(): boolean {
    return this.host.role.isReplica;
  }

  /** A copy on its way into memory. */
  get loading(): LoadProgress | undefined {
    if (!this.isLoading || this.#loader === undefined) return undefined;
    const { progress } = this.#loader;
    const totalBytes = progress.totalBytes ?? this.machine.transferProgress?.total;
    return { ...progress, totalBytes, sinceMs: this.#loadingSinceMs };
  }

  /** False while its data are no master's: a copy is coming in, or was broken off. */
  get hasMasterData(): boolean {
    return this.#hasHistory;
  }

  /** The database of the master's stream; undefined = there is no master. */
  get streamDatabase(): number | undefined {
    return this.isReplicating ? this.#database : undefined;
  }

  /** Whether the data is part of the history; false after a copy that failed half-way. */
  get hasHistory(): boolean {
    return this.#hasHistory;
  }

  /** The data is as our former master's stream left it, in this database. */
  resume(database: number): void {
    this.#database = database;
  }

  isMaster(client: { readonly id: number }): boolean {
    return this.#client !== undefined && client === this.#client;
  }

  /** See Replication. */
  replicateFrom(host: string, port: number, sharesHistory: boolean | undefined): void {
    const { backlog, config, changes, memory, scripting } = this.host;
    // The writes of a suspended script are in memory and will never be in the backlog: the offset does not describe the data.
    const hasDiverged = !this.isReplicating && scripting.hasPartialWrites;
    changes.endUnit(); // in a transaction, what it wrote before this ends here
    backlog.isReplicating = true;
    backlog.window = config.number("repl-backlog-size");
    memory.setU32(STATE_KEEP_EXPIRED, EXPIRED_HIDDEN);
    this.feed({ type: "replicate", host, port, sharesHistory: sharesHistory === true });
    if (sharesHistory === false || hasDiverged) this.forgetHistory();
  }

  /** The data is our own from here on. */
  stop(): void {
    const { backlog, memory } = this.host;
    if (!this.isReplicating) return;
    this.feed({ type: "stop" });
    backlog.isReplicating = false;
    memory.setU32(STATE_KEEP_EXPIRED, EXPIRED_DELETED);
    if (this.#hasHistory) this.history.shift(randomHex(20), backlog.end);
    else this.history.renew(randomHex(20));
    this.#hasHistory = true;
    backlog.forgetDatabase();
    this.host.databases.finishLoad();
  }

  /** The data is no longer what its history says. */
  forgetHistory(): void {
    this.inSyncReplicas = undefined;
    if (this.isReplicating) this.#hasHistory = false;
    else this.history.renew(randomHex(20));
  }

  /** Reads nothing from the master until `resumeInput`. Nothing is applied, loaded or acknowledged meanwhile. */
  pauseInput(): void {
    this.#isInputPaused = true;
    this.#connection?.pauseInput();
  }

  resumeInput(): void {
    this.#isInputPaused = false;
    this.#connection?.resumeInput();
  }

  tick(): void {
    if (this.isReplicating) this.feed({ type: "tick" });
  }

  /** REPLCONF GETACK came down the stream: answered once what came with it is counted. */
  acknowledge(): void {
    this.#mustAcknowledge = true;
  }

  /** Gives the machine an event; one that arises while another is carried out waits for its turn. */
  feed(event: ReplicaEvent): void {
    this.#eventQueue.push(event);
    if (this.#isFeeding) return;
    this.#isFeeding = true;
    try {
      for (let next = this.#eventQueue.shift(); next !== undefined; next = this.#eventQueue.shift()) {
        const { conditions, role } = this.host;
        const wasReplica = role.isReplica;
        const effects = this.machine.step(next, nowMs());
        role.isReplica = this.machine.master !== undefined;
        conditions.isMasterLinkDown.value = role.isReplica && !this.machine.isOnline;
        for (const effect of effects) this.#execute(effect);
        if (role.isReplica !== wasReplica) role.changed.emit(role.isReplica);
        if (next.type !== "tick" && next.type !== "acknowledge") this.listener.changed();
      }
    } finally {
      this.#isFeeding = false;
    }
  }

  #execute(effect: ReplicaEffect): void {
    switch (effect.type) {
      case "connect":
        return this.#connect(effect.host, effect.port);
      case "send":
        return this.#connection?.send(effect.bytes);
      case "disconnect":
        return this.#disconnect();
      case "rdbStart":
        return this.#beginFullSync(effect.replId, effect.offset, effect.size);
      case "rdbData":
        return this.#loader?.feed(effect.bytes);
      case "rdbEnd":
        return this.#loader?.end();
      case "partialResync":
        return this.#onPartialResync(effect.replId);
      case "failoverResult":
        return this.listener.onFailoverReply(effect.refusal);
      case "stream":
        return this.#apply(effect.bytes);
      case "log":
        return effect.level === "warning"
          ? this.host.log.warn(effect.text)
          : this.host.log.notice(effect.text);
      default:
        effect satisfies never;
    }
  }

  #connect(host: string, port: number): void {
    const attempt = ++this.#attempt;
    const refused = contained((error: unknown) => {
      if (attempt === this.#attempt) this.feed({ type: "closed", reason: reasonOf(error) });
    });
    const opened = contained((connection: Connection) => this.#opened(attempt, connection));
    connect(host, port, this.host.config.number("repl-timeout") * 1000).then(opened, refused);
  }

  #opened(attempt: number, connection: Connection): void {
    const isCurrent = (): boolean => attempt === this.#attempt;
    if (!isCurrent()) return connection.close();
    if (this.#isInputPaused) connection.pauseInput();
    connection.handler = {
      received: (bytes) => {
        this.host.stats.totals.replicationInputBytes += bytes.length;
        if (isCurrent()) this.feed({ type: "received", bytes });
      },
      closed: () => {
        if (isCurrent()) this.feed({ type: "closed", reason: "the connection was closed" });
      },
    };
    this.#connection = connection;
    if (connection.isClosed) this.feed({ type: "closed", reason: "the connection was closed" });
    else this.feed({ type: "connected" });
  }

  #disconnect(): void {
    this.#attempt++;
    this.#loader?.abandon();
    this.#loader = undefined;
    this.#unapplied = [];
    this.#unappliedBytes = 0;
    if (this.#client !== undefined) {
      this.#client.input.release();
      this.host.clients.remove(this.#client);
    }
    this.#client = undefined;
    this.#connection?.close();
    this.#connection = undefined;
  }

  #beginFullSync(replId: string | undefined, offset: number, size: number | undefined): void {
    const { backlog } = this.host;
    const hasData = this.host.keys.total() > 0 || this.isInSync;
    const senderId = this.#masterId;
    const listener = {
      replacing: (): void => {
        this.host.conditions.isLoadingSync.value = true;
        this.#loadingSinceMs = nowMs();
        this.host.frame.run(() => this.host.databases.discard(true));
        this.#hasHistory = false;
        this.inSyncReplicas = undefined;
        this.listener.disconnectReplicas("this node is loading a full sync from its own master");
        this.listener.changed();
      },
      loaded: (database: number, inSyncReplicas: InSyncReplicas | undefined): void => {
        this.#loader = undefined;
        this.host.conditions.isLoadingSync.value = false;
        this.#database = database;
        this.inSyncReplicas = inSyncReplicas;
        // The copy is in memory only: to the save points it is as many changes.
        this.host.changes.sinceSave += this.host.keys.total();
        this.#hasHistory = replId !== undefined;
        this.history.renew(replId ?? randomHex(20));
        // Its sender was replaced meanwhile, and had gone on without the heir (as in cluster/roles.ts).
        const masterId = this.#masterId;
        if (
          masterId !== undefined &&
          masterId !== senderId &&
          inSyncReplicas?.sessions.has(masterId) === false
        )
          this.forgetHistory();
        backlog.restart(offset);
        this.#synced.reset();
        this.host.databases.finishLoad();
        this.host.persistence.persistFullSync(!hasData);
        this.feed({ type: "loaded" });
      },
      failed: (reason: string, hadReplaced: boolean): void => {
        this.#loader = undefined;
        this.host.conditions.isLoadingSync.value = false;
        if (hadReplaced) {
          this.#hasHistory = false;
          this.host.frame.run(() => this.host.databases.discard(false));
        }
        this.feed({ type: "loadFailed", reason });
      },
    };
    if (!hasData) this.#hasHistory = false; // there is nothing a history could speak of
    this.#loader = new ReplicaLoader(this.host, listener, hasData, size);
  }

  #onPartialResync(replId: string | undefined): void {
    if (replId === undefined || replId === this.history.replId) return;
    this.history.shift(replId, this.host.backlog.end);
    this.listener.disconnectReplicas("the master's replication ID changed");
  }

  /** Runs the stream's commands and counts those that came whole. */
  #apply(bytes: Uint8Array): void {
    const { host } = this;
    const client = this.#masterClient();
    if (client === undefined) return;
    this.#unapplied.push(bytes);
    this.#unappliedBytes += bytes.length;
    // Our master's commands see what the master saw when it ran them.
    host.memory.setU32(STATE_KEEP_EXPIRED, EXPIRED_ALIVE);
    host.dispatcher.receive(client, bytes);
    host.memory.setU32(STATE_KEEP_EXPIRED, this.isReplicating ? EXPIRED_HIDDEN : EXPIRED_DELETED);
    const error =
      this.#streamError ?? (client.isFinishing ? "the replication stream cannot be parsed" : undefined);
    this.#streamError = undefined;
    if (error !== undefined) {
      // What cannot be read or run leaves our data another than the master's: only a full copy puts that right.
      this.#hasHistory = false;
      this.feed({ type: "closed", reason: error });
      return;
    }
    this.#database = client.database;
    // A transaction counts once all of it is here: a link that breaks within it must bring it from its beginning.
    this.#advanceOffset(client.input.bufferedBytes + (client.transaction?.streamBytes ?? 0));
    this.listener.logged();
    if (!this.#mustAcknowledge) {
      if (this.inSyncReplicas !== undefined) this.feed({ type: "acknowledge" }); // clients wait for it
      return;
    }
    this.#mustAcknowledge = false;
    this.#getAckOffset = host.backlog.end;
    this.#sendAck();
  }

  /** The append-only file has more on disk. */
  onAofSynced(): void {
    if (this.#getAckOffset !== undefined) this.#sendAck();
  }

  #sendAck(): void {
    const synced = this.#synced.value;
    if (synced === undefined || synced >= this.#getAckOffset!) this.#getAckOffset = undefined;
    this.feed({ type: "acknowledge" });
  }

  /** All of the unapplied bytes but the last `unappliedBytes` have been applied. */
  #advanceOffset(unappliedBytes: number): void {
    let index = 0;
    while (this.#unappliedBytes > unappliedBytes) {
      const piece = this.#unapplied[index];
      if (piece === undefined) break;
      const part = piece.subarray(0, this.#unappliedBytes - unappliedBytes);
      this.host.backlog.appendStream(part);
      this.#unappliedBytes -= part.length;
      if (part.length === piece.length) index++;
      else this.#unapplied[index] = piece.subarray(part.length);
    }
    if (index > 0) this.#unapplied.splice(0, index);
  }

  #masterClient(): ClientConnection | undefined {
    if (this.#client === undefined && this.#connection !== undefined) {
      const client = createStreamClient(this.host.clients, this.#connection, {
        failed: (text) =>
          this.host.log.warn(
            `== CRITICAL == A command from the master failed on this replica, so their data may differ: ${text}`,
          ),
        stopped: (what) => (this.#streamError ??= `the replication stream contains ${what}`),
      });
      client.database = this.#database;
      client.onControlRecord = (text) => {
        const inSyncReplicas = parseInSyncReplicas(text);
        if (inSyncReplicas === undefined) this.host.importStaging.onControlRecord(client, text);
        else this.inSyncReplicas = inSyncReplicas.requiredAcks === 0 ? undefined : inSyncReplicas;
      };
      this.#client = client;
    }
    return this.#client;
  }
}
