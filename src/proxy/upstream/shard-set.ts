// The shards of a pool and the mapping of keys to them. A key maps to a partition: a slot in a cluster,
// otherwise a shard's index. If a reload creates a new set, each client adopts it between transactions.
import type { PoolSettings } from "../config/settings.ts";
import type { SlotHistory } from "../routing/slot-scan.ts";
import type { ShardLink } from "./link.ts";
import type { Pinning } from "./pinning.ts";
import type { ConnectionProfile } from "./profile.ts";
import type { RedirectOrigin } from "./script-redirects.ts";
import type { ProxyShard } from "./shard.ts";

/** The connections that clients with the same profile share. */
export interface Links {
  /** By partition. */
  readonly writes: readonly ShardLink[];
  /** By partition, for read-only requests. */
  readonly reads: readonly ShardLink[];
  /** By shard. */
  readonly all: readonly ShardLink[];
}

export interface ShardSet {
  readonly settings: PoolSettings;
  readonly shards: readonly ProxyShard[];
  /** The shards, plus the replicas of a cluster. */
  readonly nodes: readonly ProxyShard[];
  /** Number of requests that were rejected unsent, because of an unreachable shard or an unassigned slot. */
  readonly refusedCount: number;
  /** True once the shards' addresses are known. Sentinel and cluster discovery take some time. */
  readonly isLocated: boolean;
  /** Incremented when the shards, their partitions or the pinned databases change. */
  readonly revision: number;
  partitionOf(bytes: Uint8Array, from: number, to: number): number;
  shardAt(partition: number): ProxyShard;
  /** @param n selects one of the shared connections; any non-negative integer */
  linksOf(profile: ConnectionProfile, n: number): Links;
  /** Closes the shared connections of a profile that no client will use again. */
  release(profile: ConnectionProfile): void;
  /** Undefined unless the shards form a cluster. */
  readonly redirects: Redirects | undefined;
  /** Undefined unless the shards form a cluster. */
  readonly slots: ClusterSlots | undefined;
  /** Adopts settings that `canKeepShards` allows. Open connections stay. */
  reconfigure(settings: PoolSettings): void;
  /** Called when another set replaces this one. Pending requests still complete. */
  retire(): void;
  stop(): void;
}

export interface RedirectTarget {
  readonly shard: ProxyShard;
  readonly isAsking: boolean;
  /** If defined, the request must wait for this promise, so that subscribers receive its keyspace notifications. */
  readonly subscribed?: Promise<void> | undefined;
}

/** Subscribes on every master, and therefore needs to learn of a new master early. */
export interface MasterWatcher {
  /** Resolves once the subscriptions are active on the node, or after a timeout. */
  untilSubscribed(shard: ProxyShard): Promise<void>;
}

export interface Redirects {
  readonly pinning: Pinning;
  readonly watchers: Set<MasterWatcher>;
  /** The targets of redirects that the slot map does not list as masters yet. Empty without watchers. */
  readonly newMasters: readonly ProxyShard[];
  /** Defined while watchers subscribe on a new master. Requests wait, so that no notification is missed. */
  readonly subscribed: Promise<void> | undefined;
  /** Like `subscribed`, for one node. */
  subscribedOn(shard: ProxyShard): Promise<void> | undefined;
  /** Returns true if the node is the slot's master in the slot map, or may have been around `atMs` (`steadyMs`). */
  isServedBy(slot: number, shard: ProxyShard, atMs: number): boolean;
  /** Updates the slot map if a master has lost a slot. */
  syncMasters(): Promise<void>;
  /** The masters and replicas in the slot map. `nodes` also has the seeds, which may be other names for them. */
  readonly servingNodes: readonly ProxyShard[];
  /**
   * Returns the target of a MOVED or ASK error, or undefined for any other error.
   * @param origin required if the error may be the reply of a script
   */
  followRedirect(error: string, origin?: RedirectOrigin): RedirectTarget | undefined;
  /**
   * Schedules a refresh of the slot map.
   * @param from the node to ask, such as the sender of a MOVED error. No other node delays that query.
   */
  refreshTopology(from?: ProxyShard): void;
}

export interface ClusterSlots extends SlotHistory<ProxyShard> {
  /** `movedAtMs` for timeouts. SCAN needs the wall-clock times, because another proxy may continue a cursor. */
  readonly movedAtSteadyMs: Float64Array;
}
