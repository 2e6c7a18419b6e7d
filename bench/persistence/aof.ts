// AOF benchmarks: SET throughput with `appendfsync always` and `everysec`, and the duration of a rewrite.
import { Scope } from "../../test/support/cleanup.ts";
import { Client } from "../../test/support/client.ts";
import { eventually } from "../../test/support/eventually.ts";
import { fill, infoField, type Load, ourTarget, redisTarget, runBenchmark, type Target } from "../load.ts";
import { compact, type Findings, median, type Options, pairedRatio, times } from "../report.ts";

const POLICIES = ["always", "everysec"] as const;
const REQUESTS: Readonly<Record<number, number>> = { 1: 100_000, 16: 1_000_000 };
const KEYS = 1_000_000;
/** Number of keys written first, to warm up the JIT compiler. */
const WARM_UP = 200_000;

type Policy = (typeof POLICIES)[number];

interface Cell {
  readonly rates: number[];
  readonly processorUs: number[];
}

export async function measureAof({ isQuick, rounds }: Options): Promise<Findings> {
  const share = isQuick ? 0.05 : 1;
  const figures: Record<string, number> = {};
  const rows: string[][] = [];
  for (const policy of POLICIES)
    await withPair(policy, async (pair) => {
      for (const target of pair) await fill(target, WARM_UP * share);
      for (const pipeline of [1, 16]) {
        const requests = REQUESTS[pipeline]! * share;
        const load: Load = { command: "set", pipeline, keys: KEYS * share, requests };
        const [redis, ours] = await measure(load, pair, rounds);
        const name = `appendfsync ${policy}, SET pipeline ${pipeline}`;
        const rate = pairedRatio(ours.rates, redis.rates);
        const processor = pairedRatio(redis.processorUs, ours.processorUs);
        figures[`${name}: requests/s against redis-server's`] = rate;
        figures[`${name}: CPU ratio`] = processor;
        const medians = [redis.rates, ours.rates].map((rates) => compact(median(rates)));
        const processors = [redis.processorUs, ours.processorUs].map((us) => median(us).toFixed(2));
        rows.push([name, ...medians, times(rate), ...processors, times(processor)]);
      }
    });
  const columns = [
    "requests/s",
    "redis",
    "slotmesh",
    "slotmesh/redis",
    "cpu us redis",
    "cpu us slotmesh",
    "cpu redis/slotmesh",
  ];
  const note = `50 clients; medians of ${rounds} interleaved runs and of their ratios; cpu = server CPU time per request`;
  const load = { title: "AOF under load", note, columns, rows };
  return { tables: [load, await rewrites(KEYS * share, rounds, figures)], figures };
}

/** Starts redis-server and slotmesh with AOF enabled, runs `work` and stops both servers. */
async function withPair(policy: Policy, work: (pair: readonly Target[]) => Promise<void>): Promise<void> {
  const scope = new Scope();
  const flags = { appendonly: "yes", appendfsync: policy, "auto-aof-rewrite-percentage": 0 };
  try {
    await work([await redisTarget(scope, flags), await ourTarget(scope, "bun", "slotmesh", flags)]);
  } finally {
    await scope.close();
  }
}

/** Runs the load on each server in turn, so that background noise affects both equally. */
async function measure(load: Load, pair: readonly Target[], rounds: number): Promise<readonly [Cell, Cell]> {
  const cells = pair.map((): Cell => ({ rates: [], processorUs: [] }));
  for (let round = 0; round < rounds; round++)
    for (const [i, target] of pair.entries()) {
      const { rate, processorUs } = await runBenchmark(target, load);
      cells[i]!.rates.push(rate);
      cells[i]!.processorUs.push(processorUs);
    }
  return cells as [Cell, Cell];
}

async function rewrites(
  keys: number,
  rounds: number,
  figures: Record<string, number>,
): Promise<Findings["tables"][number]> {
  const seconds: number[][] = [[], []];
  await withPair("everysec", async (pair) => {
    for (const target of pair) await fill(target, keys);
    for (let round = 0; round < rounds; round++)
      for (const [i, target] of pair.entries()) seconds[i]!.push(await rewriteSeconds(target));
  });
  const [redis, ours] = seconds as [number[], number[]];
  const ratio = pairedRatio(redis, ours);
  figures["rewrite: speed ratio"] = ratio;
  const row = [
    `BGREWRITEAOF of ${compact(keys)} keys, s`,
    ...[redis, ours].map((all) => median(all).toFixed(2)),
  ];
  return {
    title: "A rewrite",
    note: "no other load; redis-server rewrites in a child process",
    columns: ["", "redis", "slotmesh", "redis/slotmesh"],
    rows: [[...row, times(ratio)]],
  };
}

async function rewriteSeconds({ port }: Target): Promise<number> {
  const client = await Client.open(port);
  try {
    const startMs = performance.now();
    await client.reply("BGREWRITEAOF");
    const isDone = async (): Promise<boolean> =>
      (await infoField(port, "persistence", "aof_rewrite_in_progress")) === 0;
    await eventually(isDone, 120_000, "the AOF rewrite has finished");
    return (performance.now() - startMs) / 1000;
  } finally {
    client.close();
  }
}
