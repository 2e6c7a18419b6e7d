// How a replica announces the RDB versions and the types that it reads.
import { MODULE_TYPES } from "../rdb/module-types.ts";

/** Sent as `REPLCONF capa` by a slotmesh replica that reads Redis's RDB versions up to 14. */
export const RDB_CAPABILITY = "slotmesh-rdb-14";

/** Sent likewise by a replica with `cluster-pinned-databases`, followed by its highest database. */
export const PINNED_CAPABILITY = "slotmesh-pinned-";

/** Sent with PINNED_CAPABILITY by a replica that stores the search indexes of pinned databases. */
export const DATABASE_INDEXES_CAPABILITY = "slotmesh-db-indexes";

/** Sent by a replica that reads the options which search indexes have since release 0.5.0, such as aliases. */
export const INDEX_OPTIONS_CAPABILITY = "slotmesh-aliases";

/** The arguments of REPLCONF that every replication client of this release sends. */
export const CAPABILITY_ARGUMENTS: readonly string[] = [
  "eof",
  "psync2",
  INDEX_OPTIONS_CAPABILITY,
  RDB_CAPABILITY,
  ...new Set(MODULE_TYPES.map(({ capability }) => capability)),
].flatMap((name) => ["capa", name]);

/** Fields of INFO replication: the module types that the data has, and the replicas that may lack them. */
export const TYPES_IN_USE_FIELD = "module_types_in_use";
export const UNCONFIRMED_REPLICAS_FIELD = "module_types_unconfirmed_replicas";

/** The first major release of Valkey that has its own RDB format, and expiring hash fields. */
export const VALKEY_FORMAT_RELEASE = 9;
