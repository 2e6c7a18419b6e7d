// The handlers of the commands that read ranges.
import { LOOKUP_READ } from "../../../assembly/abi.ts";
import type { Args } from "../../engine/args.ts";
import type { Range, Rows, Steps } from "../../engine/series/model.ts";
import type { SeriesEntry, View } from "../../engine/series/store.ts";
import { wrongArgumentCount } from "../../resp/errors.ts";
import type { Context, Handler } from "../context.ts";
import { wordsOf } from "../search/handlers.ts";
import type { LabelCommand } from "../time-series.ts";
import { join } from "./merging.ts";
import { Output } from "./output.ts";
import { parseRange } from "./range.ts";
import { fail, NO_SUCH_SERIES, NOT_A_SERIES, Words } from "./words.ts";

export const requestOf = (args: Args, command: string): Words =>
  new Words(command, wordsOf(args, command, 0));

/** Throws the error of a missing key or of another type. */
export function seriesAt(
  { keys, server }: Context,
  args: Args,
  index: number,
  mode?: typeof LOOKUP_READ,
): SeriesEntry {
  const entry = server.series.store.find(args.at(index), mode);
  if (entry === undefined) throw keys.has(args.at(index)) ? NOT_A_SERIES : NO_SUCH_SERIES;
  return entry;
}

export function* writeRange(output: Output, view: View, range: Range): Steps<Uint8Array> {
  yield* output.rows(yield* output.reading.rows(view, range), range.isReverse);
  return output.bytes;
}

/** TS.RANGE and TS.REVRANGE. */
export const rangeHandler =
  (command: string): Handler =>
  (ctx, args, reply) => {
    const entry = seriesAt(ctx, args, 1, LOOKUP_READ);
    const { ranges, withLatest } = parseRange(requestOf(args, command), { at: 1 });
    ctx.server.series.run(
      ctx.client,
      (reading) =>
        writeRange(new Output(reading, reply.protocol), reading.view(entry, withLatest), ranges[0]),
      reply,
    );
  };

/** TS.NRANGE and TS.NREVRANGE. */
export const joinHandler =
  (command: string): Handler =>
  (ctx, args, reply) => {
    const words = requestOf(args, command);
    const keyCount = Number(words.integer(0) ?? 0);
    if (keyCount < 1) fail("numkeys must be a positive integer");
    if (keyCount + 3 > words.count) throw wrongArgumentCount(command);
    const { ranges, withLatest } = parseRange(words, { at: 1 + keyCount, keyCount });
    const entries = Array.from({ length: keyCount }, (_, i) => seriesAt(ctx, args, 2 + i, LOOKUP_READ));
    ctx.server.series.run(
      ctx.client,
      (reading) => {
        // With LATEST, a view copies the list of chunks, so a repeated key shares one.
        const distinct = new Map(
          [...new Set(entries)].map((entry) => [entry, reading.view(entry, withLatest)]),
        );
        const views = entries.map((entry) => distinct.get(entry)!);
        return writeJoined(new Output(reading, reply.protocol), views, ranges);
      },
      reply,
    );
  };

function* writeJoined(
  output: Output,
  views: readonly View[],
  ranges: readonly [Range, ...Range[]],
): Steps<Uint8Array> {
  const { reading } = output;
  const lists: Rows[] = [];
  for (const [index, view] of views.entries())
    lists.push(yield* reading.rows(view, ranges[index] ?? ranges[0]));
  yield* output.rows(yield* join(reading, lists, ranges[0]), ranges[0].isReverse, true);
  return output.bytes;
}

export const labelHandler =
  (command: LabelCommand): Handler =>
  ({ client, server }, args, reply) =>
    server.series.runForLabels(client, command, wordsOf(args, command, 0), reply);
