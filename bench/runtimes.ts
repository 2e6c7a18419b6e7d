// Benchmark: throughput, CPU time and startup time of the server under Bun, Deno and Node.
import { execFileSync } from "node:child_process";
import { Scope } from "../test/support/cleanup.ts";
import { manyClusters } from "../test/support/embed/many-clusters.ts";
import { RUNTIMES } from "../test/support/install/runtimes.ts";
import { ROOT, startSlotmesh, startRedis } from "../test/support/servers.ts";
import { fill, type Load, ourTarget, redisTarget, runBenchmark, type Target } from "./load.ts";
import { compact, type Findings, median, type Options, pairedRatio, type Table, times } from "./report.ts";

const REQUESTS: Readonly<Record<number, number>> = { 1: 200_000, 16: 1_500_000 };
/**
 * Number of in-process clusters started per round. The first cluster's startup time includes compilation, so
 * it is reported separately.
 */
const CLUSTERS = 5;

interface Cell {
  readonly rates: number[];
  readonly processorUs: number[];
}

export async function run(options: Options): Promise<Findings> {
  const figures: Record<string, number> = {};
  return { tables: [await requests(options, figures), await ready(options, figures)], figures };
}

async function requests({ isQuick, rounds }: Options, figures: Record<string, number>): Promise<Table> {
  const keys = isQuick ? 20_000 : 1_000_000;
  const loads = [1, 16].flatMap((pipeline) =>
    (["set", "get"] as const).map((command): Load => ({
      command,
      pipeline,
      keys,
      requests: REQUESTS[pipeline]! / (isQuick ? 20 : 1),
    })),
  );
  const scope = new Scope();
  try {
    const targets = [await redisTarget(scope)];
    for (const runtime of RUNTIMES) targets.push(await ourTarget(scope, runtime, runtime));
    for (const target of targets) await fill(target, keys);
    const rows: (string | number)[][] = [];
    for (const load of loads) {
      const cells = await measure(load, targets, rounds);
      const [redis] = cells;
      const title = `${load.command.toUpperCase()} pipeline ${load.pipeline}`;
      for (const [i, { rates, processorUs }] of cells.entries()) {
        const { name } = targets[i]!;
        const ratios = [pairedRatio(rates, redis!.rates), pairedRatio(redis!.processorUs, processorUs)];
        figures[`${title}, ${name}: requests/s against redis-server's`] = ratios[0]!;
        figures[`${title}, ${name}: requests a processor second against redis-server's`] = ratios[1]!;
        rows.push([
          `${title}, ${name}`,
          compact(median(rates)),
          times(ratios[0]!),
          median(processorUs).toFixed(2),
          times(ratios[1]!),
        ]);
      }
    }
    return {
      title: "the same server under each runtime",
      note: `medians of ${rounds} interleaved runs and of their ratios to redis-server; cpu = server CPU time per request`,
      columns: ["", "requests/s", "/redis", "cpu us", "per cpu second /redis"],
      rows,
    };
  } finally {
    await scope.close();
  }
}

async function measure(load: Load, targets: readonly Target[], rounds: number): Promise<readonly Cell[]> {
  const cells = targets.map((): Cell => ({ rates: [], processorUs: [] }));
  for (let round = 0; round < rounds; round++) {
    for (const [i, target] of targets.entries()) {
      const { rate, processorUs } = await runBenchmark(target, load);
      cells[i]!.rates.push(rate);
      cells[i]!.processorUs.push(processorUs);
    }
  }
  return cells;
}

async function ready({ rounds }: Options, figures: Record<string, number>): Promise<Table> {
  execFileSync(process.execPath, ["run", "build:exe"], { cwd: ROOT, stdio: "ignore" });
  const starts = new Map<string, (scope: Scope) => Promise<unknown>>([
    ["redis-server", (scope) => startRedis(scope)],
    ...([...RUNTIMES, "executable"] as const).map(
      (runtime) => [runtime, (scope: Scope) => startSlotmesh(scope, {}, { runtime })] as const,
    ),
  ]);
  const rows: (string | number)[][] = [];
  for (const [name, start] of starts) {
    const servers: number[] = [];
    const clusters: { readonly first: number; readonly later: number }[] = [];
    for (let round = 0; round < rounds; round++) {
      servers.push(await measureStartMs(start));
      const runtime = RUNTIMES.find((each) => each === name);
      if (runtime === undefined) continue;
      const [first, ...later] = (await manyClusters(runtime, CLUSTERS)).map(({ readyMs }) => readyMs);
      clusters.push({ first: first!, later: median(later) });
    }
    const timesMs: Record<string, number> = { server: median(servers) };
    if (clusters.length > 0) {
      timesMs["first cluster"] = median(clusters.map(({ first }) => first));
      timesMs["later clusters"] = median(clusters.map(({ later }) => later));
    }
    for (const [what, ms] of Object.entries(timesMs)) figures[`${name}: ${what} ready, ms`] = ms;
    rows.push([name, ...Object.values(timesMs).map(Math.round)]);
  }
  return {
    title: "startup time, ms",
    note: `medians of ${rounds} runs; server = from process start to the first PONG; cluster = startCluster() with six nodes in a running process`,
    columns: ["", "server", "first cluster", "later ones"],
    rows,
  };
}

async function measureStartMs(start: (scope: Scope) => Promise<unknown>): Promise<number> {
  const scope = new Scope();
  try {
    const startedAtMs = performance.now();
    await start(scope);
    return performance.now() - startedAtMs;
  } finally {
    await scope.close();
  }
}
