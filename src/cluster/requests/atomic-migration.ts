// Parses and validates the commands that start an atomic slot migration: CLUSTER MIGRATESLOTS (from Valkey 9,
// sent to the source) and CLUSTER MIGRATION IMPORT (from Redis 8.4, sent to the target). The error texts and
// the order of checks follow Valkey for the first command and Redis for the second.
import {
  addRanges,
  emptyBitmap,
  firstShared,
  type SlotBitmap,
  type SlotRange,
  slotRanges,
} from "../../base/slot-bitmap.ts";
import type { NodeId } from "../bus/message.ts";
import { type ClusterNode, isMaster } from "../node.ts";
import type { ClusterState } from "../state.ts";
import {
  BAD_SLOT,
  duplicateSlot,
  parseInteger,
  parseSlot,
  type Refusal,
  refuse,
  truncateAtNul,
  startAfterEnd,
  SYNTAX,
  wrongArgumentCount,
} from "./request.ts";

type State = Pick<ClusterState, "myself" | "nodes" | "slots">;

/** Slots of this node and the node to migrate them to. */
export interface SlotMove {
  readonly ranges: readonly SlotRange[];
  readonly node: NodeId;
}

const ID_LENGTH = 40;

/**
 * Valkey compares keywords as C strings, which end at the first NUL. valkey-cli 9.1 relies on that: it sends
 * "SLOTSRANGE\0".
 */
const isKeyword = (arg: string | undefined, keyword: string): boolean =>
  arg?.split("\0", 1)[0]?.toLowerCase() === keyword;

/**
 * Parses `SLOTSRANGE start end [start end ...] NODE id [SLOTSRANGE ...]`.
 * @param leaving the slots that this node is already exporting
 */
export function parseMigrateSlots(
  args: readonly string[],
  state: State,
  leaving: SlotBitmap,
): readonly SlotMove[] | Refusal {
  const { myself, nodes, slots } = state;
  if (!isMaster(myself)) return refuse("Slot migration can only be used on primary nodes.");
  if (slots.importing.size > 0) return refuse("Slots are being manually imported");
  if (slots.migrating.size > 0) return refuse("Slots are being manually migrated");
  const moves: SlotMove[] = [];
  const chosen = emptyBitmap();
  for (let at = 0; at < args.length;) {
    if (!isKeyword(args[at], "slotsrange")) return SYNTAX;
    const group = readRanges(args, at + 1, state);
    if ("error" in group) return group;
    const { ranges, owner, end } = group;
    if (owner !== myself) return refuse("Slots are not served by this node.");
    const busy = firstShared(leaving, ranges);
    if (busy !== undefined) return refuse(`I am already migrating slot ${busy}.`);
    if (firstShared(chosen, ranges) !== undefined) return refuse("Slot ranges in migrations overlap");
    const node = args[end + 1];
    if (!isKeyword(args[end], "node") || node === undefined) return SYNTAX;
    if (node.length !== ID_LENGTH) return refuse(`Invalid node name: ${truncateAtNul(node)}`);
    if (!nodes.has(node)) return refuse(`Unknown node name: ${truncateAtNul(node)}`);
    if (node === myself.id) return refuse("Target node can not be this node.");
    addRanges(chosen, ranges);
    moves.push({ ranges, node });
    at = end + 2;
  }
  return moves;
}

interface OwnedRanges {
  readonly ranges: readonly SlotRange[];
  readonly owner: ClusterNode;
  /** Index of the first argument after the ranges. */
  readonly end: number;
}

/** Parses start and end slot pairs, and stops at the first start argument that is not an integer. */
function readRanges(args: readonly string[], from: number, { slots }: State): OwnedRanges | Refusal {
  const ranges: SlotRange[] = [];
  const chosen = emptyBitmap();
  let owner: ClusterNode | undefined;
  let at = from;
  for (; at < args.length && parseInteger(args[at]!) !== undefined; at += 2) {
    const start = parseSlot(args[at]!);
    if (start === undefined) return BAD_SLOT;
    if (at + 1 === args.length) return refuse("No end slot for final slot range");
    const end = parseSlot(args[at + 1]!);
    if (end === undefined) return BAD_SLOT;
    if (start > end) return refuse(`Start slot number ${start} is greater than end slot number ${end}.`);
    for (let slot = start; slot <= end; slot++) {
      const node = slots.owner(slot);
      if (node === undefined) return refuse(`Slot ${slot} has no node served.`);
      owner ??= node;
      if (node !== owner) return refuse("Requested slots span multiple shards");
    }
    const range = [{ start, end }];
    if (firstShared(chosen, range) !== undefined) {
      const other = ranges.find((previous) => previous.start <= end && previous.end >= start)!;
      return refuse(`Slot range ${start}-${end} overlaps with previous range ${other.start}-${other.end}.`);
    }
    addRanges(chosen, range);
    ranges.push(...range);
  }
  if (owner !== undefined) return { ranges, owner, end: at };
  // Valkey replies "No slot ranges specified" to a non-numeric slot as well. That is misleading, so slotmesh
  // replies with BAD_SLOT in that case.
  const isMissing = at === args.length || isKeyword(args[at], "node");
  return isMissing ? refuse("No slot ranges specified") : BAD_SLOT;
}

/**
 * Parses `start end [start end ...]`.
 * @param importing the slots that this node is already importing
 * @returns the ranges in ascending order, with adjacent ranges merged
 */
export function parseImport(
  args: readonly string[],
  { myself, slots }: State,
  importing: SlotBitmap,
): readonly SlotRange[] | Refusal {
  if (args.length === 0 || args.length % 2 === 1) return wrongArgumentCount("migration");
  const numbers = args.map(parseSlot);
  if (numbers.includes(undefined)) return BAD_SLOT;
  const chosen = emptyBitmap();
  for (let i = 0; i < numbers.length; i += 2) {
    const range = { start: numbers[i]!, end: numbers[i + 1]! };
    if (range.start > range.end) return startAfterEnd(range);
    const again = firstShared(chosen, [range]);
    if (again !== undefined) return duplicateSlot(again);
    addRanges(chosen, [range]);
  }
  if (!isMaster(myself)) return refuse("slot migration not allowed on replica.");
  if (slots.importing.size + slots.migrating.size > 0)
    return refuse("all slot states must be STABLE to start a slot migration task.");
  const ranges = slotRanges(chosen);
  let source: ClusterNode | undefined;
  for (const range of ranges) {
    const { start, end } = range;
    if (firstShared(importing, [range]) !== undefined)
      return refuse(`overlapping import exists for slot range: ${start}-${end}`);
    for (let slot = start; slot <= end; slot++) {
      const node = slots.owner(slot);
      if (node === undefined) return refuse(`slot has no owner: ${slot}`);
      source ??= node;
      if (node !== source) return refuse("slots belong to different source nodes");
    }
  }
  return source === myself ? refuse("this node is already the owner of the slot range") : ranges;
}
