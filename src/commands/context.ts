// The interfaces through which command handlers access the keyspace, the client and the rest of the server.
// They are implemented in src/server, which handlers never import. "The engine" is the WebAssembly module
// that stores the keyspace.
import type { DenialLog } from "../acl/denial-log.ts";
import type { User, Users } from "../acl/users.ts";
import type { LinkId } from "../cluster/bus/message.ts";
import type { Answer, ClusterRequest } from "../cluster/requests/request.ts";
import type { ClusterState } from "../cluster/state.ts";
import type { Args } from "../engine/args.ts";
import type { EngineCommand } from "../engine/exports.ts";
import type { Word } from "../engine/inner.ts";
import type { Keys } from "../engine/keys.ts";
import type { Rdb } from "../engine/rdb.ts";
import type { SplitRecord } from "../migration/split-records.ts";
import type { PsyncRequest } from "../replication/psync.ts";
import type { LinkState } from "../replication/replica.ts";
import type { Reply, Slice } from "../resp/reply.ts";
import type { Sharding } from "../resp/sharded-connection.ts";
import type { AliasCommand } from "../search/aliases.ts";
import type { Blocking } from "./blocking.ts";
import type { Migration, Restores, SlotMigrations } from "./migration.ts";
import type { Administration, SlotStats } from "./administration.ts";
import type { HotKeys } from "./hot-keys.ts";
import type { PermissionCheck } from "./permissions.ts";
import type { Databases, DatabaseScope } from "./databases.ts";
import type { Scripting, Functions } from "./scripts.ts";
import type { TimeSeries } from "./time-series.ts";
import type { CommandTable } from "./table.ts";
import type { PubSub, Subscriptions } from "./subscriptions.ts";
import type { TrackingState, Tracking } from "./tracking.ts";

export interface Context {
  /** Unix time in milliseconds. It does not advance while a request runs. */
  readonly nowMs: number;
  /** The same instant on the monotonic clock, for timeouts and ages. */
  readonly steadyMs: number;
  /** The keyspace of the selected database. */
  readonly keys: Keys;
  /** RDB serialization of values (as in DUMP and RESTORE) for the selected database. */
  readonly rdb: Rdb;
  /** The client that sent the request. */
  readonly client: Client;
  readonly server: Server;
  /**
   * Records that the request made `count` changes to the data (default: 1). The request is then propagated
   * verbatim to the replicas and the AOF, unless the handler calls `propagate`.
   */
  changed(count?: number): void;
  /** False if nothing reads propagated commands. A hot handler can then call `changed` instead of building one. */
  readonly isLogged: boolean;
  /**
   * Propagates the command in `parts` to the replicas and the AOF instead of the request. May be called more
   * than once. Implies `changed(1)`.
   */
  propagate(...parts: readonly (string | Slice | Uint8Array)[]): void;
  /** Like `propagate`, for RESP-encoded commands. Several commands are propagated as a transaction. */
  propagateEncoded(requests: readonly Uint8Array[]): void;
  /** Propagates the request to the replicas although it changed no data. Used by PUBLISH and SPUBLISH. */
  relay(): void;
  /**
   * Runs an engine command on behalf of the current request. For example, BLPOP uses this method to run LPOP.
   * `words` contains the command's name and arguments, and must not have more items than the current request
   * has arguments.
   *
   * If the command changes data, its reply is appended to the client's reply and the command is propagated
   * (the engine may rewrite the command first). Throws a ReplyError if the engine rejects the command.
   * @param keyAt index of the first key in `words`
   * @param head number of bytes to drop from the start of the reply. Dropping an array header merges the
   * elements into an array that the caller has started.
   * @returns true if the command changed data
   */
  run(command: EngineCommand, words: readonly Word[], keyAt?: number, head?: number): boolean;
  /** Like `run`. Replicas and the AOF get all of the command's records or none, also if the client was blocked. */
  runAtomically(command: EngineCommand, words: readonly Word[]): void;
  /** Like `run`, but for a read-only command. The reply is always appended. */
  read(command: EngineCommand, words: readonly Word[], keyAt?: number): void;
  /**
   * Reports an event on a key, for keyspace notifications, WATCH and client tracking. `kind` is an EVENT_
   * constant, and `database` defaults to the selected one. Engine commands report their own events.
   */
  notify(kind: number, key: Slice | Uint8Array, database?: number): void;
  /** Call before replacing a key's value. Returns the `oldType` for `notifyOverwrite`. */
  typeToOverwrite(key: Slice, database?: number): number;
  /** Reports the `overwritten` and `type_changed` events, if the key existed. */
  notifyOverwrite(oldType: number, key: Slice, database?: number): void;
  /** Counts a value in `expired_keys` that was not stored, because its expiry time has passed. */
  countAsExpired(): void;
  /** Makes the slow log and MONITOR show `(redacted)` instead of this argument. */
  redact(index: number): void;
}

