// Maps a key of any database to its slot. slotmesh pins each database from 1 up to one slot, and Valkey shards all
// databases by key.
import type { SlotRange } from "../base/slot-bitmap.ts";
import { slotOf } from "../client/slots.ts";
import { pinnedSlotOf } from "../engine/pinned-slots.ts";

/** Describes a cluster or its stored data. All masters of a deployment have the same layout. */
export interface SlotLayout {
  /** True if any keys outside database 0 are in pinned databases. Default: false. */
  readonly pinsDatabases?: boolean | undefined;
}

export const layoutOf = (shards: readonly SlotLayout[]): SlotLayout => ({
  pinsDatabases: shards[0]?.pinsDatabases,
});

/** Returns undefined if the database is sharded by key. */
export const databaseSlot = ({ pinsDatabases }: SlotLayout, database: number): number | undefined =>
  pinsDatabases === true ? pinnedSlotOf(database) : undefined;

export const keySlot = (layout: SlotLayout, database: number, key: Uint8Array): number =>
  databaseSlot(layout, database) ?? slotOf(key, 0, key.length);

/** Returns whether the master owns a pinned database, and undefined if the database is sharded by key. */
export function ownsDatabase(
  master: SlotLayout & { readonly slots: readonly SlotRange[] },
  database: number,
): boolean | undefined {
  const slot = databaseSlot(master, database);
  return slot === undefined ? undefined : master.slots.some(({ start, end }) => slot >= start && slot <= end);
}
