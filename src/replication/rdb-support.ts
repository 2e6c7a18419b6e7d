// How a replica announces the RDB versions that it reads.

/** Sent as `REPLCONF capa` by a slotmesh replica that reads Redis's RDB versions up to 14. */
export const RDB_CAPABILITY = "slotmesh-rdb-14";

/** The first major release of Valkey that has its own RDB format, and expiring hash fields. */
export const VALKEY_FORMAT_RELEASE = 9;
