// The types of Redis's modules that slotmesh implements, and that other servers may lack.

export interface ModuleType {
  /** The reply of TYPE, and the name in an RDB. */
  readonly name: string;
  /** For messages, in the singular. */
  readonly noun: string;
  /** Default: the noun with an s. */
  readonly plural?: string;
  /** The Redis module that provides the type. */
  readonly module: string;
  /** A command that needs arguments, and that only a server with the type has. */
  readonly probe: string;
  /** The start of the lowercase names of the type's commands, among the commands of modules. */
  readonly commandPrefix: string;
}

export const JSON_TYPE: ModuleType = {
  name: "ReJSON-RL",
  noun: "JSON document",
  module: "RedisJSON",
  probe: "JSON.GET",
  commandPrefix: "json.",
};

export const BLOOM_TYPE: ModuleType = {
  name: "MBbloom--",
  noun: "Bloom filter",
  module: "RedisBloom",
  // valkey-bloom has most BF commands, but not this one, and its values have another type.
  probe: "BF.SCANDUMP",
  commandPrefix: "bf.",
};

export const SERIES_TYPE: ModuleType = {
  name: "TSDB-TYPE",
  noun: "time series",
  plural: "time series",
  module: "RedisTimeSeries",
  probe: "TS.INFO",
  commandPrefix: "ts.",
};

export const CUCKOO_TYPE: ModuleType = {
  name: "MBbloomCF",
  noun: "cuckoo filter",
  module: "RedisBloom",
  probe: "CF.SCANDUMP",
  commandPrefix: "cf.",
};

export const COUNT_MIN_TYPE: ModuleType = {
  name: "CMSk-TYPE",
  noun: "count-min sketch",
  plural: "count-min sketches",
  module: "RedisBloom",
  probe: "CMS.INFO",
  commandPrefix: "cms.",
};

export const TOP_K_TYPE: ModuleType = {
  name: "TopK-TYPE",
  noun: "top-k sketch",
  plural: "top-k sketches",
  module: "RedisBloom",
  probe: "TOPK.INFO",
  commandPrefix: "topk.",
};

export const T_DIGEST_TYPE: ModuleType = {
  name: "TDIS-TYPE",
  noun: "t-digest",
  module: "RedisBloom",
  probe: "TDIGEST.INFO",
  commandPrefix: "tdigest.",
};

export const VECTOR_SET_TYPE: ModuleType = {
  name: "vectorset",
  noun: "vector set",
  module: "vectorset",
  probe: "VDIM",
  commandPrefix: "v",
};

export const SUGGESTIONS_TYPE: ModuleType = {
  name: "trietype0",
  noun: "suggestion dictionary",
  plural: "suggestion dictionaries",
  module: "RediSearch",
  probe: "FT.SUGLEN",
  commandPrefix: "ft.sug",
};

export const MODULE_TYPES: readonly ModuleType[] = [
  JSON_TYPE,
  BLOOM_TYPE,
  SERIES_TYPE,
  CUCKOO_TYPE,
  COUNT_MIN_TYPE,
  TOP_K_TYPE,
  T_DIGEST_TYPE,
  VECTOR_SET_TYPE,
  SUGGESTIONS_TYPE,
];

/** @param name the reply of TYPE */
export const moduleTypeNamed = (name: string): ModuleType | undefined =>
  MODULE_TYPES.find((type) => type.name === name);

const listText = (items: readonly string[]): string =>
  items.length < 2 ? items.join("") : `${items.slice(0, -1).join(", ")} and ${items.at(-1)}`;

/** Such as "JSON documents (ReJSON-RL) and Bloom filters (MBbloom--)". */
export const typesText = (types: readonly ModuleType[]): string =>
  listText(types.map(({ noun, plural = `${noun}s`, name }) => `${plural} (${name})`));

/** Such as "RedisJSON and RedisBloom". */
export const modulesText = (types: readonly ModuleType[]): string =>
  listText([...new Set(types.map(({ module }) => module))]);
