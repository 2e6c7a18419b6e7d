// Benchmark: vector sets beside those of Redis 8, with a tenth of `--keys` vectors.
import { withScope } from "./load.ts";
import { deploy } from "./peers/index.ts";
import { SLOTMESH } from "./peers/products.ts";
import { singleNode } from "./peers/topologies.ts";
import {
  compact,
  type Findings,
  mergeFindings,
  type Options,
  selectRows,
  type Table,
  times,
} from "./report.ts";
import {
  compareWarm,
  type DataSet,
  dataSetOf,
  type Loaded,
  loadRedis,
  loadVectorSet,
  queriesOf,
  vsim,
} from "./search/vectors.ts";

/** BIN is missing, because its many ties leave the true neighbours undefined. */
const QUANTIZATIONS = [{ name: "Q8" }, { name: "NOQUANT" }];

function presentLoading(quantization: string, all: readonly Loaded[]): Findings {
  const [ours, ...peers] = all as [Loaded, ...Loaded[]];
  const table: Table = {
    title: `${quantization}: VADD, per vector`,
    note: "pipelined, with the default M and EF; the CPU time covers all threads",
    columns: ["command", "CPU time, microseconds", "time ratio", "used_memory, bytes", "memory ratio"],
    rows: all.map(({ name, loadUs, bytes }) => [
      name,
      compact(loadUs),
      times(loadUs / ours.loadUs),
      compact(bytes),
      times(bytes / ours.bytes),
    ]),
  };
  const figures = peers.flatMap(({ name, loadUs, bytes }) => [
    [`${quantization}: time ratio to ${name}`, loadUs / ours.loadUs] as const,
    [`${quantization}: memory ratio to ${name}`, bytes / ours.bytes] as const,
  ]);
  return { tables: [table], figures: Object.fromEntries(figures) };
}

function measure(quantization: string, data: DataSet, options: Options): Promise<Findings> {
  return withScope(async (scope) => {
    const ours = await loadVectorSet(await deploy(scope, singleNode, SLOTMESH), data.vectors, quantization);
    const peers = await loadRedis(scope, data.vectors, quantization);
    // The true neighbours are those of the quantized vectors, so the recall measures only the graph.
    const queries = await queriesOf(vsim(ours, "TRUTH")[0]!, data.queries);
    const methods = [vsim(ours)[0]!, ...peers.flatMap((peer) => vsim(peer))];
    const { tables, figures } = await compareWarm(
      `${quantization}: VSIM in ${data.name}`,
      methods,
      queries,
      options,
    );
    const named = Object.entries(figures).map(
      ([name, figure]) => [`${quantization}: ${name}`, figure] as const,
    );
    return mergeFindings([
      presentLoading(quantization, [ours, ...peers]),
      { tables, figures: Object.fromEntries(named) },
    ]);
  });
}

export async function run(options: Options): Promise<Findings> {
  const data = dataSetOf(options);
  const parts: Findings[] = [];
  for (const { name } of selectRows(QUANTIZATIONS, options)) parts.push(await measure(name, data, options));
  return mergeFindings(parts);
}
