// Benchmark: the cost of delaying the reply to a write until a replica has acknowledged it. The same load
// runs against a master with one replica, with `cluster-write-acks` set to 0 and to 1.
import { eventually } from "../../test/support/eventually.ts";
import { setAndGet } from "../groups/rows.ts";
import { fill, withScope } from "../load.ts";
import { measureRows, presentRows, type Variant } from "../peers/groups.ts";
import { deploy } from "../peers/index.ts";
import { SLOTMESH } from "../peers/products.ts";
import { P50, THROUGHPUT } from "../peers/tables.ts";
import { clusterShard } from "../peers/topologies.ts";
import type { Findings, Options } from "../report.ts";

const KEYS = 100_000;
const RATIO_NAME = "requests/s with cluster-write-acks 1 against 0";

export function run(options: Options): Promise<Findings> {
  return withScope(async (scope) => {
    const shard = await deploy(scope, clusterShard({}), SLOTMESH);
    const master = shard.admins[0]!;
    await fill(shard, KEYS);
    const withAcks = (count: number): Variant => ({
      ...shard,
      name: `acks ${count}`,
      prepare: async () => {
        await master.ok("CONFIG", "SET", "cluster-write-acks", count);
        await eventually(async () => (await master.ask("SET", "first", 1)) === "OK", "writes are accepted");
      },
    });
    const rows = setAndGet(KEYS, { 1: 100_000, 16: 1_000_000 });
    return presentRows(await measureRows([withAcks(0), withAcks(1)], rows, options), {
      title: "cost of cluster-write-acks",
      note: "one replica on the same machine",
      metrics: [THROUGHPUT, P50],
      ratios: [{ name: RATIO_NAME, metric: THROUGHPUT, subject: "acks 1", baseline: "acks 0" }],
    });
  });
}
