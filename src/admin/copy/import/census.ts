// Counts the keys of a live deployment with INFO or DBSIZE.
import type { Deployment } from "../deployment.ts";
import { Selection } from "../selection.ts";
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
  /** Changes with every write, eviction and snapshot. Undefined if the user may not run INFO. */
  readonly revision: string | undefined;
}

const REVISION_FIELDS = [
  "rdb_changes_since_last_save",
  "rdb_last_save_time",
  "rdb_saves",
  "evicted_keys",
] as const;

export async function takeCensus({ shards }: Deployment): Promise<Census> {
  const parts = await Promise.all(
    shards.map(({ target }) => {
      const link = new SourceLink(target);
      return Promise.all([readDatabases(link), readInfo(link, "default")]).finally(() => link.close());
    }),
  );
  const keys = new Map<number, number>();
  const sizes = parts.flatMap(([databases]) => [...databases.keys]);
  for (const [database, size = 0] of sizes) keys.set(database, (keys.get(database) ?? 0) + size);
  const infos = parts.map(([, info]) => info);
  const revision = infos.flatMap((info) => REVISION_FIELDS.map((field) => info.get(field))).join();
  return {
    keys,
    isCounted: sizes.every(([, size]) => size !== undefined),
    hasAllDatabases: parts.every(([{ isComplete }]) => isComplete),
    datasetBytes: infos.reduce((sum, info) => sum + Number(info.get("used_memory_dataset") ?? 0), 0),
    revision: infos.every((info) => info.has(REVISION_FIELDS[0])) ? revision : undefined,
  };
}

/** Returns the keys of the databases that the selection does not skip. */
export function totalKeys({ keys }: Census, selection = new Selection()): number {
  const selected = [...keys].filter(([database]) => selection.targetDatabase(database) !== undefined);
  return selected.reduce((sum, [, size]) => sum + size, 0);
}
