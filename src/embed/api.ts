// The public API of the slotmesh library. This file is published as the package's type declarations, so it must not
// depend on other files. test/unit/embed/api.test.ts checks that index.ts matches it.
/// <reference lib="esnext.disposable" />

/**
 * The value of a configuration directive. A boolean stands for `yes` or `no`. An array supplies several
 * arguments.
 */
export type DirectiveValue = string | number | boolean | readonly (string | number)[];

/**
 * Configuration directives, named as in redis.conf: `{ maxmemory: "1gb", "cluster-node-timeout": 2000 }`. A
 * directive without effect causes a warning. These include `port`, which is an option, and the process-level
 * directives, such as `daemonize` and `pidfile`. `dir` is an option too, and is refused here.
 */
export type Directives = Readonly<Record<string, DirectiveValue>>;

/** The name of a directive. In the package's type declarations, it is the union of all names. */
export type DirectiveName = string;

/** Lets an editor complete the names in `config`. Any value of the type `Directives` is valid there. */
export type AllDirectives = Directives & Readonly<Record<DirectiveName, DirectiveValue>>;

/**
 * Called when a node crashes because of an internal error. `port` identifies the node. Clients and other
 * nodes see the same as after `kill -9`, and a node without an AOF loses its unsaved keys. The calling process keeps running. The node's
 * log has the details.
 */
export type OnCrash = (error: Error, port: number) => void;

/**
 * The reason why a node could not start, such as an invalid option, a port in use or an unusable directory.
 */
export declare class StartError extends Error {
  /**
   * Always `"StartError"`. Unlike `instanceof`, comparing the name also works when two copies of the package
   * are loaded.
   */
  override readonly name = "StartError";
}

/** An error reply. The message starts with the error code, as in `WRONGTYPE Operation against a key`. */
export declare class ReplyError extends Error {
  /** Creates an error, for example for a mock of `command`. */
  constructor(message: string);
  /** Always `"ReplyError"`. The errors of ioredis have the same name, but another class. */
  override readonly name = "ReplyError";
}

/** ACL rules by user name, as in `ACL SETUSER`: `{ app: "on >secret ~app:* +@all" }`. */
export type AclUsers = Readonly<Record<string, string>>;

/** Options for authentication and encryption. */
export interface SecurityOptions {
  /**
   * ACL users of every master and replica. Sentinels accept the same logins. The default user stays open
   * unless it is listed, as in `default: "off"`. In that case, `startCluster` and `startSentinels` add the user
   * `slotmesh-internal` for replication and their own commands. Default: only the default user.
   */
  readonly users?: AclUsers | undefined;
  /**
   * Uses TLS for all connections, with a throwaway CA and certificates. A client certificate is optional unless
   * `tls-auth-clients` is set. Default: false.
   */
  readonly tls?: boolean | undefined;
}

/** A CA certificate, and a client certificate with its key. */
export interface TlsCredentials {
  /** The CA certificate that verifies the nodes. */
  readonly ca: string;
  /** A client certificate with the common name `slotmesh-client`. */
  readonly cert: string;
  /** The private key of the client certificate. */
  readonly key: string;
}

/** The certificates for clients. Both properties are absent without the `tls` option. */
export interface TlsAccess {
  /** PEM texts, for the TLS options of a client library: `new Redis(server.url, { tls: server.tls })`. */
  readonly tls?: TlsCredentials;
  /** Absolute file paths, for `redis-cli --tls --cacert`, `--cert` and `--key`. */
  readonly tlsFiles?: TlsCredentials;
}

/** The user and the password in the options of a client. A handle supplies the credentials of `intercept`, or else `requirepass`. */
export interface ClientLogin {
  /** The ACL user. Default: the default user. */
  readonly username?: string;
  /** The password of that user. */
  readonly password?: string;
}

/** The options that ioredis uses for each connection. */
export interface IoredisConnection extends ClientLogin {
  /** A request waits until the client has reconnected. BullMQ requires this value. */
  readonly maxRetriesPerRequest: null;
  /** Present with the `tls` option. */
  readonly tls?: TlsCredentials;
}

/** The options that node-redis uses for each connection. */
export interface NodeRedisConnection extends ClientLogin {
  /** Present with the `tls` option. */
  readonly socket?: { readonly tls: true } & TlsCredentials;
}

/** The choices that the `intercept` option shares with `slotmesh/intercept`. They apply while addresses are intercepted. */
export interface InterceptChoices {
  /**
   * The real servers that Redis requests may reach: addresses such as `localhost:6380`, URLs, or paths of Unix sockets.
   * An intercepted address stays intercepted. Default: none.
   */
  readonly realServers?: string | readonly string[] | undefined;
  /**
   * What happens to a Redis request for an address that is not intercepted, not in `realServers`, and not an embedded
   * server of this thread. `"error"` fails the request before it is sent, `"warn"` sends it, and both print one warning
   * for each address. `"bypass"` sends it silently. Default: `"error"`.
   */
  readonly onUnhandledRequest?: "warn" | "error" | "bypass" | undefined;
}

