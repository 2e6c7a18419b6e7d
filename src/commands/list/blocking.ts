// Handlers for the blocking list moves BLMOVE, BLMOVEM and BRPOPLPUSH. They run and are propagated as their
// non-blocking forms. The handlers for the blocking pops, such as BLPOP, are in
// ../blocking.ts.
import { TYPE_LIST, TYPE_NONE } from "../../../assembly/abi.ts";
import type { Args } from "../../engine/args.ts";
import { engine } from "../../engine/exports.ts";
import type { Word } from "../../engine/inner.ts";
import { COUNT_NOT_POSITIVE, SYNTAX, WRONG_TYPE } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { copyArguments, timeoutSecondsAt, serveOrBlock } from "../blocking.ts";
import type { Context, WaitCondition } from "../context.ts";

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

/** BLMOVEM source destination LEFT|RIGHT LEFT|RIGHT timeout [COUNT|EXACTLY count OBO|BULK] */
export function blmovem(ctx: Context, args: Args, reply: Reply): void {
  for (const at of [3, 4]) if (!args.is(at, "LEFT") && !args.is(at, "RIGHT")) throw SYNTAX;
  const timeoutMs = timeoutSecondsAt(ctx, args, 5);
  const needed = neededElements(args);
  const [source, target] = [args.bytes(1), args.bytes(2)];
  const words = ["LMOVEM", ...copyArguments(args, 1, 5), ...copyArguments(args, 6, args.count)];
  const want = {
    type: TYPE_LIST,
    has: (context) => context.keys.values.listLength(source) >= needed,
    take: (context) => context.runAtomically(engine.lmovem, words),
    dependsOnGrowth: needed > 1,
    target,
  } satisfies WaitCondition;
  const type = ctx.keys.type(source);
  if (type !== TYPE_LIST && type !== TYPE_NONE) throw WRONG_TYPE;
  if (want.has(ctx)) want.take(ctx);
  else if (ctx.client.cannotBlock) reply.nullArray();
  else ctx.server.blocking.wait(ctx.client, [source], want, timeoutMs);
}

/** Validates the arguments after BLMOVEM's timeout. Returns the length that the source must have. */
function neededElements(args: Args): number {
  if (args.count === 6) return 1;
  if (args.count !== 9 || !(args.is(6, "COUNT") || args.is(6, "EXACTLY"))) throw SYNTAX;
  const count = args.integer(7);
  if (count === undefined || count < 1n) throw COUNT_NOT_POSITIVE;
  if (!args.is(8, "OBO") && !args.is(8, "BULK")) throw SYNTAX;
  return args.is(6, "EXACTLY") ? Number(count) : 1;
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
