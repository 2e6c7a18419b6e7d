// EXPIRE, PEXPIRE, EXPIREAT and PEXPIREAT. All four are propagated as PEXPIREAT, or as DEL if the time is
// already in the past.
import { EVENT_DEL, EVENT_EXPIRE } from "../../../assembly/abi.ts";
import type { Args } from "../../engine/args.ts";
import { EXPIRE_GT_LT, EXPIRE_NX_OTHERS, unsupportedOption } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Context } from "../context.ts";
import { EX, EXAT, hasPassed, expiryAt, formatExpiry, PX, PXAT, type TimeUnit } from "../expiry.ts";

interface Conditions {
  /** Set the expiry only if the key has none. */
  readonly nx: boolean;
  /** Set the expiry only if the key already has one. */
  readonly xx: boolean;
  /** Set the expiry only if it is later than the current one. No expiry counts as infinitely late. */
  readonly gt: boolean;
  /** Set the expiry only if it is earlier than the current one. */
  readonly lt: boolean;
}

function readConditions(args: Args): Conditions {
  let nx = false;
  let xx = false;
  let gt = false;
  let lt = false;
  for (let i = 3; i < args.count; i++) {
    if (args.is(i, "NX")) nx = true;
    else if (args.is(i, "XX")) xx = true;
    else if (args.is(i, "GT")) gt = true;
    else if (args.is(i, "LT")) lt = true;
    else throw unsupportedOption(args.latin1(i));
  }
  if (nx && (xx || gt || lt)) throw EXPIRE_NX_OTHERS;
  if (gt && lt) throw EXPIRE_GT_LT;
  return { nx, xx, gt, lt };
}

/** Returns true if the conditions allow the new expiry time. `oldMs` is 0 if the key has no expiry. */
function allows({ nx, xx, gt, lt }: Conditions, oldMs: number, newMs: number): boolean {
  const had = oldMs !== 0;
  if (nx && had) return false;
  if (xx && !had) return false;
  if (gt && (!had || newMs <= oldMs)) return false;
  return !(lt && had && newMs >= oldMs);
}

function expireBy(ctx: Context, args: Args, reply: Reply, unit: TimeUnit, command: string): void {
  const conditions = readConditions(args);
  const atMs = expiryAt(args, 2, unit, ctx.nowMs, command);
  const key = args.at(1);
  const oldMs = ctx.keys.expireAtMs(key);
  if (oldMs === undefined || !allows(conditions, oldMs, atMs)) return reply.integer(0);
  if (hasPassed(ctx, atMs)) {
    ctx.keys.delete(key);
    ctx.notify(EVENT_DEL, key);
    reply.integer(1);
    return ctx.propagate("DEL", key);
  }
  ctx.keys.setExpire(key, atMs);
  reply.integer(1);
  ctx.notify(EVENT_EXPIRE, key);
  if (unit === PXAT || !ctx.isLogged) return ctx.changed(); // PEXPIREAT is propagated verbatim
  if (args.count === 3) return ctx.propagate("PEXPIREAT", key, formatExpiry(atMs));
  const conditionWords = Array.from({ length: args.count - 3 }, (_, i) => args.at(i + 3));
  ctx.propagate("PEXPIREAT", key, formatExpiry(atMs), ...conditionWords);
}

export function expire(ctx: Context, args: Args, reply: Reply): void {
  expireBy(ctx, args, reply, EX, "expire");
}

export function pexpire(ctx: Context, args: Args, reply: Reply): void {
  expireBy(ctx, args, reply, PX, "pexpire");
}

export function expireat(ctx: Context, args: Args, reply: Reply): void {
  expireBy(ctx, args, reply, EXAT, "expireat");
}

export function pexpireat(ctx: Context, args: Args, reply: Reply): void {
  expireBy(ctx, args, reply, PXAT, "pexpireat");
}
