// The FT.AGGREGATE requests of a run. Each reply is reduced to a total and a list of keys, as of a search, so that
// one checker verifies both.
import type { Argument, Plain } from "../../../../support/resp.ts";
import { valueIn } from "../../../../support/search/bare-node.ts";

/** An aggregation's total, followed by its rows. */
export type Table = readonly [number, ...Plain[]];

interface Found {
  readonly total: number;
  readonly keys: string[];
}

export const LOAD_KEY = ["LOAD", 1, "@__key"];
/** TOLIST omits duplicates and COUNT does not, so a repeated document makes the two disagree. */
export const GROUPING: readonly Argument[] =
  "GROUPBY 1 @group REDUCE TOLIST 1 @__key AS keys REDUCE COUNT 0 AS count".split(" ");

/** A node sends these errors before it reads a cursor, so clients repeat the request. */
export const CURSOR_REFUSALS =
  /^-(TRYAGAIN|CLUSTERDOWN|LOADING|BUSY|MASTERDOWN|NOREPLICAS|MISCONF Errors writing to the AOF file)\b/;
/** The cursor's node is unreachable, has restarted, or has closed the cursor with its index. */
export const CURSOR_LOSSES = /^-(ERR the cursor is lost|Cursor not found)/;

export const foundInRows = ([total, ...rows]: Table): Found => ({
  total,
  keys: rows.map((row) => valueIn(row, "__key") as string),
});

/** Throws if the shards' parts of a group are not merged. */
export function foundInGroups([total, ...rows]: Table): Found {
  const names = rows.map((row) => valueIn(row, "group"));
  if (total !== rows.length || new Set(names).size < names.length)
    throw new Error(`an aggregation has the groups ${names} for a total of ${total}`);
  return {
    total: rows.reduce((sum: number, row) => sum + Number(valueIn(row, "count")), 0),
    keys: rows.flatMap((row) => valueIn(row, "keys") as string[]),
  };
}
