// Fills a deployment with seeded data of every type, in small and large encodings, under ordinary and unusual keys.
import { Random } from "../random.ts";
import { FAR_FUTURE_MS } from "../rdb/peer-data.ts";
import type { Argument } from "../resp.ts";
import type { TestDeployment } from "./deployments.ts";
import type { KeyedClient, Request } from "./keyed-client.ts";

export interface FillOptions {
  /** The same seed gives the same data. Default: 1. */
  readonly seed?: number;
  /** The number of keys of each small form. There are about 20 forms. Default: 3. */
  readonly copies?: number;
  /** Starts every key, except the empty key, which a prefix leaves out. Default: none. */
  readonly prefix?: string;
  /** Default: 0. */
  readonly database?: number;
  /** Default: true, except on Redis 7.0. Pass false if the data will be copied to Redis 7.0. */
  readonly hasFieldExpiries?: boolean;
  /** Adds one value of a few hundred KB of each type. Default: true. */
  readonly hasLargeValues?: boolean;
  /** Default: true. */
  readonly hasFunctions?: boolean;
}

/** Returns the requests that create a value. They run in order. */
type Form = (key: Uint8Array, random: Random) => Request[];

export const LIBRARIES = [
  "#!lua name=answers\nredis.register_function('answer', function() return 42 end)",
  "#!lua name=echoes\n-- naïve\nredis.register_function('echo', function(keys, args) return args[1] end)",
] as const;

const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));

/** Returns distinct elements: integers, text and random bytes. */
const elements = (random: Random, count: number, maxBytes: number): Argument[] =>
  times(count, (i) => {
    if (i % 5 === 0) return i * 1009 - 3000;
    if (i % 5 === 1) return `element ${i}`;
    return Buffer.concat([Buffer.from(`${i}:`), random.bytes(random.below(maxBytes))]);
  });

const pairs = (random: Random, count: number, maxBytes: number): Argument[] =>
  elements(random, count, 8).flatMap((field) => [field, random.bytes(random.below(maxBytes))]);

const ODD_SCORES = ["inf", "-inf", 0, 0.1, -1.5, 1e300, 1e-300, 2 ** 53, 1 / 3, 17];
const scored = (random: Random, count: number, maxBytes: number): Argument[] =>
  elements(random, count, maxBytes).flatMap((member, i) => [ODD_SCORES[i] ?? random.unit() * 1e6, member]);

const entries = (key: Uint8Array, random: Random, count: number, maxBytes: number): Request[] =>
  times(count, (i) => ["XADD", key, `${i + 1}-${i % 3}`, `f${i % 2}`, random.bytes(maxBytes), "n", i]);

const consumed = (key: Uint8Array): Request[] => [
  ["XGROUP", "CREATE", key, "workers", 0],
  ["XGROUP", "CREATE", key, Uint8Array.of(0xff, 0), "$"],
  ["XREADGROUP", "GROUP", "workers", "ann", "COUNT", 3, "STREAMS", key, ">"],
  ["XREADGROUP", "GROUP", "workers", "bob", "COUNT", 2, "STREAMS", key, ">"],
  ["XGROUP", "CREATECONSUMER", key, "workers", "idle"],
  ["XACK", key, "workers", "1-0"],
  ["XCLAIM", key, "workers", "bob", 0, "2-1"],
  ["XDEL", key, "3-2", "7-0"],
];

/** Gives most fields an expiry time. Two different times occur, and field 0 has none. */
function expiringHash(key: Uint8Array, random: Random, count: number, maxBytes: number): Request[] {
  const fields = elements(random, count, 8);
  return [
    ["HSET", key, ...fields.flatMap((field) => [field, random.bytes(maxBytes)])],
    ["HPEXPIREAT", key, FAR_FUTURE_MS + random.below(1e9), "FIELDS", count - 1, ...fields.slice(1)],
    ["HPEXPIREAT", key, FAR_FUTURE_MS - random.below(1e9), "FIELDS", 1, fields[1]!],
  ];
}

