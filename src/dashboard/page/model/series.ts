// Prepares the data of the charts.
import type { Point } from "../../polling/model.ts";

export type Metric = Exclude<keyof Point, "atMs">;

const WINDOW_MS = 5 * 60_000;
/** Points that are further apart are not joined by a line. */
const MAX_INTERVAL_MS = 3000;

/** Appends a point and drops expired ones. Times stay ascending even if the server's clock is set back. */
export function withPoint(points: readonly Point[], point: Point): Point[] {
  return [...points.filter(({ atMs }) => atMs >= point.atMs - WINDOW_MS && atMs < point.atMs), point];
}

/** Returns the times, then the values of each metric. A null value marks a gap. */
export function columnsOf(
  points: readonly Point[],
  metrics: readonly Metric[],
): [number[], ...(number | null)[][]] {
  const rows = points.flatMap((point, i): (Partial<Point> & Pick<Point, "atMs">)[] => {
    const isAfterGap = i > 0 && point.atMs - points[i - 1]!.atMs > MAX_INTERVAL_MS;
    return isAfterGap ? [{ atMs: point.atMs - 1 }, point] : [point];
  });
  return [rows.map(({ atMs }) => atMs), ...metrics.map((metric) => rows.map((row) => row[metric] ?? null))];
}

/** Finds the values that have a gap on both sides, which a line cannot show. */
export function isolatedIndexes(values: readonly (number | null | undefined)[]): number[] {
  const has = (i: number): boolean => typeof values[i] === "number";
  return [...values.keys()].filter((i) => has(i) && !has(i - 1) && !has(i + 1));
}
