// MSETEX: sets several strings with one condition and one expiry.
import { EVENT_EXPIRE, EVENT_SET } from "../../../assembly/abi.ts";
import type { Args } from "../../engine/args.ts";
import { MSETEX_NUMKEYS, MSETEX_PAIRS } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { intAt } from "../arguments.ts";
import type { Context } from "../context.ts";
import { propagateSet } from "./effects.ts";
import { readSetOptions } from "./set-options.ts";

const FIRST_KEY = 2;

export function msetex(ctx: Context, args: Args, reply: Reply): void {
  const count = intAt(args, 1, MSETEX_NUMKEYS);
  if (count < 1) throw MSETEX_NUMKEYS;
  const end = FIRST_KEY + count * 2;
  if (end > args.count) throw MSETEX_PAIRS;
  const options = readSetOptions(ctx, args, end, "msetex");
  if (options.condition !== undefined) {
    for (let i = FIRST_KEY; i < end; i += 2)
      if (ctx.keys.has(args.at(i)) !== (options.condition === "XX")) return reply.integer(0);
  }
  ctx.keys.values.checkRoomForPairs(FIRST_KEY, end);
  for (let i = FIRST_KEY; i < end; i += 2) {
    const key = args.at(i);
    const value = args.at(i + 1);
    const oldType = ctx.typeToOverwrite(key);
    ctx.keys.setString(key, value, options);
    ctx.notifyOverwrite(oldType, key);
    // Redis emits these two events in the opposite order to SET.
    if (options.expireAtMs !== 0) ctx.notify(EVENT_EXPIRE, key);
    ctx.notify(EVENT_SET, key);
    propagateSet(ctx, key, value, options);
  }
  reply.integer(1);
}
