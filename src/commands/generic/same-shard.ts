// The check for MOVE, COPY and SWAPDB in a cluster with pinned databases.
import { ReplyError } from "../../resp/errors.ts";
import type { Slice } from "../../resp/reply.ts";
import type { Context } from "../context.ts";

/** A key in a database, or a whole database. */
type Place = readonly [database: number, key?: Slice];

const SHARDED = new ReplyError("ERR Database 0 is sharded, so it cannot be swapped in cluster mode");

/** Throws unless this node owns both places, and is migrating neither: a migration could send only half the change. */
export function requireSameShard({ client, keys, server }: Context, ...places: [Place, Place]): void {
  if (!keys.pinned.isOn || client.kind === "master") return;
  const { myself, slots } = server.cluster!.state;
  for (const [database, key] of places) {
    const slot = key === undefined ? keys.pinned.slotOf(database) : keys.clusterSlotOf(database, key);
    if (slot === undefined) throw SHARDED;
    if (slots.owner(slot) !== myself)
      throw new ReplyError(
        `CROSSSLOT Slot ${slot} of database ${database} is on another shard. Use DUMP and RESTORE, or move the slots to one master`,
      );
    if (slots.migrating.has(slot) || server.slotMigrations.isExporting(slot))
      throw new ReplyError(`TRYAGAIN Slot ${slot} of database ${database} is migrating`);
  }
  if (keys.pinned.obstacle !== undefined) throw keys.pinned.obstacle;
}
