// The Redis version that slotmesh reports to clients and peers.

/**
 * The Redis version that slotmesh is compatible with. HELLO, INFO and RDB files report it as the server
 * version.
 */
export const REDIS_VERSION = "7.0.15";

/** A value of the `compat-version` directive. */
export type CompatVersion = "7.0" | "8";
