// Names of the staging databases: internal databases, inaccessible to clients, for the keys of slots that are
// being imported or have been exported. In the replication stream and in files, a staging database appears as
// database 0 plus its name. redis-server ignores the name and stores the keys in database 0.
import { IMPORTING_DATABASE, EXPORTED_DATABASE } from "../../assembly/abi.ts";

const NAMES: ReadonlyMap<number, string> = new Map([
  [IMPORTING_DATABASE, "arriving"],
  [EXPORTED_DATABASE, "departed"],
]);

/** Returns the name of a staging database, or undefined for a regular database. */
export function stagingName(database: number): string | undefined {
  return NAMES.get(database);
}

/** Returns the number of the staging database with this name, or undefined if there is none. */
export function stagingDatabase(name: string | undefined): number | undefined {
  for (const [database, each] of NAMES) if (each === name) return database;
  return undefined;
}
