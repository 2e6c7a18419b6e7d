// The validated settings of one pool.
import type { UserDefinitions } from "../../acl/users.ts";
import type { Address } from "../../client/address.ts";
import type { DistributionOptions, WeightedShard } from "../routing/distribution.ts";
import type { PoolTls } from "./tls.ts";

export interface ListenSettings extends Address {
  /** Permissions of the Unix socket file. 0 = the system's default. */
  readonly mode: number;
  /** Length of the accept queue. */
  readonly backlog: number;
  /** Other processes may listen on the same port. */
  readonly isShared: boolean;
}

export interface ShardSettings extends WeightedShard {
  /** Undefined if Sentinel supplies the address. */
  readonly address: Address | undefined;
}

export interface PoolSettings extends PoolTls {
  readonly name: string;
  readonly listen: ListenSettings;
  readonly spread: DistributionOptions;
  readonly shards: readonly ShardSettings[];
  /** The sentinels that monitor the shards' masters. Empty = fixed addresses. */
  readonly sentinels: readonly Address[];
  /** Credentials for the sentinels. An empty password skips AUTH; an empty user is the default user. */
  readonly sentinelUser: string | Uint8Array;
  readonly sentinelPassword: string | Uint8Array;
  /** Seed nodes of a cluster. Empty = independent shards. */
  readonly cluster: readonly Address[];
  /** The cluster nodes that serve read-only commands. */
  readonly readFrom: "master" | "replica" | "any";
  /** Credentials for the shards. An empty password skips AUTH; an empty user is the default user. */
  readonly user: string | Uint8Array;
  readonly password: string | Uint8Array;
  /** The users that clients authenticate as. */
  readonly users: UserDefinitions;
  /** Refuse the clients of other machines, because nothing in the pool's settings controls access. */
  readonly isProtected: boolean;
  readonly database: number;
  /** Processes that share the port. */
  readonly workerCount: number;
  /** 0 = no statistics. */
  readonly statsPort: number;
  /** Limit per process. 0 = limited only by open files. */
  readonly maxClients: number;
  /** Limit on a client's undecoded input, open transaction and subscriptions. */
  readonly inputLimitBytes: number;
  /** Limit on a client's unread replies. A single reply may exceed it. */
  readonly outputLimitBytes: number;
  /** Reply timeout of a shard. 0 = none. */
  readonly timeoutMs: number;
  readonly preconnects: boolean;
  /** Enables TCP keepalive for clients. */
  readonly keepsAlive: boolean;
  /** Connections to each shard that clients share. */
  readonly connectionCount: number;
  /** Temporarily ejects a shard that fails repeatedly. Its keys go to the other shards. */
  readonly ejectsShards: boolean;
  readonly failureLimit: number;
  readonly retryAfterMs: number;
  /** FLUSHALL, KEYS and their like go to all shards. */
  readonly fansOut: boolean;
}
