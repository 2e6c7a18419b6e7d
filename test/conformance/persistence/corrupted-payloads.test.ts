// Fuzzes RESTORE with corrupted payloads, both generated ones and mutations of redis-server's dumps. If
// slotmesh accepts a payload, redis-server with `sanitize-dump-payload yes` must accept slotmesh's DUMP of
// that key and compute the same digest.
import { expect, test } from "bun:test";
import { RDB_TYPE_MODULE, RDB_VERSION_FIELD_EXPIRY } from "../../../assembly/rdb/format.ts";
import { payloadVersion } from "../../../src/rdb/payload.ts";
import { mutated } from "../../support/fuzz/mutations.ts";
import { RestoreFuzzer } from "../../support/fuzz/restore-fuzzer.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { type Random, seeded } from "../../support/random.ts";
import { payload } from "../../support/rdb/rdbforms.ts";
import { repetitions } from "../../support/repetitions.ts";
import { startSlotmesh, startRedis } from "../../support/servers.ts";

const scope = fileScope();
const CASES = repetitions(150, 800);
/** Bytes of the RDB version and the checksum at the end of a payload. */
const FOOTER = 10;

async function dump(client: Client, key: string): Promise<Buffer> {
  const { value } = await client.reply("DUMP", key);
  if (value.kind !== "bulk") throw new Error(`DUMP ${key}: ${JSON.stringify(value)}`);
  return value.bytes;
}

/** Returns redis-server's DUMP payloads of strings and collections, in sizes that cover every encoding. */
async function redisPayloads(redis: Client, random: Random): Promise<Buffer[]> {
  const all: Buffer[] = [];
  for (const count of [1, 3, 30, 150, 600]) {
    const words = Array.from({ length: count }, (_, i) => `${i}${"x".repeat(random.below(70))}`);
    const numbers = Array.from({ length: count }, () => random.below(2 ** random.between(7, 40)));
    const requests = [
      ["RPUSH", "seed", ...words],
      ["RPUSH", "seed", ...numbers],
      ["SADD", "seed", ...words],
      ["SADD", "seed", ...numbers],
      ["HSET", "seed", ...words.flatMap((word) => [word, random.below(1e6)])],
      ["ZADD", "seed", ...words.flatMap((word) => [random.below(100) / 8, word])],
      ["SET", "seed", words.join("")],
    ];
    for (const request of requests) {
      await redis.must("DEL", "seed");
      await redis.must(...request);
      all.push(await dump(redis, "seed"));
    }
  }
  return all;
}

test("every corrupted payload that slotmesh accepts results in a value that Redis also accepts", async () => {
  const [ours, theirs] = await Promise.all([
    startSlotmesh(scope),
    startRedis(scope, { "sanitize-dump-payload": "yes" }),
  ]);
  const [subject, redis] = await Promise.all([ours.connect(), theirs.connect()]);
  await seeded(async (random) => {
    const fuzzer = new RestoreFuzzer(random.below(2 ** 31));
    const values = await redisPayloads(redis, random);
    const pick = (): Buffer => {
      const value = random.pick(values);
      return value.subarray(0, value.length - FOOTER);
    };
    let accepted = 0;
    for (let i = 0; i < CASES; i++) {
      const corrupted = i % 2 === 0 ? fuzzer.payload(i) : payload(mutated(random, pick(), pick()));
      const answer = await subject.ask("RESTORE", "k", 0, corrupted, "REPLACE");
      if (answer !== "OK") {
        expect(String(answer)).toMatch(/Bad data format|does not support/);
        continue;
      }
      accepted++;
      const again = await dump(subject, "k");
      if (again[0] === RDB_TYPE_MODULE) continue; // the judge lacks these modules
      expect(await redis.ask("RESTORE", "k", 0, again, "REPLACE")).toBe("OK");
      // A field that expires can be gone on one server only.
      if (payloadVersion(again) === RDB_VERSION_FIELD_EXPIRY) continue;
      const digest = await redis.ask("DEBUG", "DIGEST-VALUE", "k");
      expect(await subject.ask("DEBUG", "DIGEST-VALUE", "k")).toEqual(digest);
    }
    expect(accepted).toBeGreaterThan(CASES / 20);
    expect(await subject.ask("PING")).toBe("PONG");
  });
}, 60_000);
