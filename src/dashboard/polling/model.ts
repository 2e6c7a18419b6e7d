// What the monitor reports about a cluster, a Sentinel set or a standalone server. These types are plain JSON, and
// this file has no imports, because the dashboard page uses them too.

export interface Range {
  readonly start: number;
  /** Inclusive. */
  readonly end: number;
}

/** How the other nodes regard a node. `suspected` is PFAIL or SDOWN, and `failed` is FAIL or ODOWN. */
export type Health = "ok" | "suspected" | "failed";

/** A node's place in the topology. */
export interface Member {
  /** The node ID, a sentinel's run ID, or `host:port` for a server outside a cluster. */
  readonly id: string;
  /** The port, or `host:port` if the nodes are on several hosts. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
  readonly role: "master" | "replica" | "sentinel";
  /** The `id` of a replica's master. */
  readonly masterId?: string | undefined;
  /** In a Sentinel set, the name under which the sentinels monitor this server or its master. */
  readonly masterName?: string | undefined;
  /** True for a standalone master, unless it has been replaced. */
  readonly hasAllKeys?: boolean | undefined;
  readonly health: Health;
  readonly configEpoch: number;
  /** The failover votes that a cluster node has received since it started, if known. */
  readonly votesReceived?: number | undefined;
  /** No two members have the same slot. */
  readonly slots: readonly Range[];
}

/** Figures that a node reports about itself. For a sentinel, only `server` and `clients` are meaningful. */
export interface NodeMetrics {
  /** The product and its version, such as `Valkey 9.1.0`. */
  readonly server: string;
  /** The keys of all databases. */
  readonly keys: number;
  /** Omits empty databases. */
  readonly keysByDatabase?: Readonly<Record<number, number>> | undefined;
  readonly memoryBytes: number;
  readonly clients: number;
  /** Excludes monitoring commands. Undefined until the node has answered twice. */
  readonly opsPerSecond?: number | undefined;
  /** Mean execution time of those commands. Undefined if there were none. */
  readonly latencyUs?: number | undefined;
  /** The state of a replica's link to its master. */
  readonly link?: "up" | "syncing" | "down" | undefined;
  /** Undefined unless the link is up and the master is reachable. */
  readonly lagBytes?: number | undefined;
}

/** A node that does not answer has a reason in place of its metrics. */
export type Reading =
  | ({ readonly kind: "reachable" } & NodeMetrics)
  | { readonly kind: "unreachable" | "loading"; readonly reason: string };

export interface NodeState extends Member {
  readonly reading: Reading;
  /** The pinned databases whose slots the node owns. Present if the cluster has pinned databases. */
  readonly databases?: readonly number[];
  /** Present on a master whose shard waits for nodes of its in-sync list. Names those nodes, and the remedy. */
  readonly waitNotice?: string;
}

export interface Migration {
  readonly sourceId: string;
  readonly targetId: string;
  readonly slots: readonly Range[];
}

export interface Snapshot {
  /** A solo node is `standalone` until it gets slots or peers. */
  readonly kind: "cluster" | "sentinel" | "standalone";
  /** `degraded`: all data is served, but a node has a problem. `unreachable`: no node answers. */
  readonly state: "ok" | "degraded" | "down" | "unreachable";
  /** Sorted by address. */
  readonly nodes: readonly NodeState[];
  /** The slot migrations in progress. */
  readonly migrations: readonly Migration[];
}

/** One point of the charts, over the reachable masters and replicas. Null means that there is no value. */
export interface Point {
  readonly atMs: number;
  readonly masterOpsPerSecond: number | null;
  /** Includes replicated writes. */
  readonly replicaOpsPerSecond: number | null;
  readonly meanLatencyUs: number | null;
  /** The highest `latencyUs` of any node. */
  readonly worstLatencyUs: number | null;
  readonly memoryBytes: number | null;
  readonly clients: number | null;
}

export interface TimelineStep {
  /** When the monitor first observed the step. */
  readonly atMs: number;
  readonly kind:
    | "unreachable"
    | "suspected"
    | "failed"
    | "elected"
    | "promoted"
    | "demoted"
    | "recovered"
    | "migrating"
    | "moved"
    | "joined"
    | "left"
    | "reassigned";
  readonly text: string;
}

/** Related steps, such as those of one failover. An entry keeps its ID while its other fields change. */
export interface TimelineEntry {
  readonly id: number;
  readonly kind: "outage" | "failover" | "reshard" | "membership";
  readonly title: string;
  /** Oldest first, and never empty. */
  readonly steps: readonly TimelineStep[];
}

/** One value for each of the 16384 slots. Null means that the slot's owner did not report a value. */
export interface SlotValues {
  readonly values: readonly (number | null)[];
  /** What the values count, such as `keys` or `µs of CPU time per second`. */
  readonly unit: string;
  /** Why values are missing, if any are. */
  readonly notice?: string | undefined;
  /** True if values are missing because `cluster-slot-stats-enabled` is off. */
  readonly needsSlotStats: boolean;
}
