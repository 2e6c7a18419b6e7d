// Notices the changes of a shard that the slot map does not show, and after which SCAN would skip keys: a restart,
// because each process has its own hash order, and a slot or a key that has left and returned.
import { byteText } from "../../base/byte-text.ts";
import { nowMs } from "../../io/clock.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { ReplyError } from "../../resp/errors.ts";
import { attributesIn, infoFields, numberIn } from "../../resp/info-fields.ts";
import type { ShardLink } from "./link.ts";
import { DEFAULT_PROFILE } from "./profile.ts";
import { errorText, isError, sendRequest } from "./reply-collector.ts";
import type { ShardSet } from "./shard-set.ts";
import type { Imports, ProxyShard } from "./shard.ts";

const INFO_SERVER = encodeRequest(["INFO", "server"]);
const INFO_COMMANDSTATS = encodeRequest(["INFO", "commandstats"]);
const DENIED = /^(NOPERM|NOAUTH|ERR unknown command)/;
const UPTIME_PRECISION_MS = 1000;

/** The `connectionCount` of each link at its last check. */
const checkedConnections = new WeakMap<ShardLink, number>();

/** The error for a request whose answer could be incomplete, because a shard refuses the commands that would show it. */
export const uncheckedError = (commands: string, change: string): ReplyError =>
  new ReplyError(
    `ERR this command could miss keys after ${change}: allow the user of the shards to run ${commands}`,
  );

/** Rejects with a ReplyError. */
async function fetchInfo(shard: ProxyShard, request: Uint8Array, change: string) {
  const reply = await sendRequest(shard.link(DEFAULT_PROFILE, 0), request);
  if (isError(reply) && !DENIED.test(errorText(reply))) throw new ReplyError(errorText(reply));
  if (isError(reply)) throw uncheckedError("INFO", change);
  return infoFields(byteText(reply));
}

/** Resolves with the number of keys that MIGRATE has sent to the node. Rejects with a ReplyError. */
export async function countMigratedKeys(shard: ProxyShard): Promise<number> {
  const info = await fetchInfo(shard, INFO_COMMANDSTATS, "a key-by-key migration");
  return Number(attributesIn(info, "cmdstat_restore-asking").get("calls") ?? 0);
}

/**
 * Call after a reply on the link. Updates the shard's `runId`, with one query per connection. The slots of a restarted
 * cluster node count as moved. Rejects with a ReplyError if the shard is unavailable.
 */
export async function checkProcess(set: ShardSet, shard: ProxyShard, link: ShardLink): Promise<void> {
  const { connectionCount } = link;
  if (checkedConnections.get(link) === connectionCount) return;
  const info = await fetchInfo(shard, INFO_SERVER, "a restart");
  checkedConnections.set(link, connectionCount);
  const runId = info.get("run_id");
  if (runId === undefined || runId === shard.runId) return;
  // Without evidence of a restart, the earlier estimate spares the first iteration its duplicates.
  const marginMs = shard.runId === undefined ? -UPTIME_PRECISION_MS : UPTIME_PRECISION_MS;
  const startedAtMs = nowMs() - numberIn(info, "uptime_in_seconds") * 1000 + marginMs;
  shard.runId = runId;
  markSlotsAsMoved(set, shard, startedAtMs);
}

/**
 * A master takes a new epoch with each slot that it receives, but none when a cancelled migration returns its keys.
 * So its slots count as moved if the epoch or the number of migrated keys has changed.
 * @param changedAtMs the latest time at which the change may have occurred
 */
export function checkImports(set: ShardSet, shard: ProxyShard, imports: Imports, changedAtMs: number): void {
  const { configEpoch, migratedKeyCount } = imports;
  if (configEpoch === shard.imports?.configEpoch && migratedKeyCount === shard.imports.migratedKeyCount)
    return;
  shard.imports = { configEpoch, migratedKeyCount };
  markSlotsAsMoved(set, shard, changedAtMs);
}

function markSlotsAsMoved({ slots }: ShardSet, shard: ProxyShard, atMs: number): void {
  slots?.movedAtMs.forEach((movedAtMs, slot) => {
    if (slots.masterOf(slot) === shard) slots.movedAtMs[slot] = Math.max(movedAtMs, atMs);
  });
}