/** The client type, as used by the TYPE filter of CLIENT KILL and CLIENT LIST. */
export type ClientKind = "normal" | "master" | "replica" | "pubsub";

/** Sizes of a client's input and output buffers, for CLIENT LIST. */
export interface ClientBuffers {
  /**
   * Undecoded input at the start of the client's last request (`qbuf`), and the free space in its input
   * buffer (`qbuf-free`).
   */
  readonly inputBytes: number;
  readonly inputFreeBytes: number;
  /**
   * Total size of the current request's arguments, whether it is running, waiting or incomplete (`argv-mem`).
   */
  readonly argumentBytes: number;
  /** Capacity of the reply buffer, which all clients share (`rbs`). */
  readonly replyCapacityBytes: number;
  /** This client's recent peak usage of the reply buffer (`rbp`), and its current usage (`obl`). */
  readonly replyPeakBytes: number;
  readonly replyBytes: number;
  /** Replies queued because the socket has not accepted them yet (`oll` and `omem`). */
  readonly queuedBlocks: number;
  readonly queuedBytes: number;
}

/** A client's totals since it connected, for CLIENT LIST. */
export interface ClientTraffic {
  inputBytes: number;
  outputBytes: number;
  /** Chunks read from the socket. */
  reads: number;
  /** Decoded requests, and the batches in which they ran. */
  requests: number;
  batches: number;
  /** Executed commands, including those of transactions and scripts. */
  commands: number;
}

/** A client connection, as seen by command handlers. */
export interface Client {
  readonly id: number;
  name: string;
  /** See resp/tool-name.ts. It outlasts a later name, such as that of a read-only token. */
  toolName?: string;
  /** Defined if the client regards this node as one shard of a database. */
  sharding?: Sharding | undefined;
  /** The client library's name and version from CLIENT SETINFO. Empty if not set. */
  libraryName: string;
  libraryVersion: string;
  database: number;
  protocol: 2 | 3;
  readonly user: User;
  /** Like `user.canAccessDatabase`, but on a proxy's connection, the user of the proxy's client must allow it too. */
  canAccessDatabase(database: number): boolean;
  /** False while the client's requests are rejected with NOAUTH. */
  readonly authenticated: boolean;
  /** Restores the user and the authentication state of a new connection. */
  resetUser(): void;
  /** The remote and local addresses as `ip:port`. */
  readonly address: string;
  readonly localAddress: string;
  /** True for a Unix socket connection. Both addresses are then the socket path with port 0. */
  readonly isUnixSocket: boolean;
  readonly isTls: boolean;
  readonly kind: ClientKind;
  /** Times of `Context.steadyMs`. */
  readonly createdAtMs: number;
  readonly lastActiveAtMs: number;
  /**
   * Command table id of the most recent command, which may be the running command or a rejected command. -1
   * if the client has sent no command, or the last command was unknown.
   */
  readonly lastCommand: number;
  /** True while the client is blocked or paused. */
  readonly isWaiting: boolean;
  /** True while a command such as BLPOP or WAIT has begun, and has not replied. */
  readonly isBlocked: boolean;
  readonly isFinishing: boolean;
  readonly buffers: ClientBuffers;
  readonly traffic: Readonly<ClientTraffic>;
  /** True if the server is reading from the socket, false while reading is paused. */
  readonly isReading: boolean;
  /** The socket's file descriptor, or -1 if the runtime does not expose it. */
  readonly descriptor: number;
  /** Total memory used by this client, including its queued transaction. */
  readonly memoryBytes: number;
  /**
   * The CLIENT REPLY mode. `skip` suppresses the current reply and then becomes `skipping`, which suppresses
   * the next reply.
   */
  replyMode: "on" | "off" | "skip" | "skipping";
  /** The number of commands queued for EXEC (-1 outside MULTI), and the memory that they use. */
  readonly queuedCount: number;
  readonly queuedBytes: number;
  readonly watchedCount: number;
  /** True if a watched key has changed. */
  readonly isDirty: boolean;
  /** True if the current command was called by a script. */
  readonly isInScript: boolean;
  /** True for a command of a script or of EXEC. */
  readonly isExecuting: boolean;
  /** The result of the running script's first TIME, which later calls repeat until the script is busy. */
  scriptTimeUs: number | undefined;
  /**
   * True if the current request must not block, because it is part of a transaction or of the replication
   * stream.
   */
  readonly cannotBlock: boolean;
  /** True after CLIENT NO-EVICT ON. */
  isNoEvict: boolean;
  /** True if `maxmemory-clients` may evict this client. */
  readonly isEvictable: boolean;
  /** True after CLIENT NO-TOUCH ON: the client's commands do not update the LRU or LFU data of keys. */
  isNoTouch: boolean;
  /** The CLIENT TRACKING state, or undefined if tracking is off. */
  tracking: TrackingState | undefined;
  /** The Pub/Sub subscriptions, or undefined if there are none. */
  readonly subscriptions: Subscriptions | undefined;
  /** True after MONITOR. */
  isMonitor: boolean;
  /** True after READONLY: a cluster replica may serve this client's reads. */
  readsReplica: boolean;
  /** True after CLUSTER RECOVER FILL: the client may use unfilled slots, and its writes need no replica. */
  fillsSlots: boolean;
  /** The pinned database that the connection is bound to, or 0. */
  boundDatabase: number;
  /** True after CLIENT CAPA REDIRECT: a standalone replica redirects this client to its master. */
  followsRedirects: boolean;
  /** True after ASKING: the next request may access a slot that is being imported. */
  asking: boolean;
  /**
   * Receives the argument of each ECHO from this client. A master embeds internal messages ("control
   * records"), such as the state of a slot migration, as ECHO commands in its replication stream and its AOF.
   * This callback is set on the internal clients that replay those commands, and is undefined for ordinary
   * clients.
   */
  readonly onControlRecord?: ((text: string) => void) | undefined;
  /** Closes the connection after the pending replies have been sent. */
  finish(): void;
  /** Closes the connection immediately and logs `reason`. */
  close(reason: string): void;
}

