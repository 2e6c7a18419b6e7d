// `startCluster`, its options and its handle.
import type {
  AllDirectives,
  Directives,
  InterceptOptions,
  IoredisConnection,
  NodeRedisConnection,
  OnCrash,
  SecurityOptions,
} from "./common.ts";
import type { EmbeddedDeployment } from "./deployment.ts";
import type { NodeHandle } from "./node.ts";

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

/** Options for `addNode`. */
export interface AddNodeOptions {
  /** The master that the new node replicates. Default: none; the new node is a master without slots. */
  readonly replicaOf?: ClusterMember | undefined;
}

/** A list of slot ranges and pinned databases. */
export type SlotList = readonly (SlotRange | PinnedDatabase)[];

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
 * and every replica is in sync with its master and can replace it.
 *
 * Rejects with a StartError if an option is invalid or a node cannot start. Rejects with an Error that
 * describes the unmet condition if the cluster is not ready within `timeoutMs`. In both cases, all nodes are
 * stopped, and the directory is removed if it is temporary.
 */
export declare function startCluster(options?: ClusterOptions): Promise<EmbeddedCluster>;
