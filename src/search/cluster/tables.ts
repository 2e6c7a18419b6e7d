// Converts the rows of an aggregation to and from words. A cell is one word, whose first character is its type. The
// word of an array has its length, and its items follow.
import { MALFORMED, numberOf, type WordReader } from "../../cluster/shard-queries/word-reader.ts";
import { MAX_CLAUSES } from "../aggregate/limits.ts";
import type { Chunk } from "../aggregate/reply.ts";
import type { Table } from "../aggregate/run/execution.ts";
import { type Cell, Pairs, type Value } from "../aggregate/values.ts";
import { type Codec, readCount } from "./words.ts";

/** On average, a clause adds at most one level of arrays to a value, and a reducer's state adds two. */
const MAX_DEPTH = MAX_CLAUSES + 2;

/** `String` drops the sign, on which the result of a later division depends. */
const NEGATIVE_ZERO = "#-0";

function writeCell(words: string[], cell: Cell): void {
  if (cell === undefined) words.push("");
  else if (cell === null) words.push("_");
  else if (Object.is(cell, -0)) words.push(NEGATIVE_ZERO);
  else if (typeof cell !== "object") words.push(`${typeof cell === "number" ? "#" : "$"}${cell}`);
  else {
    words.push(`${cell instanceof Pairs ? "%" : "*"}${cell.length}`);
    for (const item of cell) writeCell(words, item);
  }
}

function readCell(words: WordReader, depth: number): Cell {
  const word = words.text();
  const [type, text] = [word[0], word.slice(1)];
  if (type === undefined) return undefined;
  if (type === "_") return null;
  if (type === "$") return text;
  if (type === "#") return word === NEGATIVE_ZERO ? -0 : numberOf(text);
  if ((type !== "*" && type !== "%") || depth === MAX_DEPTH) throw MALFORMED;
  const items: Value[] = type === "%" ? new Pairs() : [];
  for (let left = numberOf(text); left > 0; left--) items.push(readCell(words, depth + 1) ?? null);
  return items;
}

export const TABLE: Codec<Table> = {
  write({ total, rows }) {
    const words = [String(total), String(rows.length)];
    for (const row of rows) {
      words.push(String(row.length));
      for (const cell of row) writeCell(words, cell);
    }
    return words;
  },
  read: (words) => ({
    total: readCount(words),
    rows: words.list(() => words.list(() => readCell(words, 0))),
  }),
};

export const CHUNK: Codec<Chunk> = {
  write: (chunk) => [String(chunk.cursorId), ...TABLE.write(chunk)],
  read: (words) => ({ cursorId: readCount(words), ...TABLE.read(words) }),
};
