// Counts the keys of a live deployment with INFO or DBSIZE.
import { addCount, sum } from "../../base/numbers.ts";
import { withLink } from "../../client/command-link.ts";
import { readOptionalInfo } from "../../client/info.ts";
import { commandTable } from "../../commands/families.ts";
import { attributesIn, type Info, numberIn } from "../../resp/info-fields.ts";
import type { Deployment } from "../deployment.ts";
import { Selection } from "../selection.ts";
import { readDatabases, withoutUnserved } from "../source/live/databases.ts";
import { createReadingLink } from "../source/live/link.ts";

export interface KeyStats {
  /** The keys by database, including expired keys that the server has not deleted yet. */
  readonly keys: ReadonlyMap<number, number>;
  /** False if the user may not count the keys. */
  readonly isCounted: boolean;
  /** False if the user may not see every database. */
  readonly hasAllDatabases: boolean;
  /** The memory that the keys use. 0 if unknown. */
  readonly datasetBytes: number;
  /** True for a replica that has no link to its master. */
  readonly isDetached: boolean;
  /** True if INFO has the statistics of commands. */
  readonly countsCommands: boolean;
  /** Undefined if the user may not run INFO. */
  readonly revision: Revision | undefined;
}

interface Revision {
  /** The writes and evictions that each master has counted. A snapshot resets the writes. */
  readonly changes: readonly number[];
  /** Changes with every snapshot. */
  readonly saves: string;
  /** The calls of write commands, including those that changed nothing. A snapshot does not reset them. */
  readonly writeCalls: number;
}

const CHANGES = "rdb_changes_since_last_save";

export async function readKeyStats({ shards }: Deployment): Promise<KeyStats> {
  const parts = await Promise.all(
    shards.map((shard) =>
      withLink(createReadingLink(shard.target), async (link) => {
        const [databases, info] = await Promise.all([
          readDatabases(link),
          readOptionalInfo(link, "default", "commandstats"),
        ]);
        return [{ ...databases, keys: await withoutUnserved(link, shard, databases.keys) }, info] as const;
      }),
    ),
  );
  const keys = new Map<number, number>();
  const sizes = parts.flatMap(([databases]) => [...databases.keys]);
  for (const [database, size = 0] of sizes) addCount(keys, database, size);
  const infos = parts.map(([, info]) => info);
  const revision: Revision = {
    changes: infos.map((info) => Number(info.get(CHANGES)) + numberIn(info, "evicted_keys")),
    saves: infos.flatMap((info) => [info.get("rdb_saves"), info.get("rdb_last_save_time")]).join(),
    writeCalls: sum(infos.map(writeCallsIn)),
  };
  return {
    keys,
    isCounted: sizes.every(([, size]) => size !== undefined),
    hasAllDatabases: parts.every(([{ isComplete }]) => isComplete),
    datasetBytes: sum(infos.map((info) => numberIn(info, "used_memory_dataset"))),
    isDetached: infos.some((info) => info.get("master_link_status") === "down"),
    countsCommands: infos.every((info) => info.keys().some((name) => name.startsWith("cmdstat_"))),
    revision: infos.every((info) => info.has(CHANGES)) ? revision : undefined,
  };
}

function writeCallsIn(info: Info): number {
  const writes = commandTable.rows.filter(({ command }) => command.flags.includes("write"));
  return sum(writes.map(({ fullName }) => numberIn(attributesIn(info, `cmdstat_${fullName}`), "calls")));
}

/** Returns undefined if unknown. */
export function hasChangedBetween(
  { revision: first }: KeyStats,
  { revision: last, countsCommands }: KeyStats,
): boolean | undefined {
  if (first === undefined || last === undefined) return undefined;
  if (last.changes.some((changes, i) => changes > first.changes[i]!)) return true;
  if (first.saves === last.saves && first.changes.join() === last.changes.join()) return false;
  // A snapshot, such as that of the import's own PSYNC, has reset the changes.
  return countsCommands ? first.writeCalls !== last.writeCalls : undefined;
}

/** Returns the keys of the databases that the selection does not skip. */
export function totalKeys({ keys }: KeyStats, selection = new Selection()): number {
  const selected = [...keys].filter(([database]) => selection.targetDatabase(database) !== undefined);
  return sum(selected.map(([, size]) => size));
}
