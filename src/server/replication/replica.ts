// The replica side: runs the state machine of src/replication/replica.ts on a socket to the master.
import { DEFAULT_USER, type Users } from "../../acl/users.ts";
import { bytesOf } from "../../base/byte-text.ts";
import {
  compareStamps,
  isMasterDeposed,
  NO_STAMP,
  ownRecord,
} from "../../cluster/failover/in-sync/records.ts";
import { isIdentified } from "../../cluster/links.ts";
import type { Client } from "../../commands/client.ts";
import type { Config } from "../../config/config.ts";
import { monotonicUs, steadyMs } from "../../io/clock.ts";
import { contained } from "../../io/fault-domain.ts";
import { randomHex } from "../../io/random.ts";
import { reasonOf } from "../../io/reason.ts";
import type { Log } from "../../io/serving/log.ts";
import { connect, type Connection } from "../../io/sockets.ts";
import { CHUNK_BYTES, TIME_SLICE_US } from "../../io/transport/connection.ts";
import type { SocketSource } from "../../io/transport/transport.ts";
import type { Backlog } from "../../replication/backlog.ts";
import { formatMember, formatStamp } from "../../replication/member-capabilities.ts";
import { NO_EPOCH } from "../../log/position.ts";
import type { ReplicaEffect, ReplicaEvent } from "../../replication/replica-events.ts";
import { ReplicaMachine } from "../../replication/replica.ts";
import { encodeRequest } from "../../resp/encode.ts";
import type { Conditions } from "../base/conditions.ts";
import { Emitter } from "../base/emitter.ts";
import type { NodeRole } from "../base/role.ts";
import type { Stats } from "../base/stats.ts";
import { READY } from "../connections/client-state.ts";
import type { NodeTls } from "../connections/tls.ts";
import type { NodeAof } from "../persistence/aof/aof.ts";
import type { NodePersistence } from "../persistence/persistence.ts";
import type { LoadProgress } from "../persistence/stepped-load.ts";
import { LinkStatistics } from "./link-statistics.ts";
import type { MasterStream } from "./master-stream.ts";
import type { ReplicationMaster } from "./master.ts";
import { ReplicaLoader, type ReplicaLoaderParts } from "./replica-loader.ts";
import { isAdministrator, provableHashes, Prover } from "./replica-proofs.ts";
import type { ReplicationState } from "./state.ts";
import { SyncedOffset } from "./synced-offset.ts";

interface ReplicaParts {
  readonly aof: NodeAof;
  readonly backlog: Backlog;
  readonly conditions: Conditions;
  readonly config: Config;
  readonly tls: NodeTls;
  readonly log: Log;
  readonly master: ReplicationMaster;
  readonly persistence: NodePersistence;
  readonly role: NodeRole;
  readonly state: ReplicationState;
  readonly stats: Stats;
  readonly stream: MasterStream;
  readonly users: Users;
}

const announcedPort = (config: Config): number =>
  config.number("replica-announce-port") || config.replicationPort;

const closedEvent = ({ tls }: Connection): ReplicaEvent => ({
  type: "closed",
  reason: tls?.closeReason ?? "the connection was closed",
});

export class ReplicationReplica {
  readonly machine: ReplicaMachine;
  /** Emitted with the reply to `PSYNC ... FAILOVER`. `refusal` is undefined if the target accepted. */
  readonly failoverReplied = new Emitter<[refusal: string | undefined]>();
  /** Set once the master has sent a challenge on the current link. */
  #prover: Prover | undefined;
  /** Since the current master was set. */
  link = new LinkStatistics();
  #connection: Connection | undefined;
  #attempt = 0;
  #loader: ReplicaLoader | undefined;
  readonly #eventQueue: ReplicaEvent[] = [];
  #isFeeding = false;
  #mustAcknowledge = false;
  #isInputPaused = false;
  #isStopping = false;
  readonly #synced: SyncedOffset;
  /** The offset of the last GETACK. Each fsync sends another ACK until this offset is on disk. */
  #getAckOffset: number | undefined;
  /** True until a nonzero election offset has been reported for the current master. */
  #reportedZeroOffset = true;