/** The proxy's connections to a pinned database (resp/bound-connection.ts). The methods throw ReplyError. */
export interface Bindings {
  readonly pipelines: Pipelines;
  /** 16 bits that identify this process's hash order in SCAN cursors. */
  readonly scanTag: bigint;
  bind(client: Client): void;
  unbind(client: Client): void;
  /** Passes a message to the other proxies of the bound database, and returns the number of recipients. */
  relay(client: Client, message: string): number;
  resume(client: Client, ticket: string, reply: Reply): void;
  /** Replies with the terms of the bound database whose writes this node has, newest first. */
  writeTerms(client: Client, reply: Reply): void;
}

/** The rules for the pipelines of bound connections. Each method may throw a ReplyError. */
export interface Pipelines {
  declare(client: Client, kind: string): void;
  orderNextMessage(client: Client, condition: string): void;
  /** Call before a bound connection publishes a message. */
  checkMessage(client: Client): void;
}

/** The server's subsystems. Each command family declares the interface that it needs, and is listed here. */
export interface Server {
  readonly clusterEnabled: boolean;
  /**
   * True if all keys of a request must be in the same slot, which is the case once the node is part of a
   * cluster.
   */
  readonly requiresSameSlot: boolean;
  readonly databaseScope: DatabaseScope;
  readonly acl: AccessControl;
  readonly replication: Replication;
  readonly tracking: Tracking;
  readonly transactions: Transactions;
  readonly scripting: Scripting;
  readonly functions: Functions;
  readonly blocking: Blocking;
  readonly databases: Databases;
  readonly pubsub: PubSub;
  readonly bindings: Bindings;
  readonly migration: Migration;
  readonly slotMigrations: SlotMigrations;
  readonly restores: Restores;
  readonly search: Search;
  readonly series: TimeSeries;
  /** REPLCONF SETTINGS. Undefined when cluster mode is off. */
  readonly serveSettings: ((client: Client, words: readonly string[], reply: Reply) => void) | undefined;
  readonly table: CommandTable;
  /** Clients, configuration, statistics and shutdown. */
  readonly admin: Administration;
  /**
   * True if expired keys must not be deleted now. This is the case on a replica, which waits for its master's
   * DEL. It is also the case for commands replayed from the AOF or from the source of a slot import, which
   * must see the same keys as when they first ran.
   */
  readonly keepsExpired: boolean;
  /** Undefined when cluster mode is off. */
  readonly cluster: ClusterApi | undefined;
  readonly slotStats: SlotStats;
  readonly hotKeys: HotKeys;
}

