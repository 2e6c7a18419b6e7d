// Benchmarks: throughput of collection commands (`bun bench commands`) and of bitmap and HyperLogLog commands
// (`bun bench bits`), compared with redis-server.
import { Scope } from "../test/support/cleanup.ts";
import type { Argument } from "../test/support/resp.ts";
import { feed } from "./feed.ts";
import { measure, ourTarget, redisTarget, type Target } from "./load.ts";
import { selectRows, compact, type Findings, median, type Options, pairedRatio, times } from "./report.ts";

const RANGE = 1_000_000;

interface Case {
  readonly name: string;
  /**
   * The last redis-benchmark arguments of each run: either `-t` and the name of a built-in test, or a Redis
   * command with its arguments.
   */
  readonly loads: readonly (readonly string[])[];
  /** For each run, the prefix of its line in redis-benchmark's report. */
  readonly tests: readonly string[];
  /** Number of requests without pipelining. Pipelined runs send five times as many. */
  readonly requests: number;
  readonly pipelines: readonly number[];
  /**
   * True if `__rand_int__` ranges over the request count instead of `RANGE`. The random stream IDs of a later
   * run then match the entries that the case's first run added.
   */
  readonly usesRequestRange?: boolean;
  /** A request sent to the empty server before each round. */
  readonly before?: readonly Argument[];
  /** Requests that create the test data. Default: each round starts with an empty server. */
  readonly data?: () => Iterable<readonly Argument[]>;
}

/**
 * Creates a case from a comma-separated list of redis-benchmark's built-in tests. A test that adds elements
 * must come before the test that removes them.
 */
function builtInCase(tests: string): Case {
  return {
    name: tests,
    loads: tests.split(",").map((test) => ["-t", test]),
    tests: tests.split(","),
    requests: 200_000,
    pipelines: [1, 16],
  };
}

function readCase(
  name: string,
  load: readonly string[],
  requests: number,
  data: NonNullable<Case["data"]>,
): Case {
  return { name, loads: [load], tests: [load[0]!], requests, pipelines: [1, 16], data };
}

const member = (i: number): string => `member:${String(i).padStart(12, "0")}`;

function* pushes(): Generator<Argument[]> {
  for (let i = 0; i < 10_000; i++) yield ["RPUSH", "list", `element:${String(i).padStart(10, "0")}`];
}

/** Fills a sorted set so that score order, member order and insertion order all differ. */
function* scores(): Generator<Argument[]> {
  for (let i = 0; i < RANGE; i++) yield ["ZADD", "zset", (i * 7919) % RANGE, member((i * 104_729) % RANGE)];
}

function* fields(): Generator<Argument[]> {
  for (let i = 0; i < 50; i++) yield ["HSET", "hash", `field:${i}`, `value:${i * 1000}`];
}

/** Creates two sets of 10 000 members that overlap by half, and one set of 1000 members. */
function* sets(): Generator<Argument[]> {
  for (let i = 0; i < 10_000; i++) yield ["SADD", "{s}a", member(i)];
  for (let i = 0; i < 10_000; i++) yield ["SADD", "{s}b", member(i + 5000)];
  for (let i = 0; i < 1000; i++) yield ["SADD", "{s}c", member(i)];
}

const CASES: readonly Case[] = [
  builtInCase("incr"),
  builtInCase("lpush,lpop"),
  builtInCase("rpush,rpop"),
  builtInCase("sadd,spop"),
  builtInCase("hset"),
  builtInCase("zadd,zpopmin"),
  {
    ...builtInCase("xadd,xreadgroup,xack"),
    loads: [
      ["XADD", "stream", "0-*", "field", "value"],
      ["XREADGROUP", "GROUP", "group", "consumer", "COUNT", "1", "STREAMS", "stream", ">"],
      ["XACK", "stream", "group", "0-__rand_int__"],
    ],
    before: ["XGROUP", "CREATE", "stream", "group", "0", "MKSTREAM"],
    usesRequestRange: true,
  },
  // The built-in MSET test uses keys from different slots, which cluster mode rejects.
  { ...builtInCase("mset"), loads: [["MSET", ...Array.from({ length: 10 }, () => ["{k}:__rand_int__", "xxx"]).flat()]] },
  ...[100, 300, 500, 600].map((count) =>
    readCase(`LRANGE_${count}`, ["LRANGE", "list", "0", String(count - 1)], 10_000, pushes),
  ),
  readCase("ZRANGEBYSCORE of 10", ["ZRANGEBYSCORE", "zset", "__rand_int__", "+inf", "LIMIT", "0", "10"], 100_000, scores),
  readCase("ZRANK", ["ZRANK", "zset", "member:__rand_int__"], 100_000, scores),
  readCase("ZREVRANGE of 10", ["ZREVRANGE", "zset", "500000", "500009"], 100_000, scores),
  readCase("HGETALL of 50", ["HGETALL", "hash"], 30_000, fields),
  readCase("SINTER 2 x 10 000", ["SINTER", "{s}a", "{s}b"], 200, sets),
  readCase("SMEMBERS of 1000", ["SMEMBERS", "{s}c"], 3_000, sets),
]; // prettier-ignore

const BITS_BYTES = 1_048_576;

/** Creates two 1 MiB strings with an even mix of set and clear bits. */
function* bitmaps(): Generator<Argument[]> {
  for (const [key, step] of [["{b}a", 7919], ["{b}b", 104_729]] as const)
    yield ["SET", key, Buffer.from(Uint32Array.from({ length: BITS_BYTES / 4 }, (_, i) => (i + 1) * step * 40_503).buffer)];
} // prettier-ignore

