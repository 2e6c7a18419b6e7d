// Counts the keys of a live deployment with INFO or DBSIZE.
import type { Deployment } from "../deployment.ts";
import { readDatabases, readInfo } from "../source/live/databases.ts";
import { SourceLink } from "../source/live/link.ts";

export interface Census {
  /** The keys by database, including expired keys that the server has not deleted yet. */
  readonly keys: ReadonlyMap<number, number>;
  /** False if the user may not count the keys. */
  readonly isCounted: boolean;
  /** False if the user may not see every database. */
  readonly hasAllDatabases: boolean;
  /** The memory that the keys use. 0 if unknown. */
  readonly datasetBytes: number;
  /** Changes with every write, and with every snapshot. Undefined if the user may not run INFO. */
  readonly revision: string | undefined;
}

const REVISION_FIELDS = ["rdb_changes_since_last_save", "rdb_last_save_time", "rdb_saves"];

export async function takeCensus({ shards }: Deployment): Promise<Census> {
  const parts = await Promise.all(
    shards.map(({ target }) => {
      const link = new SourceLink(target);
      const replies = [readDatabases(link), readInfo(link, "memory"), readInfo(link, "persistence")] as const;
      return Promise.all(replies).finally(() => link.close());
    }),
  );
  const keys = new Map<number, number>();
  const sizes = parts.flatMap(([databases]) => [...databases.keys]);
  for (const [database, size = 0] of sizes) keys.set(database, (keys.get(database) ?? 0) + size);
  const hasRevision = parts.every(([, , persistence]) => persistence.has(REVISION_FIELDS[0]!));
  const revisions = parts.map(([, , persistence]) => REVISION_FIELDS.map((field) => persistence.get(field)));
  return {
    keys,
    isCounted: sizes.every(([, size]) => size !== undefined),
    hasAllDatabases: parts.every(([{ isComplete }]) => isComplete),
    datasetBytes: parts.reduce((sum, [, memory]) => sum + Number(memory.get("used_memory_dataset") ?? 0), 0),
    revision: hasRevision ? revisions.join() : undefined,
  };
}

/** Returns the keys of the databases that `includes` accepts. */
export const totalKeys = ({ keys }: Census, includes = (_database: number): boolean => true): number =>
  [...keys].reduce((sum, [database, size]) => sum + (includes(database) ? size : 0), 0);
