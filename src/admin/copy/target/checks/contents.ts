// Reads how many keys the masters of a target have.
import { infoFields } from "../../../../resp/info-fields.ts";
import { fieldsOf } from "../../../../resp/reply-reader.ts";
import { ignoreErrorReply } from "../../../live-cluster.ts";
import type { OpenServer } from "../../../settings/servers.ts";
import { connectServer, type Deployment, type Shard } from "../../deployment.ts";

/** Without INFO, only this many databases are counted. */
const MAX_PROBED_DATABASES = 1024;

/** A shard with a connection, which has database 0 selected between calls. */
export type Master = Shard & OpenServer;

/** Calls `use` with a connection to each master, and closes the connections afterwards. */
export async function withMasters<T>(
  { shards }: Deployment,
  use: (masters: readonly Master[]) => Promise<T>,
): Promise<T> {
  const openings = shards.map(async (shard) => ({ ...shard, ...(await connectServer(shard.target)) }));
  try {
    return await use(await Promise.all(openings));
  } finally {
    await Promise.allSettled(openings.map(async (opening) => (await opening).close()));
  }
}

/** Returns no fields if the master denies INFO. */
export const readSection = async (master: Master, section: string): Promise<ReadonlyMap<string, string>> =>
  infoFields(String((await master.ask("INFO", section).catch(ignoreErrorReply)) ?? ""));

/** Returns a numeric setting, or NaN if the master denies CONFIG. */
export const readSetting = async (master: Master, name: string): Promise<number> =>
  Number(fieldsOf(await master.ask("CONFIG", "GET", name).catch(ignoreErrorReply)).get(name));

export const sum = (values: Iterable<number>): number =>
  [...values].reduce((total, value) => total + value, 0);

/** Returns the number of keys in all databases of all masters. */
export const countKeys = async (masters: readonly Master[]): Promise<number> =>
  sum(await Promise.all(masters.map(countOwnKeys)));

async function countOwnKeys(master: Master): Promise<number> {
  const keyspace = await master.ask("INFO", "keyspace").catch(ignoreErrorReply);
  if (typeof keyspace === "string" && keyspace.includes("# Keyspace"))
    return sum(Array.from(keyspace.matchAll(/^db\d+:keys=(\d+)/gm), ([, keys]) => Number(keys)));
  let keys = Number(await master.ask("DBSIZE"));
  let database = 1;
  for (; database < MAX_PROBED_DATABASES; database++) {
    if ((await master.ask("SELECT", database).catch(ignoreErrorReply)) === undefined) break;
    keys += Number(await master.ask("DBSIZE"));
  }
  if (database > 1) await master.ask("SELECT", 0);
  return keys;
}

/** Returns the number of keys that each master has evicted since its start, by address. 0 if INFO is denied. */
export async function readEvictions(masters: readonly Master[]): Promise<ReadonlyMap<string, number>> {
  const read = async (master: Master): Promise<[string, number]> => [
    master.address,
    Number((await readSection(master, "stats")).get("evicted_keys") ?? 0),
  ];
  return new Map(await Promise.all(masters.map(read)));
}
