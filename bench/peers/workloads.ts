// The loads of `bun bench peers`.
import type { Argument } from "../../test/support/resp.ts";
import type { RequestOf } from "../feed.ts";
import { RANDOM } from "../generator/tracks.ts";
import { keyOf, VALUE_BYTES, valueOf } from "../load.ts";
import { type Driver, generator } from "./driver.ts";
import { mixedIoredis } from "./ioredis.ts";
import { redisBenchmark } from "./redis-benchmark.ts";
import { replicatedMaster, singleNode, threeMasters, type Topology } from "./topologies.ts";

export const SECTIONS = [
  "an application's mix",
  "pipeline 16",
  "no pipeline",
  "other loads",
  "fixed rate",
] as const;
export type Section = (typeof SECTIONS)[number];

export interface Dataset {
  /** The range of random numbers, as a multiple of `--keys`. */
  readonly scale: number;
  /** Creates the key for each number in the range. Default: the server starts empty. */
  readonly create?: RequestOf;
}

export interface Workload {
  readonly name: string;
  readonly section: Section;
  readonly topology: Topology;
  /** Loads with the same object run on the same data. */
  readonly data: Dataset;
  readonly driver: Driver;
  readonly clients: number;
  readonly pipeline: number;
  /** The size of the run before the warm-up. */
  readonly requests: number;
  /** The approximate duration of each later run. If undefined, every run has the size of the first. */
  readonly runMs: number | undefined;
  /** The number of further unmeasured runs on each server. */
  readonly warmUps: number;
  /** INFO counters that prove real work, with their expected growth per request, summed over all nodes. */
  readonly counters: Readonly<Record<string, number>>;
  /** Returns the requests that create what a run of the given size consumes. */
  readonly refill?: (requests: number) => Iterable<readonly Argument[]>;
  /** Includes the minimal server, which replies with a value of this size, or with +OK if the size is 0. */
  readonly floorValueBytes?: number | undefined;
}

type Definition = Pick<Workload, "name" | "data" | "driver" | "counters"> & Partial<Workload>;

const FIXED_RATE = 20_000;
const MIB = 2 ** 20;
const KEY = `key:${RANDOM}`;
const VALUE = valueOf(0);
const OK = "+OK\r\n";
const RATE_LIMITER =
  "local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end return n";

const HIT = { keyspace_hits: 1 };
/** redis-benchmark sometimes repeats the random numbers of an earlier run, and a repeated add changes nothing. */
export const EXECUTED = { total_commands_processed: 1 };
const changes = (count: number): Workload["counters"] => ({ rdb_changes_since_last_save: count });
const repeat = (count: number, item: RequestOf): Argument[] =>
  Array.from({ length: count }, (_, i) => item(i)).flat();

const strings = (scale: number, bytes: number): Dataset => ({
  scale,
  create: (i) => ["SET", keyOf(i), valueOf(i, bytes)],
});
const collections = (scale: number, command: string, elements: readonly Argument[]): Dataset => ({
  scale,
  create: (i) => [command, keyOf(i), ...elements],
});
const STRINGS = strings(1, VALUE_BYTES);
const STRINGS_256 = strings(0.1, 256);
const STRINGS_4K = strings(0.02, 4096);
const STRINGS_1M = strings(0.0001, MIB);
/** With 50 clients, one pipeline per client would take longer than a run. */
const FEW_CLIENTS: Partial<Workload> = { section: "other loads", clients: 10, requests: 160 };

export function workload(definition: Definition): Workload {
  return {
    section: "other loads",
    topology: singleNode,
    clients: 50,
    pipeline: 1,
    runMs: 180,
    requests: 2400,
    warmUps: 1,
    ...definition,
  };
}

/** Returns a load with and without pipelining. The pipelined load is first, because it warms a JIT faster. */
function atBothDepths(definition: Definition): Workload[] {
  return (["pipeline 16", "no pipeline"] as const).map((section) =>
    workload({
      section,
      ...definition,
      name: `${definition.name}, ${section}`,
      ...(section === "pipeline 16" && { pipeline: 16, warmUps: 2 }),
    }),
  );
}

function read(
  name: string,
  data: Dataset,
  command: readonly string[],
  more: Partial<Workload> = {},
): Workload[] {
  return atBothDepths({ name, data, driver: redisBenchmark(...command), counters: HIT, ...more });
}

function write(
  name: string,
  data: Dataset,
  command: readonly string[],
  more: Partial<Workload> = {},
): Workload[] {
  return read(name, data, command, { counters: changes(1), ...more });
}

/** Returns a SET load without pipelining that includes the minimal server. */
function plainSet(name: string, data: Dataset, driver: Driver, more: Partial<Workload>): Workload {
  return workload({ name, data, driver, counters: changes(1), floorValueBytes: 0, ...more });
}

function fixedRateSet(name: string, data: Dataset, bytes: number): Workload {
  const driver = generator({ commands: [["SET", KEY, valueOf(0, bytes)]], reply: OK, rate: FIXED_RATE });
  return plainSet(`${name}, fixed rate of ${FIXED_RATE}/s`, data, driver, {
    section: "fixed rate",
    clients: 20,
    runMs: 800,
  });
}

