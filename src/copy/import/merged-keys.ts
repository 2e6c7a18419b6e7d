// Refuses an import in which `--map-db` merges databases that share a key. A live source can look keys up, so unlike
// restore/collisions.ts, the search needs no table of names.
import { isErrorReply, OperatorError } from "../../client/errors.ts";
import { collisionError, Selection } from "../selection.ts";
import { KeyReader } from "../source/key-reader.ts";
import { KeyListing, type Page } from "../source/live/key-listing.ts";
import { withLiveMasters } from "../source/live/masters.ts";
import type { KeyStats } from "./key-stats.ts";
import type { Sides } from "./model.ts";

const SEARCH_DENIED =
  "--map-db may merge databases, and the source's user may not search them for a shared key. Allow ~* +@read +select, or pass --skip-db for one of the databases.";

/** Rejects with an OperatorError if there is a shared key, or if the source does not allow the search. */
export async function refuseSharedKeys(
  { source, selection, decoder }: Sides,
  keyStats: KeyStats,
): Promise<void> {
  // If the source hides its databases, any database of a mapping may have keys.
  const hidden = keyStats.hasAllDatabases ? [] : [...(selection.options.mappedDatabases ?? [])].flat();
  const databases = [...new Set([...keyStats.keys.keys(), ...hidden])];
  const lowerMergedWith = (database: number): number[] => {
    const target = selection.targetDatabase(database);
    return databases.filter(
      (other) => other < database && target !== undefined && selection.targetDatabase(other) === target,
    );
  };
  const skippedDatabases = new Set(databases.filter((database) => lowerMergedWith(database).length === 0));
  if (skippedDatabases.size === databases.length) return;
  if (!keyStats.hasAllDatabases) throw new OperatorError(SEARCH_DENIED);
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
    throw isErrorReply(error, "NOPERM ") ? new OperatorError(SEARCH_DENIED) : error;
  } finally {
    reader.close();
  }
}
