// Short-lived connections to all masters of a deployment, for the queries before and after a copy.
import { sum } from "../base/numbers.ts";
import { type CommandLink, withLinks } from "../client/command-link.ts";
import { ignoreErrorReply } from "../client/errors.ts";
import { readInfo, readKeyCounts, type Requester } from "../client/info.ts";
import { numberIn } from "../resp/info-fields.ts";
import { connectServer, type Deployment, type CopiedShard } from "./deployment.ts";

/** A shard with a connection, which has database 0 selected between calls. */
export type ConnectedMaster = CopiedShard & CommandLink;

/** Calls `use` with a connection to each master, in the order of the shards, and closes the connections afterwards. */
export async function withMasters<T>(
  { shards }: Deployment,
  use: (masters: readonly ConnectedMaster[]) => Promise<T>,
): Promise<T> {
  const openings = shards.map(({ target }) => connectServer(target));
  return await withLinks(openings, (links) => use(links.map((link, i) => Object.assign(link, shards[i]))));
}

/** Returns the number of keys in all databases of a server, or undefined if the server denies INFO. */
export async function readKeyCount(server: Requester): Promise<number | undefined> {
  const keys = await readKeyCounts(server).catch(ignoreErrorReply);
  return keys && sum(keys.values());
}

/** Returns the memory that the keys of a deployment use. A master that denies INFO counts as 0. */
export function readDatasetBytes(deployment: Deployment): Promise<number> {
  const read = async (master: Requester): Promise<number> =>
    numberIn(await readInfo(master, "memory").catch(ignoreErrorReply), "used_memory_dataset");
  return withMasters(deployment, async (masters) => sum(await Promise.all(masters.map(read))));
}
