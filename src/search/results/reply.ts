// Writes the reply of FT.SEARCH. RESP2 has a flat array that starts with the total, and RESP3 has a map.
import type { Order } from "../../engine/search/model.ts";
import type { Reply } from "../../resp/reply.ts";
import type { SearchRequest } from "../query/request.ts";
import type { Content, ExplainedScore, Results, Row } from "./model.ts";

/** An element of each result: its name in RESP3, and the function that writes its value. */
type Part = readonly [name: string, write: (reply: Reply, row: Row, request: SearchRequest) => void];

const ID: Part = ["id", (reply, { key }) => reply.bulkLatin1(key)];
const SCORE: Part = ["score", (reply, { score }) => reply.double(String(score))];
const EXPLAINED_SCORE: Part = [
  "score",
  (reply, { score, shares = [] }, { scorer = "BM25STD" }) =>
    writeExplainedScore(reply, { score, method: scorer, shares }),
];
const PAYLOAD: Part = ["payload", (reply, { payload }) => writeText(reply, payload)];
const SORT_KEY: Part = ["sortkey", (reply, row, { order }) => writeText(reply, sortKeyOf(row, order))];
const CONTENT: Part = ["extra_attributes", (reply, { content }) => writeContent(reply, content)];

export function writeResults(reply: Reply, request: SearchRequest, { total, rows }: Results): void {
  const parts = [ID];
  if (request.showsScores) parts.push(request.explainsScores ? EXPLAINED_SCORE : SCORE);
  if (request.showsPayloads) parts.push(PAYLOAD);
  if (request.showsSortKeys) parts.push(SORT_KEY);
  if (request.content !== "none") parts.push(CONTENT);
  if (reply.protocol === 3)
    return writeResultMap(reply, total, rows, (row) => {
      reply.map(parts.length + 1);
      for (const [name, write] of parts) {
        reply.simple(name);
        write(reply, row, request);
      }
    });
  reply.array(1 + rows.length * parts.length);
  reply.integer(total);
  for (const row of rows) for (const [, write] of parts) write(reply, row, request);
}

/** Writes `[score, [summary, [share, ...]]]`. */
export function writeExplainedScore(reply: Reply, { score, method, shares }: ExplainedScore): void {
  reply.array(2);
  reply.double(String(score));
  reply.array(2);
  reply.bulkLatin1(`final score: ${score} (${method})`);
  reply.array(shares.length);
  for (const share of shares) reply.bulkLatin1(share);
}

/** The first character is the type: `#` for a number, and `$` for a text. */
function sortKeyOf({ distance, sortValue }: Row, order: Order): string | undefined {
  const value = order.by === "distance" ? distance : sortValue;
  return value === undefined ? undefined : `${typeof value === "number" ? "#" : "$"}${value}`;
}

const writeText = (reply: Reply, text: string | null | undefined): void =>
  typeof text === "string" ? reply.bulkLatin1(text) : reply.null();

/**
 * Writes the RESP3 reply that FT.SEARCH and FT.AGGREGATE share.
 * @param writeRow writes the map of a row, except for its last entry
 */
export function writeResultMap<T>(
  reply: Reply,
  total: number,
  rows: readonly T[],
  writeRow: (row: T) => void,
): void {
  reply.map(5);
  reply.simple("attributes");
  reply.array(0);
  reply.simple("format");
  reply.simple("STRING");
  reply.simple("results");
  reply.array(rows.length);
  for (const row of rows) {
    writeRow(row);
    reply.simple("values");
    reply.array(0);
  }
  reply.simple("total_results");
  reply.integer(total);
  reply.simple("warning");
  reply.array(0);
}

function writeContent(reply: Reply, content: Content): void {
  reply.map(content.length);
  for (const [label, value] of content) {
    reply.bulkLatin1(label);
    writeText(reply, value);
  }
}

/** Writes a byte string as a simple string, like RediSearch, unless it has a line break. */
export function writeName(reply: Reply, name: string): void {
  if (/[\r\n]/.test(name)) reply.bulkLatin1(name);
  else reply.simple(name);
}