function* pushes(elements: number): Generator<Argument[]> {
  const values = repeat(100, () => [VALUE]);
  for (let i = 0; i < elements; i += values.length) yield ["LPUSH", "list", ...values];
}

export const WORKLOADS: readonly Workload[] = [
  ...write("SET", STRINGS, ["SET", KEY, VALUE], { floorValueBytes: 0 }),
  ...read("GET", STRINGS, ["GET", KEY], { floorValueBytes: VALUE_BYTES }),
  plainSet("SET, 1000 connections", STRINGS, generator({ commands: [["SET", KEY, VALUE]], reply: OK }), {
    clients: 1000,
  }),
  ...atBothDepths({
    name: "MULTI/EXEC of SET and GET",
    section: "other loads",
    data: STRINGS,
    driver: generator({
      commands: [["MULTI"], ["SET", KEY, VALUE], ["GET", KEY], ["EXEC"]],
      reply: `${OK}+QUEUED\r\n+QUEUED\r\n*2\r\n${OK}$${VALUE.length}\r\n${VALUE}\r\n`,
    }),
    counters: { ...HIT, ...changes(1) },
  }),
  ...write("SET EX", { scale: 1, create: (i) => ["SET", keyOf(i), VALUE, "EX", 3600] }, [
    "SET",
    KEY,
    VALUE,
    "EX",
    "3600",
  ]),
  ...write("INCR", { scale: 1, create: (i) => ["INCR", keyOf(i)] }, ["INCR", KEY]),
  plainSet("SET 256 B, 20 clients", STRINGS_256, redisBenchmark("SET", KEY, valueOf(0, 256)), {
    clients: 20,
  }),
  fixedRateSet("SET 256 B", STRINGS_256, 256),
  ...write("SET 4 KB", STRINGS_4K, ["SET", KEY, valueOf(0, 4096)], { floorValueBytes: 0 }),
  fixedRateSet("SET 4 KB", STRINGS_4K, 4096),
  ...read("GET 4 KB", STRINGS_4K, ["GET", KEY], { floorValueBytes: 4096 }),
  ...read("GET 64 KB", strings(0.001, 65_536), ["GET", KEY], { floorValueBytes: 65_536 }),
  ...write("SET 1 MiB", STRINGS_1M, ["SET", KEY, valueOf(0, MIB)], FEW_CLIENTS),
  ...read("GET 1 MiB", STRINGS_1M, ["GET", KEY], FEW_CLIENTS),
  ...write("LPUSH", { scale: 1 }, ["LPUSH", "list", VALUE]),
  ...write("RPOP", { scale: 1 }, ["RPOP", "list"], { refill: pushes }),
  ...read(
    "LRANGE 100",
    collections(
      0.001,
      "RPUSH",
      repeat(100, (i) => [valueOf(i)]),
    ),
    ["LRANGE", KEY, "0", "99"],
  ),
  ...write("HSET", { scale: 0.1, create: (i) => ["HSET", "hash", keyOf(i), valueOf(i)] }, [
    "HSET",
    "hash",
    KEY,
    VALUE,
  ]),
  ...read(
    "HGETALL of 20",
    collections(
      0.01,
      "HSET",
      repeat(20, (i) => [`field:${i}`, valueOf(i)]),
    ),
    ["HGETALL", KEY],
  ),
  // The widest range makes nearly every member new.
  ...write("SADD", { scale: Infinity }, ["SADD", "set", KEY], { counters: EXECUTED }),
  ...write(
    "ZADD",
    { scale: 0.1, create: (i) => ["ZADD", "zset", i, keyOf(i)] },
    ["ZADD", "zset", RANDOM, KEY],
    { counters: EXECUTED },
  ),
  ...read(
    "ZRANGE of 10 with scores",
    collections(
      0.001,
      "ZADD",
      repeat(200, (i) => [i, `member:${i}`]),
    ),
    ["ZRANGE", KEY, "0", "9", "WITHSCORES"],
  ),
  ...write("XADD", { scale: 1 }, ["XADD", "stream", "*", "field", VALUE]),
  ...read("PUBLISH to no subscriber", { scale: 1 }, ["PUBLISH", "channel", VALUE], {
    counters: EXECUTED,
    floorValueBytes: 0,
  }),
  ...write("EVAL of a rate limiter", { scale: 0.1 }, ["EVAL", RATE_LIMITER, "1", KEY, "60000"]),
  ...atBothDepths({
    name: "PUBLISH to 50 subscribers",
    section: "other loads",
    data: { scale: 1 },
    driver: generator({
      commands: [["PUBLISH", "channel", VALUE]],
      reply: ":50\r\n",
      subscribers: { count: 50, channel: "channel", message: VALUE },
    }),
    counters: EXECUTED,
  }),
  ...write("SET with a replica and an AOF", strings(0.1, VALUE_BYTES), ["SET", KEY, VALUE], {
    section: "other loads",
    topology: replicatedMaster,
    counters: changes(2),
  }),
  workload({
    name: "ioredis mix on three masters",
    topology: threeMasters,
    data: { scale: 0.01 },
    driver: mixedIoredis,
    runMs: 400,
    warmUps: 6, // this client is slow, and each node receives only a third of its requests
    counters: { keyspace_hits: 0.6, ...changes(0.4) },
  }),
];
