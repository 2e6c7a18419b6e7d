// Handlers that block a client in XREAD or XREADGROUP. They run only after the engine (the WebAssembly
// module) has validated the request and found no entries to return. A woken client repeats its whole request.
import { TYPE_STREAM } from "../../../assembly/abi.ts";
import type { Args } from "../../engine/args.ts";
import { engine } from "../../engine/exports.ts";
import type { Word } from "../../engine/inner.ts";
import type { Reply } from "../../resp/reply.ts";
import { copyArguments } from "../blocking.ts";
import type { Context, WaitCondition } from "../context.ts";

interface Source {
  readonly key: Uint8Array;
  readonly id: Uint8Array;
}

interface ReadRequest {
  readonly timeoutMs: number;
  /** The argument of CLAIM, or -1. */
  readonly minIdleMs: number;
  readonly group: Uint8Array;
  /** The command name and the options, except BLOCK. */
  readonly head: readonly Word[];
  readonly sources: readonly Source[];
}

/** Parses a request that the engine has already validated, and resolves `$`. */
function parseReadRequest(ctx: Context, args: Args): ReadRequest {
  let timeoutMs = 0;
  let minIdleMs = -1;
  let group: Uint8Array = new Uint8Array();
  const head = [args.bytes(0)];
  let at = 1;
  for (; !args.is(at, "STREAMS"); at++) {
    if (args.is(at, "BLOCK")) timeoutMs = Number(args.integer(++at));
    else {
      const from = at;
      if (args.is(at, "CLAIM")) minIdleMs = Number(args.integer(++at));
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
  return { timeoutMs, minIdleMs, group, head, sources };
}

const keysOf = (sources: readonly Source[]): Uint8Array[] => sources.map(({ key }) => key);

/** Returns the request without BLOCK, and the index of its first key. */
function nonBlocking({ head, sources }: ReadRequest): [Word[], number] {
  return [[...head, "STREAMS", ...keysOf(sources), ...sources.map(({ id }) => id)], head.length + 1];
}

/** XREAD [COUNT count] [MAXCOUNT count] [MAXSIZE bytes] [BLOCK milliseconds] STREAMS key [key ...] id [id ...] */
export function xread(ctx: Context, args: Args, reply: Reply): void {
  if (ctx.client.cannotBlock) return reply.nullArray();
  const request = parseReadRequest(ctx, args);
  const want: WaitCondition = {
    type: TYPE_STREAM,
    has: ({ keys }) => request.sources.some(({ key, id }) => keys.values.hasNewEntries(key, id)),
    take: (context) => context.read(engine.xread, ...nonBlocking(request)),
  };
  ctx.server.blocking.wait(ctx.client, keysOf(request.sources), want, request.timeoutMs);
}

/** XREADGROUP GROUP group consumer [COUNT count] [MAXCOUNT count] [MAXSIZE bytes] [BLOCK milliseconds] [CLAIM min-idle-time] [NOACK] STREAMS key [key ...] id [id ...] */
export function xreadgroup(ctx: Context, args: Args, reply: Reply): void {
  const request = parseReadRequest(ctx, args);
  const { group, minIdleMs, sources } = request;
  ctx.run(engine.xreadgroupconsumers, ...nonBlocking(request));
  if (ctx.client.cannotBlock) return reply.nullArray();
  const want: WaitCondition = {
    type: TYPE_STREAM,
    has: ({ keys }) => sources.some(({ key }) => keys.values.hasNewEntriesForGroup(key, group, minIdleMs)),
    take: (context) => void context.run(engine.xreadgroup, ...nonBlocking(request)),
    endsOnDeletion: true,
    dependsOnTime: minIdleMs >= 0,
  };
  ctx.server.blocking.wait(ctx.client, keysOf(sources), want, request.timeoutMs);
}
