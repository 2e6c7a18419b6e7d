// Benchmark: CPU time, throughput and latency, compared with the best installed peer. The best peer is the one
// with the best median for a measure, and a ratio is the median of the rounds' ratios. At a fixed rate, the
// tail latencies of all servers are mostly waits for a core.
import type { Scope } from "../../test/support/cleanup.ts";
import { feed, numbered } from "../feed.ts";
import { withScope } from "../load.ts";
import { type Findings, type Options, selectRows } from "../report.ts";
import { installedProducts, type Product } from "./products.ts";
import { type BenchedServer, measureWorkload } from "./rounds.ts";
import { present, type Result } from "./tables.ts";
import type { Topology } from "./topologies.ts";
import { type Workload, WORKLOADS } from "./workloads.ts";

/** Additional warm-up runs for new processes, which must first compile the code that all loads share. */
const COLD_WARM_UPS = 4;
/** The limit of redis-benchmark's `-r`. */
const MAX_RANGE = 2 ** 31 - 1;

export async function deploy(scope: Scope, topology: Topology, product: Product): Promise<BenchedServer> {
  const servers = await topology(scope, product);
  return {
    name: product.name,
    port: servers[0].port,
    pids: servers.map(({ child }) => child.pid),
    admins: await Promise.all(servers.map((server) => server.connect())),
  };
}

/** Runs all loads on the same processes, so that a JIT cannot specialize in a single command. */
export async function measureAll(
  deployments: readonly BenchedServer[],
  workloads: readonly Workload[],
  options: Options,
): Promise<Result[]> {
  const ports = deployments.map(({ port }) => port);
  const results: Result[] = [];
  for (const [data, group] of Map.groupBy(workloads, (workload) => workload.data)) {
    const range = Math.min(Math.ceil(options.keys * data.scale), MAX_RANGE);
    if (results.length > 0) await feed(ports, [["FLUSHALL", "SYNC"]]);
    if (data.create !== undefined) await feed(ports, numbered(range, data.create));
    for (const workload of group) {
      const { name, section } = workload;
      const warmUps = workload.warmUps + (results.length === 0 ? COLD_WARM_UPS : 0);
      try {
        const samples = await withScope((scope) =>
          measureWorkload(scope, deployments, { ...workload, warmUps }, range, options),
        );
        results.push({ name, section, samples });
      } catch (error) {
        throw new Error(`${name}: ${String(error)}`, { cause: error });
      }
    }
  }
  return results;
}

export const run = (options: Options): Promise<Findings> => compareWorkloads(WORKLOADS, options);

export async function compareWorkloads(all: readonly Workload[], options: Options): Promise<Findings> {
  const products = installedProducts();
  const results: Result[] = [];
  for (const [topology, workloads] of Map.groupBy(selectRows(all, options), (each) => each.topology)) {
    await withScope(async (scope) => {
      const deployments = await Promise.all(products.map((product) => deploy(scope, topology, product)));
      results.push(...(await measureAll(deployments, workloads, options)));
    });
  }
  return present(results);
}
