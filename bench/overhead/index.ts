// Benchmark: private memory beyond `used_memory` of a master and its replica, during and after a mixed load
// with eviction and AOF rewrites. Compared with every installed peer.
import { readFileSync } from "node:fs";
import type { Client } from "../../test/support/client.ts";
import { parseInfo } from "../../test/support/info.ts";
import type { Server } from "../../test/support/servers.ts";
import { withScope } from "../load.ts";
import { installedProducts } from "../peers/products.ts";
import { clusterShard } from "../peers/topologies.ts";
import { type Findings, median, type Options } from "../report.ts";
import { fillCache, runMixedLoad } from "./mixed-load.ts";

const MIB = 2 ** 20;
const startShard = clusterShard({
  maxmemory: "48mb",
  "maxmemory-policy": "allkeys-lru",
  appendonly: "yes",
  appendfsync: "everysec",
});
/** Operations per round. A round takes a few seconds and writes enough for an AOF rewrite. */
const OPERATIONS = { default: 200_000, quick: 5000 };
const REST_MS = 2000;
const SAMPLE_MS = 100;

/** One server's results in MiB, by row. */
type Measured = ReadonlyMap<string, number>;

/**
 * Returns the anonymous memory of a process, resident or swapped out. That excludes the pages of the executable,
 * which all nodes on a machine share, and a peer's forked child.
 */
function privateBytes({ child }: Server): number {
  const rollup = readFileSync(`/proc/${child.pid}/smaps_rollup`, "utf8");
  const fields = rollup.matchAll(/^(?:Anonymous|Swap): +(\d+) kB$/gm);
  return fields.reduce((sum, [, kib]) => sum + Number(kib) * 1024, 0);
}

async function overheadMib(server: Server, admin: Client): Promise<number> {
  const usedBytes = Number(parseInfo(await admin.text("INFO")).get("used_memory"));
  return (privateBytes(server) - usedBytes) / MIB;
}

/** Throws unless the load has done what the results claim. */
async function checkLoad(admin: Client, { isQuick }: Options): Promise<void> {
  const info = parseInfo(await admin.text("INFO"));
  if (info.get("total_error_replies") !== "0") throw new Error(await admin.text("INFO", "errorstats"));
  for (const field of isQuick ? [] : ["evicted_keys", "expired_keys", "aof_rewrites", "connected_slaves"])
    if (!(Number(info.get(field)) > 0)) throw new Error(`${field} is 0 after the mixed load`);
}

async function measureShard(shard: readonly [Server, ...Server[]], options: Options): Promise<Measured> {
  const admins = await Promise.all(shard.map((server) => server.connect()));
  const sample = (): Promise<number[]> => Promise.all(shard.map((each, i) => overheadMib(each, admins[i]!)));
  const idle = await sample();
  if (!options.isQuick) await fillCache(shard[0].port);
  const count = options.isQuick ? OPERATIONS.quick : options.rounds * OPERATIONS.default;
  const load = runMixedLoad(shard[0].port, count).then(() => "done");
  const loaded: number[][] = [];
  do loaded.push(await sample());
  while ((await Promise.race([load, Bun.sleep(SAMPLE_MS)])) !== "done");
  await checkLoad(admins[0]!, options);
  if (!options.isQuick) await Bun.sleep(REST_MS);
  const rested = await sample();
  return new Map(
    ["master", "replica"].flatMap((role, i) => {
      const series = loaded.map((values) => values[i]!);
      return [
        [`${role} before the load`, idle[i]!],
        // The first half is a warm-up, in which memory fills and the runtime compiles.
        [`${role} under load, median`, median(series.slice(series.length >> 1))],
        [`${role} under load, peak`, Math.max(...series)],
        [`${role} ${REST_MS / 1000} s after the load`, rested[i]!],
      ] as const;
    }),
  );
}

export async function run(options: Options): Promise<Findings> {
  const results = new Map<string, Measured>();
  await withScope(async (scope) => {
    const shards = await Promise.all(installedProducts().map((product) => startShard(scope, product)));
    for (const shard of shards) results.set(shard[0].name, await measureShard(shard, options));
  });
  const figures: Record<string, number> = {};
  const rows = new Map<string, string[]>();
  for (const [server, measured] of results)
    for (const [row, mib] of measured) {
      figures[`${row}, MiB: ${server}`] = mib;
      rows.set(row, [...(rows.get(row) ?? [row]), mib.toFixed(1)]);
    }
  const table = {
    title: "private memory beyond used_memory, MiB",
    note: "maxmemory 48mb, allkeys-lru, an AOF with rewrites; anonymous memory of the process, without a forked child",
    columns: ["", ...results.keys()],
    rows: [...rows.values()],
  };
  return { tables: [table], figures };
}
