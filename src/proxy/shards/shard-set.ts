// The shards of a pool and the mapping of keys to them. A key maps to a partition: a slot in a cluster,
// otherwise a shard's index. A reload creates a new set, which each client adopts between transactions.
import type { SlotHistory } from "../routing/slot-scan.ts";
import type { PoolSettings } from "../config/settings.ts";
import type { ConnectionProfile, Link } from "./link.ts";
import type { RedirectOrigin } from "./script-redirects.ts";
import type { Shard } from "./shard.ts";

/** The connections that clients with the same profile share. */
export interface Links {
  /** By partition. */
  readonly writes: readonly Link[];
  /** By partition, for read-only requests. */
  readonly reads: readonly Link[];
  /** By shard. */
  readonly all: readonly Link[];
}

export interface ShardSet {
  readonly settings: PoolSettings;
  readonly shards: readonly Shard[];
  /** The shards, plus the replicas of a cluster. */
  readonly nodes: readonly Shard[];
  /** Number of requests that were rejected unsent, because of an unreachable shard or an unassigned slot. */
  readonly refusedCount: number;
  /** True once the shards' addresses are known. Sentinel and cluster discovery take some time. */
  readonly isLocated: boolean;
  /** Incremented when the shards or their partitions change. */
  readonly revision: number;
  /** True if a message published on one shard reaches the subscribers on all shards. */
  readonly broadcastsMessages: boolean;
  partitionOf(bytes: Uint8Array, from: number, to: number): number;
  shardAt(partition: number): Shard;
  /** @param n selects one of the shared connections; any non-negative integer */
  linksOf(profile: ConnectionProfile, n: number): Links;
  /** Closes the shared connections of a profile that no client will use again. */
  release(profile: ConnectionProfile): void;
  /** Undefined unless the shards form a cluster. */
  readonly redirects: Redirects | undefined;
  /** Undefined unless the shards form a cluster. */
  readonly slots: SlotHistory<Shard> | undefined;
  /** Called when another set replaces this one. Pending requests still complete. */
  retire(): void;
  stop(): void;
}

export interface Redirects {
  /** The masters and replicas in the slot map. `nodes` also has the seeds, which may be other names for them. */
  readonly servingNodes: readonly Shard[];
  /**
   * Returns the target of a MOVED or ASK error, or undefined for any other error.
   * @param origin required if the error may be the reply of a script
   */
  followRedirect(
    error: string,
    origin?: RedirectOrigin,
  ): { readonly shard: Shard; readonly isAsking: boolean } | undefined;
  /** Schedules a refresh of the slot map. */
  refreshTopology(): void;
}
