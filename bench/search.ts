// Benchmark: vector search against Redis's vector sets, small queries, indexed writes, GROUPBY, and searches during drain.
import { type Findings, mergeFindings, type Options, selectRows } from "./report.ts";
import { measureDrain } from "./search/drain.ts";
import { measureGroups } from "./search/groups.ts";
import { measureSelective } from "./search/selective.ts";
import { measureVectors } from "./search/vectors.ts";
import { measureWrites } from "./search/writes.ts";

const PARTS = [
  { name: "vectors", measure: measureVectors },
  { name: "selective", measure: measureSelective },
  { name: "HSET", measure: measureWrites },
  { name: "GROUPBY", measure: measureGroups },
  { name: "drain", measure: measureDrain },
];

export async function run(options: Options): Promise<Findings> {
  const parts: Findings[] = [];
  for (const { measure } of selectRows(PARTS, options)) parts.push(await measure(options));
  return mergeFindings(parts);
}
