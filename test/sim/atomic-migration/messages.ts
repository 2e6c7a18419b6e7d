// The messages on the simulated connection between the source and the target of an atomic slot migration.
import type { Version } from "../keys.ts";
import type { Change } from "../replication.ts";

export type MigrationMessage =
  /** A key from the source's snapshot. */
  | { readonly type: "key"; readonly slot: number; readonly key: string; readonly version: Version }
  /** A write on the source after the snapshot. */
  | { readonly type: "change"; readonly change: Change }
  /** A CLUSTER SYNCSLOTS request. */
  | { readonly type: "request"; readonly words: readonly (string | number)[] }
  /** The target's reply to a request. */
  | { readonly type: "line"; readonly line: string };
