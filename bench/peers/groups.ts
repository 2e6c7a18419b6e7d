// A group is a list of redis-benchmark loads with a fixed number of requests. It runs in the rounds of `bun bench peers`,
// but names its own baselines: one peer, or the same server with a feature switched off.
import type { Argument } from "../../test/support/resp.ts";
import { feed } from "../feed.ts";
import { withScope } from "../load.ts";
import { compact, type Findings, median, type Options, pairedRatio, times } from "../report.ts";
import { redisBenchmark } from "./redis-benchmark.ts";
import { type BenchedServer, measureWorkload, type Samples } from "./rounds.ts";
import { type Metric, THROUGHPUT } from "./tables.ts";
import { EXECUTED, workload, type Workload } from "./workloads.ts";

export interface Row extends Partial<Pick<Workload, "clients" | "refill" | "floorValueBytes" | "warmUps">> {
  readonly name: string;
  readonly command: readonly string[];
  readonly pipeline: number;
  readonly requests: number;
  /** The exclusive upper bound of the command's random numbers. */
  readonly range: number;
  /** Creates the data. Consecutive rows with the same function run on the same data. */
  readonly data?: () => Iterable<readonly Argument[]>;
}

export interface Variant extends BenchedServer {
  /** Further flags of redis-benchmark. */
  readonly flags?: readonly string[];
}

export interface Ratio {
  /** The name of the figure, after the name of the row. */
  readonly name: string;
  readonly metric: Metric;
  readonly subject: string;
  readonly baseline: string;
}

interface Presentation {
  readonly title: string;
  readonly note: string;
  /** Each metric gets a table. */
  readonly metrics: readonly Metric[];
  readonly ratios: readonly Ratio[];
}

type Results = readonly (readonly [row: string, samples: Samples])[];

export async function measureRows(
  variants: readonly Variant[],
  rows: readonly Row[],
  options: Options,
): Promise<Results> {
  const ports = [...new Set(variants.map(({ port }) => port))];
  const results: [string, Samples][] = [];
  for (const [i, { command, data, range, ...row }] of rows.entries()) {
    if (data !== undefined && data !== rows[i - 1]?.data) {
      await feed(ports, [["FLUSHALL", "SYNC"]]);
      await feed(ports, data());
    }
    const servers = Array.from(variants, (each) => ({
      ...each,
      driver: redisBenchmark(...(each.flags ?? []), ...command),
    }));
    const driver = redisBenchmark(...command);
    const load = workload({
      warmUps: 0,
      ...row,
      runMs: undefined,
      data: { scale: 1 },
      driver,
      counters: EXECUTED,
    });
    results.push([
      row.name,
      await withScope((scope) => measureWorkload(scope, servers, load, range, options)),
    ]);
  }
  return results;
}

export function presentRows(results: Results, { title, note, metrics, ratios }: Presentation): Findings {
  const figures: Record<string, number> = {};
  const servers = results[0]?.[1].keys().toArray();
  if (servers === undefined) return { tables: [], figures };
  const tables = metrics.map((metric) => {
    const { field, label, unit } = metric;
    const quotients = ratios
      .filter((ratio) => ratio.metric === metric)
      .map(({ name, subject, baseline }) =>
        metric === THROUGHPUT
          ? { name, above: subject, below: baseline }
          : { name, above: baseline, below: subject },
      );
    const rows = results.map(([row, samples]) => {
      const seriesOf = (server: string): number[] => samples.get(server)!.map((sample) => sample[field]!);
      const cells = [row];
      for (const server of servers)
        cells.push(compact((figures[`${row}: ${server}, ${label}, ${unit}`] = median(seriesOf(server)))));
      for (const { name, above, below } of quotients)
        cells.push(times((figures[`${row}: ${name}`] = pairedRatio(seriesOf(above), seriesOf(below)))));
      return cells;
    });
    return {
      title: `${title}: ${label}, ${unit}`,
      note: `${note}; redis-benchmark with 50 clients by default; medians of interleaved rounds and of their ratios`,
      columns: ["load", ...servers, ...quotients.map(({ above, below }) => `${above} / ${below}`)],
      rows,
    };
  });
  return { tables, figures };
}
