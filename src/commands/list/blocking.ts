// Handlers for the blocking list moves BLMOVE and BRPOPLPUSH. They run as the non-blocking LMOVE and
// RPOPLPUSH, and are also propagated in that form. The handlers for the blocking pops, such as BLPOP, are in
// ../blocking.ts.
import { TYPE_LIST, TYPE_NONE } from "../../../assembly/abi.ts";
import type { Args } from "../../engine/args.ts";
import { engine } from "../../engine/exports.ts";
import type { Word } from "../../engine/inner.ts";
import { SYNTAX } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { timeoutSecondsAt, serveOrBlock, type WaitCondition } from "../blocking.ts";
import type { Context } from "../context.ts";

/** BLMOVE source destination LEFT|RIGHT LEFT|RIGHT timeout */
export function blmove(ctx: Context, args: Args, reply: Reply): void {
  for (const at of [3, 4]) if (!args.is(at, "LEFT") && !args.is(at, "RIGHT")) throw SYNTAX;
  const timeoutMs = timeoutSecondsAt(ctx, args, 5);
  const [source, target] = [args.bytes(1), args.bytes(2)];
  // If the client has to block, Redis propagates the directions in lower case. Do the same.
  const waits = ctx.keys.type(args.at(1)) === TYPE_NONE;
  const endAt = (at: number): Word => (waits ? args.latin1(at).toLowerCase() : args.at(at));
  move(ctx, source, target, ["LMOVE", source, target, endAt(3), endAt(4)], timeoutMs, reply);
}

/** BRPOPLPUSH source destination timeout */
export function brpoplpush(ctx: Context, args: Args, reply: Reply): void {
  const timeoutMs = timeoutSecondsAt(ctx, args, 3);
  const [source, target] = [args.bytes(1), args.bytes(2)];
  move(ctx, source, target, ["RPOPLPUSH", source, target], timeoutMs, reply);
}

const { lmove, rpoplpush } = engine;

function move(
  ctx: Context,
  source: Uint8Array,
  target: Uint8Array,
  words: readonly Word[],
  timeoutMs: number,
  reply: Reply,
): void {
  const command = words.length === 3 ? rpoplpush : lmove;
  const want: WaitCondition = {
    type: TYPE_LIST,
    take: (context) => void context.run(command, words),
    target,
  };
  if (ctx.client.cannotBlock && ctx.keys.type(source) === TYPE_NONE) return reply.null();
  serveOrBlock(ctx, [source], want, timeoutMs, reply);
}
