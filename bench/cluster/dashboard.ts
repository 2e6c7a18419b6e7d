// Measures the CPU time that an open dashboard adds to the masters of an idle cluster, for each mode of the
// slot map. The baseline is a second cluster at the same time, because idle CPU usage falls as the JIT settles.
import type { Scope } from "../../test/support/cleanup.ts";
import { createWithCli, untilOk } from "../../test/support/cluster.ts";
import { DashboardClient, spawnDashboard } from "../../test/support/dashboard-client.ts";
import { run as runProgram } from "../../test/support/process.ts";
import type { Server } from "../../test/support/servers.ts";
import { processorMs, withScope } from "../load.ts";
import { installedProducts, type Product, startProduct } from "../peers/products.ts";
import { type Findings, median, type Options } from "../report.ts";

const MASTERS = 3;
const WINDOW_S = 10;
const COLUMNS = ["warm-up", "map by owner", "map by keys", "map by load"];

/** Starts a cluster with one replica per master, and returns its masters. */
async function startFilled(scope: Scope, product: Product): Promise<Server[]> {
  const start = (): Promise<Server> => startProduct(scope, product, { "cluster-enabled": "yes" });
  const servers = await Promise.all(Array.from({ length: 2 * MASTERS }, start));
  await createWithCli(servers, 1);
  await untilOk(servers.map(({ port }) => port));
  const { code, output } = await runProgram(
    `redis-benchmark --cluster -p ${servers[0]!.port} -t set,get,incr,hset -r 100000 -P 16 -q`.split(" "),
  );
  if (code !== 0) throw new Error(`redis-benchmark failed:\n${output}`);
  return servers.slice(0, MASTERS);
}

const meanCpuMs = (masters: readonly Server[]): number =>
  masters.reduce((sum, { child }) => sum + processorMs(child.pid), 0) / MASTERS;

/** Returns a percentage of a core for each column. Omits the last if the server has no load statistics. */
async function measure(scope: Scope, product: Product, { rounds, isQuick }: Options): Promise<number[]> {
  const [watched, baseline] = await Promise.all([startFilled(scope, product), startFilled(scope, product)]);
  const extraMs = (): number => meanCpuMs(watched) - meanCpuMs(baseline);
  const { url } = await spawnDashboard(scope, ["dashboard", watched[0]!.port, "--allow-changes"]);
  const page = await DashboardClient.open(scope, url);
  const usage = async (by?: "keys" | "load"): Promise<number> => {
    const shares: number[] = [];
    for (let round = 0; round < rounds; round++) {
      const [beforeMs, startedAtMs] = [extraMs(), performance.now()];
      for (let i = 0; i < (isQuick ? 1 : WINDOW_S); i++)
        await Promise.all([Bun.sleep(1000), by && page.call("slots", { by })]);
      shares.push((100 * (extraMs() - beforeMs)) / (performance.now() - startedAtMs));
    }
    return median(shares);
  };
  const shares = [await usage(), await usage(), await usage("keys")];
  const { phase } = await page.answer(await page.plan({ kind: "enable-slot-stats" }));
  return phase.kind === "done" ? [...shares, await usage("load")] : shares;
}

export async function run(options: Options): Promise<Findings> {
  const figures: Record<string, number> = {};
  const rows: string[][] = [];
  for (const product of installedProducts().filter(({ name }) => name.includes(options.only))) {
    const shares = await withScope((scope) => measure(scope, product, options));
    for (const [i, share] of shares.entries()) figures[`${product.name}: ${COLUMNS[i]}, % of a core`] = share;
    rows.push([product.name, ...COLUMNS.map((_, i) => shares[i]?.toFixed(2) ?? "-")]);
  }
  const title = "CPU time that an open page adds to a master of an idle six-node cluster, in % of a core";
  const note = `medians of ${options.rounds} windows`;
  return { tables: rows.length === 0 ? [] : [{ title, note, columns: ["", ...COLUMNS], rows }], figures };
}
