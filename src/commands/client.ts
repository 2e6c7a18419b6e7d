// A client connection, as command handlers see it. src/server implements it.
import type { User } from "../acl/users.ts";
import type { Sharding } from "../resp/sharded-connection.ts";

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

/** The options of CLIENT TRACKING ON. */
export interface TrackingRequest {
  /** ID of the client that receives the invalidation messages. 0 means the tracking client itself. */
  readonly redirect: number;
  /**
   * Which keys are tracked. `read`: all keys that the client reads. `optin`: only keys read right after
   * CLIENT CACHING YES. `optout`: all except keys read right after CLIENT CACHING NO. `broadcast`: all keys
   * that match `prefixes`.
   */
  readonly scope: "read" | "optin" | "optout" | "broadcast";
  /** True if the client's own writes do not send it invalidation messages. */
  readonly noLoop: boolean;
  /** Key prefixes for broadcast mode, as latin1 strings. */
  readonly prefixes: readonly string[];
}

/** The state of a connection that has tracking enabled. */
export interface TrackingState extends TrackingRequest {
  /** True after CLIENT CACHING, which applies to the next command only. */
  hasCaching: boolean;
  /** True if an invalidation could not be delivered because the redirect client has disconnected. */
  isBroken: boolean;
}

/**
 * The kind of a subscription. `shard` is a shard channel, which belongs to a hash slot and is served only by
 * the nodes of that slot's shard.
 */
export type SubscriptionKind = "channel" | "pattern" | "shard";

/** The subscriptions of one connection. */
export type Subscriptions = Readonly<Record<SubscriptionKind, ReadonlySet<string>>>;
