// Lists the search indexes of a live deployment. Only slotmesh returns exact definitions: FT.INFO omits options.
import { DATABASE_COUNT } from "../../../../assembly/abi.ts";
import type { CommandLink } from "../../../client/command-link.ts";
import { readOptionalInfo } from "../../../client/info.ts";
import { isError, isRefusal, isUnknownCommand, itemsOf, textOf } from "../../../client/replies.ts";
import type { StoredIndex } from "../../../rdb/indexes/stored-index.ts";
import type { RawReply } from "../../../resp/reply-reader.ts";
import { type CopiedShard, type Deployment, proxyRemedyOf } from "../../deployment.ts";
import { type IndexName, namesText } from "../../index-names.ts";
import { ownsDatabase } from "../../key-slots.ts";
import { isUnserved } from "./databases.ts";
import type { Master } from "./masters.ts";

/** Without OWN, a database also lists the indexes of database 0. */
const LIST_OWN = ["FT._LIST", "WITHDEFINITIONS", "OWN"] as const;

export interface LiveIndex extends IndexName {
  /** The arguments of FT.CREATE after the name. Undefined if the server lists only the name. */
  readonly options: readonly string[] | undefined;
}

/** Resolves to the reply of FT._LIST, or to the error of SELECT. */
export async function listIndexes(
  link: CommandLink,
  { product }: CopiedShard,
  database: number,
): Promise<RawReply> {
  if (database === 0) {
    const list =
      product === "slotmesh" || product === undefined
        ? await link.askRaw("FT._LIST", "WITHDEFINITIONS")
        : undefined;
    return list === undefined || isError(list) ? await link.askRaw("FT._LIST") : list;
  }
  const [selected, list] = await link.pipeline([["SELECT", database], LIST_OWN, ["SELECT", 0]]);
  return isError(selected) ? selected : list!;
}

export const indexesIn = (list: RawReply, database: number): LiveIndex[] =>
  itemsOf(list).map((item) => {
    if (!Array.isArray(item)) return { database, name: textOf(item), options: undefined };
    return { database, name: textOf(item[0]), options: item.slice(1).map(textOf) };
  });

/** Returns the indexes of all databases, or undefined if the first master denies FT._LIST. */
export async function readIndexes(masters: readonly Master[]): Promise<LiveIndex[] | undefined> {
  const [first] = masters;
  if (first === undefined) return [];
  const list = await listIndexes(first.link, first.shard, 0);
  if (isUnknownCommand(list)) return [];
  if (isError(list)) return undefined;
  const indexes = indexesIn(list, 0);
  for (const { link, shard } of masters)
    for (const database of await indexedDatabasesOf({ link, shard })) {
      if (database === 0 || ownsDatabase(shard, database) === false) continue;
      const own = await listIndexes(link, shard, database);
      if (!isRefusal(own) && !isUnserved(own))
        indexes.push(...indexesIn(link.checked("FT._LIST", own), database));
    }
  return indexes;
}

/** Returns the databases that may have indexes. The proxy does not list them, and a user may be denied INFO. */
async function indexedDatabasesOf({ link, shard }: Master): Promise<number[]> {
  if (shard.product === undefined || shard.proxyRemedy !== undefined)
    return Array.from({ length: DATABASE_COUNT }, (_, database) => database);
  const listed = (await readOptionalInfo(link, "search")).get("search_index_databases");
  return listed?.split(",").map(Number) ?? [];
}

/** Leaves out the indexes without a definition. The version is arbitrary, because only one master lists each index. */
export const storedFormOf = (indexes: readonly LiveIndex[]): StoredIndex[] =>
  indexes.flatMap(({ options, ...name }) =>
    options ? { ...name, options, version: { counter: 1, origin: "" } } : [],
  );

export const indexesLeftOut = (source: Deployment, names: readonly IndexName[]): string =>
  `SCAN cannot read the definition of the ${namesText(...names)}. Repeat FT.CREATE on the target, or use PSYNC. ${proxyRemedyOf(source) ?? "Allow it with +psync +replconf."}`;

export const mayHaveIndexes = async ({ link }: Master): Promise<boolean> =>
  (await readOptionalInfo(link, "search")).get("search_number_of_indexes") !== "0";

export const indexesDenied = (source: Deployment): string =>
  `Search indexes are left out, if there are any. ${proxyRemedyOf(source) ?? "To list them, allow FT._LIST with +ft._list."}`;