  constructor(
    private readonly parts: ReplicaParts,
    private readonly loaderParts: ReplicaLoaderParts,
  ) {
    const { aof, backlog, config, persistence, state, stream, users } = parts;
    const synced = (this.#synced = new SyncedOffset(parts));
    // An ACK must not cover writes that `appendfsync always` has not stored. Once the link has a client, its
    // ACKs wait for the next fsync like any reply.
    const suppressesAcks = (): boolean =>
      (stream.client === undefined ? aof.isBehind : aof.lacksBase) ||
      (state.cluster !== undefined && isMasterDeposed(state.cluster.state));
    const isStopping = (): boolean => this.#isStopping;
    const isReading = (): boolean =>
      this.#connection?.isPaused !== true && (stream.client?.state ?? READY) === READY;
    const bytesIfSet = (value: string): Uint8Array | undefined => (value === "" ? undefined : bytesOf(value));
    this.machine = new ReplicaMachine({
      get replId() {
        return state.historyStatus === "lost" ? undefined : state.history.replId;
      },
      get offset() {
        return backlog.end;
      },
      get syncedOffset() {
        return synced.value;
      },
      get importWork() {
        return state.indexes.countImportWork();
      },
      get isLoading() {
        return persistence.isLoading;
      },
      get port() {
        return announcedPort(config);
      },
      get announceIp() {
        return bytesIfSet(config.text("replica-announce-ip"));
      },
      get user() {
        return bytesIfSet(config.text("masteruser"));
      },
      get password() {
        return bytesIfSet(config.text("masterauth"));
      },
      get needsProof() {
        // The bus authenticates the members of a cluster.
        const user = users.get(config.text("masteruser") || DEFAULT_USER);
        return !state.isClusterMember && !isAdministrator(users, user);
      },
      get timeoutMs() {
        return config.number("repl-timeout") * 1000;
      },
      get member() {
        return state.cluster && formatMember({ id: state.cluster.id, session: state.session });
      },
      get pinnedDatabases() {
        return config.flag("cluster-pinned-databases") ? config.number("databases") - 1 : undefined;
      },
      get masterId() {
        return state.masterId;
      },
      get stamp() {
        const record = (state.cluster && ownRecord(state.cluster.state)) ?? NO_STAMP;
        const data = { epoch: state.epoch, version: 0 };
        const latest = compareStamps(record, data) > 0 ? record : data;
        return latest.epoch < 0 ? undefined : formatStamp(latest);
      },
      get isMasterUnidentified() {
        const node = state.cluster?.state.nodes.get(state.masterId ?? "");
        return node !== undefined && state.hasHistory && !isIdentified(state.cluster!.state, node);
      },
      get masterHeartbeat() {
        const node = state.cluster?.state.nodes.get(state.masterId ?? "");
        if (node === undefined || !isReading()) return undefined;
        return { atMs: node.replicationOffsetAtMs, offset: node.replicationOffset };
      },
      get suppressesAcks() {
        return suppressesAcks();
      },
      get isStopping() {
        return isStopping();
      },
      get isFailingOver() {
        return state.failover === "failover-in-progress";
      },
    });
  }

  get isLoading(): boolean {
    return this.parts.conditions.isLoadingSync.value;
  }

  /** True while `repl-diskless-load swapdb` receives an RDB and the old data is still served. */
  get isLoadingAsync(): boolean {
    const isSwapping = this.parts.config.value("repl-diskless-load") === "swapdb";
    return isSwapping && this.#loader !== undefined && !this.isLoading;
  }

  get loading(): LoadProgress | undefined {
    return this.isLoading ? this.#loader?.progress(this.machine.transferProgress?.total) : undefined;
  }

  /** When the master link was last alive; 0 if it never was, or if the data from that time is gone. */
  get masterSeenAtMs(): number {
    if (!this.parts.state.hasHistory) return 0;
    return this.machine.isOnline ? this.machine.receivedAtMs : this.machine.wentDownAtMs;
  }

  /** The offset that ranks this node in an election; 0 for a replica that lacks its master's data. */
  get electionOffset(): number {
    const { backlog, persistence, role, state } = this.parts;
    return role.isReplica && (!state.hasHistory || persistence.isLoading) ? 0 : backlog.end;
  }

  /** Until `resumeInput`, nothing from the master is read, applied, loaded or acknowledged. */
  pauseInput(): void {
    this.#isInputPaused = true;
    this.#connection?.pauseInput();
  }

  resumeInput(): void {
    this.#isInputPaused = false;
    this.#connection?.resumeInput();
  }

  /** Notifies the master that this node's shutdown has begun, or was canceled. */
  setStopping(isStopping: boolean): void {
    if (this.#isStopping === isStopping) return;
    this.#isStopping = isStopping;
    if (this.machine.isOnline) this.feed({ type: "acknowledge" });
  }

  /** The ACK is sent after the current chunk of the stream, so that its offset includes the chunk. */
  handleGetAck(client: Client): void {
    if (client === this.parts.stream.client) this.#mustAcknowledge = true;
  }

  onAofSyncStart(): void {
    this.#synced.markSyncStart();
  }

  onAofSynced(): void {
    if (this.#getAckOffset !== undefined) this.#sendAck();
  }

  /** Answers the master's challenge, and again whenever the passwords of this replica have changed. */
  sendProof(): void {
    const { config, users } = this.parts;
    const proof = this.#prover?.takeProof(provableHashes(users, config.text("masterauth")));
    if (proof !== undefined) this.#connection?.send(encodeRequest(["REPLCONF", "PROOF", proof]));
  }

  #onChallenge(challenge: string): void {
    const { config } = this.parts;
    const ip = config.text("replica-announce-ip") || (this.#connection?.localAddress ?? "");
    this.#prover = new Prover(challenge, { ip, port: announcedPort(config) });
    this.sendProof();
  }

  /**
   * Passes an event to the state machine. An event that arises while effects are executed is queued. The
   * stored role changes together with the machine, so it follows a queued role change too.
   */
  feed(event: ReplicaEvent): void {
    this.#eventQueue.push(event);
    if (!this.#isFeeding) this.#runEvents();
  }

  #runEvents(): void {
    const { conditions, role, state } = this.parts;
    this.#isFeeding = true;
    try {
      for (let next = this.#eventQueue.shift(); next !== undefined; next = this.#eventQueue.shift()) {
        if (next.type === "replicate") {
          this.#reportedZeroOffset = true;
          this.link = new LinkStatistics();
        }
        const wasReplica = role.isReplica;
        const now = steadyMs();
        const effects = this.machine.step(next, now);
        this.link.observe(this.machine, now);
        role.isReplica = this.machine.master !== undefined;
        conditions.isMasterLinkDown.value = role.isReplica && !this.machine.isOnline;
        for (const effect of effects) this.#execute(effect);
        if (this.machine.isOnline && this.#connection !== undefined) this.parts.stream.open(this.#connection);
        if (role.isReplica !== wasReplica) role.changed.emit(role.isReplica);
        if (next.type !== "tick" && next.type !== "acknowledge") state.changed.emit();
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
      case "challenge":
        return this.#onChallenge(effect.text);
      case "rdbStart":
        return this.#startLoad(effect);
      case "rdbData":
        return this.#loader?.feed(effect.bytes);
      case "rdbEnd":
        return this.#loader?.end();
      case "partialResync":
        return this.#onPartialResync(effect.replId);
      case "failoverResult":
        return this.failoverReplied.emit(effect.refusal);
      case "stream":
        return this.#apply(effect.bytes);
      case "log":
        return this.parts.log.write(effect.level, effect.text);
      default:
        effect satisfies never;
    }
  }

  #connect(host: string, port: number): void {
    const { state } = this.parts;
    if (!state.hasHistory) state.session = randomHex(4); // the in-sync list may name this process with its former data
    this.link.onConnecting();
    const attempt = ++this.#attempt;
    const refused = contained((error: unknown) => {
      if (attempt === this.#attempt) this.feed({ type: "closed", reason: reasonOf(error) });
    });
    const opened = contained((connection: Connection) => this.#opened(attempt, connection));
    connect(
      host,
      port,
      this.parts.config.number("repl-timeout") * 1000,
      this.parts.tls.contextFor("tls-replication"),
    ).then(opened, refused);
  }

  #opened(attempt: number, connection: Connection): void {
    const isCurrent = (): boolean => attempt === this.#attempt;
    if (!isCurrent()) return connection.close();
    if (this.#isInputPaused) connection.pauseInput();
    const { stream } = this.parts;
    connection.handler = {
      get chunkBytes() {
        return stream.client?.chunkBytes ?? CHUNK_BYTES;
      },
      readable: (source) => isCurrent() && this.#readStream(connection, source),
      received: (bytes) => {
        this.parts.stats.totals.replicationInputBytes += bytes.length;
        if (isCurrent()) this.feed({ type: "received", bytes });
      },
      closed: () => {
        if (isCurrent()) this.feed(closedEvent(connection));
      },
    };
    this.#connection = connection;
    this.feed(connection.isClosed ? closedEvent(connection) : { type: "connected" });
  }

  #disconnect(): void {
    this.#attempt++;
    this.#loader?.abandon();
    this.#loader = undefined;
    this.#prover = undefined;
    this.parts.stream.close();
    this.#connection?.close();
    this.#connection = undefined;
  }

  #startLoad(transfer: ReplicaEffect & { type: "rdbStart" }): void {
    const { databases } = this.loaderParts.keyspace.keys;
    const keyCount = databases.total();
    this.#loader = new ReplicaLoader(this.loaderParts, transfer, this.#synced, (event) => {
      this.#loader = undefined;
      const isEmptied = event.type === "loaded" && keyCount > 0 && databases.total() === 0;
      // Outside a cluster, a master has no ID by which a replica could recognize it.
      if (isEmptied && this.parts.state.masterId === undefined)
        this.parts.log.warn(
          `The full sync has deleted all keys of this replica (${keyCount}), because the master is empty. ` +
            "If that is unexpected, the master has restarted without its data, or another server has its address.",
        );
      this.feed(event);
    });
  }

  #onPartialResync(replId: string | undefined): void {
    const { backlog, master, state } = this.parts;
    if (state.historyStatus === "unconfirmed") state.historyStatus = "valid";
    state.restored = undefined;
    if (replId === undefined || replId === state.history.replId) return;
    state.history.shift(replId, backlog.end);
    master.dropReplicas("the master's replication ID changed");
  }

  #apply(bytes: Uint8Array): void {
    if (this.#connection !== undefined) this.#onApplied(this.parts.stream.apply(this.#connection, bytes));
  }

  /**
   * The hot path of an online link. It has the effect of `received` events, but allocates nothing. Returns
   * false, without reading, in every other phase.
   */
  #readStream(connection: Connection, source: SocketSource): boolean {
    const { state, stats, stream } = this.parts;
    const { client } = stream;
    if (!this.machine.isOnline || client?.state !== READY) return false;
    const { inputBytes } = client.traffic;
    const endUs = monotonicUs() + TIME_SLICE_US;
    this.#isFeeding = true;
    try {
      // A replica that is behind reads several chunks, which then share one AOF write, fsync and ACK.
      let failure: ReplicaEvent | undefined;
      do failure = stream.read(client, source);
      while (stream.wasReadFull && failure === undefined && this.#mayReadMore(connection, endUs));
      if (client.traffic.inputBytes > inputBytes) {
        stats.totals.replicationInputBytes += client.traffic.inputBytes - inputBytes;
        this.machine.noteStreamRead(steadyMs());
        this.#onApplied(failure);
        state.changed.emit();
      }
    } finally {
      this.#isFeeding = false;
    }
    if (this.#eventQueue.length > 0) this.#runEvents();
    return true;
  }

  #mayReadMore({ isClosed, isPaused }: Connection, endUs: number): boolean {
    return !isClosed && !isPaused && this.#eventQueue.length === 0 && monotonicUs() < endUs;
  }

  #onApplied(failure: ReplicaEvent | undefined): void {
    const { aof, backlog, master, state } = this.parts;
    if (failure !== undefined) {
      state.historyStatus = "lost"; // the data now differs from the master's, and only a full sync fixes that
      state.mayDifferFromStream = true;
      return this.feed(failure);
    }
    master.flush();
    // The cluster must learn immediately that this replica has data.
    if (this.#reportedZeroOffset && this.electionOffset !== 0) {
      this.#reportedZeroOffset = false;
      state.changed.emit();
    }
    if (state.epoch !== NO_EPOCH) aof.annotateAckState(); // the ACK then waits for this annotation too
    if (this.#mustAcknowledge) {
      this.#mustAcknowledge = false;
      this.#getAckOffset = backlog.end;
      this.#sendAck();
    } else if (state.epoch !== NO_EPOCH && this.#isAwaited) {
      this.feed({ type: "acknowledge" }); // the master's clients are waiting for this ACK
    }
  }

  get #isAwaited(): boolean {
    const view = this.parts.state.cluster?.state;
    return view !== undefined && (view.options.writeAcks > 0 || ownRecord(view)?.isBinding !== false);
  }

  #sendAck(): void {
    const synced = this.#synced.value;
    if (synced === undefined || synced >= this.#getAckOffset!) this.#getAckOffset = undefined;
    this.feed({ type: "acknowledge" });
  }
}