/** The node's users. The methods throw a ReplyError on failure. */
export interface AccessControl {
  readonly users: Users;
  readonly permissions: PermissionCheck;
  readonly denials: DenialLog;
  /** The file of the `aclfile` directive. */
  readonly file: { load(): void; save(): void };
  /**
   * Switches the client to the named user, if the password is correct.
   * @param name undefined for `AUTH password`
   */
  authenticate(client: Client, name: string | undefined, password: Uint8Array): void;
  /** Sets the user of the client's scripts (acl/script-user.ts). */
  restrictScripts(client: Client, text: string): void;
  /** Returns secure random bytes as hexadecimal digits. */
  randomHex(byteCount: number): string;
}

/** Access to the cluster state and to the operations that change it. */
export interface ClusterApi {
  readonly state: Readonly<ClusterState>;
  /** The current steady time (see cluster/clock.ts). */
  readonly nowMs: number;
  /** Passes a request to the cluster state machine, and executes the resulting effects before returning. */
  ask(request: ClusterRequest): Answer;
  /**
   * Records that RESTORE has stored a key in this slot. This is how a replica learns which slots its master
   * is importing.
   */
  noteImport(slot: number): void;
  /** The slots whose keys a key-by-key migration may have split between this shard and another. */
  readonly splitSlots: { has(slot: number): boolean; set(slot: number, mark: SplitRecord["mark"]): void };
  readonly busOutput: { awaitWrites(): void };
  readonly bus: {
    queuedBytes(link: LinkId): number;
    closeLink(link: LinkId): void;
    /** The number of links that were closed because their send queue exceeded the limit. */
    readonly linksOverLimit: number;
  };
  /**
   * Drops all cluster bus messages of this type (Redis's numeric message type) from now on. An unknown type,
   * such as -1, turns the filter off.
   */
  dropMessages(type: number): void;
}

/** The data for the ROLE reply. */
export type Role =
  | {
      readonly name: "master";
      readonly offset: number;
      readonly replicas: readonly { readonly ip: string; readonly port: number; readonly offset: number }[];
    }
  | {
      readonly name: "slave";
      readonly host: string;
      readonly port: number;
      readonly state: LinkState;
      readonly offset: number;
    };

/** A REPLCONF setting that a replica sends before it requests a sync. */
export type ReplicaSetting =
  | { readonly type: "port"; readonly port: number }
  | { readonly type: "address"; readonly address: string }
  | { readonly type: "capability"; readonly name: string }
  /** REPLCONF VERSION, which Valkey sends since 8.0. */
  | { readonly type: "version"; readonly major: number }
  /** REPLCONF RDB-ONLY: the replica wants the RDB but no command stream after it. */
  | { readonly type: "rdbOnly"; readonly on: boolean }
  /** REPLCONF RDB-FILTER-ONLY: the replica wants an RDB without keys. */
  | { readonly type: "withoutKeys"; readonly on: boolean };

export interface FailoverRequest {
  /** The replica to promote. If undefined, the first replica that catches up is promoted. */
  readonly target: { readonly host: string; readonly port: number } | undefined;
  /** True to promote the target when the timeout expires, even if it has not caught up. */
  readonly isForced: boolean;
  /** 0 means no timeout. */
  readonly timeoutMs: number;
}

