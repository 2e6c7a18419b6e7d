// The options and the report of an import.
import type { Target } from "../../client/resp-client.ts";
import type { CompletenessOptions } from "../completeness.ts";
import type { Deployment } from "../deployment.ts";
import type { LoopOptions } from "../follow/loop.ts";
import type { Skipped } from "../omissions.ts";
import type { Selection } from "../selection.ts";
import type { ValueDecoder } from "../source/values.ts";

export type Method = "psync" | "scan";

export interface ImportOptions extends CompletenessOptions {
  readonly source: Target;
  /** Set if the source is the server of this directory of `openServer`. */
  readonly sourceDirectory?: string | undefined;
  readonly target: Target;
  /** Default: all keys. */
  readonly selection?: Selection;
  /** True to accept a target that has keys. Default: false. */
  readonly replaces?: boolean;
  /** True to only warn if the data does not seem to fit. Default: false. */
  readonly skipsMemoryCheck?: boolean | undefined;
  /** True to let the target evict keys, including its own. Default: false. */
  readonly allowsEviction?: boolean | undefined;
  /** True to allow the deletion of keys that the source lacks, on a target that was empty. Default: false. */
  readonly prunes?: boolean;
  /** Default: PSYNC if every master of the source allows it. */
  readonly method?: Method | undefined;
  /** Enables following. Called once the first copy is complete. */
  readonly follow?: (() => LoopOptions) | undefined;
  /** See `ReaderOptions`. */
  readonly largeValueBytes?: number;
}

export interface Sides {
  readonly source: Deployment;
  readonly target: Deployment;
  readonly selection: Selection;
  readonly decoder: ValueDecoder;
  /** True if the target was empty before the first run. */
  readonly wasEmpty: boolean;
  /** See `ImportOptions`. */
  readonly prunes: boolean;
}

export interface ImportCounts {
  /** The keys in the selected databases, whatever `--match` selects. Null if the user may not count them. */
  readonly sourceKeys: number | null;
  readonly targetKeys: number | null;
  /**
   * - `equal`: the counts are equal.
   * - `complete`: the counts alone prove nothing, but the target lacks no selected key.
   * - `source-changed`: the source may have received writes after the copy, so its count proves nothing. Needs `allowsLiveSource`.
   * - `unchecked`: the counts differ or cannot be compared, and a side did not allow a comparison of the key names. Needs `allowsPartial`.
   */
  readonly result: "equal" | "complete" | "source-changed" | "unchecked";
}

export interface PlanReport {
  readonly ok: true;
  readonly dryRun: boolean;
  readonly source: string;
  readonly target: string;
  readonly method: Method;
  readonly follow: boolean;
  /** Sentences about data that is left out or may be incomplete. */
  readonly warnings: readonly string[];
}

export interface ImportReport extends PlanReport {
  /** The keys that the first copy has written. */
  readonly keys: number;
  readonly libraries: number;
  /** The search indexes that the first copy has created. */
  readonly indexes: number;
  /** The number of skipped keys, by the description of their unsupported type. */
  readonly unsupportedKeys: Readonly<Record<string, number>>;
  /** The keys that had expired before they could be written. */
  readonly expiredKeys: number;
  /** The keys that `--match` or `--skip-db` has left out. */
  readonly unselectedKeys: number;
  /** Everything else that was skipped. */
  readonly skipped: Skipped;
  /** The duration of the first copy. */
  readonly elapsedMs: number;
  readonly countCheck: ImportCounts;
}
