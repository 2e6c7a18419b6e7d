// Combines the rows of the text query and the vector query of FT.HYBRID.
import type { VectorLayout } from "../../../engine/search/model.ts";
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
 */
export function fuse(rows: readonly Row[], { window, vectorWindow, metric, method }: Fusion): Row[] {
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
