// Benchmark: the CPU time of Lua scripts, compared with the best installed peer. The first rows separate the
// fixed cost of a script from the cost of each `redis.call`. The others are rate limiters, codecs and BullMQ, a job
// queue that is built on scripts.
import { Queue, Worker } from "bullmq";
import type { Scope } from "../test/support/cleanup.ts";
import { must } from "../test/support/client.ts";
import { feed } from "./feed.ts";
import { fill, processorMs, type Target, withScope } from "./load.ts";
import { installedProducts, OURS, type Product } from "./peers/products.ts";
import { runRedisBenchmark } from "./peers/redis-benchmark.ts";
import { compareWithBest, rotate } from "./peers/statistics.ts";
import { singleNode } from "./peers/topologies.ts";
import { compact, type Findings, median, type Options, selectRows, times } from "./report.ts";

const KEYS = 10_000;
const QUICK_DIVISOR = 20;

/** Each server's CPU time per operation in microseconds, one value per round. */
type Series = Map<string, number[]>;

interface Case {
  readonly name: string;
  /**
   * Returns the server's CPU time per operation in microseconds.
   * @param divisor factor by which to reduce the amount of work (1 for a full run)
   */
  readonly run: (target: Target, divisor: number) => Promise<number>;
  /** The medians exclude each server's first run, and this many further runs for slotmesh's JIT compiler. */
  readonly warmUps: number;
  /** The name of a further row, for the first run on a new server. */
  readonly firstRunName?: string;
}

interface ScriptLoad {
  readonly code: string;
  /** The one key, followed by the other arguments. */
  readonly words: readonly string[];
  readonly requests: number;
  /** Operations per request. Default: 1. */
  readonly operations?: number;
  /** Default: 16. */
  readonly pipeline?: number;
  /** Default: EVALSHA. */
  readonly command?: "EVAL";
}

function script(name: string, load: ScriptLoad): Case {
  const { code, words, operations = 1, pipeline = 16, command = "EVALSHA" } = load;
  const clients = Math.min(50, load.requests);
  const runScript: Case["run"] = async ({ port, pid }, divisor) => {
    const sha = String(await must({ port }, "SCRIPT", "LOAD", code));
    const requests = Math.ceil(load.requests / divisor / (clients * pipeline)) * clients * pipeline;
    const request = [command, command === "EVAL" ? code : sha, "1", ...words];
    const beforeMs = processorMs(pid);
    await runRedisBenchmark({ port, clients, pipeline, range: KEYS }, requests, request);
    return ((processorMs(pid) - beforeMs) * 1000) / requests / operations;
  };
  return { name, run: runScript, warmUps: 4 };
}

const STRING_KEY = ["key:__rand_int__"];
const FIXED_WINDOW: ScriptLoad = {
  code: "local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end return n",
  words: ["counter:__rand_int__", "60000"],
  requests: 80_000,
};
const TOKEN_BUCKET = `
local capacity, perMs = tonumber(ARGV[1]), tonumber(ARGV[2])
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local state = redis.call('HMGET', KEYS[1], 'tokens', 'at')
local tokens = math.min(capacity, (tonumber(state[1]) or capacity) + (now - (tonumber(state[2]) or now)) * perMs)
local isAllowed = tokens >= 1
if isAllowed then tokens = tokens - 1 end
redis.call('HSET', KEYS[1], 'tokens', tokens, 'at', now)
redis.call('PEXPIRE', KEYS[1], 60000)
return {isAllowed and 1 or 0, math.floor(tokens)}`;

const JOBS = 3000;
/** Number of jobs that are added or processed concurrently. */
const CONCURRENCY = 100;

const CASES: readonly Case[] = [
  script("empty script", { code: "return 1", words: STRING_KEY, requests: 100_000 }),
  script("each redis.call of GET", {
    code: "for i = 1, 100 do redis.call('GET', KEYS[1]) end",
    words: STRING_KEY,
    requests: 2400,
    operations: 100,
  }),
  script("rate limiter, EVALSHA", FIXED_WINDOW),
  script("rate limiter, EVAL", { ...FIXED_WINDOW, command: "EVAL" }),
  script("rate limiter, no pipeline", { ...FIXED_WINDOW, requests: 20_000, pipeline: 1 }),
  script("token bucket", {
    code: TOKEN_BUCKET,
    words: ["bucket:__rand_int__", "100", "0.01"],
    requests: 24_000,
  }),
  script("cjson, 80 bytes", {
    code: "local user = cjson.decode(ARGV[1]) user.id = user.id + 1 return cjson.encode(user)",
    words: [
      ...STRING_KEY,
      '{"id":1234567,"name":"Ada Lovelace","tags":["a","b"],"active":true,"score":12.5}',
    ],
    requests: 32_000,
  }),
  script("cmsgpack, four fields", {
    code: "return cmsgpack.unpack(cmsgpack.pack({id = 1, name = KEYS[1], tags = {'a', 'b'}, score = 12.5})).name",
    words: STRING_KEY,
    requests: 32_000,
  }),
  script("1000 steps of arithmetic", {
    code: "local n = 0 for i = 1, 1000000 do n = (n * 31 + i) % 65521 end return n",
    words: STRING_KEY,
    requests: 5,
    operations: 1000,
    pipeline: 1,
  }),
  // The JIT compiler keeps optimizing slotmesh during the first 20 000 jobs.
  { name: "BullMQ job", run: runQueue, warmUps: 6, firstRunName: `BullMQ job, the first ${JOBS}` },
];

