// Reads how many keys the masters of a target have.
import { sum } from "../../../base/numbers.ts";
import { ignoreErrorReply } from "../../../client/errors.ts";
import { readInfo, readKeyCounts } from "../../../client/info.ts";
import { numberIn } from "../../../resp/info-fields.ts";
import { fieldsOf } from "../../../resp/reply-reader.ts";
import type { ConnectedMaster } from "../../connected-masters.ts";
import { isUnserved, withoutUnserved } from "../../source/live/databases.ts";

/** Without INFO, only this many databases are counted. */
const MAX_PROBED_DATABASES = 1024;

/** Returns a numeric setting, or NaN if the master denies CONFIG. */
export const readSetting = async (master: ConnectedMaster, name: string): Promise<number> =>
  Number(fieldsOf(await master.ask("CONFIG", "GET", name).catch(ignoreErrorReply)).get(name));

/** Returns the number of keys in all databases of all masters. */
export const countKeys = async (masters: readonly ConnectedMaster[]): Promise<number> =>
  sum(await Promise.all(masters.map(countOwnKeys)));

async function countOwnKeys(master: ConnectedMaster): Promise<number> {
  const reported = await readKeyCounts(master).catch(ignoreErrorReply);
  if (reported !== undefined) return sum((await withoutUnserved(master, master, reported)).values());
  let keys = Number(await master.ask("DBSIZE"));
  let database = 1;
  for (; database < MAX_PROBED_DATABASES; database++) {
    if ((await master.ask("SELECT", database).catch(ignoreErrorReply)) === undefined) break;
    const size = await master.askRaw("DBSIZE");
    if (!isUnserved(size)) keys += Number(master.checked("DBSIZE", size));
  }
  if (database > 1) await master.ask("SELECT", 0);
  return keys;
}

/** Returns the number of keys that each master has evicted since its start, by address, if INFO reports it. */
export async function readEvictions(
  masters: readonly ConnectedMaster[],
): Promise<ReadonlyMap<string, number>> {
  const read = async (master: ConnectedMaster): Promise<[string, number][]> => {
    const info = await readInfo(master, "stats").catch(ignoreErrorReply);
    return info?.has("evicted_keys") === true ? [[master.address, numberIn(info, "evicted_keys")]] : [];
  };
  return new Map((await Promise.all(masters.map(read))).flat());
}
