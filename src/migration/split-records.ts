// Formats and parses the control records (control-records.ts) of key-by-key migrations. `id` is the source's node ID,
// so that the AOFs of both sides can be matched.
//
//   slotmesh:migrating id target 0-99   this master is the source. The mark outlasts the migration if the slots leave
//   slotmesh:importing id 0-99          this master is the target
//   slotmesh:imported shardId 0-99      this master has taken the slots, but the source's shard may not know of that
//   slotmesh:settled 0-99               removes the marks of these slots
import { CONTROL_RECORD_PREFIX } from "../log/record-stream.ts";
import { formatSlots, parseSlots } from "./control-records.ts";

/** The marks that a replica derives from a Valkey master have no ID. */
export type SplitMark = `${"migrating" | "importing"}${"" | ` ${string}`}` | `imported ${string}`;

export interface SplitRecord {
  readonly mark: SplitMark | "settled";
  readonly slots: readonly number[];
}

const PATTERN =
  /^slotmesh:((?:migrating|importing)(?: [0-9a-f]{40}){0,2}|imported [0-9a-f]{40}|settled)((?: \d{1,5}(?:-\d{1,5})?)+)$/;

export const formatSplitRecord = ({ mark, slots }: SplitRecord): string =>
  `${CONTROL_RECORD_PREFIX}${mark} ${formatSlots(slots.toSorted((a, b) => a - b))}`;

/** Returns undefined if the text is not one of these records. */
export function parseSplitRecord(text: string): SplitRecord | undefined {
  const [, mark, ranges] = PATTERN.exec(text) ?? [];
  return ranges === undefined ? undefined : { mark: mark as SplitRecord["mark"], slots: parseSlots(ranges) };
}