/** Replication, on both the master side and the replica side. */
export interface Replication {
  readonly role: Role;
  /** Returns the error message if the client cannot start a sync now, otherwise undefined. */
  refusal(client: Client): string | undefined;
  readonly transitions: {
    /** Starts replicating from the given master. Returns false if this server already replicates from it. */
    becomeReplica(host: string, port: number): boolean;
    becomeMaster(): void;
  };
  /** FAILOVER. The methods throw a ReplyError if the server's state does not allow them. */
  readonly failover: {
    readonly isRunning: boolean;
    /** Starts a coordinated failover, which promotes a replica once it has caught up. */
    begin(request: FailoverRequest): void;
    abort(): void;
    /** Handles PSYNC FAILOVER by promoting this replica, provided that `replId` is its replication ID. */
    takeOver(replId: string): void;
  };
  readonly master: {
    /** Returns true if the client is one of this server's replicas. */
    isReplica(client: Client): boolean;
    /** True if a connected replica may not read every RDB version. */
    readonly hasForeignReplica: boolean;
    /** The newest RDB version of a stream that every connected replica reads. */
    readonly streamRdbVersion: number;
    applySetting(client: Client, setting: ReplicaSetting): void;
    /** Returns the reply to REPLCONF CHALLENGE. */
    challenge(client: Client): string;
    /** Handles REPLCONF PROOF, which has no reply. */
    handleProof(client: Client, proof: string): void;
    /** Starts the client's sync. `request` is undefined for SYNC, which gets no status line before the RDB. */
    attach(client: Client, request: PsyncRequest | undefined, reply: Reply): void;
    /** Handles REPLCONF ACK. A replica may add the offset that it has fsynced, and the keys that it has yet to index. */
    handleAck(client: Client, offset: number, syncedOffset?: number, importWork?: number): void;
  };
  /** REPLCONF WRITE-HOLD. */
  readonly writeHold: {
    /**
     * Postpones writes until the client sends PSYNC or disconnects, or the lease expires. Returns the node's line
     * of CLUSTER NODES. Throws a ReplyError if no hold can begin now.
     */
    begin(client: Client, leaseMs: number): string;
    release(client: Client): void;
  };
  /** Handles REPLCONF GETACK, which is ignored unless the client is the master. */
  readonly replica: { handleGetAck(client: Client): void };
  readonly waiters: {
    /**
     * Implements WAIT. Replies with the number of replicas that have acknowledged the client's writes, once
     * that number reaches `count` or the timeout expires. A timeout of 0 means none.
     */
    wait(client: Client, count: number, timeoutMs: number, reply: Reply): void;
    /**
     * Implements WAITAOF. Like `wait`, but waits until the writes are fsynced to the replicas' AOFs and, if
     * `local` is true, to this server's AOF. Throws a ReplyError if `local` is true and the AOF is disabled.
     */
    waitForAof(client: Client, local: boolean, count: number, timeoutMs: number, reply: Reply): void;
    /** Implements WAITBUCKET. Replies 1 once the bucket has all earlier writes, or 0 after the timeout. */
    waitForBucket(client: Client, timeoutMs: number, reply: Reply): void;
  };
}

/** Replies, blocks the client until it can reply, or throws a ReplyError. `words` are the request's arguments. */
type SearchHandler = (client: Client, words: readonly string[], reply: Reply) => void;

export type ExplainCommand = "ft.explain" | "ft.explaincli";

/** The commands that FT.PROFILE can wrap. */
export type QueryKind = "search" | "aggregate" | "hybrid";

/** The search indexes. All texts are byte strings. */
export interface Search {
  readonly queries: SearchQueries;
  readonly alter: SearchHandler;
  alias(client: Client, command: AliasCommand, words: readonly string[], reply: Reply): void;
  readonly updateSynonyms: SearchHandler;
  describe(client: Client, command: "ft.aliaslist" | "ft.syndump", name: string, reply: Reply): void;
  readonly create: SearchHandler;
  readonly drop: SearchHandler;
  /** Throws a ReplyError unless the selected database has an index or an alias of that name. */
  requireIndex(client: Client, name: string): void;
  readonly info: SearchHandler;
  /** REPLCONF SEARCH, the request of another node of the cluster. */
  readonly serve: SearchHandler;
  /** Returns the indexes that the client sees. @param isOwn true to exclude those of another database */
  names(client: Client, isOwn: boolean): { readonly database: number; readonly names: readonly string[] };
  /** Returns the words of the index's definition, or undefined if the client may neither describe nor drop it. */
  definitionFor(client: Client, database: number, name: string): readonly string[] | undefined;
}

/** The search commands that take a query, or read its results. */
export interface SearchQueries {
  readonly search: SearchHandler;
  readonly tagValues: SearchHandler;
  aggregate(client: Client, kind: "aggregate" | "hybrid", words: readonly string[], reply: Reply): void;
  /** `words` are the arguments of the wrapped command. */
  profile(client: Client, kind: QueryKind, isLimited: boolean, words: readonly string[], reply: Reply): void;
  readonly cursor: SearchHandler;
  explain(client: Client, command: ExplainCommand, words: readonly string[], reply: Reply): void;
}

/** Transaction state of clients: queued commands and watched keys. */
export interface Transactions {
  /** Starts a transaction. The client's following commands are queued until EXEC. */
  begin(client: Client): void;
  /** Drops the queued commands and unwatches all keys. */
  discard(client: Client): void;
  /** Watches the key at argument `index`. EXEC fails if the key changes first. */
  watch(client: Client, args: Args, index: number): void;
  /** Unwatches all keys and clears the client's dirty flag. */
  unwatch(client: Client): void;
}