/** Creates two dense HyperLogLogs of 100 000 elements and two sparse HyperLogLogs of 400 elements. */
function* hyperLogLogs(): Generator<Argument[]> {
  for (const [key, count] of [["a", 100_000], ["b", 100_000], ["c", 400], ["d", 400]] as const)
    for (let i = 0; i < count; i += 100)
      yield ["PFADD", `{p}${key}`, ...Array.from({ length: 100 }, (_, n) => `${key}${i + n}`)];
} // prettier-ignore

/**
 * Cases for `bun bench bits`. The request counts are high enough that JIT compilation during the first
 * thousand requests has little effect on the result.
 */
const BIT_CASES: readonly Case[] = [
  readCase("BITCOUNT of 1 MB", ["BITCOUNT", "{b}a"], 4_000, bitmaps),
  readCase("BITOP AND 2 x 1 MB", ["BITOP", "AND", "{b}to", "{b}a", "{b}b"], 5_000, bitmaps),
  readCase("BITOP XOR 2 x 1 MB", ["BITOP", "XOR", "{b}to", "{b}a", "{b}b"], 5_000, bitmaps),
  readCase("BITOP NOT 1 MB", ["BITOP", "NOT", "{b}to", "{b}a"], 5_000, bitmaps),
  readCase("PFCOUNT of 2 dense", ["PFCOUNT", "{p}a", "{p}b"], 20_000, hyperLogLogs),
  readCase("PFCOUNT of 2 sparse", ["PFCOUNT", "{p}c", "{p}d"], 20_000, hyperLogLogs),
  readCase("PFMERGE of 2 dense", ["PFMERGE", "{p}to", "{p}a", "{p}b"], 20_000, hyperLogLogs),
  readCase("PFMERGE of 2 sparse", ["PFMERGE", "{p}few", "{p}c", "{p}d"], 5_000, hyperLogLogs),
  readCase("PFADD of one element", ["PFADD", "{p}a", "element:__rand_int__"], 100_000, hyperLogLogs),
];

interface Row {
  readonly name: string;
  readonly rates: ReadonlyMap<string, number[]>;
  readonly processorUs: ReadonlyMap<string, number[]>;
}

export const run = (options: Options): Promise<Findings> =>
  measureCases("collection commands", CASES, options);

export const runBits = (options: Options): Promise<Findings> =>
  measureCases("bitmap and HyperLogLog commands", BIT_CASES, options);

async function measureCases(title: string, cases: readonly Case[], options: Options): Promise<Findings> {
  const { isQuick, rounds } = options;
  const rows = new Map<string, Row>();
  const scope = new Scope();
  try {
    const targets = [await redisTarget(scope), await ourTarget(scope)];
    for (const found of selectRows(cases, options))
      await runCase(found, targets, rounds, isQuick ? 20 : 1, rows);
  } finally {
    await scope.close();
  }
  return present(title, [...rows.values()], rounds);
}

/** Runs one case. The servers alternate within each round, so that background noise affects both equally. */
async function runCase(
  found: Case,
  targets: readonly Target[],
  rounds: number,
  divisor: number,
  rows: Map<string, Row>,
): Promise<void> {
  for (const { port } of targets) {
    await feed(port, [["FLUSHALL"]]);
    if (found.data !== undefined) await feed(port, found.data());
  }
  for (const pipeline of found.pipelines) {
    for (let round = 0; round < rounds; round++) {
      for (const target of targets) {
        if (found.data === undefined)
          await feed(target.port, [["FLUSHALL"], ...(found.before ? [found.before] : [])]);
        for (const [i, test] of found.tests.entries()) {
          const args = argsOf(found, found.loads[i]!, pipeline, divisor);
          const { rate, processorUs } = await measure(target, args, test);
          const label = found.data === undefined ? test.toUpperCase() : found.name;
          const name = `${label} pipeline ${pipeline}`;
          const none = (): Map<string, number[]> => new Map(targets.map((other) => [other.name, []]));
          const row = rows.get(name) ?? { name, rates: none(), processorUs: none() };
          row.rates.get(target.name)!.push(rate);
          row.processorUs.get(target.name)!.push(processorUs);
          rows.set(name, row);
        }
      }
    }
  }
}

function argsOf(found: Case, load: readonly string[], pipeline: number, divisor: number): string[] {
  const requests = Math.ceil((found.requests * (pipeline === 1 ? 1 : 5)) / divisor);
  const settings = { P: pipeline, n: requests, r: found.usesRequestRange === true ? requests : RANGE, c: 50 };
  const words = Object.entries(settings).flatMap(([flag, value]) => [`-${flag}`, String(value)]);
  return ["redis-benchmark", ...words, "--csv", ...load];
}

function present(title: string, rows: readonly Row[], rounds: number): Findings {
  const figures: Record<string, number> = {};
  const shown = rows.map(({ name, rates, processorUs }) => {
    const [theirs, ours] = [...rates.values()];
    const [theirUs, ourUs] = [...processorUs.values()];
    figures[`${name}: processor us a request`] = median(ourUs!);
    figures[`${name}: CPU ratio`] = pairedRatio(theirUs!, ourUs!);
    const ratio = pairedRatio(ours!, theirs!);
    figures[`${name}: ratio`] = ratio;
    const us = [theirUs!, ourUs!].map((all) => median(all).toFixed(2));
    return [name, compact(median(theirs!)), compact(median(ours!)), times(ratio), ...us];
  });
  return {
    tables: [
      {
        title,
        note: `redis-benchmark, medians of ${rounds} interleaved runs and of their ratios, cluster mode on, ${RANGE} random keys; cpu = server CPU time per request`,
        columns: [
          "requests/s",
          "redis-server",
          "slotmesh",
          "slotmesh/redis",
          "cpu us redis",
          "cpu us slotmesh",
        ],
        rows: shown,
      },
    ],
    figures,
  };
}
