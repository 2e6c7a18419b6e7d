// Gives a new node the cluster's users and settings before it starts. The node itself could copy them only once it
// has joined, and would accept the users of its files until then.
import type { Network } from "../../admin/host/survey.ts";
import { readEntries } from "../../admin/settings/shared.ts";
import type { Address } from "../../client/address.ts";
import { ignoreNodeFailure } from "../../client/errors.ts";
import type { LinkPool } from "../../client/link-pool.ts";
import type { Config } from "../../config/config.ts";
import { encodeEntry } from "../../config/shared/entries.ts";
import { incomingFileOf, StoredSettings } from "../../config/shared/stored.ts";
import { updatePrivateFile } from "../../io/files/private-file.ts";

/**
 * Asks all peers, because some may be outdated. Rejects with a DiskError.
 * @param sibling the configuration of the host's first node, which may be the only one with the entries
 */
export async function fetchSettings(
  pool: LinkPool,
  resolve: Network["resolve"],
  peers: readonly Address[],
  config: Config,
  sibling: Config,
): Promise<void> {
  const read = async ({ host, port }: Address): Promise<readonly string[]> => {
    const ip = await resolve(host);
    return ip === undefined ? [] : await readEntries(await pool.linkTo({ host: ip, port }));
  };
  const replies = await Promise.all(peers.map((peer) => read(peer).catch(ignoreNodeFailure)));
  const own = sibling.shared instanceof StoredSettings ? sibling.shared.offer().map(encodeEntry) : [];
  const entries = new Set([...replies.flatMap((each) => each ?? []), ...own]);
  if (entries.size > 0) updatePrivateFile(incomingFileOf(config), [...entries].join("\n"));
}
