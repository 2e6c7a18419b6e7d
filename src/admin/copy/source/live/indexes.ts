// Lists the search indexes of a live deployment. No command returns an exact definition: FT.INFO omits options.
import { indexesText } from "../../../../rdb/indexes/stored-index.ts";
import type { Master } from "./masters.ts";
import { isError, isUnknownCommand, itemsOf, textOf } from "./replies.ts";

/** Returns the sorted names on the first master, as byte strings, or undefined if the master denies FT._LIST. */
export async function readIndexNames([master]: readonly Master[]): Promise<string[] | undefined> {
  if (master === undefined) return [];
  const reply = await master.link.reply("FT._LIST");
  if (isUnknownCommand(reply)) return [];
  return isError(reply) ? undefined : itemsOf(reply).map(textOf).toSorted();
}

export const indexesLeftOut = (names: readonly string[]): string =>
  `SCAN cannot read the definition of the ${indexesText(names)}. Repeat FT.CREATE on the target, or allow PSYNC.`;
