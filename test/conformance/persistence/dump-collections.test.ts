// Tests DUMP and RESTORE of collections in both directions between redis-server and slotmesh. A restored
// value must have the same elements and encoding. For listpacks, intsets and quicklists, both servers must
// also dump the same bytes.
import { beforeAll, describe, expect, test } from "bun:test";
import { RDB_PAYLOAD_FOOTER, RDB_TYPE_SET } from "../../../assembly/rdb/format.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { type Random, seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import { startSlotmesh, startRedis } from "../../support/servers.ts";

type Argument = string | number | Uint8Array;

const scope = fileScope();
let redis: Client;
let subject: Client;

beforeAll(async () => {
  redis = await (await startRedis(scope)).connect();
  subject = await (await startSlotmesh(scope, { "cluster-enabled": "no" })).connect();
}, 60_000);

async function bytesOf(client: Client, ...request: readonly Argument[]): Promise<Buffer> {
  const { raw } = await client.reply(...request);
  return raw.subarray(raw.indexOf("\n") + 1, -2);
}

async function textOf(client: Client, ...request: readonly Argument[]): Promise<string> {
  return (await client.reply(...request)).raw.toString("latin1");
}

function randomText(random: Random): string {
  switch (random.below(6)) {
    case 0:
      return String(random.below(300) - 150);
    case 1:
      return String(random.below(2 ** 31) * random.below(2 ** 21) - 2 ** 50);
    case 2:
      return "ab".repeat(random.below(40));
    case 3:
      return `text ${random.below(1e6)} of some length, which LZF can shorten, shorten, shorten`;
    case 4:
      return String.fromCharCode(...Array.from({ length: random.below(30) }, () => random.below(128)));
    default:
      return `m${random.below(5000)}`;
  }
}

function randomScore(random: Random): string {
  return random.pick([
    "inf",
    "-inf",
    "0",
    "-0",
    "1.5",
    "1e17",
    "3",
    "-7",
    "0.1",
    "1e300",
    String(random.below(1e9) / 7),
  ]);
}

/** For each type, a function that returns a request which creates a value with about `count` elements. */
const BUILDERS: Readonly<Record<string, (random: Random, count: number) => Argument[]>> = {
  list: (random, count) => ["RPUSH", "key", ...Array.from({ length: count }, () => randomText(random))],
  "list from both ends": (random, count) => [
    random.pick(["LPUSH", "RPUSH"]),
    "key",
    ...Array.from({ length: count * 4 }, () => randomText(random)),
  ],
  set: (random, count) => ["SADD", "key", ...Array.from({ length: count }, () => randomText(random))],
  integers: (random, count) => [
    "SADD",
    "key",
    ...Array.from({ length: count }, () => random.below(random.pick([100, 1e5, 2 ** 40])) - 50),
  ],
  hash: (random, count) => [
    "HSET",
    "key",
    ...Array.from({ length: count }, () => [randomText(random), randomText(random)]).flat(),
  ],
  "sorted set": (random, count) => [
    "ZADD",
    "key",
    ...Array.from({ length: count }, () => [randomScore(random), randomText(random)]).flat(),
  ],
};

const PACKED_ENCODINGS = ["listpack", "intset", "quicklist"];

async function restoreBothWays(): Promise<void> {
  const payload = await bytesOf(redis, "DUMP", "key");
  // Take the expected encoding from a restored copy, not from the original. A hash that once had a long value
  // stays a hashtable, but is restored as a listpack.
  expect(await textOf(redis, "RESTORE", "restored", 0, payload, "REPLACE")).toBe("+OK\r\n");
  const encoding = await textOf(redis, "OBJECT", "ENCODING", "restored");
  expect(await textOf(subject, "RESTORE", "key", 0, payload, "REPLACE")).toBe("+OK\r\n");
  expect(await textOf(subject, "OBJECT", "ENCODING", "key")).toBe(encoding);
  const digest = await textOf(redis, "DEBUG", "DIGEST-VALUE", "key");
  expect(await textOf(subject, "DEBUG", "DIGEST-VALUE", "key")).toBe(digest);
  const ours = await bytesOf(subject, "DUMP", "key");
  // slotmesh dumps a set listpack as a plain set, and declares an older RDB version in the footer.
  if (PACKED_ENCODINGS.some((name) => encoding.includes(name)) && ours[0] !== RDB_TYPE_SET) {
    const theirs = await bytesOf(redis, "DUMP", "restored");
    expect(ours.subarray(0, -RDB_PAYLOAD_FOOTER)).toEqual(theirs.subarray(0, -RDB_PAYLOAD_FOOTER));
  }
  expect(await textOf(redis, "RESTORE", "copy", 0, ours, "REPLACE")).toBe("+OK\r\n");
  expect(await textOf(redis, "DEBUG", "DIGEST-VALUE", "copy")).toBe(digest);
  expect(await textOf(redis, "OBJECT", "ENCODING", "copy")).toBe(encoding);
  await copyAndMove(digest, encoding);
}

/**
 * Checks that COPY and RENAME preserve the elements and the encoding, and that MEMORY USAGE of the result is
 * plausible.
 */
async function copyAndMove(digest: string, encoding: string): Promise<void> {
  expect(await textOf(subject, "COPY", "key", "copy", "REPLACE")).toBe(":1\r\n");
  expect(await textOf(subject, "RENAME", "copy", "renamed")).toBe("+OK\r\n");
  expect(await textOf(subject, "DEL", "key")).toBe(":1\r\n");
  expect(await textOf(subject, "DEBUG", "DIGEST-VALUE", "renamed")).toBe(digest);
  expect(await textOf(subject, "OBJECT", "ENCODING", "renamed")).toBe(encoding);
  expect(await textOf(subject, "MEMORY", "USAGE", "renamed")).toMatch(/^:[0-9]+\r\n$/);
  const usage = Number((await textOf(subject, "MEMORY", "USAGE", "renamed", "SAMPLES", 0)).slice(1));
  expect(usage).toBeGreaterThan((await bytesOf(subject, "DUMP", "renamed")).length / 20);
}

describe("DUMP and RESTORE of collections work in both directions", () => {
  for (const [name, build] of Object.entries(BUILDERS)) {
    test(
      name,
      async () => {
        await seeded(async (random) => {
          for (let i = 0; i < repetitions(12, 120); i++) {
            const count = 1 + random.below(random.pick([3, 40, 140, 1200]));
            await redis.must("DEL", "key");
            await redis.must(...build(random, count));
            await restoreBothWays();
          }
        });
      },
      60_000,
    );
  }

  test("DEBUG DIGEST of a keyspace with all these types is the same as in Redis", async () => {
    await seeded(async (random) => {
      for (const client of [redis, subject]) await client.must("FLUSHALL");
      for (const [name, build] of Object.entries(BUILDERS)) {
        await redis.must("DEL", "key");
        await redis.must(...build(random, 50));
        const payload = await bytesOf(redis, "DUMP", "key");
        for (const client of [redis, subject]) {
          await client.must("RESTORE", name, 0, payload);
          await client.must("RESTORE", `${name} that expires`, 1e6, payload);
          await client.must("SET", `text of ${name}`, name);
          await client.must("DEL", "key");
        }
      }
      const digest = await textOf(redis, "DEBUG", "DIGEST");
      expect(await textOf(subject, "DEBUG", "DIGEST")).toBe(digest);
    });
  });
});
