// RENAME, RENAMENX, COPY, MOVE and SWAPDB: commands that move or copy values between keys or databases.
import {
  EVENT_COPY_TO,
  EVENT_MOVE_FROM,
  EVENT_MOVE_TO,
  EVENT_RENAME_FROM,
  EVENT_RENAME_TO,
} from "../../../assembly/abi.ts";
import type { Args } from "../../engine/args.ts";
import { LOOKUP_READ } from "../../engine/keys.ts";
import { stagingName } from "../../rdb/staging-databases.ts";
import {
  COPY_IN_CLUSTER,
  DATABASE_OUT_OF_RANGE,
  INVALID_FIRST_DATABASE,
  INVALID_SECOND_DATABASE,
  MOVE_IN_CLUSTER,
  NO_SUCH_KEY,
  type ReplyError,
  SAME_OBJECT,
  SWAPDB_IN_CLUSTER,
  SYNTAX,
} from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { intAt } from "../arguments.ts";
import type { Context } from "../context.ts";
import { requireSameShard } from "./same-shard.ts";

function isSameKey({ keys }: Context, args: Args): boolean {
  return keys.values.areEqual(args.at(1), args.at(2));
}

export function rename(ctx: Context, args: Args, reply: Reply): void {
  const from = args.at(1);
  if (!ctx.keys.has(from)) throw NO_SUCH_KEY;
  if (!isSameKey(ctx, args)) {
    const oldType = ctx.typeToOverwrite(args.at(2));
    ctx.keys.rename(from, args.at(2));
    notifyRename(ctx, args);
    ctx.notifyOverwrite(oldType, args.at(2));
    ctx.changed();
  }
  reply.ok();
}

function notifyRename(ctx: Context, args: Args): void {
  ctx.notify(EVENT_RENAME_FROM, args.at(1));
  ctx.notify(EVENT_RENAME_TO, args.at(2));
}

export function renamenx(ctx: Context, args: Args, reply: Reply): void {
  const from = args.at(1);
  const to = args.at(2);
  if (!ctx.keys.has(from)) throw NO_SUCH_KEY;
  if (ctx.keys.has(to)) return reply.integer(0); // also when source and destination are the same key
  ctx.keys.rename(from, to);
  notifyRename(ctx, args);
  ctx.changed();
  reply.integer(1);
}

function isDatabase({ keys, server }: Context, index: number): boolean {
  const { count, hasAll } = server.databaseScope;
  return index >= 0 && index < (hasAll ? count : keys.pinned.highest + 1);
}

function databaseAt(ctx: Context, args: Args, index: number): number {
  const database = intAt(args, index);
  if (!isDatabase(ctx, database)) throw DATABASE_OUT_OF_RANGE;
  return database;
}

/** Throws `refusal` on a cluster member without pinned databases. */
function useOtherDatabases({ keys, server: { databaseScope } }: Context, refusal: ReplyError): void {
  if (!databaseScope.hasAll && !keys.pinned.isOn) throw refusal;
  databaseScope.hasUsedOthers = true;
}

/** Returns the indexes of all numbers among COPY's options. `DB` may be repeated, or follow `REPLACE`. */
export function findCopyDatabases(args: Args): number[] {
  const indexes: number[] = [];
  for (let i = 4; i < args.count; i++) if (args.number(i) !== undefined) indexes.push(i);
  return indexes;
}

export function copy(ctx: Context, args: Args, reply: Reply): void {
  const here = ctx.client.database;
  let named: number | undefined;
  let replace = false;
  for (let i = 3; i < args.count; i++) {
    if (args.is(i, "REPLACE")) replace = true;
    else if (args.is(i, "DB") && i + 1 < args.count) named = databaseAt(ctx, args, ++i);
    else throw SYNTAX;
  }
  if (named !== undefined && named !== 0) useOtherDatabases(ctx, COPY_IN_CLUSTER);
  // During an atomic slot migration, the target node replays the source node's writes in a staging database.
  // A copy to `DB 0` must stay in that database until the target node owns the slot.
  const target = named === undefined || stagingName(here) !== undefined ? here : named;
  if (target === here && isSameKey(ctx, args)) throw SAME_OBJECT;
  const from = args.at(1);
  const to = args.at(2);
  if (target !== here) requireSameShard(ctx, [here, from], [target, to]);
  if (!ctx.keys.has(from, LOOKUP_READ)) return reply.integer(0);
  if (!replace && ctx.keys.hasIn(target, to)) return reply.integer(0);
  const oldType = ctx.typeToOverwrite(to, target);
  ctx.keys.copy(from, target, to);
  ctx.notify(EVENT_COPY_TO, to, target);
  ctx.notifyOverwrite(oldType, to, target);
  ctx.changed();
  reply.integer(1);
}

export function move(ctx: Context, args: Args, reply: Reply): void {
  useOtherDatabases(ctx, MOVE_IN_CLUSTER);
  const target = databaseAt(ctx, args, 2);
  if (target === ctx.client.database) throw SAME_OBJECT;
  const key = args.at(1);
  requireSameShard(ctx, [ctx.client.database, key], [target, key]);
  if (!ctx.keys.has(key) || ctx.keys.hasIn(target, key)) return reply.integer(0);
  ctx.keys.move(key, target);
  ctx.notify(EVENT_MOVE_FROM, key);
  ctx.notify(EVENT_MOVE_TO, key, target);
  ctx.changed();
  reply.integer(1);
}

export function swapdb(ctx: Context, args: Args, reply: Reply): void {
  useOtherDatabases(ctx, SWAPDB_IN_CLUSTER);
  const a = intAt(args, 1, INVALID_FIRST_DATABASE);
  const b = intAt(args, 2, INVALID_SECOND_DATABASE);
  if (!isDatabase(ctx, a) || !isDatabase(ctx, b)) throw DATABASE_OUT_OF_RANGE;
  if (a !== b) requireSameShard(ctx, [a], [b]);
  // Swapping a database with itself still counts as a change and is propagated.
  if (a !== b) ctx.server.databases.swap(a, b);
  ctx.changed();
  reply.ok();
}
