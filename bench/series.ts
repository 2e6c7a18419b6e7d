// Benchmark: the size of time series samples, the CPU time of TS.ADD and of queries, and the waits that queries cause.
import { type Findings, mergeFindings, type Options, selectRows } from "./report.ts";
import { measureQueries } from "./series/queries.ts";
import { measureSizes } from "./series/sizes.ts";
import { measureWrites } from "./series/writes.ts";

const PARTS = [
  { name: "sizes", measure: measureSizes },
  { name: "TS.ADD", measure: measureWrites },
  { name: "queries", measure: measureQueries },
];

export async function run(options: Options): Promise<Findings> {
  const parts: Findings[] = [];
  for (const { measure } of selectRows(PARTS, options)) parts.push(await measure(options));
  return mergeFindings(parts);
}
