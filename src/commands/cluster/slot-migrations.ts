// Shared helpers for the atomic slot migration commands, which move whole slots between nodes
// in one operation. There are two command sets: Valkey 9's (valkey-migrations.ts) is sent to the source node,
// and Redis 8.4's (redis-migrations.ts) is sent to the target node.
import { addRanges, emptyBitmap, type SlotBitmap, type SlotRange } from "../../base/slot-bitmap.ts";
import type { Args } from "../../engine/args.ts";
import { wrongArgumentCount } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { textsFrom } from "../arguments.ts";
import type { Context } from "../context.ts";
import type { SlotMigrations, SlotMigrationPhase, SlotMigrationJob } from "../migration.ts";
import { clusterOf } from "./info.ts";

/**
 * Maps each phase to a Redis or Valkey state name. Redis and Valkey have more states than slotmesh has
 * phases, so the closest state is used.
 */
export type PhaseNames = Readonly<
  Record<SlotMigrationJob["operation"], Readonly<Record<SlotMigrationPhase, string>>>
>;

export function syncSlots(ctx: Context, args: Args, reply: Reply): void {
  // A Redis or Valkey master also propagates records without arguments, even to a standalone replica.
  if (ctx.client.kind !== "master") {
    if (args.count < 4) throw wrongArgumentCount("cluster|syncslots");
    clusterOf(ctx);
  }
  ctx.server.slotMigrations.sync(ctx.client, textsFrom(args, 2), reply);
}

/** Returns the slots of all active jobs with the given operation (export or import). */
export function migratingSlots(
  { jobs }: SlotMigrations,
  operation: SlotMigrationJob["operation"],
): SlotBitmap {
  const moving = emptyBitmap();
  for (const job of jobs) {
    if (job.operation === operation && job.endedAtMs === undefined) addRanges(moving, job.ranges);
  }
  return moving;
}

/** Formats slot ranges as Redis and Valkey do, for example `0-10 12-12`. */
export function slotsText(ranges: readonly SlotRange[]): string {
  return ranges.map(({ start, end }) => `${start}-${end}`).join(" ");
}

/** Writes an object of strings and numbers as a map reply, in property order. */
export function writeFields(fields: Readonly<Record<string, string | number>>, reply: Reply): void {
  const entries = Object.entries(fields);
  reply.map(entries.length);
  for (const [name, value] of entries) {
    reply.bulk(name);
    if (typeof value === "number") reply.integer(value);
    else reply.bulk(value);
  }
}
