// Measures the CPU time that an open dashboard adds to the masters of an idle cluster, for each mode of the
// slot map.
import { Scope } from "../../test/support/cleanup.ts";
import { createWithCli, untilOk } from "../../test/support/cluster.ts";
import { DashboardClient, spawnDashboard } from "../../test/support/dashboard-client.ts";
import { run as runProgram } from "../../test/support/process.ts";
import { processorMs } from "../load.ts";
import { installedProducts, type Product, startProduct } from "../peers/products.ts";
import { type Findings, median, type Options } from "../report.ts";

const MASTERS = 3;
const WINDOW_S = 10;
const MODES = ["owner", "keys", "load"] as const;

/** Returns the percentage of a core that a master uses without a dashboard, and what each mode adds. */
async function measure(scope: Scope, product: Product, { rounds, isQuick }: Options): Promise<number[]> {
  const start = () => startProduct(scope, product, { "cluster-enabled": "yes" });
  const servers = await Promise.all(Array.from({ length: 2 * MASTERS }, start));
  const masters = servers.slice(0, MASTERS);
  const { port } = servers[0]!;
  await createWithCli(servers, 1);
  await untilOk(servers.map((server) => server.port));
  await runProgram(`redis-benchmark --cluster -p ${port} -t set,get,incr,hset -r 100000 -P 16 -q`.split(" "));

  const usedMs = (): number => masters.reduce((sum, { child }) => sum + processorMs(child.pid), 0) / MASTERS;
  const usage = async (eachSecond?: () => Promise<unknown>): Promise<number> => {
    const shares: number[] = [];
    for (let round = 0; round < rounds; round++) {
      const [beforeMs, startedAtMs] = [usedMs(), performance.now()];
      for (let i = 0; i < (isQuick ? 1 : WINDOW_S); i++) await Promise.all([Bun.sleep(1000), eachSecond?.()]);
      shares.push((100 * (usedMs() - beforeMs)) / (performance.now() - startedAtMs));
    }
    return median(shares);
  };

  const { url, child: dashboard } = await spawnDashboard(scope, ["dashboard", port, "--allow-changes"]);
  const page = await DashboardClient.open(scope, url);
  await usage(); // the garbage collector is still busy after the load
  const owner = await usage();
  const keys = await usage(() => page.call("slots", { by: "keys" }));
  const { phase } = await page.answer(await page.plan({ kind: "enable-slot-stats" }));
  const load = phase.kind === "done" ? [await usage(() => page.call("slots", { by: "load" }))] : [];
  await dashboard.stop();
  const idle = await usage();
  return [idle, ...[owner, keys, ...load].map((share) => share - idle)];
}

export async function run(options: Options): Promise<Findings> {
  const columns = ["no page", ...MODES.map((mode) => `map by ${mode}`)];
  const figures: Record<string, number> = {};
  const rows: string[][] = [];
  for (const product of installedProducts().filter(({ name }) => name.includes(options.only))) {
    const scope = new Scope();
    const shares = await measure(scope, product, options).finally(() => scope.close());
    for (const [i, share] of shares.entries()) figures[`${product.name}: ${columns[i]}, % of a core`] = share;
    rows.push([product.name, ...columns.map((_, i) => shares[i]?.toFixed(2) ?? "-")]);
  }
  const title = "CPU time of a master in an idle six-node cluster, in % of a core";
  const note = `the map columns are what one open page adds; medians of ${options.rounds} windows`;
  return { tables: rows.length === 0 ? [] : [{ title, note, columns: ["", ...columns], rows }], figures };
}
