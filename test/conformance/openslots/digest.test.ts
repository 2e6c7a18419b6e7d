// Tests DEBUG DIGEST-VALUE, which redis-cli uses to check whether two nodes have the same value. slotmesh
// must return the same digest as redis-server for strings, lists, sets, hashes and sorted sets, at sizes
// around the encoding thresholds, and after MIGRATE.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { startRedis, startSubject } from "../../support/servers.ts";

const scope = fileScope();
let redis: Client;
let ours: Client;
let ports: readonly [redis: number, ours: number];

beforeAll(async () => {
  const flags = { "cluster-enabled": "no" };
  const servers = await Promise.all([startRedis(scope, flags), startSubject(scope, flags)]);
  ports = [servers[0].port, servers[1].port];
  [redis, ours] = await Promise.all([servers[0].connect(), servers[1].connect()]);
}, 60_000);

type Request = readonly (string | number)[];

const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i);
const around = (edge: number): number[] => [edge - 1, edge, edge + 1];

/** Yields each test value as a label and the requests that create it under the key `k`. */
function* values(): Generator<readonly [string, readonly Request[]]> {
  for (const text of [
    "",
    "a",
    "0",
    "-1",
    "12345",
    "9223372036854775807",
    "9223372036854775808",
    "1.5",
    "\r\n\0",
  ])
    yield [`string ${JSON.stringify(text)}`, [["SET", "k", text]]];
  for (const size of [...around(44), ...around(255), 20_000, 1_000_000])
    yield [`string of ${size} bytes`, [["SET", "k", "x".repeat(size)]]];
  yield [
    "string built with APPEND",
    [
      ["SET", "k", "12"],
      ["APPEND", "k", "34"],
    ],
  ];
  for (const count of [1, ...around(128), ...around(512), 3000]) {
    yield [`list of ${count} elements`, [["RPUSH", "k", ...numbers(count)]]];
    yield [`set of ${count} integers`, [["SADD", "k", ...numbers(count)]]];
    yield [`set of ${count} strings`, [["SADD", "k", ...numbers(count).map((n) => `m${n}`)]]];
    yield [`hash of ${count} fields`, [["HSET", "k", ...numbers(count).flatMap((n) => [`f${n}`, n])]]];
    yield [
      `sorted set of ${count} members`,
      [["ZADD", "k", ...numbers(count).flatMap((n) => [n / 3, `m${n}`])]],
    ];
  }
  for (const size of around(64)) {
    const word = "w".repeat(size);
    yield [`list with an element of ${size} bytes`, [["RPUSH", "k", "a", word, 1]]];
    yield [`hash with a field of ${size} bytes`, [["HSET", "k", word, word]]];
    yield [`sorted set with a member of ${size} bytes`, [["ZADD", "k", 1, word]]];
  }
  yield ["list with a huge element", [["RPUSH", "k", "y".repeat(10_000), "z"]]];
  const scores = [
    "-inf",
    "inf",
    "0",
    "-0",
    "1e300",
    "1e-300",
    "0.1",
    "3",
    "1234567890123456789",
    "17179869184.5",
  ];
  yield [
    "sorted set with edge-case scores",
    [["ZADD", "k", ...scores.flatMap((score, i) => [score, `m${i}`])]],
  ];
}

async function digests(client: Client, ...keys: readonly string[]): Promise<string> {
  return JSON.stringify(await client.ask("DEBUG", "DIGEST-VALUE", ...keys));
}

test("every value has the same digest as in redis-server, also after MIGRATE", async () => {
  for (const [name, requests] of values()) {
    for (const client of [redis, ours]) {
      await client.ok("FLUSHALL");
      for (const request of requests) await client.must(...request);
    }
    const expected = await digests(redis, "k");
    expect(await digests(ours, "k"), name).toBe(expected);
    // Migrate in both directions: a restored value may have a different encoding than one built by commands.
    await ours.must("DEL", "k");
    await redis.ok("MIGRATE", "127.0.0.1", ports[1], "k", 0, 5000);
    expect(await digests(ours, "k"), `${name}, migrated from redis-server`).toBe(expected);
    await ours.ok("MIGRATE", "127.0.0.1", ports[0], "k", 0, 5000);
    expect(await digests(redis, "k"), `${name}, migrated back to redis-server`).toBe(expected);
  }
});

test("equal values have equal digests regardless of their encoding", async () => {
  for (const client of [redis, ours]) {
    await client.ok("FLUSHALL");
    await client.must("SADD", "s1", 1, 2, 3);
    await client.must("SADD", "s2", "x", 1, 2, 3);
    await client.must("SREM", "s2", "x");
    await client.must("HSET", "h1", "f", "v");
    await client.must("HSET", "h2", "f", "x".repeat(100));
    await client.must("HSET", "h2", "f", "v");
    await client.must("ZADD", "z1", 1, "m", 2, "n");
    await client.must("ZADD", "z2", 2, "n", 1, "m", 3, "x".repeat(100));
    await client.must("ZREM", "z2", "x".repeat(100));
    await client.must("SET", "i", 12_345);
    await client.must("APPEND", "t", "12345");
    await client.must("SET", "e1", "v");
    await client.must("SET", "e2", "v", "PX", 1_000_000);
  }
  const pairs = ["s1", "s2", "h1", "h2", "z1", "z2", "i", "t", "e1", "e2"] as const;
  const theirs = await digests(redis, ...pairs);
  expect(await digests(ours, ...pairs)).toBe(theirs);
  const each = JSON.parse(theirs) as readonly string[];
  for (const at of [0, 2, 4, 6]) expect(each[at + 1], pairs[at]!).toBe(each[at]!);
  // The four values differ from each other and from a missing key.
  expect(new Set([...each.slice(0, 8), "0".repeat(40)]).size).toBe(5);
  for (const [a, b] of [
    ["s1", "s2"],
    ["h1", "h2"],
    ["z1", "z2"],
  ] as const)
    // prettier-ignore
    expect(await ours.must("OBJECT", "ENCODING", a)).not.toBe(await ours.must("OBJECT", "ENCODING", b));
});

test("DEBUG DIGEST-VALUE handles multiple keys, missing keys, expired keys and no keys", async () => {
  for (const client of [redis, ours]) {
    await client.ok("FLUSHALL");
    await client.ok("MSET", "k", "v", "l", "w");
    await client.ok("DEBUG", "SET-ACTIVE-EXPIRE", 0);
    await client.ok("SET", "gone", "x", "PX", 1);
    await client.ok("DEBUG", "SLEEP", 0.01);
  }
  for (const keys of [["k"], ["k", "l", "k"], ["missing"], ["k", "missing", "l"], ["gone"], [], [""]]) {
    const theirs = await redis.reply("DEBUG", "DIGEST-VALUE", ...keys);
    const mine = await ours.reply("DEBUG", "DIGEST-VALUE", ...keys);
    expect(mine.raw.toString(), JSON.stringify(keys)).toBe(theirs.raw.toString());
  }
  for (const client of [redis, ours]) await client.ok("DEBUG", "SET-ACTIVE-EXPIRE", 1);
});
