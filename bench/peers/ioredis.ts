// Generates a mixed load with ioredis's cluster client: 50% GET, 20% SET, and 10% each of HGETALL, HINCRBY
// and ZADD.
import { Cluster } from "ioredis";
import { LatencyHistogram } from "../../test/support/load/latency-histogram.ts";
import { timingOf } from "../generator/timing.ts";
import { keyOf, valueOf } from "../load.ts";
import type { Driver } from "./driver.ts";

const SORTED_SETS = 100;

function sendMixed(cluster: Cluster, sequence: number, id: number): Promise<unknown> {
  const tenth = sequence % 10;
  if (tenth < 5) return cluster.get(keyOf(id));
  if (tenth < 7) return cluster.set(keyOf(id), valueOf(sequence));
  if (tenth === 7) return cluster.hgetall(`user:${id}`);
  if (tenth === 8) return cluster.hincrby(`user:${id}`, "visits", 1);
  return cluster.zadd(`ranking:${id % SORTED_SETS}`, sequence, `user:${id}`);
}

/** Runs `task` for each index below `count`, with at most `concurrency` tasks in progress. */
async function runTasks(
  count: number,
  concurrency: number,
  task: (index: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await task(next++);
  };
  await Promise.all(Array.from({ length: concurrency }, work));
}

/** As in an application, the concurrent callers share one connection per master. */
export const mixedIoredis: Driver = async (scope, { port, clients, range }) => {
  const cluster = new Cluster([{ host: "127.0.0.1", port }], { clusterRetryStrategy: () => null });
  scope.defer(() => cluster.disconnect());
  await runTasks(range, clients, async (id) => {
    await cluster.set(keyOf(id), valueOf(id));
    await cluster.hset(`user:${id}`, { name: `user ${id}`, plan: "free", visits: 0 });
  });
  return async (requests) => {
    const latencies = new LatencyHistogram();
    const startedAtMs = performance.now();
    await runTasks(requests, clients, async (sequence) => {
      const sentAtMs = performance.now();
      await sendMixed(cluster, sequence, Math.floor(Math.random() * range));
      latencies.add(performance.now() - sentAtMs);
    });
    return timingOf(latencies, requests, startedAtMs);
  };
};
