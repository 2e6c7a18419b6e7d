// The cost of a BullMQ job on a pinned database through the proxy, beside a single redis-server. This process is
// the application: it runs the producer and the worker.
import { Queue, Worker } from "bullmq";
import { Redis } from "ioredis";
import type { Scope } from "../test/support/cleanup.ts";
import { startProxy } from "../test/support/proxy/proxy.ts";
import { ownAllSlots, startRedis7, startSlotmesh } from "../test/support/servers.ts";
import { processorMs, withScope } from "./load.ts";
import { type Findings, inTurns, median, type Options, pairedRatio, selectRows } from "./report.ts";

const NAME = "BullMQ job";
/** CPU time is measured with many jobs in progress, and latency with one. */
const BUSY = { jobs: 10_000, concurrency: 50 };
const SERIAL = { jobs: 1000, concurrency: 1 };

interface Deployment {
  readonly name: string;
  readonly port: number;
  readonly serverPid: number;
  readonly proxyPid?: number;
}

const COLUMNS = [
  "cpu us server",
  "cpu us proxy",
  "cpu us application",
  "cpu us total",
  "p50 ms",
  "p99 ms",
] as const;
type JobCost = Readonly<Record<(typeof COLUMNS)[number], number>>;

async function startDeployments(scope: Scope): Promise<readonly Deployment[]> {
  const redis = await startRedis7(scope);
  const node = await startSlotmesh(scope, { "cluster-enabled": "yes", "cluster-pinned-databases": "yes" });
  await ownAllSlots(node);
  const proxy = await startProxy(scope, { cluster: [node.address] });
  return [
    { name: "redis-server", port: redis.port, serverPid: redis.child.pid },
    { name: "slotmesh, pinned", port: proxy.port, serverPid: node.child.pid, proxyPid: proxy.child.pid },
  ];
}

/** Returns each job's milliseconds from `add` to the worker's `completed` event, in ascending order. */
async function runJobs(port: number, jobs: number, concurrency: number): Promise<number[]> {
  const connection = new Redis({ host: "127.0.0.1", port, db: 1, maxRetriesPerRequest: null });
  const queue = new Queue("jobs", { connection, defaultJobOptions: { removeOnComplete: true } });
  const worker = new Worker<{ producer: number }>("jobs", async () => {}, { connection, concurrency });
  const failure = Promise.withResolvers<never>();
  const onCompleted: (() => void)[] = [];
  worker.on("completed", ({ data }) => onCompleted[data.producer]!());
  worker.on("failed", (_job, error) => failure.reject(error));
  worker.on("error", failure.reject);
  const latenciesMs: number[] = [];
  const produce = async (producer: number): Promise<void> => {
    await worker.waitUntilReady();
    for (let i = producer; i < jobs; i += concurrency) {
      const completion = new Promise<void>((resolve) => (onCompleted[producer] = resolve));
      const startedAtMs = performance.now();
      await Promise.all([queue.add("job", { producer }), completion]);
      latenciesMs.push(performance.now() - startedAtMs);
    }
  };
  try {
    await Promise.race([
      Promise.all(Array.from({ length: concurrency }, (_, i) => produce(i))),
      failure.promise,
    ]);
    return latenciesMs.toSorted((a, b) => a - b);
  } finally {
    await Promise.all([worker.close(true), queue.close()]);
    connection.disconnect();
  }
}

async function measureCost({ port, serverPid, proxyPid }: Deployment, isQuick: boolean): Promise<JobCost> {
  const divisor = isQuick ? 20 : 1;
  const jobs = BUSY.jobs / divisor;
  const readCpuMs = (): number[] =>
    [serverPid, proxyPid, process.pid].map((pid) => (pid === undefined ? 0 : processorMs(pid)));
  const before = readCpuMs();
  await runJobs(port, jobs, BUSY.concurrency);
  const [server, proxy, application] = readCpuMs().map((ms, i) => ((ms - before[i]!) * 1000) / jobs);
  const latenciesMs = await runJobs(port, SERIAL.jobs / divisor, SERIAL.concurrency);
  return {
    "cpu us server": server!,
    "cpu us proxy": proxy!,
    "cpu us application": application!,
    "cpu us total": server! + proxy! + application!,
    "p50 ms": median(latenciesMs),
    "p99 ms": latenciesMs[Math.floor(latenciesMs.length * 0.99)]!,
  };
}

function present(deployments: readonly Deployment[], costs: readonly (readonly JobCost[])[]): Findings {
  const samples = (index: number, column: keyof JobCost): number[] =>
    costs[index]!.map((cost) => cost[column]);
  const ratioOf = (column: keyof JobCost): number => pairedRatio(samples(0, column), samples(1, column));
  const rows = deployments.map(({ name }, i) => [
    name,
    ...COLUMNS.map((column) => median(samples(i, column)).toFixed(column.endsWith("ms") ? 2 : 0)),
  ]);
  const note =
    `medians of ${costs[0]!.length} interleaved runs; one server without replicas or persistence; ` +
    `cpu = CPU time per empty job, with ${BUSY.concurrency} in progress; application = producer and worker; ` +
    "latency from add() to completion, one job at a time";
  return {
    tables: [{ title: NAME, note, columns: ["", ...COLUMNS], rows }],
    figures: {
      [`${NAME}: jobs per CPU second against redis-server's`]: ratioOf("cpu us total"),
      [`${NAME}: speed of one job against redis-server's`]: ratioOf("p50 ms"),
    },
  };
}

export async function measureJobs(options: Options): Promise<Findings> {
  if (selectRows([{ name: NAME }], options).length === 0) return { tables: [], figures: {} };
  return withScope(async (scope) => {
    const deployments = await startDeployments(scope);
    const measure = (deployment: Deployment): Promise<JobCost> => measureCost(deployment, options.isQuick);
    await inTurns(deployments, 1, measure); // JIT warm-up
    return present(deployments, await inTurns(deployments, options.rounds, measure));
  });
}
