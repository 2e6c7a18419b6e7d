// Handlers that block a client in XREAD or XREADGROUP. They run only after the engine (the WebAssembly
// module) has validated the request and found no entries to return.
//
// Redis 7.0 serves a blocked client from the one stream that became ready. Redis 8 repeats the whole request.
import { TYPE_STREAM } from "../../../assembly/abi.ts";
import { byteText } from "../../base/byte-text.ts";
import type { Args } from "../../engine/args.ts";
import { engine } from "../../engine/exports.ts";
import type { Word } from "../../engine/inner.ts";
import { STREAM_GONE } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { type WaitCondition, copyArguments } from "../blocking.ts";
import type { Context } from "../context.ts";

/** Maximum number of entries that Redis 7.0 returns to an unblocked client that gave neither COUNT nor MAXCOUNT. */
const DEFAULT_COUNT = 1000n;

interface Source {
  readonly key: Uint8Array;
  readonly id: Uint8Array;
}

interface ReadRequest {
  readonly timeoutMs: number;
  readonly count: bigint;
  /** The argument of MAXCOUNT, or 0. */
  readonly maxCount: bigint;
  /** The argument of CLAIM, or -1. */
  readonly minIdleMs: number;
  readonly group: Uint8Array;
  /** The command name and the options, except BLOCK and COUNT. */
  readonly head: readonly Word[];
  readonly sources: readonly Source[];
  /** The first source of each key, by the key as a latin1 string. Undefined for a single source. */
  readonly byKey: ReadonlyMap<string, Source> | undefined;
}

/** Parses a request that the engine has already validated, and resolves `$`. */
function parseReadRequest(ctx: Context, args: Args): ReadRequest {
  let timeoutMs = 0;
  let count = 0n;
  let maxCount = 0n;
  let minIdleMs = -1;
  let group: Uint8Array = new Uint8Array();
  const head = [args.bytes(0)];
  let at = 1;
  for (; !args.is(at, "STREAMS"); at++) {
    if (args.is(at, "BLOCK")) timeoutMs = Number(args.integer(++at));
    else if (args.is(at, "COUNT")) count = args.integer(++at)!;
    else {
      const from = at;
      if (args.is(at, "CLAIM")) minIdleMs = Number(args.integer(++at));
      else if (args.is(at, "MAXCOUNT")) maxCount = args.integer(++at)!;
      else if (args.is(at, "GROUP")) {
        group = args.bytes(at + 1);
        at += 2;
      }
      head.push(...copyArguments(args, from, at + 1));
    }
  }
  const idsAt = (args.count + at + 1) / 2;
  const sources = copyArguments(args, at + 1, idsAt).map((key, i) => ({
    key,
    id: args.equals(idsAt + i, "$") ? ctx.keys.values.lastId(args.at(at + 1 + i)) : args.bytes(idsAt + i),
  }));
  const byKey =
    sources.length === 1
      ? undefined
      : new Map(sources.toReversed().map((source) => [byteText(source.key), source]));
  return { timeoutMs, count, maxCount, minIdleMs, group, head, sources, byKey };
}

const keysOf = (sources: readonly Source[]): Uint8Array[] => sources.map(({ key }) => key);

/** Returns the streams to read when `key` is ready. */
const sourcesFor = (ctx: Context, request: ReadRequest, key: Uint8Array): readonly Source[] =>
  ctx.server.compatVersion === "8" || request.byKey === undefined
    ? request.sources
    : [request.byKey.get(byteText(key))!];

/** Returns the request without BLOCK, and the index of its first key. */
function nonBlocking(
  ctx: Context,
  { head, count, maxCount }: ReadRequest,
  sources: readonly Source[],
): [Word[], number] {
  const limit = count > 0n || ctx.server.compatVersion === "8" ? count : maxCount || DEFAULT_COUNT;
  const start = [...head, "COUNT", String(limit), "STREAMS"];
  return [[...start, ...keysOf(sources), ...sources.map(({ id }) => id)], start.length];
}

/** XREAD [COUNT count] [MAXCOUNT count] [MAXSIZE bytes] [BLOCK milliseconds] STREAMS key [key ...] id [id ...] */
export function xread(ctx: Context, args: Args, reply: Reply): void {
  if (ctx.client.cannotBlock) return reply.nullArray();
  const request = parseReadRequest(ctx, args);
  const want: WaitCondition = {
    type: TYPE_STREAM,
    has: (context, ready) =>
      sourcesFor(context, request, ready).some(({ key, id }) => context.keys.values.hasNewEntries(key, id)),
    take: (context, ready) =>
      context.read(engine.xreadwaited, ...nonBlocking(context, request, sourcesFor(context, request, ready))),
  };
  ctx.server.blocking.wait(ctx.client, keysOf(request.sources), want, request.timeoutMs);
}

/** XREADGROUP GROUP group consumer [COUNT count] [MAXCOUNT count] [MAXSIZE bytes] [BLOCK milliseconds] [CLAIM min-idle-time] [NOACK] STREAMS key [key ...] id [id ...] */
export function xreadgroup(ctx: Context, args: Args, reply: Reply): void {
  const request = parseReadRequest(ctx, args);
  const { group, minIdleMs, sources } = request;
  if (ctx.server.compatVersion === "8")
    ctx.run(engine.xreadgroupconsumers, ...nonBlocking(ctx, request, sources));
  if (ctx.client.cannotBlock) return reply.nullArray();
  const want: WaitCondition = {
    type: TYPE_STREAM,
    has: (context, ready) =>
      sourcesFor(context, request, ready).some(({ key }) =>
        context.keys.values.hasNewEntriesForGroup(key, group, minIdleMs),
      ),
    take: (context, ready) =>
      void context.run(
        engine.xreadgroupwaited,
        ...nonBlocking(context, request, sourcesFor(context, request, ready)),
      ),
    errorIfDeleted: STREAM_GONE,
    dependsOnTime: minIdleMs >= 0,
  };
  ctx.server.blocking.wait(ctx.client, keysOf(sources), want, request.timeoutMs);
}
