// CLUSTERSCAN: iterates over the keys of a whole cluster, slot by slot.
//
//   cursor = fingerprint-{tag}-position        ("0" starts and ends a scan)
//
// The tag hashes to the next slot, so clients route a cursor like a key. The position within the slot is valid
// only for the process that the fingerprint identifies. Any other process scans the slot from its start.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { Glob } from "../../base/glob.ts";
import type { ClusterState } from "../../cluster/state.ts";
import type { Args } from "../../engine/args.ts";
import type { Keys } from "../../engine/keys.ts";
import type { TypeCode } from "../../engine/keyspace/value-types.ts";
import { NOVALUES_OUTSIDE_HSCAN, ReplyError, SYNTAX } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { ClusterApi, Context } from "../context.ts";
import { readScanOptions, type ScanOptions } from "../generic/scan.ts";
import { clusterOf } from "./info.ts";
import { slotAt } from "./slot-arguments.ts";
import { slotOfPattern, tagOfSlot } from "./slot-tags.ts";

const INVALID_CURSOR = new ReplyError("ERR Invalid cursor");
const SLOT_REPEATED = new ReplyError("ERR SLOT option can only be specified once");
const SLOT_MISMATCH = new ReplyError("ERR Cursor slot mismatch with SLOT argument");
const SLOT_IS_MIGRATING = new ReplyError("TRYAGAIN The slot of the cursor is being migrated");

const CURSOR = /^([^-]*)-\{[^}]*\}-(\d{1,20})$/;
const SLOTS = BigInt(SLOT_COUNT);

interface Options extends ScanOptions {
  readonly pattern: Uint8Array | undefined;
  readonly slot: number | undefined;
  readonly typeCode: TypeCode | undefined;
}

/** Where a scan continues. `position` is 0 at the start of a slot. */
interface Cursor {
  readonly slot: number;
  readonly position: bigint;
}

export function clusterScan(ctx: Context, args: Args, reply: Reply): void {
  const cluster = clusterOf(ctx);
  const { state } = cluster;
  if (ctx.keys.pinned.slotOf(ctx.client.database) !== undefined)
    throw new ReplyError("ERR A pinned database is on one node. Use SCAN");
  const options = readOptions(ctx.keys, args);
  const cursor = readCursor(ctx.keys, state, args);
  if (cursor !== undefined && (options.slot ?? cursor.slot) !== cursor.slot) throw SLOT_MISMATCH;
  const matchSlot = options.pattern && slotOfPattern(ctx.keys, options.pattern);
  const first = Math.max(options.slot ?? 0, matchSlot ?? 0);
  const last = Math.min(options.slot ?? SLOT_COUNT - 1, matchSlot ?? SLOT_COUNT - 1);
  const found: Uint8Array[] = [];
  let next: Cursor;
  if (cursor === undefined || cursor.slot < first) next = { slot: first, position: 0n };
  else if (cursor.slot > last) next = cursor;
  else next = scanSlots(ctx.keys, cursor, endOfLocalRange(cluster, cursor.slot, last), options, found);
  const fingerprint = next.position === 0n ? "0" : fingerprintOf(state);
  reply.array(2);
  reply.bulk(next.slot > last ? "0" : `${fingerprint}-{${tagOfSlot(ctx.keys, next.slot)}}-${next.position}`);
  reply.array(found.length);
  for (const key of found) reply.bulk(key);
}

function readOptions(keys: Keys, args: Args): Options {
  let slot: number | undefined;
  const options = readScanOptions(args, (index) => {
    if (args.is(index, "NOVALUES")) throw NOVALUES_OUTSIDE_HSCAN;
    if (!args.is(index, "SLOT") || index + 1 === args.count) throw SYNTAX;
    if (slot !== undefined) throw SLOT_REPEATED;
    slot = slotAt(args, index + 1);
  });
  const pattern = options.patternAt === undefined ? undefined : args.bytes(options.patternAt);
  if (options.type === undefined) return { ...options, pattern, slot, typeCode: undefined };
  const typeCode = keys.inspection.typeNamed(options.type);
  if (typeCode === undefined) throw new ReplyError(`ERR unknown type name '${options.type}'`);
  return { ...options, pattern, slot, typeCode };
}

/** Returns undefined for the cursor that starts a scan. */
function readCursor(keys: Keys, state: Readonly<ClusterState>, args: Args): Cursor | undefined {
  const text = args.latin1(1);
  if (text === "0") return undefined;
  const [, fingerprint, position] = CURSOR.exec(text) ?? [];
  if (position === undefined) throw INVALID_CURSOR;
  return {
    slot: keys.slotOf(bytesOf(text)),
    position: fingerprint === fingerprintOf(state) ? BigInt(position) : 0n,
  };
}

const fingerprintOf = ({ myself }: Readonly<ClusterState>): string =>
  myself.id.slice(0, 8) + myself.createdAtMs.toString(36);

/**
 * Returns the end of the range from `first` to at most `last` in which this node has every key. A slot in a
 * key-by-key migration is split between two nodes, so its scan must wait.
 */
function endOfLocalRange({ splitSlots, state }: ClusterApi, first: number, last: number): number {
  if (state.solo) return last;
  const master = state.shardMasterOf(state.myself);
  const split = master === state.myself ? state.slots.migrating : splitSlots;
  let slot = first;
  while (slot <= last && state.slots.owner(slot) === master && !split.has(slot)) slot++;
  if (slot === first) throw SLOT_IS_MIGRATING;
  return slot - 1;
}

/** Adds matching keys of the slots up to `last` to `found`, and returns the next cursor. */
function scanSlots(
  keys: Keys,
  from: Cursor,
  last: number,
  { pattern, count, typeCode }: Options,
  found: Uint8Array[],
): Cursor {
  const glob = pattern && new Glob(pattern);
  const matching: Uint8Array[] = [];
  const next = keys.databases.scan(from.position * SLOTS + BigInt(from.slot), count, (key, code) => {
    if (typeCode !== undefined && code !== typeCode) return;
    if (glob === undefined || glob.matchesAll || glob.matches(keys.linear, key.ptr, key.length))
      matching.push(keys.bytesOf(key));
  });
  // The engine does not stop at the end of the range.
  for (const key of matching) if (keys.slotOf(key) <= last) found.push(key);
  const slot = Number(next % SLOTS);
  return next === 0n || slot > last ? { slot: last + 1, position: 0n } : { slot, position: next / SLOTS };
}
