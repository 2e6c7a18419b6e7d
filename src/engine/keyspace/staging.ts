// The numbers of the staging databases. Each database that clients can select has two, which clients cannot see: one
// for the keys that an atomic slot migration is importing, and one for exported keys until they are deleted.
import { DATABASE_COUNT, EXPORTED_DATABASE, IMPORTING_DATABASE } from "../../../assembly/abi.ts";

/** Whether keys are live (0), importing or exported. The value is the number of database 0 in that stage. */
export type Stage = 0 | typeof IMPORTING_DATABASE | typeof EXPORTED_DATABASE;

/** Returns the database that has the keys of a live database in a stage. */
export const inStage = (stage: Stage, database: number): number =>
  stage === 0 ? database : stage + 2 * database;

export const importingDatabase = (database: number): number => inStage(IMPORTING_DATABASE, database);

/** Returns the live database of a staging database. A live database is returned unchanged. */
export const liveDatabase = (database: number): number =>
  database < DATABASE_COUNT ? database : (database - DATABASE_COUNT) >> 1;

export const stageOf = (database: number): Stage =>
  database < DATABASE_COUNT ? 0 : database % 2 === 0 ? IMPORTING_DATABASE : EXPORTED_DATABASE;

export const isImporting = (database: number): boolean => stageOf(database) === IMPORTING_DATABASE;
