// The cost of HSET and EXPIRE without an index, next to the peers, and with one.
import { feed, numbered } from "../feed.ts";
import { padded, withScope } from "../load.ts";
import { RANDOM } from "../generator/tracks.ts";
import { deploy } from "../peers/index.ts";
import { installedProducts, OURS } from "../peers/products.ts";
import { redisBenchmark } from "../peers/redis-benchmark.ts";
import { type BenchedServer, measureWorkload } from "../peers/rounds.ts";
import { singleNode } from "../peers/topologies.ts";
import { EXECUTED, workload } from "../peers/workloads.ts";
import { type Findings, median, type Options, pairedRatio, times } from "../report.ts";
import { deployOurs, DOCUMENT_SCHEMA, feedDocuments, PREFIX, serverUs } from "./shared.ts";

const PIPELINE = 16;
const TTL_SECONDS = "3600";
const KEY = PREFIX + RANDOM;

const WRITES = [
  { name: "HSET", request: ["HSET", KEY, "rank", RANDOM], effect: "changes the number" },
  {
    name: "HSET of an unindexed field",
    request: ["HSET", KEY, "views", RANDOM],
    effect: "changes a fourth field",
  },
  { name: "EXPIRE", request: ["EXPIRE", KEY, TTL_SECONDS], effect: "postpones the expiry" },
];

/** Gives every document its first expiry, which an index must record. That can be measured only once. */
async function setExpiries(
  servers: readonly BenchedServer[],
  count: number,
): Promise<Findings["tables"][number]> {
  const rows: string[][] = [];
  for (const server of servers) {
    const requests = numbered(count, (i) => ["EXPIRE", PREFIX + padded(i), TTL_SECONDS]);
    const totalUs = await serverUs(server, () => feed([server.port], requests));
    rows.push([server.name, (totalUs / count).toFixed(2)]);
  }
  return {
    title: "server CPU time per EXPIRE of a key without an expiry, microseconds",
    note: `one request for each of ${count} hashes, in a long pipeline, without a warm-up`,
    columns: ["server", "CPU time"],
    rows,
  };
}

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
      if (write === "EXPIRE") tables.push(await setExpiries(servers, count));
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
