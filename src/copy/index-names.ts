// Identifies a search index of a copy. Two databases may each have an index of the same name.
import { indexesText } from "../rdb/indexes/stored-index.ts";

export interface IndexName {
  readonly database: number;
  /** A byte string. */
  readonly name: string;
}

/** Returns a key for a Map. */
export const indexId = ({ database, name }: IndexName): string => `${database} ${name}`;

export const databasesOf = (indexes: readonly IndexName[]): number[] =>
  [...new Set(indexes.map(({ database }) => database))].toSorted((a, b) => a - b);

export const inDatabase = <T extends IndexName>(indexes: readonly T[], database: number): T[] =>
  indexes.filter((index) => index.database === database);

/** Such as "search indexes books, users and the search index jobs in database 1". */
export function namesText(...indexes: readonly IndexName[]): string {
  const textOf = (database: number): string =>
    indexesText(inDatabase(indexes, database).map(({ name }) => name)) +
    (database === 0 ? "" : ` in database ${database}`);
  return databasesOf(indexes).map(textOf).join(" and the ");
}
