// Benchmark: the cost of RDB and AOF persistence, compared with redis-server.
import type { Findings, Options } from "./report.ts";
import { measureAof } from "./persistence/aof.ts";
import { measureRdb } from "./persistence/rdb.ts";

export async function run(options: Options): Promise<Findings> {
  const found = [await measureRdb(options), await measureAof(options)];
  return {
    tables: found.flatMap(({ tables }) => tables),
    figures: Object.assign({}, ...found.map(({ figures }) => figures)) as Findings["figures"],
  };
}
