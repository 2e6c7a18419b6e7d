// The errors about an index that is missing or incomplete, and about a search without a complete answer.
import { ReplyError } from "../../resp/errors.ts";

const QUOTED_NAME_BYTES = 256;

const quoted = (name: string): string => name.slice(0, QUOTED_NAME_BYTES);

/** Packages look for the text of RediSearch 2.10 or of 8.0, so the error has both. */
export const noSuchIndex = (name: string): ReplyError =>
  new ReplyError(`${quoted(name)}: no such index (Unknown index name)`);

/** For FT.ALIASLIST, which only the releases of RediSearch with error codes have. */
export const indexNotFound = (name: string): ReplyError =>
  new ReplyError(`SEARCH_INDEX_NOT_FOUND Index not found: ${quoted(name)}`);

export const indexOfDatabaseZero = (name: string): ReplyError =>
  new ReplyError(
    `${noSuchIndex(name).message} in this database. SELECT 0 to inspect the index of database 0`,
  );

/** For FT.DROPINDEX: redis-om compares the whole text. */
export const UNKNOWN_INDEX = new ReplyError("Unknown Index name");

export const INDEX_EXISTS = new ReplyError("Index already exists");

/** For a query that has waited for its index. The proxy repeats the query. */
export const DATABASE_LEAVING = new ReplyError("TRYAGAIN The pinned database is changing its owner");

/** @param share the indexed part of the keys, from 0 to 1 */
export const indexNotReady = (name: string, share: number | undefined): ReplyError =>
  new ReplyError(
    `TRYAGAIN Index ${quoted(name)} is still being built` +
      (share === undefined ? "" : ` (${Math.floor(share * 100)}% of the keys are indexed)`),
  );

export const indexOutOfMemory = (name: string): ReplyError =>
  new ReplyError(
    `OOM Index ${quoted(name)} is incomplete, because it does not fit below memory-ceiling. Delete keys or drop an index.`,
  );
