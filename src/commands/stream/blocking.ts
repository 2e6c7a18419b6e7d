// Handlers that block a client in XREAD or XREADGROUP. They run only after the engine (the WebAssembly
// module) has validated the request and found no entries to return.
import { TYPE_STREAM } from "../../../assembly/abi.ts";
import type { Args } from "../../engine/args.ts";
import { engine } from "../../engine/exports.ts";
import { byteText } from "../../resp/byte-text.ts";
import { STREAM_GONE } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { type WaitCondition, copyArguments } from "../blocking.ts";
import type { Context } from "../context.ts";

/** Maximum number of entries returned to an unblocked client that gave no COUNT. */
const DEFAULT_COUNT = "1000";

interface ReadRequest {
  readonly timeoutMs: number;
  readonly count: string;
  /** The argument index of the first key, and the number of keys. The same number of IDs follows the keys. */
  readonly keysAt: number;
  readonly keys: number;
  /** The argument index of the group name. The consumer name follows it. */
  readonly groupAt: number;
  readonly noAck: boolean;
}

/** Parses a request that the engine has already validated. */
function parseReadRequest(args: Args): ReadRequest {
  let timeoutMs = 0;
  let count = DEFAULT_COUNT;
  let groupAt = 0;
  let noAck = false;
  let at = 1;
  for (; !args.is(at, "STREAMS"); at++) {
    if (args.is(at, "BLOCK")) timeoutMs = Number(args.integer(++at));
    else if (args.is(at, "COUNT")) count = countOf(args.integer(++at)!);
    else if (args.is(at, "NOACK")) noAck = true;
    else if (args.is(at, "GROUP")) {
      groupAt = at + 1;
      at += 2;
    }
  }
  return { timeoutMs, count, keysAt: at + 1, keys: (args.count - at - 1) / 2, groupAt, noAck };
}

const countOf = (count: bigint): string => (count > 0n ? String(count) : DEFAULT_COUNT);

/** XREAD [COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...] */
export function xread(ctx: Context, args: Args, reply: Reply): void {
  if (ctx.client.cannotBlock) return reply.nullArray();
  const { timeoutMs, count, keysAt, keys } = parseReadRequest(args);
  /**
   * Maps each key (as a latin1 string) to the ID after which to read. For a duplicate key, the first ID is
   * used.
   */
  const ids = new Map<string, Uint8Array>();
  const names: Uint8Array[] = [];
  for (let i = keysAt; i < keysAt + keys; i++) {
    const name = args.latin1(i);
    if (ids.has(name)) continue;
    ids.set(name, args.equals(i + keys, "$") ? ctx.keys.lastId(args.at(i)) : args.bytes(i + keys));
    names.push(args.bytes(i));
  }
  const idOf = (key: Uint8Array): Uint8Array => ids.get(byteText(key))!;
  const want: WaitCondition = {
    type: TYPE_STREAM,
    has: (context, key) => context.keys.hasNewEntries(key, idOf(key)),
    take: (context, key) =>
      context.read(engine.xreadwaited, ["XREAD", "COUNT", count, "STREAMS", key, idOf(key)], 4),
  };
  ctx.server.blocking.wait(ctx.client, names, want, timeoutMs);
}

/** XREADGROUP GROUP group consumer [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS key [key ...] id [id ...] */
export function xreadgroup(ctx: Context, args: Args, reply: Reply): void {
  if (ctx.client.cannotBlock) return reply.nullArray();
  const { timeoutMs, count, keysAt, keys, groupAt, noAck } = parseReadRequest(args);
  const [group, consumer] = copyArguments(args, groupAt, groupAt + 2) as [Uint8Array, Uint8Array];
  const options = noAck ? ["NOACK"] : [];
  const want: WaitCondition = {
    type: TYPE_STREAM,
    has: (context, key) => context.keys.hasNewEntriesForGroup(key, group),
    take: (context, key) => {
      const words = ["XREADGROUP", "GROUP", group, consumer, "COUNT", count, ...options, "STREAMS", key, ">"];
      context.run(engine.xreadgroupwaited, words, words.length - 2);
    },
    errorIfDeleted: STREAM_GONE,
  };
  ctx.server.blocking.wait(ctx.client, copyArguments(args, keysAt, keysAt + keys), want, timeoutMs);
}
