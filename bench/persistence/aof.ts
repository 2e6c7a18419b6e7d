// AOF benchmarks: SET throughput with `appendfsync everysec`, and the duration of a rewrite.
import { eventually } from "../../test/support/eventually.ts";
import { AGAINST_REDIS_SERVER, atDepths, deployPair, SET } from "../groups/rows.ts";
import { fill, infoField, withScope } from "../load.ts";
import { measureRows, presentRows } from "../peers/groups.ts";
import type { BenchedServer } from "../peers/rounds.ts";
import { CPU, THROUGHPUT } from "../peers/tables.ts";
import { loggedNode } from "../peers/topologies.ts";
import { compact, type Findings, inTurns, median, type Options, pairedRatio, times } from "../report.ts";

const keyCount = ({ isQuick }: Options): number => (isQuick ? 50_000 : 1_000_000);

export function measureAof(options: Options): Promise<Findings> {
  return withScope(async (scope) => {
    const servers = await deployPair(scope, loggedNode);
    const load = { command: SET, range: keyCount(options) };
    const rows = atDepths("appendfsync everysec, SET", { 1: 100_000, 16: 1_000_000 }, load);
    return presentRows(await measureRows(servers, rows, options), {
      title: "AOF under load",
      note: "cluster mode on, no rewrites",
      metrics: [THROUGHPUT, CPU],
      ratios: AGAINST_REDIS_SERVER,
    });
  });
}

export function measureRewrite(options: Options): Promise<Findings> {
  return withScope(async (scope) => {
    const servers = await deployPair(scope, loggedNode);
    for (const server of servers) await fill(server, keyCount(options));
    const seconds = await inTurns(servers, options.rounds, rewriteSeconds);
    const ratio = pairedRatio(seconds[0]!, seconds[1]!);
    const name = `BGREWRITEAOF of ${compact(keyCount(options))} keys, s`;
    const table = {
      title: "A rewrite",
      note: "no other load; redis-server rewrites in a child process",
      columns: ["", "redis", "slotmesh", "redis/slotmesh"],
      rows: [[name, ...seconds.map((all) => median(all).toFixed(2)), times(ratio)]],
    };
    return { tables: [table], figures: { "rewrite: speed ratio": ratio } };
  });
}

async function rewriteSeconds({ port, admins }: BenchedServer): Promise<number> {
  const startMs = performance.now();
  await admins[0]!.must("BGREWRITEAOF");
  const isDone = async (): Promise<boolean> =>
    (await infoField(port, "persistence", "aof_rewrite_in_progress")) === 0;
  await eventually(isDone, 120_000, "the AOF rewrite has finished");
  return (performance.now() - startMs) / 1000;
}
