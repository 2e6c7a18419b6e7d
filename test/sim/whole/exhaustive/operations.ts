// The operations that the second sweep interrupts at each of their steps.
import { beginAtomicMigration } from "../migrations.ts";
import type { Shard } from "../cluster.ts";
import type { Configuration } from "./configurations.ts";
import { SLOT } from "./judged-cluster.ts";

interface Definition {
  readonly words: string;
  readonly shardSizes: readonly number[];
  readonly configurations: readonly Configuration[];
  /** Starts the operation, after which another node than n1 must own the slot. A fault may swallow any reply. */
  begin(shards: readonly Shard[]): Promise<unknown>;
}

export const OPERATIONS = {
  election: {
    words: "the election after the crash of n1",
    shardSizes: [3, 1, 1],
    configurations: ["always"],
    begin: async ([shard]) => shard![0]!.kill(),
  },
  failover: {
    words: "CLUSTER FAILOVER from n1 to n2",
    shardSizes: [3, 1, 1],
    configurations: ["always", "default"],
    begin: ([shard]) => shard![1]!.call("CLUSTER", "FAILOVER"),
  },
  shutdown: {
    words: "the failover on the shutdown of n1",
    shardSizes: [3, 1, 1],
    configurations: ["default"],
    begin: ([shard]) =>
      shard![0]!.connect().pipeline([["CONFIG", "SET", "auto-failover-on-shutdown", "yes"], ["SHUTDOWN"]]),
  },
  migration: {
    words: "the atomic slot migration from n1 to n4",
    shardSizes: [3, 3, 1],
    configurations: ["always", "default"],
    begin: ([source, target]) => beginAtomicMigration(source![0]!, target![0]!, SLOT),
  },
} as const satisfies Record<string, Definition>;

export type Operation = keyof typeof OPERATIONS;
