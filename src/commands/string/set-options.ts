// Parses the options of SET and MSETEX.
import type { Args } from "../../engine/args.ts";
import { SYNTAX } from "../../resp/errors.ts";
import type { Context } from "../context.ts";
import { positiveExpiryAt, type TimeUnit, unitAt } from "../expiry.ts";
import { type Comparison, comparisonAt } from "./comparison.ts";

export interface SetRequest {
  readonly condition: "NX" | "XX" | undefined;
  readonly comparison: Comparison | undefined;
  /** The argument index of the value or digest that `comparison` expects. */
  readonly operand: number;
  readonly get: boolean;
  readonly keepTtl: boolean;
  /** 0 if the request has no expiry time. */
  readonly expireAtMs: number;
}

/**
 * Parses the arguments from index `from` on. Conflicting options are rejected. An option may be repeated, and
 * its last value wins. Redis accepts NX or XX after a comparison but not before one, and propagates such a
 * request unchanged.
 */
export function readSetOptions(
  { nowMs, server }: Context,
  args: Args,
  from: number,
  command: "set" | "msetex",
): SetRequest {
  let condition: SetRequest["condition"];
  let comparison: Comparison | undefined;
  let operand = 0;
  let get = false;
  let keepTtl = false;
  let unit: TimeUnit | undefined;
  let timeIndex = 0;
  for (let i = from; i < args.count; i++) {
    const namedUnit = unitAt(args, i);
    if (namedUnit !== undefined) {
      // Redis and Valkey propagate only the last of MSETEX's repeated expiry options as PXAT.
      if (unit !== undefined && unit !== namedUnit && !server.keepsExpired) throw SYNTAX;
      unit = namedUnit;
      timeIndex = ++i;
    } else if (args.is(i, "NX") && condition !== "XX") condition = "NX";
    else if (args.is(i, "XX") && condition !== "NX") condition = "XX";
    else if (args.is(i, "KEEPTTL")) keepTtl = true;
    else if (command === "msetex") throw SYNTAX;
    else if (args.is(i, "GET")) get = true;
    else {
      const named = comparisonAt(args, i);
      comparison ??= named;
      operand = ++i;
      if (named === undefined || comparison !== named || condition !== undefined) throw SYNTAX;
    }
  }
  const lacksValue = Math.max(timeIndex, operand) === args.count;
  if (lacksValue || (keepTtl && unit !== undefined)) throw SYNTAX;
  const expireAtMs = unit === undefined ? 0 : positiveExpiryAt(args, timeIndex, unit, nowMs, command);
  return { condition, comparison, operand, get, keepTtl, expireAtMs };
}
