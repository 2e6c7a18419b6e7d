// HINCRBYFLOAT. It adds in 80-bit floating point and formats the result as Redis does.
import { EVENT_FIELD, EVENT_HINCRBYFLOAT } from "../../../assembly/abi.ts";
import type { Args } from "../../engine/args.ts";
import { FIELD_NOT_FLOAT, INCREMENT_NOT_FINITE, NOT_FINITE, NOT_FLOAT } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Context } from "../context.ts";
import { addLongDoubles, latin1, parseLongDouble, printLongDouble, ZERO } from "../longdouble.ts";

const encoder = new TextEncoder();

export function hincrbyfloat(ctx: Context, args: Args, reply: Reply): void {
  const increment = parseLongDouble(args.latin1(3));
  if (increment === undefined) throw NOT_FLOAT;
  if (increment.kind !== "finite") throw INCREMENT_NOT_FINITE;
  const [key, field] = [args.at(1), args.at(2)];
  const old = ctx.keys.values.field(key, field);
  const value = old === undefined ? ZERO : parseLongDouble(latin1(ctx.keys.bytesOf(old)));
  if (value === undefined) throw FIELD_NOT_FLOAT;
  const sum = addLongDoubles(value, increment);
  if (sum.kind !== "finite") throw NOT_FINITE;
  const text = encoder.encode(printLongDouble(sum));
  const hasExpiry = ctx.keys.values.setField(key, field, text);
  reply.bulk(text);
  ctx.notify(EVENT_FIELD, field);
  ctx.notify(EVENT_HINCRBYFLOAT, key);
  // Propagate the result, so that a replica with different floating-point arithmetic stores the same value.
  if (hasExpiry) ctx.propagate("HSETEX", key, "KEEPTTL", "FIELDS", "1", field, text);
  else ctx.propagate("HSET", key, field, text);
}
