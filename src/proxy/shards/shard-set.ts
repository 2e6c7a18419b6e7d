// The shards of a pool, and which of them has a key. A changed configuration makes a new set; clients that are between two
// transactions go over to it.
import type { SlotHistory } from "../routing/slot-scan.ts";
import type { PoolSettings } from "../../config/proxy-settings.ts";
import type { ConnectionProfile, Link } from "./link.ts";
import type { Shard } from "./shard.ts";

/** Connections that clients of one kind share. */
export interface Links {
  /** By place. */
  readonly writes: readonly Link[];
  /** By place, for requests that change nothing. */
  readonly reads: readonly Link[];
  /** To each shard. */
  readonly all: readonly Link[];
}

export interface ShardSet {
  readonly settings: PoolSettings;
  readonly shards: readonly Shard[];
  /** Those, and the replicas of a cluster. */
  readonly nodes: readonly Shard[];
  /** Requests that were not sent, since it was known that the shard cannot be reached, or that nobody serves the slot. */
  readonly refusedCount: number;
  /** Whether it is known where they are: sentinels, or the nodes of a cluster, tell it after a while. */
  readonly isLocated: boolean;
  /** Counts the changes of shards and places. */
  readonly revision: number;
  /** What one shard publishes is heard from all of them. */
  readonly broadcastsMessages: boolean;
  /** Where a key belongs: keys of one place are always together. Of a cluster it is the slot, otherwise the shard. */
  partitionOf(bytes: Uint8Array, from: number, to: number): number;
  shardAt(partition: number): Shard;
  /** @param n which of the connections that clients of the lane share; any number will do */
  linksOf(profile: ConnectionProfile, n: number): Links;
  /** Follows a shard's word that a key is elsewhere; undefined = shards say no such thing. */
  readonly redirects: Redirects | undefined;
  /** Of a cluster. */
  readonly slots: SlotHistory<Shard> | undefined;
  /** Another set is used from now on; what was asked of this one is still answered. */
  retire(): void;
  stop(): void;
}

export interface Redirects {
  /** @param error `MOVED 3999 127.0.0.1:6381` or `ASK …`. @returns who has the key; undefined = it says something else */
  followRedirect(error: string): { readonly shard: Shard; readonly isAsking: boolean } | undefined;
  /** Shards and places are others than those that are known: it is to be found out soon. */
  refreshTopology(): void;
}
