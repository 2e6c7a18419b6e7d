// Benchmark: throughput, CPU time and startup time of the server under Bun, Deno and Node.
import { execFileSync } from "node:child_process";
import type { Scope } from "../test/support/cleanup.ts";
import { manyClusters } from "../test/support/embed/many-clusters.ts";
import { RUNTIMES } from "../test/support/install/runtimes.ts";
import { ROOT, startSlotmesh, startRedis7 } from "../test/support/servers.ts";
import { compareRuntimes } from "./peers/runtimes.ts";
import { withScope } from "./load.ts";
import { type Findings, median, type Options, type Table } from "./report.ts";

/**
 * Number of in-process clusters started per round. The first cluster's startup time includes compilation, so
 * it is reported separately.
 */
const CLUSTERS = 5;

export async function run(options: Options): Promise<Findings> {
  const loads = await compareRuntimes(RUNTIMES, options);
  const figures = { ...loads.figures };
  return { ...loads, tables: [...loads.tables, await ready(options, figures)], figures };
}

async function ready({ rounds }: Options, figures: Record<string, number>): Promise<Table> {
  execFileSync(process.execPath, ["run", "build:exe"], { cwd: ROOT, stdio: "ignore" });
  const starts = new Map<string, (scope: Scope) => Promise<unknown>>([
    ["redis-server", (scope) => startRedis7(scope)],
    ...([...RUNTIMES, "executable"] as const).map(
      (runtime) => [runtime, (scope: Scope) => startSlotmesh(scope, {}, { runtime })] as const,
    ),
  ]);
  const rows: (string | number)[][] = [];
  for (const [name, start] of starts) {
    const servers: number[] = [];
    const clusters: { readonly first: number; readonly later: number }[] = [];
    for (let round = 0; round < rounds; round++) {
      servers.push(await withScope((scope) => measureStartMs(scope, start)));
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

async function measureStartMs(scope: Scope, start: (scope: Scope) => Promise<unknown>): Promise<number> {
  const startedAtMs = performance.now();
  await start(scope);
  return performance.now() - startedAtMs;
}