/** The options for nodes without sockets. */
export interface InterceptOptions extends InterceptChoices {
  /**
   * One or more URLs, such as `redis://cache.internal:6379`. The nodes then open no socket, and this thread's
   * connections to these addresses reach them in memory, until `stop`. A `rediss://` address
   * needs no certificate, and a URL's credentials are accepted. The nodes of a cluster, or the sentinels, use the
   * first URL's host and consecutive ports; the second URL is an address of the second node, and so on. Idle nodes do not keep
   * the process alive. After a failed start, the addresses refuse connections. Cannot be combined with `port` or `tls`.
   * Default: the nodes listen on TCP ports.
   */
  readonly intercept?: string | readonly string[] | undefined;
}

/** Options for `startServer`. */
export interface ServerOptions extends SecurityOptions, InterceptOptions {
  /** TCP port for clients, from 1 to 65535. Default: a free port. */
  readonly port?: number | undefined;
  /**
   * Directory for the server's files. It is created if necessary and is kept after `stop`. Its AOF has every
   * acknowledged write, however the process ends. Default: a temporary directory that `stop` removes.
   */
  readonly dir?: string | undefined;
  /**
   * Configuration directives. Default: none. The log goes to `node.log` in `dir` unless `logfile` is set
   * (`""` means standard output). Without `dir`, the AOF and snapshots are off unless `appendonly` or `save` is set.
   */
  readonly config?: Directives | AllDirectives | undefined;
  /**
   * Milliseconds to wait for the server to accept a connection. `Infinity` disables the timeout.
   * Default: 30 000.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Called if the server crashes because of an internal error. Default: print a message to standard error.
   */
  readonly onCrash?: OnCrash | undefined;
}

/** Selects the client requests that `failOn` or `slowOn` affects. */
export interface RequestPattern {
  /**
   * Command name, such as `"get"`. A subcommand is written `"client|list"`, and `"client"` matches all of its
   * subcommands.
   */
  readonly command: string;
  /**
   * Matches only requests with a key that equals this string or matches this regular expression. Default:
   * every request of the command.
   */
  readonly key?: string | RegExp | undefined;
  /**
   * Number of matching requests to affect, at least 1. Default: all of them, until the node stops or
   * `reset` is called.
   */
  readonly times?: number | undefined;
}

/** Options for `restart`. */
export interface RestartOptions {
  /**
   * Simulates the loss of the node's data: deletes its AOF and its snapshot, also in a `dir`, and starts it without
   * keys. The replicas of a master that is still the master then lose their keys too. Default: false.
   */
  readonly loseData?: boolean | undefined;
  /**
   * Matters only if the node has no AOF and no save points. `true` saves the keys even if that overwrites a snapshot in `dir`, which the node would otherwise
   * load again as a fixture. `false` acts like `loseData` unless the node has a snapshot.
   */
  readonly keepData?: boolean | undefined;
}

/** An argument of `command`. A string is sent as UTF-8. */
export type CommandArgument = string | number | bigint | Uint8Array;

/**
 * A RESP2 reply. A string is decoded as UTF-8, and is a Uint8Array if it is not valid UTF-8. An integer is a
 * bigint if a number cannot represent it exactly. An error inside an array is a ReplyError.
 */
export type CommandReply = string | number | bigint | Uint8Array | null | Error | CommandReply[];

/** The result type that the caller states, as in `command<number>("INCR", "n")`. It is neither checked nor inferred. */
export type ReplyAs<T> = [T][T extends unknown ? 0 : never];

/** The method that reaches the databases from 1 up. Your own implementation of a handle may omit it. */
export interface CommandsInDatabases {
  /**
   * Like `command`, but in a database from 0 to 15: `await cluster.commandIn(1, "LLEN", "jobs")`. The calls of both
   * methods run in one order. On a cluster, a request for a pinned database runs on that database's owner, and may
   * combine any keys. Commands such as `CONFIG SET` and `FLUSHALL` still cover the whole cluster.
   *
   * Rejects with the ReplyError of `SELECT` if the database does not exist, as on a cluster without
   * `cluster-pinned-databases`. Rejects with an Error if `database` is not a whole number from 0 to 15.
   */
  commandIn<T = CommandReply>(
    database: number,
    name: string,
    ...args: CommandArgument[]
  ): Promise<ReplyAs<T>>;
}

/**
 * An embedded node with methods for fault injection. Clients and other nodes see the same effects as if the
 * node had its own process.
 */
