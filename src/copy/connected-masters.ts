// Short-lived connections to all masters of a deployment, for the queries before and after a copy.
import { infoFields } from "../resp/info-fields.ts";
import { sum } from "../admin/counts.ts";
import { ignoreErrorReply } from "../admin/live-cluster.ts";
import type { OpenServer } from "../admin/settings/servers.ts";
import { connectServer, type Deployment, type CopiedShard } from "./deployment.ts";

/** A shard with a connection, which has database 0 selected between calls. */
export type ConnectedMaster = CopiedShard & OpenServer;

/** Calls `use` with a connection to each master, in the order of the shards, and closes the connections afterwards. */
export async function withMasters<T>(
  { shards }: Deployment,
  use: (masters: readonly ConnectedMaster[]) => Promise<T>,
): Promise<T> {
  const openings = shards.map(async (shard) => ({ ...shard, ...(await connectServer(shard.target)) }));
  try {
    return await use(await Promise.all(openings));
  } finally {
    await Promise.allSettled(openings.map(async (opening) => (await opening).close()));
  }
}

/** Returns the number of keys of each database that has any, or undefined if the text is no reply to INFO keyspace. */
export function parseKeyspace(text: string): ReadonlyMap<number, number> | undefined {
  if (!/^# Keyspace/im.test(text)) return undefined;
  const lines = text.matchAll(/^db(\d+):keys=([1-9]\d*)/gm);
  return new Map(Array.from(lines, ([, database, keys]) => [Number(database), Number(keys)]));
}

/** Returns the number of keys in all databases of a server, or undefined if the server denies INFO. */
export async function readKeyCount(server: OpenServer): Promise<number | undefined> {
  const keys = parseKeyspace(String(await server.ask("INFO", "keyspace").catch(ignoreErrorReply)));
  return keys && sum(keys.values());
}

/** Returns the memory that the keys of a deployment use. A master that denies INFO counts as 0. */
export function readDatasetBytes(deployment: Deployment): Promise<number> {
  const read = async (master: OpenServer): Promise<number> => {
    const info = infoFields(String(await master.ask("INFO", "memory").catch(ignoreErrorReply)));
    return Number(info.get("used_memory_dataset") ?? 0);
  };
  return withMasters(deployment, async (masters) => sum(await Promise.all(masters.map(read))));
}