/** Adds the jobs to a BullMQ queue and then processes them. The queue and the worker run in this process. */
async function runQueue({ port, pid }: Target, divisor: number): Promise<number> {
  const jobs = Math.ceil(JOBS / divisor);
  await feed(port, [["FLUSHALL"]]);
  const options = { connection: { host: "127.0.0.1", port }, prefix: "{bench}" };
  const queue = new Queue("jobs", options);
  const worker = new Worker("jobs", async () => {}, { ...options, concurrency: CONCURRENCY, autorun: false });
  await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
  const startMs = processorMs(pid);
  for (let i = 0; i < jobs; i += CONCURRENCY) {
    const some = Array.from({ length: Math.min(CONCURRENCY, jobs - i) }, (_, j) => i + j);
    await Promise.all(some.map((n) => queue.add("job", { n }, { removeOnComplete: true })));
  }
  const drained = Promise.withResolvers<void>();
  let left = jobs;
  worker.on("completed", () => --left === 0 && drained.resolve());
  worker.on("error", drained.reject);
  worker.run().catch(drained.reject);
  await drained.promise;
  const usedMs = processorMs(pid) - startMs;
  await Promise.all([worker.close(), queue.close()]);
  return (usedMs * 1000) / jobs;
}

async function startTarget(scope: Scope, product: Product): Promise<Target> {
  const [{ port, child }] = await singleNode(scope, product);
  const target = { name: product.name, port, pid: child.pid };
  await fill(target, KEYS);
  return target;
}

/** Runs a case on new servers, so that no other case has warmed them up. Returns its table rows. */
function measureCase(found: Case, { isQuick, rounds }: Options): Promise<[string, Series][]> {
  return withScope(async (scope) => {
    const targets = await Promise.all(installedProducts().map((product) => startTarget(scope, product)));
    const runOn = (target: Target): Promise<number> => found.run(target, isQuick ? QUICK_DIVISOR : 1);
    const series: Series = new Map();
    for (const target of targets) series.set(target.name, [await runOn(target)]);
    for (let i = 0; i < (isQuick ? 0 : found.warmUps); i++) await runOn(targets[0]!);
    for (let round = 0; round < rounds; round++)
      for (const target of rotate(targets, round)) series.get(target.name)!.push(await runOn(target));
    const slice = (from: number, to?: number): Series =>
      new Map([...series].map(([name, values]) => [name, values.slice(from, to)]));
    const rows: [string, Series][] = [[found.name, slice(1)]];
    if (found.firstRunName !== undefined) rows.push([found.firstRunName, slice(0, 1)]);
    return rows;
  });
}

export async function run(options: Options): Promise<Findings> {
  const figures: Record<string, number> = {};
  const rows: string[][] = [];
  for (const found of selectRows(CASES, options)) {
    for (const [name, series] of await measureCase(found, options)) {
      const ownUs = (figures[`${name}: processor us`] = median(series.get(OURS)!));
      const best = compareWithBest(series, "lower");
      if (best === undefined) {
        rows.push([name, compact(ownUs)]);
        continue;
      }
      figures[`${name}: ratio per processor second`] = best.ratio;
      const peerUs = median(series.get(best.bestPeer)!);
      const range = `${best.lowest.toFixed(2)} to ${best.highest.toFixed(2)}`;
      rows.push([name, compact(ownUs), compact(peerUs), best.bestPeer, times(best.ratio), range]);
    }
  }
  const columns = ["CPU time, µs", "slotmesh", "best peer", "which", "ratio", "range"];
  const note =
    "server CPU time per operation, all threads; medians of interleaved rounds; cluster mode; pipeline 16 by default; a job is added and processed";
  return { tables: [{ title: "scripts", note, columns, rows }], figures };
}
