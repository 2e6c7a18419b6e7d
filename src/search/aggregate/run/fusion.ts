// Combines the rows of the text query and the vector query of FT.HYBRID.
import type { VectorLayout } from "../../../engine/search/model.ts";
import type { ExplainedScore } from "../../results/model.ts";
import { COMBINED_SCORE, DISTANCE, SCORE } from "../model.ts";
import { compareRows, IDENTITY, numberOf, type Row } from "../values.ts";

export interface Fusion {
  /** The numbers of the best rows of each query that take part. */
  readonly window: number;
  readonly vectorWindow: number;
  readonly metric: VectorLayout["metric"];
  /** Reciprocal rank fusion, or a weighted sum of the text score and the similarity. */
  readonly method: { readonly constant: number } | { readonly alpha: number; readonly beta: number };
}

/** What one query adds to the combined score of a document. */
export interface Contribution {
  /** 1 for the query's best document. */
  readonly rank: number;
  /** The text score, or the similarity. */
  readonly score: number;
  readonly part: number;
}

/** By key, for the text query and for the vector query. */
export type Contributions = readonly [text: Map<unknown, Contribution>, vector: Map<unknown, Contribution>];

/** Returns the first `count` rows in the order of a column, among those that have it. */
export function bestRows(rows: readonly Row[], column: number, isDescending: boolean, count: number): Row[] {
  const order = [{ column, isDescending }];
  const candidates = rows.filter((row) => row[column] !== undefined);
  return candidates.toSorted((a, b) => compareRows(order, a, b)).slice(0, count);
}

/** Maps a distance to a score that is 1 for equal vectors of length 1, and falls towards 0. */
const similarityOf = (metric: Fusion["metric"], distance: number): number =>
  metric === "L2" ? 1 / (1 + distance) : 1 - distance / 2;

/**
 * Returns one row for each document, by descending combined score. Its DISTANCE column has the similarity.
 * @param rows a row of the vector query has a distance, and a row of the text query has a score
 * @param contributions receives the parts of the scores
 */
export function fuse(
  rows: readonly Row[],
  { window, vectorWindow, metric, method }: Fusion,
  contributions?: Contributions,
): Row[] {
  const [byText, byVector] = [
    bestRows(rows, SCORE, true, window),
    bestRows(rows, DISTANCE, false, vectorWindow),
  ];
  const fused = new Map<unknown, Row>();
  const add = (row: Row, rank: number, column: number, score: number): void => {
    const merged = fused.get(row[IDENTITY]) ?? row;
    const part =
      "constant" in method
        ? 1 / (method.constant + rank + 1)
        : score * (column === SCORE ? method.alpha : method.beta);
    contributions?.[column === SCORE ? 0 : 1].set(row[IDENTITY], { rank: rank + 1, score, part });
    merged[column] = score;
    merged[COMBINED_SCORE] = (numberOf(merged[COMBINED_SCORE]) ?? 0) + part;
    fused.set(row[IDENTITY], merged);
  };
  byText.forEach((row, rank) => add(row, rank, SCORE, numberOf(row[SCORE]) ?? 0));
  byVector.forEach((row, rank) =>
    add(row, rank, DISTANCE, similarityOf(metric, numberOf(row[DISTANCE]) ?? NaN)),
  );
  return bestRows([...fused.values()], COMBINED_SCORE, true, Infinity);
}

/** @param names how the text query and the vector query find their scores */
export function explainFusion(
  row: Row,
  { method }: Fusion,
  contributions: Contributions,
  names: readonly [text: string, vector: string],
): ExplainedScore {
  const shares = ["text", "vector"].map((query, i) => {
    const found = contributions[i]!.get(row[IDENTITY]);
    if (found === undefined) return `0 for no match among the best of the ${query} query (${names[i]})`;
    return `${found.part} for ${query} rank ${found.rank} with the score ${found.score} (${names[i]})`;
  });
  const formula =
    "constant" in method
      ? `RRF: the sum of 1 / (${method.constant} + rank)`
      : `LINEAR: ${method.alpha} * text score + ${method.beta} * vector score`;
  return { score: numberOf(row[COMBINED_SCORE]) ?? 0, method: formula, shares };
}
