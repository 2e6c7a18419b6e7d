// The OBJECT subcommands, which show a value's encoding and access statistics. They do not update the key's
// LRU or LFU data.
import type { Args } from "../../engine/args.ts";
import { LOOKUP_NO_TOUCH } from "../../engine/keys.ts";
import { FREQUENCY_NOT_TRACKED, IDLE_TIME_NOT_TRACKED } from "../../resp/errors.ts";
import type { Reply, Slice } from "../../resp/reply.ts";
import type { Context } from "../context.ts";
import { type HelpLine, writeHelp } from "../help.ts";

/** Redis 7.0 shares one object for each integer from 0 to 9999, with SHARED_REFERENCES as its refcount. */
const SHARED_DIGITS = 4;
const MINUS = 45;
const SHARED_REFERENCES = 2 ** 31 - 1;

export function objectEncoding(ctx: Context, args: Args, reply: Reply): void {
  const encoding = ctx.keys.inspection.encoding(args.at(2));
  if (encoding === undefined) reply.null();
  else reply.bulk(encoding);
}

export function objectIdleTime(ctx: Context, args: Args, reply: Reply): void {
  const key = args.at(2);
  const idle = ctx.keys.clocks.idleSeconds(key);
  if (idle === undefined) return reply.null();
  if (ctx.keys.clocks.isLfu) throw IDLE_TIME_NOT_TRACKED;
  reply.integer(idle);
}

export function objectFrequency(ctx: Context, args: Args, reply: Reply): void {
  const frequency = ctx.keys.clocks.frequency(args.at(2));
  if (frequency === undefined) return reply.null();
  if (!ctx.keys.clocks.isLfu) throw FREQUENCY_NOT_TRACKED;
  reply.integer(frequency);
}

export function objectReferences(ctx: Context, args: Args, reply: Reply): void {
  const key = args.at(2);
  const encoding = ctx.keys.inspection.encoding(key);
  if (encoding === undefined) return reply.null();
  reply.integer(referencesOf(ctx, key, encoding));
}

/** Returns the refcount that Redis would report. slotmesh itself never shares values between keys. */
export function referencesOf(ctx: Context, key: Slice, encoding: string): number {
  return encoding === "int" && ctx.server.compatVersion === "7.0" && isShared(ctx, key)
    ? SHARED_REFERENCES
    : 1;
}

/**
 * Returns true for the LRU and LFU policies. With `maxmemory` set, Redis does not share integers under these
 * policies.
 */
const isLruOrLfu = (policy: string): boolean => policy.endsWith("-lru") || policy.endsWith("-lfu");

/** Returns true if Redis would share this integer value, which requires at most four digits and no sign. */
function isShared(ctx: Context, key: Slice): boolean {
  const { config } = ctx.server.admin;
  if (config.text("maxmemory") !== "0" && isLruOrLfu(config.text("maxmemory-policy"))) return false;
  const value = ctx.keys.string(key, LOOKUP_NO_TOUCH);
  return value !== undefined && value.length <= SHARED_DIGITS && ctx.keys.linear[value.ptr] !== MINUS;
}

export function objectHelp(_ctx: Context, _args: Args, reply: Reply): void {
  writeHelp("OBJECT", helpLines, reply);
}

const helpLines: readonly HelpLine[] = [
  ["ENCODING <key>", "Show the internal encoding of the key's value."],
  ["FREQ <key>", "Show the key's logarithmic access frequency counter (LFU policies only)."],
  ["IDLETIME <key>", "Show the seconds since the key was last accessed (not with LFU policies)."],
  ["REFCOUNT <key>", "Show the reference count of the key's value."],
];
