// Lists the search indexes of a live deployment. No command returns an exact definition: FT.INFO omits options.
import { indexesText } from "../../../rdb/indexes/stored-index.ts";
import { readOptionalInfo } from "../../../client/info.ts";
import { type Deployment, proxyRemedyOf } from "../../deployment.ts";
import type { Master } from "./masters.ts";
import { isError, isUnknownCommand, itemsOf, textOf } from "../../../client/replies.ts";

/** Returns the sorted names on the first master, as byte strings, or undefined if the master denies FT._LIST. */
export async function readIndexNames([master]: readonly Master[]): Promise<string[] | undefined> {
  if (master === undefined) return [];
  const reply = await master.link.askRaw("FT._LIST");
  if (isUnknownCommand(reply)) return [];
  return isError(reply) ? undefined : itemsOf(reply).map(textOf).toSorted();
}

export const indexesLeftOut = (source: Deployment, names: readonly string[]): string =>
  `SCAN cannot read the definition of the ${indexesText(names)}. Repeat FT.CREATE on the target, or use PSYNC. ${proxyRemedyOf(source) ?? "Allow it with +psync +replconf."}`;

export const mayHaveIndexes = async ({ link }: Master): Promise<boolean> =>
  (await readOptionalInfo(link, "search")).get("search_number_of_indexes") !== "0";

export const indexesDenied = (source: Deployment): string =>
  `Search indexes are left out, if there are any. ${proxyRemedyOf(source) ?? "To list them, allow FT._LIST with +ft._list."}`;
