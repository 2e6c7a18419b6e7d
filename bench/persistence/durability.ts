// Benchmark: a node with the default `appendfsync always`, whose writes are compared with the peers under `always`, and
// whose reads are compared with the peers under `everysec`.
import type { Scope } from "../../test/support/cleanup.ts";
import type { Client } from "../../test/support/client.ts";
import { SET } from "../groups/rows.ts";
import { withScope } from "../load.ts";
import { installedProducts, OURS, type Product, startProduct } from "../peers/products.ts";
import { runRedisBenchmark } from "../peers/redis-benchmark.ts";
import { QUICK_DIVISOR } from "../peers/rounds.ts";
import { AOF, STANDALONE } from "../peers/topologies.ts";
import type { Server } from "../../test/support/servers.ts";
import { compact, type Findings, inTurns, median, type Options, pairedRatio, times } from "../report.ts";

const RANGE = 100_000;
const GET = ["GET", SET[1]!];

interface Load {
  readonly name: string;
  readonly peerPolicy: "always" | "everysec";
  readonly command: readonly string[];
  readonly clients: number;
  readonly pipeline: number;
  readonly requests: number;
  /** Further clients, which write other keys and are not measured. */
  readonly writers: number;
}

const WRITES = { peerPolicy: "always", command: SET, writers: 0 } as const;
const READS = { peerPolicy: "everysec", command: GET, writers: 2 } as const;
const LOADS: readonly Load[] = [
  { ...WRITES, name: "SET, 1 client", clients: 1, pipeline: 1, requests: 4000 },
  { ...WRITES, name: "SET, 50 clients", clients: 50, pipeline: 1, requests: 80_000 },
  { ...WRITES, name: "SET, 50 clients, pipeline 16", clients: 50, pipeline: 16, requests: 640_000 },
  { ...READS, name: "GET, 20 clients, beside 2 writers", clients: 20, pipeline: 1, requests: 160_000 },
  { ...READS, name: "GET, 20 clients, no writers", clients: 20, pipeline: 1, requests: 160_000, writers: 0 },
];

function startServer(scope: Scope, product: Product, { peerPolicy }: Load): Promise<Server> {
  const appendfsync = product.name === OURS ? "always" : peerPolicy;
  return startProduct(scope, product, { ...STANDALONE, ...AOF, appendfsync });
}

async function writeUntil(client: Client, key: string, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) await client.must("INCR", key);
  client.close();
}

async function measureRate(server: Server, load: Load, requests: number): Promise<number> {
  const stop = new AbortController();
  const writers = Array.from({ length: load.writers }, async (_, i) =>
    writeUntil(await server.connect(), `written:${i}`, stop.signal),
  );
  const { rate } = await runRedisBenchmark(
    { ...load, port: server.port, range: RANGE },
    requests,
    load.command,
  );
  stop.abort();
  await Promise.all(writers);
  return rate;
}

/** Returns each product's rates, one per round. */
function measureLoad(
  products: readonly Product[],
  load: Load,
  { isQuick, rounds }: Options,
): Promise<number[][]> {
  return withScope(async (scope) => {
    const servers = await Promise.all(products.map((product) => startServer(scope, product, load)));
    const requests = load.requests / (isQuick ? QUICK_DIVISOR : 1);
    const fill = { clients: 50, pipeline: 16, range: RANGE };
    for (const server of servers) {
      await runRedisBenchmark({ ...fill, port: server.port }, isQuick ? RANGE : 5 * RANGE, SET);
      await measureRate(server, load, requests); // a warm-up
    }
    return inTurns(servers, rounds, (server) => measureRate(server, load, requests));
  });
}

export async function run(options: Options): Promise<Findings> {
  const products = installedProducts();
  const figures: Record<string, number> = {};
  const rows: string[][] = [];
  for (const load of LOADS.filter(({ name }) => name.toLowerCase().includes(options.only.toLowerCase()))) {
    const [ours, ...peers] = await measureLoad(products, load, options);
    const ratio = Math.min(...peers.map((rates) => pairedRatio(ours!, rates)));
    figures[`${load.name}: ratio`] = ratio;
    rows.push([
      load.name,
      load.peerPolicy,
      ...[ours!, ...peers].map((rates) => compact(median(rates))),
      times(ratio),
    ]);
  }
  const table = {
    title: "Durable by default: requests/s",
    note: "slotmesh has appendfsync always; no rewrites; medians of interleaved rounds and of their ratios",
    columns: ["load", "peers' policy", ...products.map(({ name }) => name), "slotmesh / best peer"],
    rows,
  };
  return { tables: rows.length > 0 ? [table] : [], figures };
}
