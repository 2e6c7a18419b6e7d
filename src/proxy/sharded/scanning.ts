// Implements SCAN with one cursor for all shards. routing/shard-scan.ts and routing/slot-scan.ts describe the
// cursor formats, and why no key is missed.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { Glob } from "../../base/glob.ts";
import { slotRanges } from "../../base/slot-bitmap.ts";
import { addressText } from "../../client/address.ts";
import { cursorAt, readOptions } from "../../commands/generic/scan.ts";
import type { Args } from "../../engine/args.ts";
import { nowMs, pause } from "../../io/clock.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { PendingReply } from "../connection/reply-queue.ts";
import { wordsOf } from "../routing/request-table.ts";
import { ShardOrder } from "../routing/shard-scan.ts";
import {
  cursorAfter,
  cursorOf,
  hasKeptSlot,
  mustList,
  type OwnSlots,
  type SlotHistory,
  slotPositionAt,
  type SlotScanPosition,
} from "../routing/slot-scan.ts";
import { checkImports, checkProcess, countMigratedKeys } from "../upstream/process-check.ts";
import { DEFAULT_PROFILE } from "../upstream/profile.ts";
import { deliverReply, errorText, ReplyCollector } from "../upstream/reply-collector.ts";
import { withCursor } from "../upstream/scan-reply.ts";
import type { ShardSet } from "../upstream/shard-set.ts";
import type { Imports, ProxyShard } from "../upstream/shard.ts";
import type { ShardRouter } from "./router.ts";
import { fetchKeysInSlot, fetchOwnSlots, fetchSlotlessImporters, nodeAt, queryOn } from "./slot-queries.ts";

/** Maximum number of slots listed per SCAN call, and the number of slots queried concurrently. */
const MAX_SLOTS_PER_STEP = 1024;
const SLOT_BATCH_SIZE = 16;
/** How long to wait for the new owner of a slot that no known master claims. */
const TOPOLOGY_WAIT_MS = 1000;
const POLL_INTERVAL_MS = 20;
/** A reply that arrives this long after the second in which an iteration started does not describe its start. */
const LATE_REPLY_MS = 2000;

export function scan(router: ShardRouter, args: Args): void {
  const cursor = cursorAt(args, 1);
  const { slots, shards } = router.set;
  if (slots !== undefined) {
    const stop = slotPositionAt(cursor, slots, nowMs());
    if (cursor === 0n) readImports(router.set, stop);
    if (stop.isListing) return listMoved(router, args, slots, stop);
    const synced = syncSlotMap(router.set, stop);
    return step(
      router,
      args,
      stop.slot,
      stop.masterCursor,
      (local) => cursorAfter(stop, local, slots),
      synced,
    );
  }
  const order = orderOf(shards);
  const stop = order.positionAt(cursor);
  if (stop === undefined) return router.client.reply((reply) => writeKeys(reply, 0n, []));
  const { runId } = shards[stop.index]!;
  step(router, args, stop.index, stop.shardCursor, (local) =>
    // If another process has answered, the outdated mark makes the next call start this shard again.
    stop.shardCursor !== 0n && shards[stop.index]!.runId !== runId
      ? order.cursorAfter(stop, stop.shardCursor)
      : orderOf(shards).cursorAfter(stop, local),
  );
}

/** Reads each master's imports at the start of an iteration, so that only a later change makes it list slots again. */
function readImports(set: ShardSet, { startedAtSeconds }: SlotScanPosition): void {
  for (const shard of set.shards)
    void fetchSlotsAndImports(set, shard).then(
      (imports) =>
        checkImports(set, shard, imports, Math.max(startedAtSeconds * 1000 - 1, nowMs() - LATE_REPLY_MS)),
      (error: unknown) => {
        // The iteration's last phase reads them again, and reports the error.
        if (!(error instanceof ReplyError)) throw error;
      },
    );
}

const lastSyncs = new WeakMap<ShardSet, { readonly atMs: number; readonly done: Promise<void> }>();

/**
 * Resolves once the slot map is no older than the iteration. With an older map, this proxy and the next could mean
 * different masters by the slot in the cursor.
 */
function syncSlotMap(set: ShardSet, { startedAtSeconds }: SlotScanPosition): Promise<void> {
  const [last, atMs] = [lastSyncs.get(set), nowMs()];
  // The clock may have been set back.
  if (last !== undefined && last.atMs >= startedAtSeconds * 1000 && last.atMs <= atMs) return last.done;
  const done = set.redirects!.syncMasters();
  lastSyncs.set(set, { atMs, done });
  return done;
}

