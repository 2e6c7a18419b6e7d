// Checks that a command for all keys of a cluster, such as KEYS or FLUSHALL, covers each key exactly once. The masters
// answer at different times, so each reports its own slots before and after the command.
import {
  bitmapsEqual,
  countSlots,
  emptyBitmap,
  forEachSlotNotIn,
  fullBitmap,
  hasSlot,
  unionOf,
} from "../../base/slot-bitmap.ts";
import { repeatedKey, ReplyError, SLOTS_KEEP_MOVING } from "../../resp/errors.ts";
import { readReply } from "../../resp/reply-reader.ts";
import { hasKeptSlot, type OwnSlots } from "../routing/slot-scan.ts";
import { countMigratedKeys, uncheckedError } from "../upstream/process-check.ts";
import type { ShardSet } from "../upstream/shard-set.ts";
import type { ProxyShard } from "../upstream/shard.ts";
import {
  fetchKeysInSlot,
  fetchOwnSlots,
  fetchSlotlessImporters,
  nodeAt,
  type NodeSlots,
  query,
} from "./slot-queries.ts";

const DENIED = /^(NOPERM|NOAUTH|ERR unknown)/;

interface Report extends OwnSlots {
  /** The number of keys in the slots that migrate key by key. Those slots get no new keys on this master. */
  readonly leavingCount: number;
}

export interface Census {
  /** The masters, and the targets of their key-by-key migrations, which may own no slot yet. */
  readonly shards: readonly ProxyShard[];
  /** Resolves with true if no slot or key has moved since the census. */
  isCurrent(): Promise<boolean>;
  /** Resolves with an error if two nodes may have the same key: MIGRATE is waiting for the target, or has timed out. */
  checkForRepeats(): Promise<ReplyError | undefined>;
}

async function reportOf(shard: ProxyShard): Promise<Report> {
  const own = await fetchOwnSlots(shard);
  const counts = await Promise.all(
    Array.from(own.migrating.keys(), (slot) => query(shard, "CLUSTER", "COUNTKEYSINSLOT", slot)),
  );
  return { ...own, leavingCount: counts.reduce((sum, count) => sum + Number(readReply(count)), 0) };
}

function hasKeptAll(before: Report, after: Report): boolean {
  if (!bitmapsEqual(before.served, after.served) || after.leavingCount !== before.leavingCount) return false;
  const migrating = [...before.migrating.keys(), ...after.migrating.keys()];
  return (
    after.configEpoch === before.configEpoch &&
    migrating.every((slot) => !hasSlot(before.served, slot) || hasKeptSlot(before, after, slot))
  );
}

function hasOneOwnerPerSlot({ slots }: ShardSet, reports: readonly Report[]): boolean {
  const claims = reports.map(({ served }) => served);
  const owned = claims.reduce(unionOf, emptyBitmap());
  let isComplete = true;
  forEachSlotNotIn(fullBitmap(), owned, (slot) => (isComplete = slots!.masterOf(slot) === undefined));
  return isComplete && claims.reduce((sum, claim) => sum + countSlots(claim), 0) === countSlots(owned);
}

async function findRepeatedSlot(nodes: readonly NodeSlots[]): Promise<number | undefined> {
  for (const { shard, local } of nodes)
    for (const slot of local.importing) {
      const owner = nodes.find((node) => hasSlot(node.local.served, slot))?.shard;
      if (owner === undefined || owner === shard) continue;
      const arrived = new Set(await fetchKeysInSlot(shard, slot));
      if (arrived.size > 0 && (await fetchKeysInSlot(owner, slot)).some((key) => arrived.has(key)))
        return slot;
    }
  return undefined;
}

/** Resolves with undefined while a slot changes its owner. Rejects with a ReplyError if a master is unavailable. */
export async function takeCensus(set: ShardSet): Promise<Census | undefined> {
  await set.redirects!.syncMasters();
  const masters = set.shards;
  let reports: readonly Report[];
  try {
    reports = await Promise.all(masters.map(reportOf));
  } catch (error) {
    if (!(error instanceof ReplyError) || !DENIED.test(error.message)) throw error;
    throw uncheckedError("CLUSTER NODES and CLUSTER COUNTKEYSINSLOT", "a moving slot");
  }
  if (!hasOneOwnerPerSlot(set, reports)) return undefined;
  const owners = masters.map((shard, i) => ({ shard, local: reports[i]! }));
  const nodes = [...owners, ...(await fetchSlotlessImporters(set, owners))];
  const targets = reports.flatMap(({ migrating }) =>
    [...migrating.values()].flatMap((to) => nodeAt(set, to) ?? []),
  );
  const shards = [...new Set([...nodes.map(({ shard }) => shard), ...targets])];
  // The reports do not show the keys that return from a cancelled migration.
  const countMigrated = async (): Promise<string> =>
    (await Promise.all(shards.map((shard) => countMigratedKeys(shard)))).join();
  const migrated = await countMigrated();
  const isCurrent = async (): Promise<boolean> => {
    const [later, migratedLater] = await Promise.all([Promise.all(masters.map(reportOf)), countMigrated()]);
    return migratedLater === migrated && later.every((after, i) => hasKeptAll(reports[i]!, after));
  };
  const checkForRepeats = async (): Promise<ReplyError | undefined> => {
    if (nodes.every(({ local }) => local.importing.size === 0)) return undefined;
    // A slot may be large, so do not list it for an attempt that will fail anyway.
    if (!(await isCurrent())) return SLOTS_KEEP_MOVING;
    const slot = await findRepeatedSlot(nodes);
    return slot === undefined ? undefined : repeatedKey(slot);
  };
  return { shards, isCurrent, checkForRepeats };
}
