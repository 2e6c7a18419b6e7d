// `startSentinels`, its options and its handle.
import type {
  AllDirectives,
  Directives,
  InterceptOptions,
  IoredisConnection,
  NodeRedisConnection,
  OnCrash,
  SecurityOptions,
  TlsCredentials,
} from "./common.ts";
import type { EmbeddedDeployment } from "./deployment.ts";
import type { NodeHandle } from "./node.ts";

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
