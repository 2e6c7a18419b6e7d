// Handlers for SET, GETSET and GETDEL. The usual forms run in the engine; see `shortcut` in rows.ts.
import { EVENT_EXPIRE, EVENT_SET } from "../../../assembly/abi.ts";
import type { Args } from "../../engine/args.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Context } from "../context.ts";
import { hasPassed } from "../expiry.ts";
import type { KeyFinder } from "../key-finders.ts";
import { hasComparison, isSatisfied } from "./comparison.ts";
import { deleteKey, expireAtOnce, propagateSet } from "./effects.ts";
import { readSetOptions, type SetRequest } from "./set-options.ts";

const FIRST_OPTION = 3;
/** A longer request only repeats its options, and may have more arguments than `propagate` can take. */
const MAX_PROPAGATED_ARGUMENTS = 64;

/** SET overwrites its key. A comparison also reads the value, and GET also returns it. */
export const findSetKey: KeyFinder = (words, found) => {
  let at = FIRST_OPTION;
  while (at < words.count && !words.is(at, "GET")) at++;
  if (at < words.count) found.add(1, ["RW", "access", "update"]);
  else found.add(1, [hasComparison(words, FIRST_OPTION) ? "RW" : "OW", "update"]);
  return true;
};

export function set(ctx: Context, args: Args, reply: Reply): void {
  const options = readSetOptions(ctx, args, FIRST_OPTION, "set");
  const { get, expireAtMs } = options;
  const key = args.at(1);
  if (get) {
    const old = ctx.keys.string(key);
    if (old === undefined) reply.null();
    else reply.bulk(old);
  }
  if (!meetsConditions(ctx, args, options)) {
    if (!get) reply.null();
    return;
  }
  if (expireAtMs !== 0 && hasPassed(ctx, expireAtMs)) expireAtOnce(ctx, key);
  else store(ctx, args, options);
  if (!get) reply.ok();
}

function meetsConditions(ctx: Context, args: Args, { condition, comparison, operand }: SetRequest): boolean {
  if (condition === undefined && comparison === undefined) return true;
  const key = args.at(1);
  const exists = ctx.keys.has(key);
  if (condition === (exists ? "NX" : "XX")) return false;
  if (comparison === undefined) return true;
  return exists ? isSatisfied(ctx, comparison, ctx.keys.string(key)!, args, operand) : !comparison.wantsEqual;
}

function store(ctx: Context, args: Args, options: SetRequest): void {
  const key = args.at(1);
  const value = args.at(2);
  const expires = options.expireAtMs !== 0;
  const oldType = ctx.typeToOverwrite(key);
  ctx.keys.setString(key, value, options);
  ctx.notifyOverwrite(oldType, key);
  ctx.notify(EVENT_SET, key);
  if (expires) ctx.notify(EVENT_EXPIRE, key);
  if (expires || options.comparison !== undefined || args.count > MAX_PROPAGATED_ARGUMENTS)
    propagateSet(ctx, key, value, options);
  else if (options.get) propagateWithoutGet(ctx, args);
  else ctx.changed();
}

/**
 * Propagates the request without its GET option. A replica discards replies, so it does not need to read the
 * old value.
 */
function propagateWithoutGet(ctx: Context, args: Args): void {
  const parts = [args.at(0), args.at(1), args.at(2)];
  for (let i = FIRST_OPTION; i < args.count; i++) if (!args.is(i, "GET")) parts.push(args.at(i));
  ctx.propagate(...parts);
}

export function getset(ctx: Context, args: Args, reply: Reply): void {
  const key = args.at(1);
  const value = args.at(2);
  const old = ctx.keys.string(key);
  if (old === undefined) reply.null();
  else reply.bulk(old);
  const oldType = ctx.typeToOverwrite(key);
  ctx.keys.setString(key, value);
  ctx.notifyOverwrite(oldType, key);
  ctx.notify(EVENT_SET, key);
  ctx.propagate("SET", key, value);
}

export function getdel(ctx: Context, args: Args, reply: Reply): void {
  const key = args.at(1);
  const value = ctx.keys.string(key);
  if (value === undefined) reply.null();
  else reply.bulk(value); // copy the value now: deleting the key frees it
  deleteKey(ctx, key); // also if `value` is undefined: a replica hides an expired key, but still stores it
}
