// The commands that delete all keys of a slot: Valkey's CLUSTER FLUSHSLOT and Redis's TRIMSLOTS.
import type { Args } from "../../engine/args.ts";
import { parseSlotPairs } from "../../migration/peer-records.ts";
import { ReplyError, subcommandSyntaxError, SYNTAX } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { textsFrom } from "../arguments.ts";
import type { Context } from "../context.ts";
import { clusterOf } from "./info.ts";
import { slotAt } from "./slot-arguments.ts";

const TRIMSLOTS_FROM_CLIENT = new ReplyError(
  "ERR TRIMSLOTS is accepted only from a Redis master: slotmesh deletes the keys of migrated slots by itself",
);

export function flushSlot(ctx: Context, args: Args, reply: Reply): void {
  // A standalone server may replicate a cluster node, or load its AOF.
  if (ctx.client.kind !== "master") clusterOf(ctx);
  if (args.count > 4) throw subcommandSyntaxError("CLUSTER", args.latin1(1));
  const slot = slotAt(args, 2);
  if (args.count === 4 && !args.is(3, "SYNC") && !args.is(3, "ASYNC")) throw SYNTAX;
  ctx.server.databases.flushSlot(slot);
  reply.ok();
}

/** A Redis master propagates TRIMSLOTS after it has exported slots, and after a failed import. */
export function trimSlots(ctx: Context, args: Args, reply: Reply): void {
  if (ctx.client.kind !== "master") throw TRIMSLOTS_FROM_CLIENT;
  const bounds = textsFrom(args, 3);
  const slots = parseSlotPairs(bounds);
  if (!args.is(1, "RANGES") || args.latin1(2) !== String(bounds.length / 2) || slots === undefined)
    throw SYNTAX;
  for (const slot of slots) ctx.server.databases.flushSlot(slot);
  reply.ok();
}
