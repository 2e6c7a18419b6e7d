// Parses expiry time arguments, which are in seconds or milliseconds and either relative or Unix times.
import type { Args } from "../engine/args.ts";
import { invalidExpireTime } from "../resp/errors.ts";
import { integerAt } from "./arguments.ts";
import type { Context } from "./context.ts";

export interface TimeUnit {
  readonly isSeconds: boolean;
  /** True if the time is relative to now, false if it is a Unix time. */
  readonly isRelative: boolean;
}

/** The four time units, named after the options of SET and GETEX. */
export const EX: TimeUnit = { isSeconds: true, isRelative: true };
export const PX: TimeUnit = { isSeconds: false, isRelative: true };
export const EXAT: TimeUnit = { isSeconds: true, isRelative: false };
export const PXAT: TimeUnit = { isSeconds: false, isRelative: false };

/** Returns the time unit if the argument is EX, PX, EXAT or PXAT. */
export function unitAt(args: Args, index: number): TimeUnit | undefined {
  if (args.is(index, "EX")) return EX;
  if (args.is(index, "PX")) return PX;
  if (args.is(index, "EXAT")) return EXAT;
  if (args.is(index, "PXAT")) return PXAT;
  return undefined;
}

const MAX = 2n ** 63n - 1n;
const MIN = -(2n ** 63n);
/**
 * Arguments up to this magnitude need no BigInt: the result in milliseconds is exact in a double, even if the
 * argument is in seconds. 2^40 seconds reach the year 36812.
 */
const MAX_EXACT_TIME = 2 ** 40;
/** The latest possible expiry time: the largest double below 2^63. */
export const MAX_EXPIRY_MS = 2 ** 63 - 1024;

/**
 * Parses an expiry argument and returns the Unix time in milliseconds, which may be in the past. Times are
 * stored as doubles, so values above 2^53 (the year 287396) are rounded.
 * @param command the command's full name, for the error message
 */
export function expiryAt(args: Args, index: number, unit: TimeUnit, nowMs: number, command: string): number {
  const near = args.number(index);
  if (near !== undefined && Math.abs(near) <= MAX_EXACT_TIME) {
    return (unit.isSeconds ? near * 1000 : near) + (unit.isRelative ? nowMs : 0);
  }
  const given = integerAt(args, index);
  if (unit.isSeconds && (given > MAX / 1000n || given < MIN / 1000n)) throw invalidExpireTime(command);
  const wide = (unit.isSeconds ? given * 1000n : given) + (unit.isRelative ? BigInt(nowMs) : 0n);
  if (wide > MAX) throw invalidExpireTime(command);
  return Math.min(Number(wide), MAX_EXPIRY_MS);
}

/** Like `expiryAt`, but rejects zero and negative arguments, whether relative or absolute. */
export function positiveExpiryAt(
  args: Args,
  index: number,
  unit: TimeUnit,
  nowMs: number,
  command: string,
): number {
  const given = args.number(index) ?? integerAt(args, index);
  if (given <= 0) throw invalidExpireTime(command);
  return expiryAt(args, index, unit, nowMs, command);
}

/** Returns true if a key with this expiry time must be deleted immediately. */
export function hasPassed(ctx: Context, atMs: number): boolean {
  return atMs <= ctx.nowMs && !ctx.server.keepsExpired;
}

/** Formats an expiry time for propagation, with all digits and never in exponent notation. */
export function formatExpiry(atMs: number): string {
  return Number.isSafeInteger(atMs) ? String(atMs) : BigInt(atMs).toString();
}
