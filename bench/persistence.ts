// Benchmark: the cost of RDB and AOF persistence, compared with redis-server.
import { type Findings, mergeFindings, type Options } from "./report.ts";
import { measureAof, measureRewrite } from "./persistence/aof.ts";
import { measureRdb } from "./persistence/rdb.ts";

export async function run(options: Options): Promise<Findings> {
  return mergeFindings([await measureRdb(options), await measureAof(options), await measureRewrite(options)]);
}
