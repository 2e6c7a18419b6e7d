// Decides which shard supplies a key. The AOFs end at different moments, so a migrated slot can be in several of them.
import { hasSlot, isEmptyBitmap } from "../../../../base/slot-bitmap.ts";
import { databaseSlot, keySlot, type SlotLayout } from "../../../key-slots.ts";
import type { SourceKey } from "../../../model.ts";
import type { ReplayedShard } from "./replay.ts";
import type { AofCluster } from "./shards.ts";

export class Suppliers {
  /**
   * Element N has the shards that are the Nth supplier of some slot. The first element has all shards that are read,
   * with the flushed ones last.
   */
  readonly passes: Set<ReplayedShard>[];
  readonly #layout: SlotLayout;
  /** By database and slot. */
  readonly #lists = new Map<number, (readonly ReplayedShard[])[]>();

  /** @param isOnlyFlushed true if a shard supplies only the databases that its flush has emptied */
  constructor(shards: readonly ReplayedShard[], owners: AofCluster["owners"], isOnlyFlushed: boolean) {
    // An AOF does not name its server. The layout matters only after a migration, whose records identify slotmesh.
    const pinsDatabases = shards.some(
      ({ cut, leavingSlots }) => cut.history.hasMigration || !isEmptyBitmap(leavingSlots),
    );
    this.#layout = { pinsDatabases };
    const intact = isOnlyFlushed ? [] : shards.filter(({ cut }) => cut.flush === undefined);
    this.passes = [new Set([...intact, ...shards.filter(({ cut }) => cut.flush !== undefined)])];
    for (const database of new Set(shards.flatMap(({ hashSlots }) => [...hashSlots.keys()]))) {
      const pinnedSlot = databaseSlot(this.#layout, database);
      const isFlushed = ({ cut }: ReplayedShard): boolean => cut.flushedDatabases.includes(database);
      const users = shards.filter(({ hashSlots }) => hashSlots.has(database));
      const lists = owners.map((owner, slot) => {
        const all = users.filter(({ hashSlots }) =>
          pinnedSlot === undefined ? hasSlot(hashSlots.get(database)!, slot) : slot === pinnedSlot,
        );
        const staying = all.filter(({ leavingSlots }) => !hasSlot(leavingSlots, slot));
        // If the slot has moved since the flush, its owner has only the later writes.
        const rank = (shard: ReplayedShard): number =>
          (isFlushed(shard) ? 0 : 2) + (shard.cut.shard.masterId === owner ? 0 : 1);
        return (staying.length > 0 ? staying : all)
          .filter((shard) => !isOnlyFlushed || isFlushed(shard))
          .toSorted((a, b) => rank(a) - rank(b));
      });
      this.#lists.set(database, lists);
      for (const list of lists)
        for (const [pass, shard] of list.entries()) (this.passes[pass] ??= new Set()).add(shard);
    }
  }

  /** Returns the shards that supply the key's slot in its database. If several have the key, the first wins. */
  of({ database, key }: SourceKey): readonly ReplayedShard[] {
    return this.#lists.get(database)![keySlot(this.#layout, database, key)]!;
  }
}
