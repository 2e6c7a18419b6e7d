// Benchmark: Lua scripts, compared with redis-server. The cases are a short script, a script with many
// `redis.call`s, pure arithmetic, and BullMQ, a job queue that is built on scripts.
import { Queue, Worker } from "bullmq";
import { Scope } from "../test/support/cleanup.ts";
import { Client } from "../test/support/client.ts";
import { feed } from "./feed.ts";
import { fill, measure, ourTarget, processorMs, redisTarget, type Target } from "./load.ts";
import { selectRows, compact, type Findings, median, type Options, pairedRatio, times } from "./report.ts";

const KEYS = 100_000;
/**
 * Number of warm-up runs per server, excluded from the medians. Several are needed: in the BullMQ case, the
 * JIT compiler keeps optimizing slotmesh during the first 20 000 jobs. The first run is reported separately.
 */
const WARM_RUNS = 5;

interface Figures {
  readonly rate: number;
  /** Server CPU time per operation, in microseconds. */
  readonly processorUs: number;
}

interface Case {
  readonly name: string;
  /**
   * Runs the case and returns the figures for each of its table rows.
   * @param divisor factor by which to reduce the amount of work (1 for a full run)
   */
  readonly run: (target: Target, divisor: number) => Promise<readonly Figures[]>;
  /** Row name suffixes, for a case with several rows. */
  readonly parts?: readonly string[];
}

/**
 * Creates a case that runs a script with EVALSHA.
 * @param clients number of redis-benchmark connections
 */
function script(name: string, code: string, requests: number, clients: number, pipeline = 1): Case {
  const benchmark: Case["run"] = async (target, divisor) => {
    const sha = await load(target, code);
    const settings = { P: pipeline, n: Math.ceil(requests / divisor), r: KEYS, c: clients };
    const words = Object.entries(settings).flatMap(([flag, value]) => [`-${flag}`, String(value)]);
    const args = ["redis-benchmark", ...words, "--csv", "EVALSHA", sha, "1", "key:__rand_int__"];
    return [await measure(target, args, "EVALSHA")];
  };
  return { name, run: benchmark };
}

async function load({ port }: Target, code: string): Promise<string> {
  const client = await Client.open(port);
  try {
    return await client.text("SCRIPT", "LOAD", code);
  } finally {
    client.close();
  }
}

const GET = "return redis.call('get', KEYS[1])";
const CASES: readonly Case[] = [
  script("GET in a script, no pipeline", GET, 50_000, 50),
  script("GET in a script, pipeline 16", GET, 200_000, 50, 16),
  script("100 000 GETs in one script", `for i = 1, 100000 do redis.call('get', KEYS[1]) end`, 10, 1),
  script(
    "1 M steps of arithmetic",
    `local n = 0 for i = 1, 1000000 do n = (n * 31 + i) % 65521 end return n`,
    10,
    1,
  ),
  { name: "BullMQ jobs", parts: ["added", "processed"], run: runQueue },
];

const JOBS = 5000;
/** Number of jobs that are added or processed concurrently. */
const CONCURRENCY = 100;

/** Adds the jobs to a BullMQ queue and then processes them. The queue and the worker run in this process. */
async function runQueue({ port, pid }: Target, divisor: number): Promise<readonly Figures[]> {
  const jobs = Math.ceil(JOBS / divisor);
  await feed(port, [["FLUSHALL"]]);
  const options = { connection: { host: "127.0.0.1", port }, prefix: "{bench}" };
  const queue = new Queue("jobs", options);
  await queue.waitUntilReady();
  const added = await timed(pid, jobs, async () => {
    for (let i = 0; i < jobs; i += CONCURRENCY) {
      const some = Array.from({ length: Math.min(CONCURRENCY, jobs - i) }, (_, j) => i + j);
      await Promise.all(some.map((n) => queue.add("job", { n }, { removeOnComplete: true })));
    }
  });
  const worker = new Worker("jobs", async () => {}, { ...options, concurrency: CONCURRENCY, autorun: false });
  await worker.waitUntilReady();
  const drained = Promise.withResolvers<void>();
  let left = jobs;
  worker.on("completed", () => --left === 0 && drained.resolve());
  worker.on("error", drained.reject);
  const processed = await timed(pid, jobs, () => {
    worker.run().catch(drained.reject);
    return drained.promise;
  });
  await Promise.all([worker.close(), queue.close()]);
  return [added, processed];
}

async function timed(pid: number, count: number, work: () => Promise<void>): Promise<Figures> {
  const [startMs, processorStartMs] = [performance.now(), processorMs(pid)];
  await work();
  const [tookMs, processorTookMs] = [performance.now() - startMs, processorMs(pid) - processorStartMs];
  return { rate: (count * 1000) / tookMs, processorUs: (processorTookMs * 1000) / count };
}

export async function run(options: Options): Promise<Findings> {
  const scope = new Scope();
  try {
    const targets = [await redisTarget(scope), await ourTarget(scope)];
    const rows = new Map<string, Figures[][]>();
    const divisor = options.isQuick ? 20 : 1;
    const warmRuns = options.isQuick ? 1 : WARM_RUNS;
    for (const found of selectRows(CASES, options)) {
      for (const target of targets) await fill(target, KEYS);
      // The servers alternate, so that background noise affects both equally.
      for (let round = 0; round < warmRuns + options.rounds; round++) {
        for (const [i, target] of targets.entries()) {
          for (const [part, figures] of (await found.run(target, divisor)).entries()) {
            const name = [found.name, ...(found.parts ?? []).slice(part, part + 1)].join(" ");
            if (!rows.has(name))
              rows.set(
                name,
                targets.map(() => []),
              );
            rows.get(name)![i]!.push(figures);
          }
        }
      }
    }
    return present(rows, warmRuns);
  } finally {
    await scope.close();
  }
}

function present(rows: ReadonlyMap<string, readonly (readonly Figures[])[]>, warmRuns: number): Findings {
  const figures: Record<string, number> = {};
  const shown = [...rows].map(([name, sides]) => {
    const warm = sides.map((side) => side.slice(warmRuns));
    const [theirs, ours] = warm.map((side) => side.map(({ rate }) => rate));
    const [theirUs, ourUs] = warm.map((side) => side.map(({ processorUs }) => processorUs));
    const [theirFirst, ourFirst] = sides.map((side) => side[0]!.processorUs);
    const first = (figures[`${name}: ratio per processor second, first run`] = theirFirst! / ourFirst!);
    const rate = (figures[`${name}: ratio`] = pairedRatio(ours!, theirs!));
    const perSecond = (figures[`${name}: ratio per processor second`] = pairedRatio(theirUs!, ourUs!));
    figures[`${name}: processor us`] = median(ourUs!);
    const rates = [theirs!, ours!].map((all) => compact(median(all)));
    const processor = [theirUs!, ourUs!].map((all) => compact(median(all)));
    return [
      name,
      rates[0]!,
      rates[1]!,
      times(rate),
      processor[0]!,
      processor[1]!,
      times(perSecond),
      times(first),
    ];
  });
  const columns = [
    "a second",
    "redis-server",
    "slotmesh",
    "slotmesh/redis",
    "cpu us redis",
    "cpu us slotmesh",
    "per cpu second",
    "in the first run",
  ];
  const note = `medians of interleaved runs and of their ratios, after ${warmRuns} warm-up runs per server, cluster mode on; cpu = server CPU time per operation`;
  return { tables: [{ title: "scripts", note, columns, rows: shown }], figures };
}