const orderOf = (shards: readonly ProxyShard[]): ShardOrder =>
  new ShardOrder(
    shards.map(({ name, address, runId = "" }) => ({
      name,
      address: `${address === undefined ? "" : addressText(address)}${runId}`,
    })),
  );

/**
 * Runs one SCAN call on the shard of a partition.
 * @param after converts the shard's next cursor to the client's cursor
 * @param ready resolves once `after` may be called
 */
function step(
  { client, links, set }: ShardRouter,
  args: Args,
  partition: number,
  local: bigint,
  after: (local: bigint) => bigint,
  ready?: Promise<void>,
): void {
  const words = wordsOf(args);
  words[1] = bytesOf(String(local));
  const [shard, link] = [set.shardAt(partition), links.writes[partition]!];
  replyWith(
    client.replies.reserve(),
    queryOn(link, words).then(async (reply) => {
      await checkProcess(set, shard, link);
      await ready;
      return withCursor(reply, after);
    }),
  );
}

/** @param reply may reject with a ReplyError */
export function replyWith(pendingReply: PendingReply, reply: Promise<Uint8Array>): void {
  void reply.then(
    (bytes) => deliverReply(pendingReply, bytes),
    (error: unknown) => {
      if (!(error instanceof ReplyError)) throw error;
      pendingReply.fail(error);
    },
  );
}

function writeKeys(reply: Reply, cursor: bigint, keys: readonly string[]): void {
  reply.array(2);
  reply.bulk(String(cursor));
  reply.array(keys.length);
  for (const key of keys) reply.bulkLatin1(key);
}

/** Lists the keys of slots that have moved since the iteration began. */
function listMoved(
  router: ShardRouter,
  args: Args,
  slots: SlotHistory<ProxyShard>,
  stop: SlotScanPosition,
): void {
  const { patternAt, type, count } = readOptions(args);
  const glob = patternAt === undefined ? undefined : new Glob(args.bytes(patternAt));
  replyWith(
    router.client.replies.reserve(),
    movedKeys(router, slots, stop, count).then(async ({ keys, next }) => {
      const matching = keys.filter((key) => glob === undefined || glob.matches(bytesOf(key)));
      const chosen = type === undefined ? matching : await filterByType(router, type, matching);
      return router.pool.encodeReply(2, (reply) => writeKeys(reply, next, chosen)).slice();
    }),
  );
}

interface Moved {
  readonly keys: readonly string[];
  /** The client's next cursor. */
  readonly next: bigint;
}

/**
 * Asks each master for its current slots. The proxy's slot map may be a few seconds old, and a migrating slot
 * has keys on two masters.
 */
async function movedKeys(
  { set, profile }: ShardRouter,
  slots: SlotHistory<ProxyShard>,
  stop: SlotScanPosition,
  count: number,
): Promise<Moved> {
  if (!set.isLocated) await set.redirects?.syncMasters(); // the seeds may be only some of the masters
  const { shards, revision } = set;
  // The pool's user lists the keys, so a client with its own login must first prove that it may scan.
  if (profile.login !== undefined) await queryOn(shards[0]!.link(profile, 0), ["SCAN", 0, "COUNT", 1]);
  const masters = await Promise.all(shards.map((shard) => fetchMasterSlots(set, shard)));
  const owners: (MasterSlots | undefined)[] = Array<undefined>(SLOT_COUNT).fill(undefined);
  for (const master of masters)
    for (const { start, end } of slotRanges(master.local.served)) owners.fill(master, start, end + 1);
  const isLost = (_: unknown, slot: number): boolean =>
    slot >= stop.slot && owners[slot] === undefined && slots.masterOf(slot) !== undefined;
  // An unclaimed slot may have moved to a master that is still unknown. The next SCAN call will know it.
  const lostSlot = owners.findIndex(isLost);
  if (lostSlot !== -1) {
    if (set.revision !== revision || (await waitForTopologyChange(set)))
      return { keys: [], next: cursorOf(stop) };
    throw new ReplyError(`CLUSTERDOWN No master serves hash slot ${lostSlot}, so SCAN would skip its keys`);
  }
  const nodes = [...masters, ...(await fetchSlotlessImporters(set, masters))];
  const importers = nodes.filter(({ local }) => local.importing.size > 0);
  const keys: string[] = [];
  const listed = new Map<number, MasterSlots>();
  let slot = stop.slot;
  while (slot < SLOT_COUNT && keys.length < count && listed.size < MAX_SLOTS_PER_STEP) {
    const listings: Promise<readonly string[]>[] = [];
    for (; slot < SLOT_COUNT && listings.length < SLOT_BATCH_SIZE; slot++) {
      const owner = owners[slot];
      if (owner === undefined) continue;
      const { shard, local } = owner;
      const to = local.migrating.get(slot);
      // The target of a cancelled migration has keys until they are moved back.
      const mayHaveFormer = to === undefined && importers.length > 0;
      const former = mayHaveFormer
        ? importers.find((each) => each.local.importing.has(slot))?.shard
        : undefined;
      if (shard === slots.masterOf(slot) && (to ?? former) === undefined && !mustList(slots, stop, slot))
        continue;
      const target = to === undefined ? undefined : nodeAt(set, to);
      listings.push(keysOf(slot, [former, shard, target]));
      listed.set(slot, owner);
    }
    for (const key of (await Promise.all(listings)).flat()) keys.push(key);
  }
  slot = (await firstDepartedSlot(set, listed)) ?? slot;
  return { keys, next: slot === SLOT_COUNT ? 0n : cursorOf({ ...stop, slot }) };
}

