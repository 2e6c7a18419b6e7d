// Names of the staging databases (engine/keyspace/staging.ts). In the replication stream and in files, a staging
// database appears as its live database plus the name of its stage. redis-server ignores the name and stores the
// keys in the live database.
import { ALL_DATABASES, IMPORTING_DATABASE, EXPORTED_DATABASE } from "../../assembly/abi.ts";
import { inStage, liveDatabase, type Stage, stageOf } from "../engine/keyspace/staging.ts";

const NAMES: ReadonlyMap<Stage, string> = new Map([
  [IMPORTING_DATABASE, "arriving"],
  [EXPORTED_DATABASE, "departed"],
]);

/** Returns the name of a staging database's stage, or undefined for a regular database. */
export function stagingName(database: number): string | undefined {
  return database < ALL_DATABASES ? NAMES.get(stageOf(database)) : undefined;
}

/** Returns the staging database with this name that belongs to `database`, or undefined if there is none. */
export function stagingDatabase(name: string | undefined, database = 0): number | undefined {
  if (!Number.isInteger(database) || database < 0 || database >= ALL_DATABASES) return undefined;
  for (const [stage, each] of NAMES) if (each === name) return inStage(stage, liveDatabase(database));
  return undefined;
}
