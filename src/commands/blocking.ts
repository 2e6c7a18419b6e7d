// Shared code for blocking commands such as BLPOP and BZPOPMIN. A blocking command replies immediately if one
// of its keys has data. Otherwise the client blocks until one of the keys contains a value of the expected
// type. The engine serves the usual requests that need not wait (assembly/keyspace/blocking-pop.ts).
import { TYPE_NONE } from "../../assembly/abi.ts";
import type { Args } from "../engine/args.ts";
import type { EngineCommand } from "../engine/exports.ts";
import type { TypeCode } from "../engine/keyspace/value-types.ts";
import { COUNT_NOT_POSITIVE, NOT_A_TIME, NUMKEYS_NOT_POSITIVE, SYNTAX, WRONG_TYPE } from "../resp/errors.ts";
import type { Reply } from "../resp/reply.ts";
import { checkedTimeoutMs, INT64_LIMIT } from "./arguments.ts";
import type { Context, Handler, WaitCondition } from "./context.ts";
import { ceilOfProduct, parseLongDouble } from "./longdouble.ts";

/** The last timeout that needed the slow arithmetic of long doubles. A worker repeats its timeout. */
let lastTimeout = { text: "0", ms: 0n };

/** Parses a timeout in seconds and returns milliseconds; 0 means no timeout. */
export function timeoutSecondsAt(ctx: Context, args: Args, index: number): number {
  const seconds = args.number(index);
  if (seconds !== undefined && seconds >= 0 && seconds < 2 ** 32) return seconds * 1000;
  if (!args.equals(index, lastTimeout.text)) {
    const text = args.latin1(index);
    lastTimeout = { text, ms: parseTimeoutMs(text) };
  }
  return checkedTimeoutMs(ctx, lastTimeout.ms);
}

function parseTimeoutMs(seconds: string): bigint {
  const value = parseLongDouble(seconds);
  if (value === undefined || value.kind === "nan") throw NOT_A_TIME;
  if (value.kind === "finite") return ceilOfProduct(value, 1000n);
  return value.negative ? -INT64_LIMIT : INT64_LIMIT;
}

/**
 * Serves the client from the first key that exists. If no key exists, blocks the client, or replies with null
 * if the client cannot block (for example inside MULTI).
 */
export function serveOrBlock(
  ctx: Context,
  keys: readonly Uint8Array[],
  condition: WaitCondition,
  timeoutMs: number,
  reply: Reply,
): void {
  const key = firstExisting(ctx, keys, condition.type);
  if (key !== undefined) return condition.take(ctx, key, reply);
  if (ctx.client.cannotBlock) return reply.nullArray();
  if (keys.length === 1) return ctx.server.blocking.wait(ctx.client, keys, condition, timeoutMs);
  // An earlier key than the one that became ready may have data too.
  const take: WaitCondition["take"] = (context, ready, laterReply) =>
    condition.take(context, firstExisting(context, keys, condition.type) ?? ready, laterReply);
  ctx.server.blocking.wait(ctx.client, keys, { ...condition, take }, timeoutMs);
}

/** Returns the first key that exists. Throws WRONG_TYPE if that key does not have the expected type. */
function firstExisting(
  ctx: Context,
  keys: readonly Uint8Array[],
  expected: TypeCode,
): Uint8Array | undefined {
  for (const key of keys) {
    const type = ctx.keys.type(key);
    if (type === expected) return key;
    if (type !== TYPE_NONE) throw WRONG_TYPE;
  }
  return undefined;
}

/**
 * Creates the handler for a `B…POP key [key ...] timeout` command, which pops one element and replies with
 * the key and the element.
 */
export function blockingPopHandler(type: TypeCode, name: string, { command, parts, head }: Pop): Handler {
  const condition: WaitCondition = {
    type,
    take: (ctx, key, reply) => {
      reply.array(1 + parts);
      reply.bulk(key);
      ctx.run(command, [name, key], 1, head);
    },
  };
  return (ctx, args, reply) => {
    const last = args.count - 1;
    const timeoutMs = timeoutSecondsAt(ctx, args, last);
    serveOrBlock(ctx, copyArguments(args, 1, last), condition, timeoutMs, reply);
  };
}

/**
 * The non-blocking command that pops one element, as implemented in the engine (the WebAssembly module), and
 * the shape of its reply.
 */
export interface Pop {
  readonly command: EngineCommand;
  /**
   * `parts` is the number of values in the non-blocking command's reply: 1 for LPOP, and 2 (member and score)
   * for ZPOPMIN. `head` is the length in bytes of the array header before those values, or 0 if there is no
   * header. The blocking command drops that header, because it writes its own.
   */
  readonly parts: number;
  readonly head: number;
}

/**
 * Creates the handler for a `B…MPOP timeout numkeys key [key ...] where [COUNT count]` command from its
 * non-blocking variant.
 */
export function blockingMultiPopHandler(
  type: TypeCode,
  [name, command]: readonly [name: string, command: EngineCommand],
  directions: readonly string[],
): Handler {
  return (ctx, args, reply) => {
    const whereAt = findWhereArgument(args, directions);
    const timeoutMs = timeoutSecondsAt(ctx, args, 1);
    const keys = copyArguments(args, 3, whereAt);
    const how = copyArguments(args, whereAt, args.count);
    const take: WaitCondition["take"] = (context, key) =>
      void context.run(command, [name, "1", key, ...how], 2);
    serveOrBlock(ctx, keys, { type, take }, timeoutMs, reply);
  };
}

/**
 * Validates the arguments after the timeout. Returns the index of the `where` argument (LEFT, RIGHT, MIN or
 * MAX).
 */
function findWhereArgument(args: Args, directions: readonly string[]): number {
  const keyCount = args.number(2) ?? args.integer(2);
  if (keyCount === undefined || keyCount < 1) throw NUMKEYS_NOT_POSITIVE;
  const at = 3 + Number(keyCount);
  if (at >= args.count || !directions.some((place) => args.is(at, place))) throw SYNTAX;
  if (at + 1 === args.count) return at;
  if (!args.is(at + 1, "COUNT") || at + 2 >= args.count) throw SYNTAX;
  const count = args.number(at + 2) ?? args.integer(at + 2);
  if (count === undefined || count < 1) throw COUNT_NOT_POSITIVE;
  if (at + 3 < args.count) throw SYNTAX;
  return at;
}

/** Returns copies of the arguments in [from, to). The copies remain valid after the request. */
export function copyArguments(args: Args, from: number, to: number): Uint8Array[] {
  const copies: Uint8Array[] = [];
  for (let i = from; i < to; i++) copies.push(args.bytes(i));
  return copies;
}
