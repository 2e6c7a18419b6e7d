// What a server, a cluster and a Sentinel set have in common.
import type { EmbeddedClock } from "./clock.ts";
import type { TlsAccess } from "./common.ts";
import type { CommandArgument, CommandReply, CommandsInDatabases, ReplyAs } from "./node.ts";

/** Options for `rest`. */
export interface RestOptions {
  /** The ACL user whose permissions the token has. Default: the default user. */
  readonly username?: string | undefined;
  /** The password of that user. Default: `requirepass` for the default user, and otherwise none. */
  readonly password?: string | undefined;
  /** Restricts the token to commands that only read. Default: false. */
  readonly readOnly?: boolean | undefined;
}

/** The address of an Upstash HTTP API, in the form of the options of `@upstash/redis`. */
export interface RestEndpoint {
  /** `http://127.0.0.1:port`. */
  readonly url: string;
  /** The bearer token. */
  readonly token: string;
}

/** The result of `snapshot`: an opaque, immutable value that can be restored any number of times in this process. */
export interface Snapshot {
  /** Always `"snapshot"`. The contents are not accessible, and a copy of the object cannot be restored. */
  readonly type: "snapshot";
}

/** The members that a server, a cluster and a Sentinel set have in common. */
export interface EmbeddedDeployment extends TlsAccess, CommandsInDatabases {
  /** The clock of all embedded nodes, which tests can advance. */
  readonly clock: EmbeddedClock;
  /**
   * Runs one request on the master that owns its keys, and resolves with its reply:
   * `await cluster.command("SET", "key", "value")`. Commands such as `MGET`, `DBSIZE`, `SCAN`, `PUBSUB` and `CONFIG SET`
   * cover the whole cluster; other commands without keys run on one master. A script fails if it calls a
   * command such as `KEYS` on one of several shards. A Sentinel set uses the current master of `mymaster`.
   *
   * The request has all permissions and uses database 0. `failOn`, `slowOn` and `CLIENT PAUSE` apply to it. Calls
   * run in order, and before a later `reset`, `snapshot` or `restore`. A blocked or paused request does not delay
   * later calls. Rejects with a ReplyError for an error reply. Also rejects for a command that changes
   * the state of a connection, such as `SELECT`, `MULTI` or `SUBSCRIBE`, and if a node that it needs is stopped or
   * paused: it does not wait for a failover.
   */
  command<T = CommandReply>(name: string, ...args: CommandArgument[]): Promise<ReplyAs<T>>;
  /** The form that `ReturnType`, a mock or a wrapper of this method sees. */
  command<_T = CommandReply>(name: string, ...args: CommandArgument[]): Promise<CommandReply>;
  /**
   * Serves Upstash's HTTP API on a free loopback port until `stop`: `new Redis(await server.rest())`. Calls with
   * the same options resolve to the same URL and token, which stay valid across `reset`, restarts and failovers.
   * The URL is plain HTTP even with the `tls` option. With sentinels, requests go to the current master of
   * `mymaster`. Rejects with an Error if the user cannot log in, as with `default: "off"` and no `username`, or
   * after `stop`.
   */
  rest(options?: RestOptions): Promise<RestEndpoint>;
  /**
   * Serves the dashboard on a free loopback port until `stop`, and resolves to its URL. Later calls resolve to
   * the same URL. The URL contains the access token, which permits running commands and injecting faults.
   * A single server whose default user is disabled or restricted gets the user `slotmesh-internal` when the
   * page connects. `ACL LIST`, `ACL SAVE` and snapshots include that user, and `reset` removes it. Rejects with an Error after `stop`.
   */
  dashboard(): Promise<string>;
  /**
   * Returns the nodes to the state of a fresh start, for the next test. Deletes the keys of all databases, the
   * function libraries and the search indexes, undoes `CONFIG SET`, changes to users and injected faults, and clears statistics and
   * `ACL LOG`. Blocking commands time out. Clients of masters and replicas that use Pub/Sub, `MONITOR`,
   * `CLIENT TRACKING`, `MULTI` or `WATCH` are disconnected. Cached scripts are kept, because clients remember which
   * ones they have loaded. A server that started as a replica keeps its master's data. The clock is not changed.
   * Earlier calls of `command` and `fill` finish first, even if a fault has delayed them.
   * Keys that were loaded from `dir` are deleted too, and so is their copy in the files if persistence is on.
   *
   * Idle clients normally stay connected. In the following cases, `reset` restarts all nodes in their initial roles,
   * which disconnects every client:
   * - A node or a sentinel has stopped, or a failover or `REPLICAOF` has changed a role.
   * - Slots have moved, or nodes were added or removed.
   * - A sentinel's configuration has changed, for example by `SENTINEL SET`, `MONITOR` or `REMOVE`.
   * - A script is still running, or a client has written to a replica.
   * - `CONFIG SET` has changed a node's address, its directory, or the password that it started with.
   * - The default user has changed, and started disabled or with a password.
   *
   * Rejects with an Error if the nodes do not become healthy again, or after the `stop` of a cluster or a Sentinel
   * set. A stopped server starts again.
   */
  reset(options?: ResetOptions): Promise<void>;
  /** The form for a test hook: `afterEach(server.reset)`. Ignores the argument that the runner passes. */
  reset(): Promise<void>;
  /**
   * Saves the keys of all databases, the function libraries, the search indexes, the ACL users and the settings in memory, for
   * `restore`. All nodes are saved at the same instant. Cached scripts, statistics, the topology, the clock and the
   * sentinels' own configuration are not saved.
   *
   * Waits up to 10 seconds for a script, a restart, a manual or Sentinel failover, or a slot migration to end.
   * Rejects with an Error after that time, or if a master is not running.
   */
  snapshot(): Promise<Snapshot>;
  /**
   * Replaces the keys, function libraries, search indexes, ACL users and settings with those of the snapshot, in one step. Keys go
   * to the masters that own them now. Keys whose expiry time has passed are left out. Roles, slots, injected
   * faults, the clock, and the addresses and file names of nodes do not change. When `restore` resolves, the
   * running replicas have the data, and so have the AOF and the RDB file if persistence is on. With
   * `rename-command`, replicas need a full sync for that.
   *
   * Clients stay connected and subscribed. `WATCH` fails, tracked keys are invalidated, blocked clients are served
   * if their key now has data, and `CLIENT PAUSE` ends. As with `ACL DELUSER` and `ACL SETUSER`, a client is
   * disconnected if its user is not in the snapshot, or may no longer use a channel that it subscribes to.
   *
   * The snapshot may come from another handle of the same kind. Nodes that the snapshot does not know, such
   * as those of another handle or of `addNode`, keep their own start options. They get the users of the first
   * master, and the changes that `CONFIG SET` had made there.
   *
   * Waits and rejects like `snapshot`. Also rejects with an Error, before anything changes, if a node is paused or
   * partitioned from its master, a server is a replica, or the snapshot has a database, a slot or a number of
   * Sentinel masters that does not fit. If a master's keys exceed its `memory-ceiling`, that master is left without
   * keys, the other masters are restored, and `restore` rejects.
   */
  restore(snapshot: Snapshot): Promise<void>;
}

/** Options for `reset`. */
export interface ResetOptions {
  /**
   * Only deletes the keys and undoes injected faults and topology changes. Keeps function libraries, search indexes, `CONFIG SET`,
   * `SENTINEL SET`, users, statistics, subscriptions and blocked commands. If the nodes have to restart, only function libraries, search indexes
   * and cached scripts are kept. Default: false.
   */
  readonly keepSetup?: boolean | undefined;
}
