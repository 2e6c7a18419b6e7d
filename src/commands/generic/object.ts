// The OBJECT subcommands, which show a value's encoding and access statistics. They do not update the key's
// LRU or LFU data.
import type { Args } from "../../engine/args.ts";
import { FREQUENCY_NOT_TRACKED, IDLE_TIME_NOT_TRACKED } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Context } from "../context.ts";
import { type HelpLine, writeHelp } from "../help.ts";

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

/** Keys never share a value. */
export function objectReferences(ctx: Context, args: Args, reply: Reply): void {
  if (ctx.keys.inspection.encoding(args.at(2)) === undefined) reply.null();
  else reply.integer(1);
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