export interface NodeHandle extends AssumedPresent<CommandsInDatabases> {
  /** Host address to connect to. */
  readonly host: string;
  /** TCP port for clients. */
  readonly port: number;
  /** `redis://host:port`, or `rediss://host:port` with TLS. It has no credentials. */
  readonly url: string;
  /** Absolute path of the node's directory, which contains `node.log`. */
  readonly dir: string;
  /** For ioredis: `new Redis(server.ioredisOptions)`. Also serves as the `connection` of BullMQ. */
  readonly ioredisOptions: IoredisConnection & { readonly host: string; readonly port: number };
  /** For node-redis: `createClient(server.nodeRedisOptions)`. */
  readonly nodeRedisOptions: NodeRedisConnection & { readonly url: string };
  /**
   * Runs one request on this node, and resolves with its reply. A replica serves reads of its master's keys.
   * Rejects with a ReplyError for an error reply, including a redirect, and with an Error if the node is stopped or
   * paused. Otherwise like `command` of a cluster.
   */
  command<T = CommandReply>(name: string, ...args: CommandArgument[]): Promise<ReplyAs<T>>;
  /** The form that `ReturnType`, a mock or a wrapper of this method sees. */
  command<_T = CommandReply>(name: string, ...args: CommandArgument[]): Promise<CommandReply>;
  /**
   * Stops the node immediately, like `kill -9`. A later `restart` finds every acknowledged write, unless `config` turns
   * the AOF off. Does nothing if the node is not running.
   */
  kill(): Promise<void>;
  /**
   * Shuts the node down gracefully, like `SHUTDOWN`: waits for replicas to catch up, and saves a snapshot if
   * the `save` directive has save points. Rejects with an Error if the data could not be saved. The node
   * stops in that case too.
   */
  stop(): Promise<void>;
  /**
   * Starts the node again, with the same port, files and directives. A running node is stopped first.
   * Resolves when the node serves clients. Rejects with an Error if the node cannot start, or if its cluster
   * was stopped. Other slotmesh processes do not choose the port of a stopped node as a free port. After `stop` of
   * a single server, that protection lasts at most a minute. Under Deno, a single server has it only during `restart`.
   *
   * The node keeps its keys, function libraries and search indexes unless `loseData` is set. A running node without an AOF
   * saves a snapshot first. If that fails, `restart` rejects and the node keeps running.
   */
  restart(options?: RestartOptions): Promise<void>;
  /**
   * Pauses the node, like `SIGSTOP`. Connections stay open and new ones are accepted, but the node does not
   * reply. Throws an Error if the node is not running.
   */
  pause(): void;
  /**
   * Resumes a paused node, like `SIGCONT`. The node then handles the input that arrived during the pause.
   * Does nothing if the node is not paused.
   */
  resume(): void;
  /**
   * Makes the node reply to matching requests with an error instead of running them. Commands that a script
   * calls are not affected. Throws an Error if the node is not running or the command is unknown.
   */
  failOn(
    requests: RequestPattern & {
      /** The error reply, starting with its error code: `"TRYAGAIN Multiple keys request during rehashing of slot"`. */
      readonly error: string;
    },
  ): void;
  /**
   * Delays matching requests before they run. The node keeps serving other clients. Throws an Error if the
   * node is not running or the command is unknown.
   */
  slowOn(
    requests: RequestPattern & {
      /** Milliseconds that each matching request waits before it runs. */
      readonly ms: number;
    },
  ): void;
}

/**
 * Members that an object may omit, but that code can use without a check. TypeScript adds no `undefined` to a mapped
 * optional member whose type mentions `void`. Because `number & void` is `never`, a number uses `Members & void`,
 * which the intersection with `Partial` removes again.
 */
export type AssumedPresent<Members> = Partial<Members> & {
  [Name in keyof Partial<Members>]:
    Members[Name] | ((Members[Name] extends number ? Members : Members[Name]) & void);
};

/** The methods that replace the time source of the clock. Your own `EmbeddedClock` may omit them. */
export interface FakeTime {
  /**
   * Stops the time that keys, streams and `TIME` see, so that TTLs are exact. `advance` still moves that time.
   * Heartbeats and timeouts keep running. Takes effect at once, or after any `advance` in progress.
   */
  freeze(): Promise<void>;
  /**
   * Like `freeze`, but reads the time from `now` and adds later advances, so that fake timers expire keys. A command
   * that is blocked on keys also times out when that time reaches its timeout. Rejects unless `now` is a function.
   *
   * `now` returns Unix milliseconds. Default: the global `Date.now()`, looked up at each call. While `now` throws or
   * returns no time between the years 1970 and 4199, the last valid time applies.
   */
  follow(now?: () => number): Promise<void>;
}

/**
 * The clock that all embedded nodes in this process share, whichever function started them. It does not
 * affect the process's own `Date` and timers, and a test runner's fake timers affect it only after `follow`.
 */