/** A node lists no keys of a slot that has just left it, so the next call must list that slot again. */
async function firstDepartedSlot(
  set: ShardSet,
  listed: ReadonlyMap<number, MasterSlots>,
): Promise<number | undefined> {
  const masters = await Promise.all(
    [...new Set(listed.values())].map(({ shard }) => fetchMasterSlots(set, shard)),
  );
  const current = new Map(masters.map(({ shard, local }) => [shard, local]));
  return [...listed].find(([slot, { shard, local: before }]) => {
    const after = current.get(shard)!;
    // Keys that reach a master without an import have returned from a cancelled migration.
    const hasReturnedKeys = after.migratedKeyCount !== before.migratedKeyCount && after.importing.size === 0;
    return hasReturnedKeys || !hasKeptSlot(before, after, slot);
  })?.[0];
}

/** Returns true if the slot map changes in time. */
async function waitForTopologyChange(set: ShardSet): Promise<boolean> {
  const { revision } = set;
  // Counts polls instead of reading the clock, so a stall of this process does not end the wait.
  for (let ms = 0; ms < TOPOLOGY_WAIT_MS && set.revision === revision; ms += POLL_INTERVAL_MS) {
    set.redirects?.refreshTopology();
    await pause(POLL_INTERVAL_MS);
  }
  return set.revision !== revision;
}

interface MasterSlots {
  readonly shard: ProxyShard;
  readonly local: OwnSlots & Imports;
}

async function fetchSlotsAndImports(set: ShardSet, shard: ProxyShard): Promise<OwnSlots & Imports> {
  const [own, migratedKeyCount] = await Promise.all([fetchOwnSlots(shard), countMigratedKeys(shard)]);
  return { ...own, migratedKeyCount };
}

async function fetchMasterSlots(set: ShardSet, shard: ProxyShard): Promise<MasterSlots> {
  const local = await fetchSlotsAndImports(set, shard);
  checkImports(set, shard, local, nowMs());
  await checkProcess(set, shard, shard.link(DEFAULT_PROFILE, 0));
  return { shard, local };
}

/** @param shards in the order in which the keys move, so that a moving key cannot be missed */
async function keysOf(slot: number, shards: readonly (ProxyShard | undefined)[]): Promise<readonly string[]> {
  const keys: string[] = [];
  for (const shard of shards)
    if (shard !== undefined) for (const key of await fetchKeysInSlot(shard, slot)) keys.push(key);
  return keys;
}

async function filterByType(
  router: ShardRouter,
  type: string,
  keys: readonly string[],
): Promise<readonly string[]> {
  const types = await Promise.all(
    keys.map(
      (key) =>
        new Promise<string>((resolve) => {
          const bytes = bytesOf(key);
          router.sendOn(
            router.links.writes,
            router.set.partitionOf(bytes, 0, bytes.length),
            new ReplyCollector((reply) => resolve(errorText(reply))),
            encodeRequest(["TYPE", bytes]),
          );
        }),
    ),
  );
  return keys.filter((_, i) => types[i]!.toLowerCase() === type);
}
