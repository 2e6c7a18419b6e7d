// Benchmark: tail latency while millions of keys of mixed types are read, written and expired.
import type { Scope } from "../test/support/cleanup.ts";
import { Random } from "../test/support/random.ts";
import type { Argument } from "../test/support/resp.ts";
import { encode, feed } from "./feed.ts";
import { Replay } from "./generator/replay.ts";
import type { Timing } from "./generator/timing.ts";
import type { Track } from "./generator/tracks.ts";
import { ourTarget, redisTarget, type Target, withScope } from "./load.ts";
import { compact, type Findings, inTurns, median, type Options, ratio } from "./report.ts";

const KEYS = 5_000_000;
const CONNECTIONS = 20;
const LOAD_MS = 60_000;
/** Each write to a collection adds `ELEMENTS` random elements out of `RANGE` possible values. */
const ELEMENTS = 5;
const RANGE = 20;
/** Fraction of the string writes that set a TTL. TTLs are at most `MAX_TTL_MS`. */
const EXPIRING = 0.2;
const MAX_TTL_MS = 120_000;

type Kind = "string" | "list" | "hash" | "set" | "zset";
/** The type of key number `i` is `KINDS[i % KINDS.length]`, so a key always has the same type. */
const KINDS: readonly Kind[] = [
  "string",
  "string",
  "string",
  "string",
  "string",
  "string",
  "list",
  "hash",
  "set",
  "zset",
];

const kindOf = (i: number): Kind => KINDS[i % KINDS.length]!;
const keyOf = (i: number): string => `${kindOf(i)}:${String(i).padStart(9, "0")}`;
const numbers = (random: Random): number[] => Array.from({ length: ELEMENTS }, () => random.below(RANGE));

/** Returns a request that writes random content to key number `i`. */
export function write(i: number, random: Random, expiring = EXPIRING): readonly Argument[] {
  const key = keyOf(i);
  switch (kindOf(i)) {
    case "string":
      return [
        "SET",
        key,
        `value ${i}`.padEnd(32, "v"),
        ...(random.chance(expiring) ? ["PX", randomTtlMs(random)] : []),
      ];
    case "list":
      return ["RPUSH", key, ...numbers(random).map((n) => `element:${n}`)];
    case "hash":
      return ["HSET", key, ...numbers(random).flatMap((n) => [`field:${n}`, `value:${n}`])];
    case "set":
      return ["SADD", key, ...numbers(random).map((n) => `member:${n}`)];
    case "zset":
      return ["ZADD", key, ...numbers(random).flatMap((n) => [random.unit(), `member:${n}`])];
  }
}

const randomTtlMs = (random: Random): number => random.between(1000, MAX_TTL_MS);

function read(i: number, random: Random): readonly Argument[] {
  const key = keyOf(i);
  switch (kindOf(i)) {
    case "string":
      return ["GET", key];
    case "list":
      return random.chance(0.5) ? ["LRANGE", key, 0, 9] : ["LPOP", key];
    case "hash":
      return random.chance(0.5) ? ["HGETALL", key] : ["HGET", key, `field:${random.below(RANGE)}`];
    case "set":
      return random.chance(0.5) ? ["SMEMBERS", key] : ["SPOP", key];
    case "zset":
      return random.chance(0.5) ? ["ZRANGE", key, 0, -1, "WITHSCORES"] : ["ZPOPMIN", key];
  }
}

function randomRequest(random: Random, keys: number): readonly Argument[] {
  const i = random.below(keys);
  return random.weighted([
    [50, () => read(i, random)],
    [35, () => write(i, random)],
    [10, () => ["PEXPIRE", keyOf(i), randomTtlMs(random)]],
    [5, () => ["UNLINK", keyOf(i)]],
  ]);
}

/** Yields one write for each key. */
export function* everything(keys: number, expiring: number = EXPIRING): Generator<readonly Argument[]> {
  const random = new Random(1);
  for (let i = 0; i < keys; i++) yield write(i, random, expiring);
}

async function measure(scope: Scope, { port }: Target, keys: number, loadMs: number): Promise<Timing> {
  await feed(port, everything(keys));
  const random = new Random(2);
  const untilMs = performance.now() + loadMs;
  // A minute of requests is too large to encode in advance.
  const track: Track = {
    commandsPerRequest: 1,
    send(sockets, connection) {
      if (performance.now() >= untilMs) return 0;
      sockets.write(connection, encode(randomRequest(random, keys)));
      return 1;
    },
  };
  return new Replay(
    scope,
    port,
    Array.from({ length: CONNECTIONS }, () => track),
  ).saturate(Infinity, 1);
}

export async function run({ isQuick, rounds }: Options): Promise<Findings> {
  const keys = isQuick ? KEYS / 100 : KEYS;
  const loadMs = isQuick ? 2000 : LOAD_MS;
  const found = await inTurns([redisTarget, ourTarget], rounds, (start) =>
    withScope(async (scope) => measure(scope, await start(scope), keys, loadMs)),
  );
  const [theirs, ours] = found.map((timings) => ({
    rate: median(timings.map(({ rate }) => rate)),
    p50: median(timings.map(({ p50Ms }) => p50Ms)),
    p999: median(timings.map(({ p999Ms }) => p999Ms)),
    worst: Math.max(...timings.map(({ worstMs }) => worstMs!)),
  }));
  const row = (name: string, { rate, p50, p999, worst }: NonNullable<typeof ours>): string[] => [
    name,
    compact(rate),
    p50.toFixed(2),
    p999.toFixed(2),
    ratio(theirs!.p999, p999),
    worst.toFixed(1),
  ];
  return {
    tables: [
      {
        title: "latency while keys of mixed types are read, written and expired",
        note: `${keys} keys, ${CONNECTIONS} connections without pipelining for ${loadMs / 1000} s; medians of ${rounds} new servers; worst is the maximum of all runs`,
        columns: ["milliseconds", "requests/s", "p50", "p99.9", "ratio", "worst"],
        rows: [row("redis-server", theirs!), row("slotmesh", ours!)],
      },
    ],
    figures: { "p99.9 ratio": theirs!.p999 / ours!.p999, "worst ms": ours!.worst },
  };
}