export interface EmbeddedClock extends AssumedPresent<FakeTime> {
  /**
   * Advances the clock by `ms` milliseconds: keys expire, timeouts fire, and unresponsive nodes are detected
   * and failed over. The last 60 seconds are simulated in small steps, which takes about one real second. If
   * `ms` is longer, the clock first jumps by the excess, as if the machine had been suspended. Resolves when
   * the clock has reached the new time. Rejects with an Error unless `ms` is a finite number of 0 or more.
   *
   * A handle's `reset` and `restart` do not set the clock back; `clock.reset` does. The clock also returns to real
   * time when `startServer`, `startCluster` or `startSentinels` is called while no node is running. In that case,
   * time does not go back for a directory that this process has used: unless the directory was emptied, a start in
   * it advances the shared clock again.
   */
  advance(ms: number): Promise<void>;
  /**
   * Returns the clock to real time, after any `advance` in progress, and ends `freeze` and `follow`. The nodes keep
   * running, and their timeouts are not affected. Stored expiry times and stream IDs do not change, so a key that
   * was written while the clock was ahead lives that much longer.
   */
  reset(): Promise<void>;
  /** Returns the nodes' time in Unix milliseconds: `vi.setSystemTime(server.clock.now())`. */
  now(): number;
}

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

/** Stands for the slot of a pinned database, in `ownerOf`, `replicaOf` and `reshard`. */
export interface PinnedDatabase {
  /** From 1 to 15. */
  readonly database: number;
}

/** The address at which a cluster looks like a single server. */
export interface ProxyEndpoint {
  /** `redis://host:port`, or `rediss://` with the `tls` option. It has no credentials and no database number. */
  readonly url: string;
  /** The port in `url`. */
  readonly port: number;
}

/** The result of `snapshot`: an opaque, immutable value that can be restored any number of times in this process. */
export interface Snapshot {
  /** Always `"snapshot"`. The contents are not accessible, and a copy of the object cannot be restored. */
  readonly type: "snapshot";
}

