// The settings under which the sweeps run.
import type { Directives } from "../server.ts";

export const CONFIGURATIONS = {
  /** An AOF with `appendfsync always`, and replies that wait for the in-sync list. */
  default: {},
  acks: { "cluster-write-acks": 1 },
  everysec: { appendfsync: "everysec" },
  memory: { save: "" },
  async: { "async-replication": "yes", save: "" },
} as const satisfies Record<string, Directives>;

export type Configuration = keyof typeof CONFIGURATIONS;
