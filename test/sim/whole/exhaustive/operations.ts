// The operations that the second sweep interrupts at each of their steps.
import { beginAtomicMigration } from "../migrations.ts";
import type { Shard } from "../cluster.ts";
import type { Configuration } from "./configurations.ts";
import { SLOT } from "./judged-cluster.ts";

interface Definition {
  readonly words: string;
  /** The numbers of the machines of each shard, starting with its master. */
  readonly layout: readonly (readonly number[])[];
  /** True if another node than n1 must own the slot after the operation. */
  readonly movesSlot: boolean;
  readonly configurations: readonly Configuration[];
  /** Starts the operation. A fault may swallow any reply. */
  begin(shards: readonly Shard[]): Promise<unknown>;
}

export const OPERATIONS = {
  election: {
    words: "the election after the crash of n1",
    layout: [[1, 2, 3], [5], [6]],
    movesSlot: true,
    configurations: ["default"],
    begin: async ([shard]) => shard![0]!.kill(),
  },
  removal: {
    words: "the removal of n2 from the in-sync list after its crash",
    layout: [[1, 2], [5], [6]],
    movesSlot: false,
    configurations: ["default"],
    begin: async ([shard]) => shard![1]!.kill(),
  },
  restart: {
    words: "the recovery of n1 after its restart",
    layout: [[1, 2], [5], [6]],
    movesSlot: false,
    configurations: ["default"],
    async begin([shard]) {
      shard![0]!.kill();
      shard![0]!.start();
    },
  },
  failover: {
    words: "CLUSTER FAILOVER from n1 to n2",
    layout: [[1, 2], [5], [6]],
    movesSlot: true,
    configurations: ["default", "async"],
    begin: ([shard]) => shard![1]!.call("CLUSTER", "FAILOVER"),
  },
  shutdown: {
    words: "the failover on the shutdown of n1",
    layout: [[1, 2], [5], [6]],
    movesSlot: true,
    configurations: ["default", "async"],
    begin: ([shard]) =>
      shard![0]!.connect().pipeline([["CONFIG", "SET", "auto-failover-on-shutdown", "yes"], ["SHUTDOWN"]]),
  },
  migration: {
    words: "the atomic slot migration from n1 to n5",
    layout: [[1, 2], [5, 7], [6]],
    movesSlot: true,
    configurations: ["default", "async"],
    begin: ([source, target]) => beginAtomicMigration(source![0]!, target![0]!, SLOT),
  },
} as const satisfies Record<string, Definition>;

export type Operation = keyof typeof OPERATIONS;
