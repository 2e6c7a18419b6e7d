// Writes the replies of FT.AGGREGATE, FT.CURSOR READ and FT.HYBRID.
import type { Reply } from "../../resp/reply.ts";
import type { ExplainedScore } from "../results/model.ts";
import { writeExplainedScore, writeResultMap } from "../results/reply.ts";
import type { CursorRequest } from "./plan/cursor.ts";
import type { Pipeline } from "./model.ts";
import type { Table } from "./run/execution.ts";
import { type Cell, isArray, Pairs, type Row, textOf } from "./values.ts";

/** Some rows of a cursor. */
export interface Chunk extends Table {
  /** 0 if the cursor is closed. */
  readonly cursorId: number;
}

/** Returns the row as the reply has it: names and values in turn, without the properties that the row lacks. */
export function namedRow({ outputs, wholeDocument }: Pipeline, row: Row): Row {
  const named: Row = [];
  for (const [name, column] of outputs) if (row[column] !== undefined) named.push(name, row[column]);
  const pairs = wholeDocument === undefined ? undefined : row[wholeDocument];
  if (isArray(pairs))
    for (let i = 0; i + 1 < pairs.length; i += 2)
      if (!outputs.has(pairs[i] as string)) named.push(pairs[i], pairs[i + 1]);
  return named;
}

function writeValue(reply: Reply, value: Cell): void {
  if (value === undefined || value === null) return reply.null();
  if (!isArray(value)) return reply.bulkLatin1(textOf(value));
  if (value instanceof Pairs) return writeRow(reply, value);
  reply.array(value.length);
  for (const item of value) writeValue(reply, item);
}

function writeRow(reply: Reply, named: Row, explained?: ExplainedScore): void {
  const pairs = named.length >> 1;
  // A property of the same name takes the place of the explanation.
  const isExplained = explained !== undefined && !named.some((cell, i) => i % 2 === 0 && cell === "score");
  reply.map(pairs + Number(isExplained));
  for (let i = 0; i < 2 * pairs; i++) writeValue(reply, named[i]);
  if (!isExplained) return;
  reply.bulkLatin1("score");
  writeExplainedScore(reply, explained);
}

/** In all functions, the rows are those of `namedRow`. */
export function writeTable(reply: Reply, { total, rows }: Table): void {
  if (reply.protocol !== 3) {
    reply.array(1 + rows.length);
    reply.integer(total);
    for (const row of rows) writeRow(reply, row);
    return;
  }
  writeResultMap(reply, total, rows, (row) => {
    reply.map(2);
    reply.simple("extra_attributes");
    writeRow(reply, row);
  });
}

export function writeChunk(reply: Reply, chunk: Chunk): void {
  reply.array(2);
  writeTable(reply, chunk);
  reply.integer(chunk.cursorId);
}

export const writeCursorReply = (reply: Reply, { action }: CursorRequest, chunk: Chunk): void =>
  action === "READ" ? writeChunk(reply, chunk) : reply.ok();

export function writeHybrid(
  reply: Reply,
  { total, rows }: Table,
  elapsedMs: number,
  explained?: readonly ExplainedScore[],
): void {
  reply.map(4);
  reply.simple("total_results");
  reply.integer(total);
  reply.simple("results");
  reply.array(rows.length);
  for (const [i, row] of rows.entries()) writeRow(reply, row, explained?.[i]);
  reply.simple("warnings");
  reply.array(0);
  reply.simple("execution_time");
  reply.double(String(elapsedMs));
}
