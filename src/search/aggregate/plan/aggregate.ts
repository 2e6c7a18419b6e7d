// Parses FT.AGGREGATE.
import type { Cursor } from "../../definition/cursor.ts";
import type { IndexDefinition } from "../../definition/model.ts";
import { unsupported } from "../../query/errors.ts";
import { parseSearch } from "../../query/parse.ts";
import { returnsAllMatches } from "../../query/request.ts";
import { bestRows } from "../run/fusion.ts";
import { ALL_QUERY_OPTIONS, ClauseReader } from "./clauses.ts";
import { type Aggregation, type CursorOptions, DISTANCE, SCORE } from "../model.ts";
import { resolvePipeline } from "./pipeline.ts";

const DEFAULT_CURSOR: CursorOptions = { count: 1000, maxIdleMs: 300_000 };

const UNSUPPORTED = `BM25STD_TANH_FACTOR EXPANDER EXPLAINSCORE FORMAT HIGHLIGHT NOCONTENT PAYLOAD RETURN
  SUMMARIZE WITHPAYLOADS WITHSCHEMA WITHSCORES WITHSORTKEYS`.split(/\s+/);

/** `words` starts with the query string. Throws a ReplyError for every request that cannot run. */
export function parseAggregate(definition: IndexDefinition, words: readonly string[]): Aggregation {
  const reader = new ClauseReader("FT.AGGREGATE", words);
  const { cursor } = reader;
  const text = cursor.word("the query");
  let needsScores = false;
  const scorerWords: string[] = [];
  let cursorOptions: CursorOptions | undefined;
  while (!cursor.isAtEnd) {
    if (cursor.accept("ADDSCORES")) needsScores = true;
    else if (cursor.accept("WITHCURSOR")) cursorOptions = readCursorOptions(cursor);
    else if (reader.readQueryOption(["SCORER"], scorerWords)) continue;
    else if (!reader.readClause() && !reader.readQueryOption(ALL_QUERY_OPTIONS)) reader.refuse(UNSUPPORTED);
  }
  // redis-py names a scorer in every request. Without ADDSCORES, it has no effect.
  if (needsScores) reader.queryWords.push(...scorerWords);
  const { filter, nearest, scorer, ignoresFrequencies, distanceName, dialect, timeoutMs } = parseSearch(
    definition,
    [text, ...reader.queryWords],
  );
  if (returnsAllMatches(definition, dialect)) throw unsupported(`DIALECT ${dialect} on a JSON index`);
  const shown: [string, number][] = distanceName === undefined ? [] : [[distanceName, DISTANCE]];
  if (needsScores) shown.push(["__score", SCORE]);
  const order =
    nearest === undefined ? ({ by: "none" } as const) : ({ by: "distance", isDescending: false } as const);
  return {
    ...resolvePipeline(definition, { shown, hidden: [] }, reader.clauses),
    queries: [
      { filter, nearest, order, offset: 0, limit: Infinity, needsScores, scorer, ignoresFrequencies },
    ],
    select: nearest && ((rows) => bestRows(rows, DISTANCE, false, nearest.count)),
    cursor: cursorOptions,
    dialect,
    timeoutMs,
  };
}

function readCursorOptions(cursor: Cursor): CursorOptions {
  let { count, maxIdleMs } = DEFAULT_CURSOR;
  for (;;) {
    if (cursor.accept("COUNT")) count = cursor.integer("COUNT", 1);
    else if (cursor.accept("MAXIDLE")) maxIdleMs = cursor.integer("MAXIDLE", 1);
    else return { count, maxIdleMs: Math.min(maxIdleMs, DEFAULT_CURSOR.maxIdleMs) };
  }
}
