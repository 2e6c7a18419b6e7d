// The handle of one node: its requests and its faults.
import type { IoredisConnection, NodeRedisConnection } from "./common.ts";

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

/** The method that reaches the databases from 1 up. */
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
export interface NodeHandle extends CommandsInDatabases {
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
   * Resolves when the node answers requests. A cluster node replies CLUSTERDOWN until it has rejoined, so wait
   * for that with `until("ok")`. Rejects with an Error if the node cannot start, or if its cluster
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
