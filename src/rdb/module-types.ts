// The types of Redis's modules that slotmesh implements, and that other servers may lack.

export interface ModuleType {
  /** The reply of TYPE, and the name in an RDB. */
  readonly name: string;
  /** For messages, in the singular. */
  readonly noun: string;
  /** The Redis module that provides the type. */
  readonly module: string;
  /** A command that needs arguments, and that only a server with the type has. */
  readonly probe: string;
}

export const JSON_TYPE: ModuleType = {
  name: "ReJSON-RL",
  noun: "JSON document",
  module: "RedisJSON",
  probe: "JSON.GET",
};

export const BLOOM_TYPE: ModuleType = {
  name: "MBbloom--",
  noun: "Bloom filter",
  module: "RedisBloom",
  // valkey-bloom has most BF commands, but not this one, and its values have another type.
  probe: "BF.SCANDUMP",
};

export const MODULE_TYPES: readonly ModuleType[] = [JSON_TYPE, BLOOM_TYPE];

/** Such as "JSON documents (ReJSON-RL) and Bloom filters (MBbloom--)". */
export const typesText = (types: readonly ModuleType[]): string =>
  types.map(({ noun, name }) => `${noun}s (${name})`).join(" and ");

/** Such as "RedisJSON and RedisBloom". */
export const modulesText = (types: readonly ModuleType[]): string =>
  types.map(({ module }) => module).join(" and ");
