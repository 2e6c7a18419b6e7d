// The connection name with which the proxy marks a connection to a sharded database. HELLO sets a name without any
// permission, and other servers accept it too. docs/contributors/proxy.md describes the effects.

/**
 * What assigns a key to a shard: its slot in a cluster, its `{hash tag}`, or another part of it. With "unchecked",
 * the node refuses no partial answer, because it is the only shard.
 */
const SHARDINGS = ["slot", "tag", "key", "unchecked"] as const;
export type Sharding = (typeof SHARDINGS)[number];

/** A node that understands the name adds this field to its reply to HELLO. */
export const SHARDING_FIELD = "slotmesh_sharding";

export const shardingName = (sharding: Sharding): string => `slotmesh-sharding-${sharding}`;

export const shardingIn = (name: string): Sharding | undefined =>
  SHARDINGS.find((sharding) => name === shardingName(sharding));
