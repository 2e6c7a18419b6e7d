// The interfaces through which command handlers access the keyspace, the client and the rest of the server.
// They are implemented in src/server, which handlers never import. "The engine" is the WebAssembly module
// that stores the keyspace.
import type { DenialLog } from "../acl/denial-log.ts";
import type { Users } from "../acl/users.ts";
import type { LinkId } from "../cluster/bus/message.ts";
import type { Answer, ClusterRequest } from "../cluster/requests/request.ts";
import type { ClusterState } from "../cluster/state.ts";
import type { Args } from "../engine/args.ts";
import type { EngineCommand } from "../engine/exports.ts";
import type { Word } from "../engine/inner.ts";
import type { Keys } from "../engine/keys.ts";
import type { TypeCode } from "../engine/keyspace/value-types.ts";
import type { Rdb } from "../engine/rdb.ts";
import type { SplitRecord } from "../migration/split-records.ts";
import type { Reply, Slice } from "../resp/reply.ts";
import type { Catalogue } from "../scripting/functions/catalogue.ts";
import type { LibraryFunction } from "../scripting/functions/library.ts";
import type { Administration, SlotStats } from "./administration.ts";
import type { Client } from "./client.ts";
import type { Databases, DatabaseScope } from "./databases.ts";
import type { HotKeys } from "./hot-keys.ts";
import type { Migration, Restores, SlotMigrations } from "./migration.ts";
import type { PermissionCheck } from "./permissions.ts";
import type { Replication } from "./replication.ts";
import type { Search } from "./search-indexes.ts";
import type { PubSub } from "./subscriptions.ts";
import type { CommandTable } from "./table.ts";
import type { TimeSeries } from "./time-series.ts";
import type { Tracking } from "./tracking.ts";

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

/**
 * A command implemented in TypeScript. It reads `args` and appends one reply. If it throws a ReplyError, it
 * must do so before its first write.
 */
export type Handler = (ctx: Context, args: Args, reply: Reply) => void;

/** The condition that a blocked client waits for, and how to serve the client. */
export interface WaitCondition {
  readonly type: TypeCode;
  /**
   * Serves the client from `key`, which contains a value of `type`, and writes the reply. May throw a
   * ReplyError.
   */
  take(ctx: Context, key: Uint8Array, reply: Reply): void;
  /**
   * Returns true if `key`, which contains a value of `type`, has data for this client. If omitted, any such
   * key does.
   */
  has?(ctx: Context, key: Uint8Array): boolean;
  /** True if `take` also runs, to throw its error, when a key no longer contains a value of `type`. */
  readonly endsOnDeletion?: boolean;
  /** True if `has` can become true without a write, so that it must be polled. */
  readonly dependsOnTime?: boolean;
  /** True if `has` can become true when an existing list grows. */
  readonly dependsOnGrowth?: boolean;
  /** Writes the reply after a timeout, with the client's database selected. Default: a null array. */
  timedOut?(reply: Reply): void;
  /** The destination key, for commands such as BLMOVE. */
  readonly target?: Uint8Array;
}

export interface Blocking {
  /** Blocks the client until one of the keys can serve it. On timeout the client receives a null reply. */
  wait(client: Client, keys: readonly Uint8Array[], condition: WaitCondition, timeoutMs: number): void;
}

/** The properties that distinguish EVAL, EVALSHA, EVAL_RO and EVALSHA_RO. */
export interface ScriptForm {
  /** True if the script is identified by its SHA-1 digest. */
  readonly byDigest: boolean;
  /** True if the script must not write. */
  readonly isReadOnly: boolean;
}

/** The server's Lua interpreter and script cache. */
export interface Scripting {
  /** True if scripts may also call commands flagged `noscript` (DEBUG SET-DISABLE-DENY-SCRIPTS). */
  allowsAll: boolean;
  /**
   * Runs the script of the current request and writes its reply.
   * @param keyCount the number of KEYS, which start at argument 3 and are followed by ARGV
   */
  run(ctx: Context, form: ScriptForm, keyCount: number): void;
  /** Compiles and caches the script in an argument, and returns its digest. Throws a ReplyError if it does not compile. */
  loadArgument(index: number): string;
  find(digest: Uint8Array): { readonly code: Uint8Array } | undefined;
  flush(): void;
  /** Stops the running script. Throws a ReplyError if none is running or it cannot be killed. */
  kill(): void;
  /**
   * Calls `send` now, or at the end of a running script that has written. Such a script may be suspended, and
   * its writes are not logged until it ends. A deferred message counts towards `lua-write-limit`.
   */
  sendAfterWrites(sizeBytes: number, send: () => void): void;
}

/** How FUNCTION RESTORE treats the existing libraries. */
export type RestorePolicy = "flush" | "append" | "replace";

/** A long-running function, as reported by FUNCTION STATS. */
export interface RunningFunction {
  readonly name: string;
  /** The arguments of the request that called the function. */
  readonly words: readonly Uint8Array[];
  readonly durationMs: number;
}

/** The server's function libraries. */
export interface Functions {
  readonly catalogue: Catalogue;
  /**
   * Loads a library and returns its name. Throws a ReplyError on failure.
   * @param isLimited true to fail if the library's top-level code runs for too long
   */
  load(code: Uint8Array, replaces: boolean, isLimited: boolean): string;
  /** Loads all the libraries, or throws a ReplyError and loads none. `isLimited` is as for `load`. */
  restore(codes: Iterable<Uint8Array>, policy: RestorePolicy, isLimited: boolean): void;
  /** Deletes a library. Returns false if it does not exist. */
  delete(name: string): boolean;
  clear(): void;
  /**
   * Runs a function for the current request and writes its reply.
   * @param keyCount the number of keys, which start at argument 3 and are followed by the other arguments
   */
  run(ctx: Context, called: LibraryFunction, isReadOnly: boolean, keyCount: number): void;
  /**
   * The running function, or undefined if there is none. Reading this throws a ReplyError while an EVAL
   * script is running.
   */
  readonly running: RunningFunction | undefined;
  /** Stops the running function. Throws a ReplyError if none is running or it cannot be killed. */
  kill(): void;
}
