// Writes the reply of FT.SEARCH. RESP2 has a flat array that starts with the total, and RESP3 has a map.
import type { Reply } from "../../resp/reply.ts";
import type { SearchRequest } from "../query/request.ts";
import type { Content, Results } from "./model.ts";

type Shape = Pick<SearchRequest, "content" | "showsScores">;

export function writeResults(reply: Reply, request: Shape, results: Results): void {
  if (reply.protocol === 3) writeMap(reply, request, results);
  else writeArray(reply, request, results);
}

function writeArray(reply: Reply, { content, showsScores }: Shape, { total, rows }: Results): void {
  const hasContent = content !== "none";
  reply.array(1 + rows.length * (1 + Number(showsScores) + Number(hasContent)));
  reply.integer(total);
  for (const row of rows) {
    reply.bulkLatin1(row.key);
    if (showsScores) reply.double(String(row.score));
    if (hasContent) writeContent(reply, row.content);
  }
}

function writeMap(reply: Reply, { content, showsScores }: Shape, { total, rows }: Results): void {
  const hasContent = content !== "none";
  writeResultMap(reply, total, rows, (row) => {
    reply.map(2 + Number(showsScores) + Number(hasContent));
    reply.simple("id");
    reply.bulkLatin1(row.key);
    if (showsScores) {
      reply.simple("score");
      reply.double(String(row.score));
    }
    if (hasContent) {
      reply.simple("extra_attributes");
      writeContent(reply, row.content);
    }
  });
}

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
    if (value === null) reply.null();
    else reply.bulkLatin1(value);
  }
}

/** Writes a byte string as a simple string, like RediSearch, unless it has a line break. */
export function writeName(reply: Reply, name: string): void {
  if (/[\r\n]/.test(name)) reply.bulkLatin1(name);
  else reply.simple(name);
}
