// The cost of HSET without an index, next to the peers, and with one.
import { withScope } from "../load.ts";
import { RANDOM } from "../peers/driver.ts";
import { deploy } from "../peers/index.ts";
import { installedProducts, OURS } from "../peers/products.ts";
import { redisBenchmark } from "../peers/redis-benchmark.ts";
import { measureWorkload } from "../peers/rounds.ts";
import { singleNode } from "../peers/topologies.ts";
import { EXECUTED, workload } from "../peers/workloads.ts";
import { type Findings, median, type Options, pairedRatio, times } from "../report.ts";
import { deployOurs, DOCUMENT_SCHEMA, feedDocuments, PREFIX } from "./shared.ts";

const LOAD = workload({
  name: "HSET",
  data: { scale: 1 },
  driver: redisBenchmark("HSET", PREFIX + RANDOM, "rank", RANDOM),
  counters: EXECUTED,
  pipeline: 16,
  warmUps: 4,
});

export function measureWrites(options: Options): Promise<Findings> {
  return withScope(async (scope) => {
    const count = Math.floor(options.keys / 10);
    const servers = [
      ...(await Promise.all(installedProducts().map((product) => deploy(scope, singleNode, product)))),
      { ...(await deployOurs(scope, DOCUMENT_SCHEMA, "other:")), name: `${OURS}, index of other keys` },
      { ...(await deployOurs(scope, DOCUMENT_SCHEMA)), name: `${OURS}, index of these keys` },
    ];
    await feedDocuments(
      servers.map(({ port }) => port),
      count,
    );
    const samples = await measureWorkload(scope, servers, LOAD, count, options);
    const seriesOf = (name: string): number[] => samples.get(name)!.map(({ processorUs }) => processorUs);
    const results = servers.map(({ name }) => ({
      name,
      us: median(seriesOf(name)),
      ratio: pairedRatio(seriesOf(OURS), seriesOf(name)),
    }));
    const table = {
      title: `server CPU time per HSET at pipeline ${LOAD.pipeline}, microseconds`,
      note: `changes the number in ${count} hashes with a TEXT, a TAG and a NUMERIC field; the baseline is ${OURS} without an index`,
      columns: ["server", "CPU time", "baseline / server"],
      rows: results.map(({ name, us, ratio }) => [name, us.toFixed(2), times(ratio)]),
    };
    const indexed = results.filter(({ name }) => name.startsWith(`${OURS},`));
    return {
      tables: [table],
      figures: Object.fromEntries(
        indexed.map(({ name, ratio }) => [`HSET, ${name}: ratio to no index`, ratio]),
      ),
    };
  });
}
