// How a replica announces what it can store.
import { LEVEL_1_CAPABILITY, LEVEL_CAPABILITY } from "./peer-level.ts";

/** Sent as `REPLCONF capa` by a replica with `cluster-pinned-databases`, followed by its highest database. */
export const PINNED_CAPABILITY = "slotmesh-pinned-";

/** A master of protocol level 1 refuses replicas or writes unless the replica sends these words. */
const PREVIOUS_CAPABILITIES = [
  LEVEL_1_CAPABILITY,
  "slotmesh-rdb-14",
  "slotmesh-json-bloom",
  "slotmesh-series-sketches",
  "slotmesh-vector-sets",
  "slotmesh-suggestions",
];

/** Such a master also expects this word together with PINNED_CAPABILITY. */
export const DATABASE_INDEXES_CAPABILITY = "slotmesh-db-indexes";

/** The arguments of REPLCONF that every replication client sends. */
export const CAPABILITY_ARGUMENTS: readonly string[] = [
  "eof",
  "psync2",
  LEVEL_CAPABILITY,
  ...PREVIOUS_CAPABILITIES,
].flatMap((name) => ["capa", name]);

/** Fields of INFO replication: the module types that the data has, and the replicas that may lack them. */
export const TYPES_IN_USE_FIELD = "module_types_in_use";
export const UNCONFIRMED_REPLICAS_FIELD = "module_types_unconfirmed_replicas";

/** The first major release of Valkey that has its own RDB format, and expiring hash fields. */
export const VALKEY_FORMAT_RELEASE = 9;
