// The order of interleaved runs, and ratios to the best peer.
import { median } from "../report.ts";
import { FLOOR, OURS } from "./products.ts";

export interface Comparison {
  readonly bestPeer: string;
  /** The ratio of the two medians. Above 1, slotmesh is better than the best peer. */
  readonly ratio: number;
  /** The extremes of the per-round ratios. */
  readonly lowest: number;
  readonly highest: number;
}

/** Returns the order for a round. Each round starts one item later than the previous round. */
export function rotate<T>(items: readonly T[], round: number): T[] {
  return items.map((_, i) => items[(i + round) % items.length]!);
}

/**
 * Compares slotmesh with the peer that has the best median. Choosing a peer in each round would select the
 * peers' noise. Returns undefined if no peer was measured.
 * @param series each server's values, one per round
 */
export function compareWithBest(
  series: ReadonlyMap<string, readonly number[]>,
  better: "lower" | "higher",
): Comparison | undefined {
  const own = series.get(OURS);
  const best = [...series]
    .filter(([name]) => name !== OURS && name !== FLOOR)
    .toSorted(([, a], [, b]) => median(a) - median(b))
    .at(better === "lower" ? 0 : -1);
  if (own === undefined || best === undefined) return undefined;
  const [values, bases] = better === "lower" ? [best[1], own] : [own, best[1]];
  const ratios = values.map((value, round) => value / bases[round]!);
  return {
    bestPeer: best[0],
    ratio: median(values) / median(bases),
    lowest: Math.min(...ratios),
    highest: Math.max(...ratios),
  };
}
