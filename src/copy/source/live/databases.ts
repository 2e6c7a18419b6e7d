// Finds the databases of a live server that have keys, also for a user who may not run INFO.
import { infoFields } from "../../../resp/info-fields.ts";
import { parseKeyspace } from "../../connected-masters.ts";
import type { SourceLink } from "./link.ts";
import { isError, isRefusal, textOf } from "./replies.ts";

/** The number of databases that one pipeline probes. It covers the default of 16, and the first invalid index. */
const PROBED_DATABASES = 17;

export interface Databases {
  /** The number of keys in each database that may have keys. Undefined if the user may not count them. */
  readonly keys: ReadonlyMap<number, number | undefined>;
  /** False if the user may run neither INFO nor SELECT, so that further databases may have keys. */
  readonly isComplete: boolean;
}

/** Returns "" if the server denies INFO. */
async function readInfoText(link: SourceLink, section: string): Promise<string> {
  const reply = await link.reply("INFO", section);
  return isRefusal(reply) ? "" : textOf(link.checked("INFO", reply));
}

/** Returns no fields if the server denies INFO. */
export const readInfo = async (link: SourceLink, section: string): Promise<ReadonlyMap<string, string>> =>
  infoFields(await readInfoText(link, section));

export async function readDatabases(link: SourceLink): Promise<Databases> {
  const keys = parseKeyspace(await readInfoText(link, "keyspace"));
  return keys === undefined ? await probeDatabases(link) : { keys, isComplete: true };
}

async function probeDatabases(link: SourceLink): Promise<Databases> {
  const keys = new Map<number, number | undefined>();
  for (let first = 0; ; first += PROBED_DATABASES) {
    const numbers = Array.from({ length: PROBED_DATABASES }, (_, i) => first + i);
    const probes = numbers.flatMap((database) => [["SELECT", database], ["DBSIZE"]]);
    const replies = await link.pipeline([...probes, ["SELECT", 0]]);
    let isDenied = false;
    for (const [i, database] of numbers.entries()) {
      const [selected, size] = [replies[2 * i], replies[2 * i + 1]];
      if (database > 0 && isError(selected)) {
        if (/out of range|invalid DB index|cluster mode/i.test(selected.message))
          return { keys, isComplete: !isDenied };
        isDenied = true;
      } else if (isRefusal(size)) keys.set(database, undefined);
      else if (link.checked("DBSIZE", size) !== 0) keys.set(database, Number(size));
    }
    if (isDenied) return { keys, isComplete: false };
  }
}
