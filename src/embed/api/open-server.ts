// `openServer`, its options and its handle.
import type { AllDirectives, Directives, IoredisConnection, NodeRedisConnection, OnCrash } from "./common.ts";
import type { CommandArgument, CommandReply, CommandsInDatabases, ReplyAs } from "./node.ts";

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
export interface OpenedServer extends CommandsInDatabases, BucketSync {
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
