// Formats and parses the control records that inform replicas and the AOF about atomic slot migrations. Each
// record is the single argument of an ECHO in the replication stream, so it has no effect on a server that
// does not understand it, such as redis-server:
//
//   slotmesh:arriving          follows a SELECT; the keys up to the next SELECT belong to slots being imported
//   slotmesh:departed          follows a SELECT; the keys up to the next SELECT belong to exported slots
//   slotmesh:arrived 0-99 205  this node now owns these slots and their keys
//   slotmesh:claimed id 7 0-9  node `id` has taken these slots with configEpoch 7. Both ends of a migration log the claim
//   slotmesh:leaving id 0-99   ownership of these slots is being transferred to node `id`
//   slotmesh:staying 0-99 205  cancels `leaving` and `stale` for these slots
//   slotmesh:stale 0-99 205    another node owns these slots, and the master will delete their keys after a delay
//   slotmesh:left 0-99 205     another node now owns these slots: their keys are hidden from clients and will be deleted
//
// split-records.ts has the records of key-by-key migrations.
import { SLOT_COUNT } from "../../assembly/abi.ts";
import { rangesOf, rangeText } from "../base/slot-bitmap.ts";
import type { NodeId } from "../cluster/bus/message.ts";
import type { SlotClaim } from "../cluster/events.ts";
import type { ClusterNode } from "../cluster/node.ts";
import { CONTROL_RECORD_PREFIX } from "../log/record-stream.ts";
import { stagingDatabase } from "../rdb/staging-databases.ts";

export type ControlRecord =
  | { readonly type: "database"; readonly database: number }
  | { readonly type: "arrived" | "left" | "stale" | "staying"; readonly slots: readonly number[] }
  | { readonly type: "leaving"; readonly slots: readonly number[]; readonly target: NodeId }
  | ({ readonly type: "claimed" } & SlotClaim);

const PATTERN =
  /^slotmesh:(?:(arrived|left|stale|staying)|leaving ([0-9a-f]{40})|claimed ([0-9a-f]{40}) (\d{1,16}))((?: \d{1,5}(?:-\d{1,5})?)+)$/;

export function formatControlRecord(record: Exclude<ControlRecord, { type: "database" }>): string {
  const target = record.type === "leaving" ? ` ${record.target}` : "";
  const claim = record.type === "claimed" ? ` ${record.node} ${record.epoch}` : "";
  return `${CONTROL_RECORD_PREFIX}${record.type}${target}${claim} ${formatSlots(record.slots)}`;
}

/** Parses a control record. Returns undefined if the text is not one of these records. */
export function parseControlRecord(text: string): ControlRecord | undefined {
  const database = text.startsWith(CONTROL_RECORD_PREFIX)
    ? stagingDatabase(text.slice(CONTROL_RECORD_PREFIX.length))
    : undefined;
  if (database !== undefined) return { type: "database", database };
  const [, type, target, node, epoch, ranges] = PATTERN.exec(text) ?? [];
  if (ranges === undefined) return undefined;
  const slots = parseSlots(ranges);
  if (target !== undefined) return { type: "leaving", slots, target };
  if (node !== undefined) return { type: "claimed", slots, node, epoch: Number(epoch) };
  return { type: type as "arrived" | "left" | "stale" | "staying", slots };
}

/** Formats slots as ranges, for example `0-99 205`. */
export function formatSlots(slots: readonly number[]): string {
  return rangesOf(slots).map(rangeText).join(" ");
}

export function parseSlots(text: string): number[] {
  const slots: number[] = [];
  for (const range of text.split(" ").filter((each) => each !== "")) {
    const [first = NaN, last = first] = range.split("-").map(Number);
    for (let slot = first; slot <= Math.min(last, SLOT_COUNT - 1); slot++) slots.push(slot);
  }
  return slots;
}

/**
 * Groups slots by their target node.
 * @param targets target node of each slot
 */
export function slotsByTarget(targets: ReadonlyMap<number, NodeId>): ReadonlyMap<NodeId, readonly number[]> {
  const byTarget = new Map<NodeId, number[]>();
  for (const [slot, target] of targets) byTarget.getOrInsert(target, []).push(slot);
  return byTarget;
}

/** Returns the record of a master's current claim to the slots. */
export const formatClaim = (
  master: Pick<ClusterNode, "id" | "configEpoch">,
  slots: readonly number[],
): string => formatControlRecord({ type: "claimed", node: master.id, epoch: master.configEpoch, slots });
