// Refuses an import in which `--map-db` merges databases that share a key. A live source can look keys up, so unlike
// restore/collisions.ts, the search needs no table of names.
import { NodeReplyError } from "../../live-cluster.ts";
import { collisionError, Selection } from "../selection.ts";
import { KeyReader } from "../source/key-reader.ts";
import { KeyListing, type Page } from "../source/live/key-listing.ts";
import { withLiveMasters } from "../source/live/masters.ts";
import type { Sides } from "./model.ts";

/**
 * Rejects with an OperatorError that names a shared key. Checks nothing if the source denies SCAN.
 * @param databases the databases of the source that may have keys
 */
export async function refuseSharedKeys(
  { source, selection, decoder }: Sides,
  databases: readonly number[],
): Promise<void> {
  const lowerMergedWith = (database: number): number[] => {
    const target = selection.targetDatabase(database);
    return databases.filter(
      (other) => other < database && target !== undefined && selection.targetDatabase(other) === target,
    );
  };
  const skippedDatabases = new Set(databases.filter((database) => lowerMergedWith(database).length === 0));
  if (skippedDatabases.size === databases.length) return;
  const reader = new KeyReader(source, decoder);
  const check = async ({ database, keys }: Page): Promise<void> => {
    for (const other of lowerMergedWith(database)) {
      const missing = new Set(await reader.missing(other, keys));
      const key = keys.find((each) => !missing.has(each) && selection.includes(database, each));
      if (key !== undefined) throw collisionError(key, database, selection.targetDatabase(database)!);
    }
  };
  try {
    await withLiveMasters(source, async (masters) => {
      const listing = new KeyListing(masters, new Selection({ ...selection.options, skippedDatabases }));
      for await (const pages of listing.rounds()) await Promise.all(pages.map(check));
    });
  } catch (error) {
    // A user who may run only PSYNC can still import.
    if (!(error instanceof NodeReplyError && error.reply.startsWith("NOPERM "))) throw error;
  } finally {
    reader.close();
  }
}
