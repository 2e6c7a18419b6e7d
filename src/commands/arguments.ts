// Helpers that parse request arguments as numbers or strings. Invalid numbers throw the same errors as in
// Redis.
import type { Args } from "../engine/args.ts";
import {
  NEGATIVE_TIMEOUT,
  NOT_A_TIMEOUT,
  NOT_INTEGER,
  outOfRange,
  type ReplyError,
  TIMEOUT_OUT_OF_RANGE,
} from "../resp/errors.ts";
import type { Context } from "./context.ts";

const INT_MAX = 2 ** 31 - 1;
export const INT64_LIMIT = 2n ** 63n;
const INT_MIN = -(2 ** 31);

/** Parses an argument as a signed 64-bit integer. */
export function integerAt(args: Args, index: number): bigint {
  const value = args.integer(index);
  if (value === undefined) throw NOT_INTEGER;
  return value;
}

/** Like `integerAt`, but rounds values beyond 2^53, and allocates no BigInt for the others. */
export function roundedIntegerAt(args: Args, index: number): number {
  return args.number(index) ?? Number(integerAt(args, index));
}

/**
 * Parses an argument as a signed 32-bit integer. If `error` is given, it is thrown instead of the standard
 * errors.
 */
export function intAt(args: Args, index: number, error?: ReplyError): number {
  const value = args.number(index) ?? args.integer(index);
  if (value === undefined) throw error ?? NOT_INTEGER;
  if (value < INT_MIN || value > INT_MAX) throw error ?? outOfRange(INT_MIN, INT_MAX);
  return Number(value);
}

/**
 * Parses an argument as a timeout in milliseconds. Values above 2^53 are rounded, which is harmless for a
 * timeout.
 */
export function timeoutAt(ctx: Context, args: Args, index: number): number {
  const small = args.number(index);
  if (small !== undefined && small >= 0) return small;
  const value = args.integer(index);
  if (value === undefined) throw NOT_A_TIMEOUT;
  return checkedTimeoutMs(ctx, value);
}

/** Rejects a negative timeout, and one whose deadline does not fit in 64 bits. */
export function checkedTimeoutMs(ctx: Context, ms: bigint): number {
  if (INT64_LIMIT - ms <= ctx.nowMs) throw TIMEOUT_OUT_OF_RANGE;
  if (ms < 0n) throw NEGATIVE_TIMEOUT;
  return Number(ms);
}

/** Returns the arguments from `index` to the end as latin1 strings (one character per byte). */
export function textsFrom(args: Args, index: number): string[] {
  return Array.from({ length: args.count - index }, (_, i) => args.latin1(index + i));
}

/**
 * Hides the `count` arguments after each `keyword` from the slow log and MONITOR. A handler calls this before
 * it validates the request, so that a rejected request does not reveal its password either.
 */
export function redactAfter(
  ctx: { redact(index: number): void },
  args: Args,
  keyword: string,
  count: number,
): void {
  for (let at = 1; at < args.count; at++)
    if (args.is(at, keyword)) for (let i = 1; i <= count; i++) ctx.redact(at + i);
}
