// Follows a source as a replica does: a snapshot of each master, and then its replication stream.
import { sum } from "../../../base/numbers.ts";
import { shardsWithSlots } from "../../source/psync.ts";
import { fractionOf } from "../../source/shard-snapshot.ts";
import type { TargetIndexes } from "../../target/indexes.ts";
import { Databases } from "../databases.ts";
import type { Replicator, FollowOptions } from "../model.ts";
import { ExpiryFilter } from "./expiry-filter.ts";
import { LibraryReplicator } from "./libraries.ts";
import { OverwrittenKeys } from "./overwritten-keys.ts";
import { ShardReplicator, type ShardParts } from "./shard-replicator.ts";

export interface PsyncFollowOptions extends FollowOptions {
  /** True if the target has keys before the first copy. */
  readonly hasOtherKeys: boolean;
  /** Undefined to ignore the changes of search indexes. */
  readonly indexes?: Pick<TargetIndexes, "source" | "update"> | undefined;
  /** See `RecopyParts`. */
  readonly largeValueBytes?: number | undefined;
}

/** Starts at once. A shard's stream is applied as soon as its own snapshot is complete. */
export function followWithPsync(options: PsyncFollowOptions): Replicator {
  const { source, selection, writer } = options;
  const parts: ShardParts = {
    ...options,
    databases: new Databases(selection),
    expiries: new ExpiryFilter(),
    overwritten: new OverwrittenKeys(options.hasOtherKeys),
    libraries: new LibraryReplicator(writer),
  };
  const shards = shardsWithSlots(source).map((shard) => new ShardReplicator(shard, parts));
  let isClosed = false;
  const close = (): void => {
    isClosed = true;
    for (const shard of shards) shard.close();
  };
  let firstError: { readonly error: unknown } | undefined;
  const { promise: failure, reject: reportFailure } = Promise.withResolvers<never>();
  /** Stops all shards. Their further errors are only consequences of the first. */
  const fail = (error: unknown): never => {
    if (!isClosed) reportFailure(error);
    firstError ??= { error };
    close();
    throw firstError.error;
  };
  const guarded = <T>(work: Promise<T>[]): Promise<T[]> => Promise.all(work).catch(fail);

  const copies = shards.map((shard) => shard.copy());
  const copied = guarded(copies).then(() => {});
  const following = guarded([
    writer.failure,
    ...shards.map((shard, i) => copies[i]!.then(() => shard.follow())),
  ]);
  // A caller may await any of these, or none.
  for (const promise of [failure, copied, following]) promise.catch(() => {});

  return {
    get fraction(): number {
      return fractionOf(shards.map(({ snapshot }) => snapshot));
    },
    copied,
    failure,
    async lag() {
      const behind = sum(await guarded(shards.map((shard) => shard.behindBytes())));
      if (firstError !== undefined) throw firstError.error;
      const isStalled = shards.some((shard) => shard.isStalled);
      return { behind, unit: "bytes", writes: sum(shards.map(({ writes }) => writes)), isStalled };
    },
    async catchUp() {
      await guarded(shards.map((shard) => shard.catchUp()));
      if (firstError !== undefined) throw firstError.error;
    },
    close,
  };
}
