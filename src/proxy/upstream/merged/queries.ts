// Asks several nodes for their state. A dead or stalled node delays the result only for a limited time.
import { byteText } from "../../../base/byte-text.ts";
import { waitAtMost } from "../../../io/clock.ts";
import { ReplyError } from "../../../resp/errors.ts";
import { ReplyReader, type ReplyValue } from "../../../resp/reply-reader.ts";
import type { ConnectionProfile } from "../profile.ts";
import { outcomeWithin } from "../reply-collector.ts";
import type { ShardSet } from "../shard-set.ts";
import type { ProxyShard } from "../shard.ts";

const SLOT_MAP_WAIT_MS = 250;
const DEFAULT_TIMEOUT_MS = 2000;

export const queryTimeoutOf = ({ settings }: ShardSet): number => settings.timeoutMs || DEFAULT_TIMEOUT_MS;

/** Returns each master once. No redirect corrects a request without keys, so the slot map is checked first. */
export async function currentMasters(set: ShardSet): Promise<readonly ProxyShard[]> {
  if (set.redirects !== undefined && !set.shards.some((shard) => shard.isUnresponsive(SLOT_MAP_WAIT_MS)))
    await waitAtMost(SLOT_MAP_WAIT_MS, set.redirects.syncMasters());
  return [...new Set(set.shards.map(({ server }) => server))];
}

/**
 * Resolves to a node's reply, with byte strings, to a ShardError, or to undefined if the node is silent. A node that is known to be
 * silent is not asked, so requests do not accumulate.
 * @param profile a RESP2 profile. Default: that of the pool.
 */
export async function query(
  node: ProxyShard,
  request: Uint8Array,
  timeoutMs: number,
  profile: ConnectionProfile = { protocol: 2, database: node.pool.database },
): Promise<ReplyValue | undefined> {
  const link = node.link(profile, 0);
  const reply = link.isUnresponsive(timeoutMs) ? undefined : await outcomeWithin(timeoutMs, link, request);
  return reply instanceof Uint8Array ? new ReplyReader(reply).next(byteText) : reply;
}

export const failureOf = ({ name }: ProxyShard, reply: ReplyValue | undefined): ReplyError =>
  reply instanceof ReplyError
    ? reply
    : new ReplyError(`ERR shard ${name}: ${reply === undefined ? "no reply in time" : "unexpected reply"}`);