const SMALL_FORMS: Readonly<Record<string, Form>> = {
  integer: (key, random) => [
    ["SET", key, random.pick(["0", "-129", "70000", "-9223372036854775808", "007"])],
  ],
  empty: (key) => [["SET", key, ""]],
  compressible: (key, random) => [["SET", key, `text ${random.below(1000)} `.repeat(300)]],
  binary: (key, random) => [["SET", key, random.bytes(random.between(1, 300))]],
  bitmap: (key, random) => times(5, () => ["SETBIT", key, random.below(50_000), 1]),
  "sparse-hll": (key, random) => [["PFADD", key, ...elements(random, 20, 8)]],
  geo: (key, random) => [["GEOADD", key, 13.36, random.between(-80, 80), "a", -70.5, 37.5, "b"]],
  list: (key, random) => [["RPUSH", key, "", "twice", "twice", ...elements(random, 5, 20)]],
  "long-list": (key, random) => [["RPUSH", key, ...elements(random, 600, 40)]],
  intset: (key, random) => [["SADD", key, ...times(20, (i) => i * random.pick([1, -70_000, 2 ** 40]))]],
  set: (key, random) => [["SADD", key, "", ...elements(random, 5, 20)]],
  "set-table": (key, random) => [["SADD", key, ...elements(random, 200, 80)]],
  zset: (key, random) => [["ZADD", key, ...scored(random, 12, 20)]],
  "zset-table": (key, random) => [["ZADD", key, ...scored(random, 200, 80)]],
  hash: (key, random) => [["HSET", key, "", "", ...pairs(random, 5, 20)]],
  "hash-table": (key, random) => [["HSET", key, ...pairs(random, 150, 100)]],
  stream: (key, random) => [...entries(key, random, 9, 10), ...consumed(key)],
  "new-stream": (key) => [["XGROUP", "CREATE", key, "workers", "$", "MKSTREAM"]],
  "emptied-stream": (key, random) => [...entries(key, random, 2, 10), ["XTRIM", key, "MAXLEN", 0]],
};

const LARGE_FORMS: Readonly<Record<string, Form>> = {
  "large-string": (key, random) => [["SET", key, random.bytes(400_000)]],
  "large-compressible": (key) => [["SET", key, "compressible ".repeat(40_000)]],
  "dense-hll": (key) => [["PFADD", key, ...times(4000, (i) => i)]],
  "large-list": (key, random) => [["RPUSH", key, ...elements(random, 2500, 400), random.bytes(70_000)]],
  "large-set": (key, random) => [["SADD", key, ...elements(random, 2500, 500)]],
  "large-zset": (key, random) => [["ZADD", key, ...scored(random, 2500, 500)]],
  "large-hash": (key, random) => [["HSET", key, ...pairs(random, 2500, 300)]],
  "large-stream": (key, random) => [...entries(key, random, 150, 2500), ...consumed(key)],
};

const EXPIRING_FORMS: Readonly<Record<string, Form>> = {
  "expiring-fields": (key, random) => expiringHash(key, random, 4, 10),
  "expiring-table": (key, random) => expiringHash(key, random, 150, 80),
};

const LARGE_EXPIRING_FORM: Form = (key, random) => expiringHash(key, random, 2500, 150);

/** The first key of a form is `FORM:0`. Others have a hash tag, or NUL, CRLF and invalid UTF-8. */
function keyOf(prefix: string, form: string, index: number): Buffer {
  const names = [`${form}:${index}`, `\0\xff\xc3(\r\n "${form}:${index}`, `{tag${index}}${form}`];
  return Buffer.concat([Buffer.from(prefix), Buffer.from(names[index % names.length]!, "latin1")]);
}

/**
 * Writes the data to a deployment that does not have it yet. Returns the keys. The keys `FORM:0`, such as `hash:0`
 * and `large-hash:0`, always exist. They have no expiry time, except `binary:0` and `large-hash:0`.
 */
export async function fillDeployment(
  deployment: TestDeployment,
  options: FillOptions = {},
): Promise<Buffer[]> {
  const { seed = 1, copies = 3, prefix = "", database = 0, hasLargeValues = true } = options;
  const { hasFieldExpiries = deployment.product !== "redis-7.0", hasFunctions = true } = options;
  const random = new Random(seed);
  const values = new Map<Buffer, Request[]>();
  const add = (name: string, form: Form, index: number): void => {
    const key = keyOf(prefix, name, index);
    const expires = index === 0 ? name === "binary" || name === "large-hash" : random.chance(0.4);
    const expiry = expires ? [["PEXPIREAT", key, FAR_FUTURE_MS + random.below(1e9)]] : [];
    values.set(key, [...form(key, random), ...expiry]);
  };

  for (const [name, form] of Object.entries({ ...SMALL_FORMS, ...(hasFieldExpiries ? EXPIRING_FORMS : {}) }))
    for (let index = 0; index < copies; index++) add(name, form, index);
  if (hasLargeValues) {
    for (const [name, form] of Object.entries(LARGE_FORMS)) add(name, form, 0);
    add("large-hash", hasFieldExpiries ? LARGE_EXPIRING_FORM : LARGE_FORMS["large-hash"]!, 1);
  }
  if (prefix === "") values.set(Buffer.alloc(0), [["SET", "", "the value of the empty key"]]);

  const client = deployment.clientOf(database);
  await Promise.all(Array.from(values.values(), (requests) => sendInOrder(client, requests)));
  await client.close();
  if (hasFunctions)
    for (const code of LIBRARIES) await deployment.onMasters("FUNCTION", "LOAD", "REPLACE", code);
  return [...values.keys()];
}

async function sendInOrder(client: KeyedClient, requests: readonly Request[]): Promise<void> {
  for (const request of requests) await client.must(...request);
}
