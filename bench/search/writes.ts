// The cost of HSET and EXPIRE without an index, next to the peers, and with one.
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

const PIPELINE = 16;
const KEY = PREFIX + RANDOM;

const WRITES = [
  { name: "HSET", request: ["HSET", KEY, "rank", RANDOM], effect: "changes the number" },
  {
    name: "HSET of an unindexed field",
    request: ["HSET", KEY, "views", RANDOM],
    effect: "changes a fourth field",
  },
  { name: "EXPIRE", request: ["EXPIRE", KEY, "3600"], effect: "postpones the expiry" },
];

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
    const tables: Findings["tables"][number][] = [];
    const figures: Record<string, number> = {};
    for (const { name: write, request, effect } of WRITES) {
      const driver = redisBenchmark(...request);
      const load = workload({
        name: write,
        data: { scale: 1 },
        driver,
        counters: EXECUTED,
        pipeline: PIPELINE,
        warmUps: 4,
      });
      const samples = await measureWorkload(scope, servers, load, count, options);
      const seriesOf = (name: string): number[] => samples.get(name)!.map(({ processorUs }) => processorUs);
      const results = servers.map(({ name }) => ({
        name,
        us: median(seriesOf(name)),
        ratio: pairedRatio(seriesOf(OURS), seriesOf(name)),
      }));
      tables.push({
        title: `server CPU time per ${write} at pipeline ${PIPELINE}, microseconds`,
        note: `${effect} in ${count} hashes with a TEXT, a TAG and a NUMERIC field; the baseline is ${OURS} without an index`,
        columns: ["server", "CPU time", "baseline / server"],
        rows: results.map(({ name, us, ratio }) => [name, us.toFixed(2), times(ratio)]),
      });
      for (const { name, ratio } of results)
        if (name.startsWith(`${OURS},`)) figures[`${write}, ${name}: ratio to no index`] = ratio;
    }
    return { tables, figures };
  });
}
