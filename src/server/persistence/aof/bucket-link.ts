// What a node knows of its bucket. The implementation in ../bucket/ is loaded only by a server that has one.
import type { SyncSteps } from "../../../io/files/sync-steps.ts";
import type { AofPart } from "../../../log/aof-manifest.ts";
import type { Field } from "../../../resp/info-fields.ts";

/** The suffix after `appendfilename` of the file that relates the AOF to a bucket. See ../bucket/marks.ts. */
export const MARKS_SUFFIX = ".bucket";
/** A server without a bucket renames that file, because the AOF may then get writes that the file does not describe. */
export const DETACHED_MARKS_SUFFIX = ".bucket-detached";

export interface BucketLink {
  /** Takes the lease, and restores the AOF if necessary. Call before loading. Rejects with a StartError. */
  open(): Promise<void>;
  /** Resolves when the bucket has the loaded data. Rejects with a StartError. */
  begin(): Promise<void>;
  /** Ships at once. Returns a function that is true when the bucket has everything that was logged so far. */
  requestSync(): () => boolean;
  /**
   * Like `requestSync`, for a node that has paused its writes in order to stop. The function returns false while the
   * wait should continue, and the cause if it has failed.
   */
  requestFinalSync(): () => boolean | string;
  /** Lets the next server start at once. The node must accept no more writes. Never rejects. */
  release(): Promise<void>;
  /** Ends all requests, without shipping or releasing anything. */
  stop(): void;
  readonly infoFields: readonly Field[];

  /**
   * The AOF continues in this file. Returns the steps that must run before the manifest lists it, and before anything is
   * appended to it. Throws DiskError.
   */
  onIncrement(increment: AofPart, sizeBytes: number): SyncSteps;
  /** The manifest lists a new base, which has the data as of the last `onIncrement`. */
  onBase(path: string): void;
  /** The AOF has stopped, so the log has a gap until the next base. */
  onGap(): void;
}
