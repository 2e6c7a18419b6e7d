// TS.READ, which returns the samples from a time on, and can wait for them.
import { LOOKUP_PEEK, LOOKUP_READ, TYPE_EXTENDED } from "../../../assembly/abi.ts";
import type { Args } from "../../engine/args.ts";
import { MAX_TIME, type Range } from "../../engine/series/model.ts";
import { Reading } from "../../engine/series/reading.ts";
import type { SeriesEntry, SeriesStore, View } from "../../engine/series/store.ts";
import { ReplyError, WRONG_TYPE, wrongArgumentCount } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { checkedTimeoutMs } from "../arguments.ts";
import type { Context, WaitCondition } from "../context.ts";
import { finish, Output } from "./output.ts";
import { requestOf, writeRange } from "./reads.ts";
import type { Words } from "./words.ts";

interface ReadOptions {
  readonly maxCount: number;
  readonly block?: { readonly timeoutMs: bigint; readonly minCount: number };
}

function refuse(text: string): never {
  throw new ReplyError(`TSDB: ${text}`);
}

/** TS.READ key timestamp [BLOCK milliseconds min_count] [MAX_COUNT max_count] */
export function read(ctx: Context, args: Args, reply: Reply): void {
  const { client, keys, server } = ctx;
  const { store } = server.series;
  const words = requestOf(args, "ts.read");
  const { maxCount, block } = parseOptions(words);
  const cursor = words.texts[1]!;
  const time = ["-", "+", "$"].includes(cursor) ? 0n : (words.time(1) ?? refuse("invalid timestamp"));
  const key = args.bytes(1);
  const entry = store.find(key, LOOKUP_READ);
  if (entry === undefined && keys.has(key)) throw WRONG_TYPE;
  const lastTime =
    entry !== undefined && (cursor === "+" || cursor === "$") ? lastTimeOf(store, entry) : undefined;
  const from = lastTime === undefined ? time : cursor === "$" ? lastTime + 1n : lastTime;
  const range = rangeOf(from, maxCount);

  if (block !== undefined && !client.cannotBlock) {
    const condition = conditionOf(store, key, range, block.minCount);
    if (!condition.has())
      return server.blocking.wait(client, [key], condition, checkedTimeoutMs(ctx, block.timeoutMs));
  }
  if (entry === undefined) return reply.array(0);
  server.series.run(
    client,
    (reading) => writeRange(new Output(reading, reply.protocol), reading.view(entry), range),
    reply,
  );
}

function parseOptions(words: Words): ReadOptions {
  const positive = (at: number, name: string): number =>
    Number(words.time(at) ?? 0) || refuse(`${name} must be a positive integer`);
  let maxCount: number | undefined;
  let block: ReadOptions["block"];
  for (let at = 2; at < words.count; at += 2) {
    if (words.names[at] === "max_count" && maxCount === undefined && at + 1 < words.count) {
      maxCount = positive(at + 1, "MAX_COUNT");
    } else if (words.names[at] === "block" && block === undefined && at + 2 < words.count) {
      const timeoutMs = words.time(++at) ?? refuse("BLOCK milliseconds must be a non-negative integer");
      block = { timeoutMs, minCount: positive(at + 1, "BLOCK min_count") };
    } else {
      throw wrongArgumentCount(words.command);
    }
  }
  maxCount ??= Infinity;
  if (block !== undefined && block.minCount > maxCount) refuse("BLOCK min_count must be <= MAX_COUNT");
  return { maxCount, ...(block && { block }) };
}

const rangeOf = (from: bigint, count: number): Range => ({
  from,
  to: MAX_TIME,
  count,
  isReverse: false,
  times: [],
  values: undefined,
  aggregation: undefined,
});

function withView<Result>(
  store: SeriesStore,
  entry: SeriesEntry,
  use: (reading: Reading, view: View) => Result,
): Result {
  const reading = new Reading(store);
  try {
    return use(reading, reading.view(entry));
  } finally {
    reading.close();
  }
}

function lastTimeOf(store: SeriesStore, entry: SeriesEntry): bigint | undefined {
  const { bytes } = withView(store, entry, (reading, view) => reading.last(view));
  return new BigUint64Array(bytes.buffer)[0];
}

/** After its timeout, a client gets the samples that exist. */
function conditionOf(store: SeriesStore, key: Uint8Array, range: Range, minCount: number) {
  const write = (reply: Reply): void => {
    const entry = store.find(key, LOOKUP_PEEK);
    if (entry === undefined) return reply.array(0);
    withView(store, entry, (reading, view) =>
      reply.raw(finish(writeRange(new Output(reading, reply.protocol), view, range))),
    );
  };
  const has = (): boolean => {
    const entry = store.find(key, LOOKUP_PEEK);
    return entry !== undefined && store.countFrom(entry, range.from) >= minCount;
  };
  const take: WaitCondition["take"] = (_ctx, _key, reply) => write(reply);
  return { type: TYPE_EXTENDED + store.kind, has, take, timedOut: write } satisfies WaitCondition;
}
