// INCREX: increments a number within bounds and changes its expiry. The reply contains the new value and the
// increment that was applied.
import { EVENT_EXPIRE, EVENT_PERSIST } from "../../../assembly/abi.ts";
import { bytesOf } from "../../base/byte-text.ts";
import type { Args } from "../../engine/args.ts";
import { LOOKUP_NO_TOUCH } from "../../engine/keys.ts";
import {
  BOUNDS_REVERSED,
  ENX_WITHOUT_EXPIRY,
  INCREMENT_INFINITE,
  ReplyError,
  SYNTAX,
  VALUE_INFINITE,
} from "../../resp/errors.ts";
import type { Reply, Slice } from "../../resp/reply.ts";
import type { Context } from "../context.ts";
import { hasPassed, positiveExpiryAt, unitAt } from "../expiry.ts";
import type { LongDouble } from "../longdouble.ts";
import { type Arithmetic, FLOATS, type Integer, INTEGERS } from "./arithmetic.ts";
import { expireAtOnce, propagateSet } from "./effects.ts";

class Options {
  increment: Integer | LongDouble | undefined;
  /** Argument indexes of the values of LBOUND, UBOUND and the expiry option. 0 if the option is absent. */
  lowerIndex = 0;
  upperIndex = 0;
  timeIndex = 0;
  saturates = false;
  persists = false;
  /** ENX: a key that has an expiry keeps it. */
  keepsExpiry = false;

  /** Each option may occur once. */
  constructor(args: Args) {
    for (let i = 2; i < args.count; i++) {
      if (this.#readFlag(args, i)) continue;
      if (i + 1 === args.count) throw SYNTAX;
      this.#readWithValue(args, i++);
    }
  }

  #readFlag(args: Args, i: number): boolean {
    const hasExpiryFlag = this.persists || this.keepsExpiry;
    if (args.is(i, "SATURATE") && !this.saturates) this.saturates = true;
    else if (args.is(i, "ENX") && !hasExpiryFlag) this.keepsExpiry = true;
    else if (args.is(i, "PERSIST") && !hasExpiryFlag && this.timeIndex === 0) this.persists = true;
    else return false;
    return true;
  }

  #readWithValue(args: Args, i: number): void {
    if (args.is(i, "LBOUND") && this.lowerIndex === 0) this.lowerIndex = i + 1;
    else if (args.is(i, "UBOUND") && this.upperIndex === 0) this.upperIndex = i + 1;
    else if (unitAt(args, i) !== undefined && this.timeIndex === 0 && !this.persists) this.timeIndex = i + 1;
    else if (this.increment !== undefined) throw SYNTAX;
    else if (args.is(i, "BYINT")) this.increment = parse(INTEGERS, args.buffer, args.at(i + 1), "Increment");
    else if (args.is(i, "BYFLOAT")) {
      this.increment = parse(FLOATS, args.buffer, args.at(i + 1), "Increment");
      if (!FLOATS.isInRange(this.increment)) throw INCREMENT_INFINITE;
    } else throw SYNTAX;
  }
}

function parse<T>(type: Arithmetic<T>, bytes: Uint8Array, text: Slice, name: string): T {
  const value = type.parse(bytes, text);
  if (value === undefined) throw new ReplyError(`ERR ${name} is not ${type.expected}`);
  return value;
}

export function increx(ctx: Context, args: Args, reply: Reply): void {
  const options = new Options(args);
  const { increment = 1 } = options;
  if (typeof increment !== "object") writePair(reply, INTEGERS, add(ctx, args, options, INTEGERS, increment));
  else writePair(reply, FLOATS, add(ctx, args, options, FLOATS, increment));
}

type Outcome<T> = readonly [value: T, applied: T];

function writePair<T>(reply: Reply, type: Arithmetic<T>, outcome: Outcome<T>): void {
  reply.array(2);
  for (const number of outcome) type.write(reply, number);
}

function add<T>(ctx: Context, args: Args, options: Options, type: Arithmetic<T>, increment: T): Outcome<T> {
  const { lowerIndex, upperIndex } = options;
  const lower = lowerIndex === 0 ? type.min : parse(type, args.buffer, args.at(lowerIndex), "LBOUND");
  const upper = upperIndex === 0 ? type.max : parse(type, args.buffer, args.at(upperIndex), "UBOUND");
  if (type.isLess(upper, lower)) throw BOUNDS_REVERSED;
  const expireAtMs = requestedExpiry(args, options, ctx.nowMs);

  const key = args.at(1);
  const stored = ctx.keys.string(key, LOOKUP_NO_TOUCH);
  const old = stored === undefined ? type.zero : parse(type, ctx.keys.linear, stored, "value");
  if (!type.isInRange(old)) throw VALUE_INFINITE;
  const sum = type.add(old, increment);
  const value = type.isLess(upper, sum) ? upper : type.isLess(sum, lower) ? lower : sum;
  if ((value !== sum || !type.isInRange(sum)) && !options.saturates) return [old, type.zero];
  const applied = type.subtract(value, old);
  if (!type.isInRange(applied)) throw type.overflow;

  const hadExpiry = (options.keepsExpiry || options.persists) && (ctx.keys.expireAtMs(key) ?? 0) !== 0;
  const setsExpiry = expireAtMs !== 0 && !hadExpiry;
  if (setsExpiry && hasPassed(ctx, expireAtMs)) expireAtOnce(ctx, key);
  else {
    const text = bytesOf(type.format(value));
    const setOptions = { expireAtMs, keepTtl: !setsExpiry && !options.persists, plain: type.isPlain };
    ctx.keys.setString(key, text, setOptions);
    ctx.notify(type.event, key);
    if (setsExpiry) ctx.notify(EVENT_EXPIRE, key);
    if (options.persists && hadExpiry) ctx.notify(EVENT_PERSIST, key);
    propagateSet(ctx, key, text, setOptions);
  }
  return [value, applied];
}

/** Returns the expiry time in Unix milliseconds, or 0 if the request has none. */
function requestedExpiry(args: Args, { timeIndex, keepsExpiry }: Options, nowMs: number): number {
  if (timeIndex !== 0)
    return positiveExpiryAt(args, timeIndex, unitAt(args, timeIndex - 1)!, nowMs, "increx");
  if (keepsExpiry) throw ENX_WITHOUT_EXPIRY;
  return 0;
}
