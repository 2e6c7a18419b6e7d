// Compares the reply to a search with the evaluator's results.
import { expect } from "bun:test";
import type { Plain } from "../../../support/resp.ts";
import { COSINE_ERROR, evaluate, type Result } from "./evaluator.ts";
import type { Search } from "./queries.ts";
import { bytesOf, type Document } from "./scan.ts";

export interface Row {
  readonly key: string;
  readonly score: number;
  readonly fields: Readonly<Record<string, string>>;
}

export interface Answer {
  readonly total: number;
  readonly rows: readonly Row[];
}

/** Parses the reply to a request with WITHSCORES. */
export function answerOf(reply: Plain): Answer {
  const [total, ...items] = reply as Plain[];
  const rows = Array.from({ length: items.length / 3 }, (_, i): Row => {
    const [key, score, words] = items.slice(3 * i) as [string, string, string[]];
    const pairs = words.flatMap((name, at) =>
      at % 2 === 0 ? [[name, String(bytesOf(words[at + 1]!))]] : [],
    );
    return { key, score: Number(score), fields: Object.fromEntries(pairs) };
  });
  return { total: total as number, rows };
}

export function expectResults(search: Search, { total, rows }: Answer, results: readonly Result[]): void {
  const { order, nearest, offset, limit } = search;
  const byKey = new Map(results.map((result) => [result.document.key, result]));
  const keys = rows.map(({ key }) => key);
  const page = [...byKey.keys()].slice(offset, offset + limit);
  if (order !== undefined) expect(keys).toEqual(page);
  else if (page.length === results.length) expect(keys.toSorted()).toEqual(page.toSorted());
  // The evaluator computes no scores, so a page in their order may have any of the results.
  else expect(new Set(keys.filter((key) => byKey.has(key))).size).toBe(page.length);
  expect([total, keys.length]).toEqual([results.length, page.length]);

  const scores = rows.map(({ score }) => score);
  if (order === undefined && nearest === undefined) expect(scores).toEqual(scores.toSorted((a, b) => b - a));
  expect(rows.map(({ fields }) => fields["note"])).toEqual(
    keys.map((key) => byKey.get(key)!.document.note as string),
  );
  if (nearest === undefined) return;
  for (const { key, fields } of rows)
    expect(Math.abs(Number(fields["distance"]) - byKey.get(key)!.distance!)).toBeLessThan(COSINE_ERROR);
}

/** An approximate search may choose other matching documents than the nearest, but not fewer. */
export function expectSomeNeighbours(
  search: Search,
  answer: Answer,
  documents: readonly Document[],
  nearest: readonly Result[],
): void {
  const chosen = documents.filter(({ key }) => answer.rows.some((row) => row.key === key));
  expect(answer.total).toBe(nearest.length);
  expectResults(search, answer, evaluate(search, chosen));
}
