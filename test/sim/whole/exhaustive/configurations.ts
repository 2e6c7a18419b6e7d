// The settings under which the sweeps run.
import type { Directives } from "../server.ts";

export const CONFIGURATIONS = {
  always: { "cluster-write-acks": 1, appendonly: "yes", appendfsync: "always" },
  everysec: { "cluster-write-acks": 1, appendonly: "yes", appendfsync: "everysec" },
  memory: { "cluster-write-acks": 1 },
  /** Asynchronous replication, without persistence. */
  default: {},
} as const satisfies Record<string, Directives>;

export type Configuration = keyof typeof CONFIGURATIONS;
