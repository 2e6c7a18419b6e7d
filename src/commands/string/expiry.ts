// String commands that also set or change an expiry: SETEX, PSETEX and GETEX.
import { EVENT_EXPIRE, EVENT_PERSIST, EVENT_SET } from "../../../assembly/abi.ts";
import type { Args } from "../../engine/args.ts";
import { SYNTAX } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Context } from "../context.ts";
import { EX, positiveExpiryAt, hasPassed, formatExpiry, PX, type TimeUnit, unitAt } from "../expiry.ts";
import { deleteKey, propagateSet } from "./effects.ts";

function setExpiring(ctx: Context, args: Args, reply: Reply, unit: TimeUnit, command: string): void {
  const expireAtMs = positiveExpiryAt(args, 2, unit, ctx.nowMs, command);
  const key = args.at(1);
  const value = args.at(3);
  const oldType = ctx.typeToOverwrite(key);
  ctx.keys.setString(key, value, { expireAtMs });
  ctx.notifyOverwrite(oldType, key);
  ctx.notify(EVENT_SET, key);
  ctx.notify(EVENT_EXPIRE, key);
  reply.ok();
  propagateSet(ctx, key, value, { expireAtMs });
}

export function setex(ctx: Context, args: Args, reply: Reply): void {
  setExpiring(ctx, args, reply, EX, "setex");
}

export function psetex(ctx: Context, args: Args, reply: Reply): void {
  setExpiring(ctx, args, reply, PX, "psetex");
}

interface GetexOptions {
  readonly persist: boolean;
  readonly unit: TimeUnit | undefined;
  readonly timeIndex: number;
}

function readOptions(args: Args): GetexOptions {
  let persist = false;
  let unit: TimeUnit | undefined;
  let timeIndex = 0;
  for (let i = 2; i < args.count; i++) {
    const named = unitAt(args, i);
    if (args.is(i, "PERSIST") && unit === undefined) persist = true;
    else if (named !== undefined && !persist && (unit ?? named) === named && i + 1 < args.count) {
      unit = named;
      timeIndex = ++i;
    } else throw SYNTAX;
  }
  return { persist, unit, timeIndex };
}

export function getex(ctx: Context, args: Args, reply: Reply): void {
  const { persist, unit, timeIndex } = readOptions(args);
  const key = args.at(1);
  const value = ctx.keys.string(key);
  if (value === undefined) return reply.null();
  if (unit === undefined) {
    reply.bulk(value);
    if (!persist || !ctx.keys.persist(key)) return;
    ctx.notify(EVENT_PERSIST, key);
    return ctx.propagate("PERSIST", key);
  }
  const expireAtMs = positiveExpiryAt(args, timeIndex, unit, ctx.nowMs, "getex");
  reply.bulk(value); // reply first, because the key may be deleted below
  if (!unit.isRelative && hasPassed(ctx, expireAtMs)) {
    deleteKey(ctx, key);
  } else {
    ctx.keys.setExpire(key, expireAtMs);
    ctx.notify(EVENT_EXPIRE, key);
    ctx.propagate("PEXPIREAT", key, formatExpiry(expireAtMs));
  }
}
