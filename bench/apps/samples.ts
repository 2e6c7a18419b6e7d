// What the parts of `bun bench apps` share: the measurement of one run, and the rows of the results.
import { processorMs } from "../load.ts";
import type { Timing } from "../generator/timing.ts";
import { OURS } from "../peers/products.ts";
import type { Sample } from "../peers/rounds.ts";
import { compareWithBest } from "../peers/statistics.ts";
import { compact, type Findings, median } from "../report.ts";

/** Requests per second of the open-loop runs. */
export const RATES = [1000, 10_000];

/** For each row and server, one value per round. Lower is better. */
export class Results {
  readonly #rows = new Map<string, Map<string, number[]>>();

  add(row: string, server: string, value: number): void {
    const series = this.#rows.get(row) ?? new Map<string, number[]>();
    this.#rows.set(row, series.set(server, [...(series.get(server) ?? []), value]));
  }

  addRun(load: string, server: string, { processorUs, p99Ms }: Sample): void {
    this.add(`${load}: CPU us`, server, processorUs);
    this.add(`${load}: p99 ms`, server, p99Ms);
  }

  present(title: string, note: string): Findings {
    const figures: Record<string, number> = {};
    const rows = Array.from(this.#rows, ([name, series]) => {
      const own = series.get(OURS)!;
      figures[name] = median(own);
      const cells = [name, compact(median(own)), `${compact(Math.min(...own))}-${compact(Math.max(...own))}`];
      const best = compareWithBest(series, "lower");
      if (best === undefined) return cells;
      figures[`${name}, ratio`] = best.ratio;
      return [...cells, compact(median(series.get(best.bestPeer)!)), best.ratio.toFixed(2), best.bestPeer];
    });
    const columns = ["", OURS, "range", "peer", "ratio", "which"];
    return { tables: rows.length === 0 ? [] : [{ title, note, columns, rows }], figures };
  }
}

export function measureRun(pid: number, requests: number, send: (requests: number) => Timing): Sample {
  const beforeMs = processorMs(pid);
  const timing = send(requests);
  return { ...timing, processorUs: ((processorMs(pid) - beforeMs) * 1000) / requests };
}