/** The members that a server, a cluster and a Sentinel set have in common. */
export interface EmbeddedDeployment extends TlsAccess, AssumedPresent<CommandsInDatabases> {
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

/** A single server that runs in this process. Returned by `startServer`. */
export interface EmbeddedServer extends NodeHandle, EmbeddedDeployment {
  /** `port` as an array, for code that accepts either a server or a cluster. */
  readonly ports: [number];
  /**
   * Shuts the server down gracefully, like `SHUTDOWN`. If the directory is temporary, it is removed, and a
   * later `restart` starts without data. Rejects with an Error if the data could not be saved. The server
   * stops in that case too.
   */
  stop(): Promise<void>;
  /** Calls `stop`. Supports `await using server = await startServer()`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Starts a single server that serves all keys, in this process. The server has 16 databases. Cluster mode is
 * on by default, so `replicaof` needs `config: { "cluster-enabled": false }`. Resolves when the server accepts
 * connections.
 * Rejects with a StartError if an option is invalid, the port is in use or the directory is unusable.
 */
export declare function startServer(options?: ServerOptions): Promise<EmbeddedServer>;

/** The credentials for a bucket. The providers of the AWS SDK return this shape. */
export interface BucketCredentials {
  /** The ID of the access key. */
  readonly accessKeyId: string;
  /** The secret of the access key. */
  readonly secretAccessKey: string;
  /** The token of temporary credentials. Default: none. */
  readonly sessionToken?: string | undefined;
  /** The provider is called again in the five minutes before this time. Default: never. */
  readonly expiration?: Date | undefined;
}

/** The bucket of `openServer`, in Amazon S3 or in another store that has its API and conditional writes. */
export interface BucketOptions {
  /** `s3://BUCKET/PREFIX`. Each server needs its own prefix. */
  readonly url: string;
  /** Replies to a write only when the bucket has it, so that no acknowledged write is ever lost. Default: false. */
  readonly holdReplies?: boolean | undefined;
  /**
   * Asks the server of another machine to hand the bucket over. With `false`, `openServer` waits until that server
   * stops. Default: true.
   */
  readonly takeover?: boolean | undefined;
  /** Days of history that the bucket keeps for `slotmesh restore --until`. Default: 7. */
  readonly retentionDays?: number | undefined;
  /**
   * The credentials, or a provider of the AWS SDK such as `fromNodeProviderChain()`. Default: `AWS_ACCESS_KEY_ID`,
   * `AWS_SECRET_ACCESS_KEY` and `AWS_SESSION_TOKEN`.
   */
  readonly credentials?: BucketCredentials | (() => Promise<BucketCredentials>) | undefined;
  /** The bucket's region. Default: `AWS_REGION`, `AWS_DEFAULT_REGION` or `us-east-1`. */
  readonly region?: string | undefined;
  /** The store's URL. Default: `AWS_ENDPOINT_URL_S3`, `AWS_ENDPOINT_URL` or Amazon S3. */
  readonly endpoint?: string | undefined;
}

/**
 * Options for `openServer`. All calls that have a directory open at the same time must agree on `port`, `bucket` and
 * `config`.
 */
export interface OpenOptions {
  /** Directory for the data, on a local disk: a path or a `file:` URL. It is created if necessary. */
  readonly dir: string;
  /**
   * A bucket that receives every write within about a second, and from which an empty directory is restored:
   * `s3://BUCKET/PREFIX`, or an object with more options. Default: none.
   */
  readonly bucket?: string | BucketOptions | undefined;
  /** TCP port on 127.0.0.1. Default: the port that the directory used last, or a free port for a new directory. */
  readonly port?: number | undefined;
  /**
   * Configuration directives, such as `{ maxmemory: "1gb" }`. Those that would change the address, the password,
   * the role or the data files are refused. Snapshots are off unless `save` is set, and the log is `node.log` in `dir`
   * unless `logfile` is set. Default: none.
   */
  readonly config?: Directives | AllDirectives | undefined;
  /**
   * Milliseconds that `openServer` waits for another process's server or for the bucket's lease, that `command` waits
   * for a connection, and that `sync` waits for the bucket. If this process's server makes no progress for that time,
   * and for at least 10 seconds, `openServer` and `close` reject. `Infinity` disables the timeout. Default: 30 000.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Called in the serving process if the node crashes or a client sends `SHUTDOWN`. The server then restarts from its
   * files. Default: print a message to standard error.
   */
  readonly onCrash?: OnCrash | undefined;
  /**
   * Called if this process cannot restart or take over the server, if its node cannot write the AOF or the bucket, or
   * if another machine has taken over the bucket. The attempts continue. Default: print a message to standard error.
   */
  readonly onError?: ((error: Error) => void) | undefined;
}

/** The method of `openServer`'s handle for its bucket. */
export interface BucketSync {
  /**
   * Resolves when the bucket has every write that any client has received a reply to, and those of earlier calls of
   * `command`. Rejects with an Error after `timeoutMs`, if another machine has taken over, or if the server has no bucket.
   * The bucket may have the writes in the first two cases too.
   */
  sync(): Promise<void>;
}

/** A handle of the server of a directory, which runs in this process or in another. Returned by `openServer`. */
export interface OpenedServer extends AssumedPresent<CommandsInDatabases>, AssumedPresent<BucketSync> {
  /** `redis://default:password@127.0.0.1:port`. It is the same in all processes, and after a restart. */
  readonly url: string;
  /** Always `127.0.0.1`. */
  readonly host: string;
  /** TCP port for clients. */
  readonly port: number;
  /** Absolute path of the directory, without symbolic links. */
  readonly dir: string;
  /** For ioredis: `new Redis(server.ioredisOptions)`. Also serves as the `connection` of BullMQ. */
  readonly ioredisOptions: IoredisConnection & { readonly host: string; readonly port: number };
  /** For node-redis: `createClient(server.nodeRedisOptions)`. */
  readonly nodeRedisOptions: NodeRedisConnection & { readonly url: string };
  /**
   * Runs one request on database 0, and resolves with its reply. Calls run in order, except that later calls do not wait
   * for a command that can block, such as `BLPOP`. During a takeover, a call waits for the next server.
   *
   * Rejects with a ReplyError for an error reply. Also rejects for a command that changes the state of a
   * connection, such as `SELECT`, and if the server crashes or its process is killed before it replies. The command may
   * have run in that case.
   */
  command<T = CommandReply>(name: string, ...args: CommandArgument[]): Promise<ReplyAs<T>>;
  /**
   * Waits for earlier calls of `command`, rejects the blocked ones, and releases this handle. After the last handle of
   * the serving process, the node syncs its files and its bucket and stops, and another process takes over. Rejects with an Error if
   * that sync fails or stalls. The handle is released in that case too.
   */
  close(): Promise<void>;
  /** Calls `close`. Supports `await using server = await openServer({ dir })`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Opens a durable server for an application. Any number of processes on a machine may open one directory. One of them
 * runs the server in a worker thread, and another takes over when it exits. An acknowledged write survives any end of
 * the process. The server does not keep the process alive.
 *
 * Resolves when the data is loaded. Under Bun and Deno, call it on the main thread.
 * Rejects with a StartError if an option is invalid or differs from that of the
 * running server, if the port is in use, or if the directory is unusable, damaged or in use by another kind of server.
 * Also rejects if the bucket is unreachable or damaged, or if it and the directory have diverged.
 */
export declare function openServer(options: OpenOptions): Promise<OpenedServer>;

/** Options for `startCluster`. */
export interface ClusterOptions extends SecurityOptions, InterceptOptions {
  /** Number of masters, from 1 to 1000. Default: 3. */
  readonly masters?: number | undefined;
  /** Number of replicas per master, from 0 to 1000. Default: 1. */
  readonly replicas?: number | undefined;
  /**
   * Client port of the first node. The other nodes use the ports that follow it. Each cluster bus port is
   * 10 000 above the client port. Default: free ports.
   */
  readonly port?: number | undefined;
  /**
   * Directory for the nodes' files, with one subdirectory per node. It is kept after `stop`, and a later
   * start with the same number of nodes reuses it. Their AOFs have every acknowledged write.
   * Default: a temporary directory that `stop` removes.
   */
  readonly dir?: string | undefined;
  /**
   * Configuration directives for every node. `requirepass` is also the default for `masterauth`. Default:
   * none.
   */
  readonly config?: Directives | AllDirectives | undefined;
  /**
   * Milliseconds to wait for the cluster to become ready. `Infinity` disables the timeout. Default: 30 000.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Called for each node that crashes because of an internal error. The other nodes keep running. Default:
   * print a message to standard error.
   */
  readonly onCrash?: OnCrash | undefined;
}

/** An inclusive range of hash slots. */
export interface SlotRange {
  /** First slot, from 0 to 16383. */
  readonly start: number;
  /** Last slot, from `start` to 16383. */
  readonly end: number;
}

/**
 * A node of an embedded cluster. The properties are live and show the node's own view of the cluster; for a
 * stopped node, its last view.
 */
export interface ClusterMember extends NodeHandle {
  /** Node ID, as shown by `CLUSTER NODES`. */
  readonly id: string;
  /** Current role. A failover changes it. */
  readonly role: "master" | "replica";
  /** Client port of this replica's master. Undefined for a master. */
  readonly masterPort: number | undefined;
  /** Slots that this master owns. Empty for a replica. */
  readonly slots: readonly SlotRange[];
}

/**
 * A condition that `until` can wait for.
 * - `"ok"`: every running node reports `cluster_state:ok`, is connected to the other running nodes, and
 *   agrees with them about slot ownership. Replicas have caught up with the writes that their masters
 *   received before the wait.
 * - `"failed over"`: a replica has been promoted, and every node that it can reach knows that. A failover
 *   that happened before the call also counts, unless `failover` or an earlier call has already waited for it.
 * - `"resharded"`: no slot is being migrated, and all running nodes agree about slot ownership.
 */
export type ClusterCondition = "ok" | "failed over" | "resharded";

/** A change in a cluster, as reported by `events`. Each event reflects the affected node's own view. */
export type ClusterEvent =
  /** A node was promoted to master, or became a replica of a different master. */
  | {
      /** The kind of event. */
      readonly type: "role";
      /** The node whose role or master changed. */
      readonly node: ClusterMember;
      /** The node's new role. */
      readonly role: "master" | "replica";
      /** Client port of the node's new master. Undefined if the node is a master. */
      readonly masterPort: number | undefined;
    }
  /** Slots changed owner, through a failover or a migration. */
  | {
      /** The kind of event. */
      readonly type: "slots";
      /** The slots that changed owner. */
      readonly slots: readonly SlotRange[];
      /** The previous owner. Undefined if no node owned the slots before this change. */
      readonly from: ClusterMember | undefined;
      /** The new owner. */
      readonly to: ClusterMember;
    }
  /** A node's state changed. */
  | {
      /** The kind of event. */
      readonly type: "state";
      /** The node whose state changed. */
      readonly node: ClusterMember;
      /** `"ok"`: the node serves clients. `"fail"`: it replies with CLUSTERDOWN. `"down"`: it is not running. */
      readonly state: "ok" | "fail" | "down";
    };

/** Options for `reset`. */
export interface ResetOptions {
  /**
   * Only deletes the keys and undoes injected faults and topology changes. Keeps function libraries, search indexes, `CONFIG SET`,
   * `SENTINEL SET`, users, statistics, subscriptions and blocked commands. If the nodes have to restart, only function libraries, search indexes
   * and cached scripts are kept. Default: false.
   */
  readonly keepSetup?: boolean | undefined;
}

/** Options for `addNode`. */
export interface AddNodeOptions {
  /** The master that the new node replicates. Default: none; the new node is a master without slots. */
  readonly replicaOf?: ClusterMember | undefined;
}

/**
 * A list of slot ranges and pinned databases. Code that uses only ranges can read `start` and `end` without a check.
 * `"database" in element` narrows an element to a PinnedDatabase or a SlotRange.
 */
export type SlotList = readonly (SlotRange | (PinnedDatabase & AssumedPresent<SlotRange>))[];

/** The slot migration that `reshard` performs. */
export interface SlotMove {
  /** Slots to migrate. They must all belong to the same master. */
  readonly slots: SlotList;
  /** The master that receives the slots. */
  readonly to: ClusterMember;
  /** Migrate the slots even if the master must evict keys to make room for them. Default: false. */
  readonly allowEviction?: boolean;
}

/**
 * A custom condition for `until`. It is called every few milliseconds until it returns true. A call that
 * throws or rejects counts as false.
 */
export type ClusterPredicate = (cluster: EmbeddedCluster) => boolean | Promise<boolean>;

/** A cluster that runs in this process. Returned by `startCluster`. */
export interface EmbeddedCluster extends EmbeddedDeployment {
  /** Host address of all nodes. */
  readonly host: string;
  /**
   * Client ports of all nodes: the initial masters, then the initial replicas, then nodes added with
   * `addNode`.
   */
  readonly ports: number[];
  /** The `url` of each node, in the order of `ports`. */
  readonly urls: string[];
  /** All nodes, including stopped ones, in the order of `ports`. */
  readonly nodes: ClusterMember[];
  /**
   * Serves clients without cluster support on a free loopback port until `stop`, or in memory with `intercept`.
   * Later calls resolve to the same address, which stays valid across `reset`, restarts and failovers. The proxy
   * has the users and certificates of the nodes. With `config: { "cluster-pinned-databases": true }`, `${url}/1`
   * is a database in which transactions and scripts can use any keys. Rejects with an Error after `stop`.
   */
  proxy(): Promise<ProxyEndpoint>;
  /**
   * For ioredis: `new Cluster(cluster.urls, cluster.ioredisOptions)`. A request waits up to a minute for a
   * failover.
   */
  readonly ioredisOptions: {
    readonly maxRedirections: number;
    /** False. With the check, a `connect()` during a failover never settles, which stops a BullMQ worker. */
    readonly enableReadyCheck: boolean;
    readonly redisOptions: IoredisConnection;
  };
  /**
   * For node-redis: `createCluster(cluster.nodeRedisOptions)`. The client finds a new master within a second of
   * its promotion.
   */
  readonly nodeRedisOptions: {
    readonly rootNodes: { readonly url: string }[];
    readonly defaults: NodeRedisConnection;
    readonly topologyRefreshOnReconnectionAttemptStrategy: number;
  };
  /**
   * Returns the master that currently owns the key's slot. During a failover, that is the master with the
   * highest configEpoch. Throws an Error if the slot has no owner or its owner is not running.
   */
  ownerOf(key: string | Uint8Array | PinnedDatabase): ClusterMember;
  /** Returns a running replica of the master that owns the key's slot, or undefined if there is none. */
  replicaOf(key: string | Uint8Array | PinnedDatabase): ClusterMember | undefined;
  /**
   * Waits until the condition is met, for at most `timeoutMs` milliseconds (default: 30 000). On timeout,
   * rejects with an Error that describes what was still unmet. Also rejects if the cluster is stopped.
   */
  until(what: ClusterCondition | ClusterPredicate, timeoutMs?: number): Promise<void>;
  /**
   * Promotes a replica without losing writes, using `CLUSTER FAILOVER`. The former master becomes its
   * replica. Resolves when all reachable nodes know the new master. Rejects with an Error if the failover is
   * refused, fails, or takes longer than 30 seconds.
   */
  failover(replica: ClusterMember): Promise<void>;
  /**
   * Writes `count` string keys: `key:0` = `value:0`, `key:1` = `value:1`, and so on. The keys are spread
   * over the masters by slot. Resolves with the key names. Rejects with an Error if a write fails.
   */
  fill(count: number): Promise<readonly string[]>;
  /**
   * Starts a new node and adds it to the cluster. Resolves with the node when all running nodes know it. By
   * then, a new master has the cluster's function libraries, and a new replica has finished its full sync.
   * Rejects with an Error if the node cannot start or join, or if `replicaOf` is not a master.
   */
  addNode(options?: AddNodeOptions): Promise<ClusterMember>;
  /**
   * Migrates slots and their keys to another master while the cluster keeps serving clients. Resolves when
   * all running nodes know the new owner. Rejects with an Error if the migration is refused, fails, or takes
   * longer than 30 seconds. That limit starts again while the target indexes the keys for search.
   */
  reshard(move: SlotMove): Promise<void>;
  /**
   * Partitions the network until `heal` is called. Nodes in different groups cannot reach each other. Their
   * connections stay open but deliver nothing until the partition ends, and attempts to connect hang. Nodes
   * that are not listed form one more group. Clients can reach every node, unless `"clients"` is in a group:
   * they then reach only the nodes of that group.
   *
   * A later call replaces the partition. Throws an Error if a node is listed twice or the cluster is stopped.
   */
  partition(...groups: readonly (readonly (ClusterMember | "clients")[])[]): void;
  /**
   * Removes all network faults set by `partition`, `delay` and `drop`. Data that was delayed is delivered
   * immediately.
   */
  heal(): void;
  /**
   * Delays traffic from the nodes in `from` to the nodes in `to` by `ms` milliseconds, in that direction
   * only. 0 removes the delay. Pass `cluster.nodes` for all nodes. Throws an Error if `ms` is negative or the
   * cluster is stopped.
   */
  delay(
    from: ClusterMember | readonly ClusterMember[],
    to: ClusterMember | readonly ClusterMember[],
    ms: number,
  ): void;
  /**
   * Simulates packet loss between nodes. `rate` is the probability of a loss, from 0 to less than 1. As with
   * TCP, lost data is retransmitted: it arrives 200 ms late, or 600 ms late if it is lost twice, and later
   * data on the same connection waits for it. Throws an Error if `rate` is out of range or the cluster is
   * stopped.
   */
  drop(rate: number): void;
  /**
   * Returns an iterator over the changes that occur after this call. The iterator ends when the cluster
   * stops. The nodes are polled every 5 ms, so a change that is reverted sooner may be missed.
   */
  events(): AsyncIterableIterator<ClusterEvent>;
  /**
   * Stops all nodes permanently, and removes the directory if it is temporary. Nodes save a snapshot first if
   * the `save` directive has save points. Rejects with an Error if data could not be saved. The nodes stop in
   * that case too.
   */
  stop(): Promise<void>;
  /** Calls `stop`. Supports `await using cluster = await startCluster()`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Starts a cluster in this process. Resolves when all slots are assigned, all nodes agree about the topology,
 * and every replica is in sync with its master.
 *
 * Rejects with a StartError if an option is invalid or a node cannot start. Rejects with an Error that
 * describes the unmet condition if the cluster is not ready within `timeoutMs`. In both cases, all nodes are
 * stopped, and the directory is removed if it is temporary.
 */
export declare function startCluster(options?: ClusterOptions): Promise<EmbeddedCluster>;

/** Options for `startSentinels`. */
export interface SentinelsOptions extends SecurityOptions, InterceptOptions {
  /** Number of sentinels, from 1 to 1000. The quorum is a majority of them. Default: 3. */
  readonly sentinels?: number | undefined;
  /**
   * Number of monitored masters, from 1 to 1000. They are named `mymaster`, `mymaster2`, `mymaster3`, and so
   * on. Default: 1.
   */
  readonly masters?: number | undefined;
  /** Number of replicas per master, from 0 to 1000. Default: 1. */
  readonly replicas?: number | undefined;
  /**
   * Client port of the first master. The other masters, and then the replicas, use the ports that follow it.
   * Sentinels always use free ports. Default: free ports.
   */
  readonly port?: number | undefined;
  /**
   * Configuration directives for every master and replica, but not for the sentinels. `requirepass` is also
   * the password of the sentinels, and the default for `masterauth`. Default: none.
   */
  readonly config?: Directives | AllDirectives | undefined;
  /**
   * Milliseconds without a reply after which sentinels consider a master down (`down-after-milliseconds`).
   * Default: 500.
   */
  readonly downAfterMs?: number | undefined;
  /**
   * Milliseconds to wait for replicas to sync and for sentinels to discover all nodes. `Infinity` disables
   * the timeout. Default: 30 000.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Called for each node that crashes because of an internal error. The other nodes keep running. Default:
   * print a message to standard error.
   */
  readonly onCrash?: OnCrash | undefined;
}

/**
 * A master that sentinels monitor, with its replicas. The object describes the roles at startup and is not
 * updated after a failover.
 */
export interface SentinelMaster extends NodeHandle {
  /** The name under which sentinels monitor this master, such as `mymaster`. */
  readonly name: string;
  /** The nodes that started as replicas of this master. */
  readonly replicas: readonly NodeHandle[];
  /** Client ports of `replicas`, in the same order. */
  readonly replicaPorts: readonly number[];
}

/**
 * Sentinels and the masters and replicas that they monitor, all in this process. Returned by
 * `startSentinels`.
 */
export interface EmbeddedSentinels extends EmbeddedDeployment {
  /**
   * The sentinels. Each has `host` and `port`, so the array can be passed to a client library:
   * `new Redis({ sentinels, name: "mymaster" })`.
   */
  readonly sentinels: NodeHandle[];
  /** The monitored masters, with their replicas. */
  readonly masters: readonly SentinelMaster[];
  /** For ioredis: `new Redis(set.ioredisOptions)` connects to the master of `mymaster`. */
  readonly ioredisOptions: IoredisConnection & {
    readonly name: string;
    readonly sentinels: { host: string; port: number }[];
    readonly sentinelUsername?: string;
    readonly sentinelPassword?: string;
    readonly enableTLSForSentinelMode?: boolean;
    readonly sentinelTLS?: TlsCredentials;
  };
  /** For node-redis: `createSentinel(set.nodeRedisOptions)` connects to the master of `mymaster`. */
  readonly nodeRedisOptions: {
    readonly name: string;
    readonly sentinelRootNodes: { host: string; port: number }[];
    readonly nodeClientOptions: NodeRedisConnection;
    readonly sentinelClientOptions: NodeRedisConnection;
  };
  /** Stops all sentinels, masters and replicas permanently, and deletes their files. */
  stop(): Promise<void>;
  /** Calls `stop`. Supports `await using sentinels = await startSentinels()`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Starts masters and replicas with cluster mode disabled, and sentinels that monitor them and perform
 * failovers, all in this process. Resolves when every sentinel has discovered all masters, replicas and other
 * sentinels.
 *
 * Rejects with a StartError if an option is invalid or a node cannot start. Rejects with an Error that
 * describes the unmet condition if the nodes are not ready within `timeoutMs`. In both cases, all nodes are
 * stopped and their files are deleted.
 */
export declare function startSentinels(options?: SentinelsOptions): Promise<EmbeddedSentinels>;

/** @deprecated Use `AddNodeOptions`. */
export type AddedNode = AddNodeOptions;

/** @deprecated Use `NodeHandle`. */
export type BreakableNode = NodeHandle;

/** @deprecated Use `SentinelMaster`. */
export type WatchedMaster = SentinelMaster;

/** @deprecated Use the signature itself. */
export type AddedMethod<Signature> = Signature;
