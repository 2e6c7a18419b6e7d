// Benchmark: Sentinel failover time for a master with one replica, with slotmesh sentinels and with
// redis-sentinel.
import type { Scope } from "../test/support/cleanup.ts";
import { type Implementation, startReplicated, watch } from "../test/support/replication/sentinels.ts";
import { withScope } from "./load.ts";
import { type Findings, inTurns, median, type Options, ratio } from "./report.ts";

const DOWN_AFTER_MS = 1000;
/** Number of failovers per round (see `--rounds`). */
const FAILOVERS_PER_ROUND = 7;
/** The combinations of sentinel and monitored server to measure. */
const SETS: readonly (readonly [name: string, sentinels: Implementation, servers: Implementation])[] = [
  ["redis-sentinel over redis-server", "redis", "redis"],
  ["slotmesh over redis-server", "slotmesh", "redis"],
  ["slotmesh over slotmesh", "slotmesh", "slotmesh"],
];

/**
 * Starts a master, a replica and three sentinels, then kills the master. Returns two times in milliseconds:
 * until the first sentinel publishes +switch-master, and until the last sentinel does.
 */
async function failOver(
  scope: Scope,
  sentinels: Implementation,
  servers: Implementation,
): Promise<readonly [first: number, last: number]> {
  const pair = await startReplicated(scope, [servers, servers]);
  const watchers = await watch(scope, pair, [sentinels, sentinels, sentinels], {
    downAfterMs: DOWN_AFTER_MS,
  });
  const clients = await Promise.all(watchers.map((watcher) => watcher.connect()));
  for (const client of clients) await client.ask("SUBSCRIBE", "+switch-master");
  // Kill the master at a random point between two sentinel PINGs.
  await Bun.sleep(Math.random() * 1000);
  const killedAtMs = performance.now();
  process.kill(pair[0]!.child.pid, "SIGKILL");
  const times = await Promise.all(
    clients.map(async (client) => {
      await client.read();
      return performance.now() - killedAtMs;
    }),
  );
  return [Math.min(...times), Math.max(...times)];
}

export async function run({ isQuick, rounds }: Options): Promise<Findings> {
  const count = isQuick ? 1 : Math.max(20, rounds * FAILOVERS_PER_ROUND);
  const times = await inTurns(SETS, count, ([, sentinels, servers]) =>
    withScope((scope) => failOver(scope, sentinels, servers)),
  );
  const figures: Record<string, number> = {};
  const base = median(times[0]!.map(([, ms]) => ms));
  const rows = SETS.map(([name], i) => {
    const first = times[i]!.map(([ms]) => ms);
    const last = times[i]!.map(([, ms]) => ms);
    figures[`${name}: ms until all say so`] = median(last);
    const formatMs = (ms: number): string => ms.toFixed(0);
    return [
      name,
      formatMs(median(first)),
      formatMs(median(last)),
      formatMs(Math.max(...last)),
      ratio(base, median(last)),
    ];
  });
  return {
    tables: [
      {
        title: "from kill -9 of a master to +switch-master",
        note: `milliseconds; three sentinels over a master and a replica, down-after-milliseconds ${DOWN_AFTER_MS}; medians of ${count} interleaved rounds`,
        columns: ["", "first sentinel", "all sentinels", "longest", "ratio"],
        rows,
      },
    ],
    figures,
  };
}
