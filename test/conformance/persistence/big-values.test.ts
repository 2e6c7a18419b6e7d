// Tests RESTORE of large values, which slotmesh loads incrementally. The replies, the resulting data and the
// replication stream must be the same as redis-server's.
import { beforeAll, expect, test } from "bun:test";
import { RDB_PAYLOAD_FOOTER } from "../../../assembly/rdb/format.ts";
import { fileScope } from "../../support/cleanup.ts";
import { seeded, type Random } from "../../support/random.ts";
import { payload as withFooter } from "../../support/rdb/rdbforms.ts";
import type { Argument } from "../../support/resp.ts";
import { startRedis, startSubject } from "../../support/servers.ts";
import { listenToStream, type StreamListener } from "../../support/replication/stream-listener.ts";

const scope = fileScope();
/** An absolute expiry time far in the future, so that both servers report the same time. */
const FAR_FUTURE_AT_MS = 4_000_000_000_000;
const KEY = "big";
/** slotmesh restores payloads incrementally if they are larger than this many bytes. */
const BIG = 262_144;

let redis: StreamListener;
let subject: StreamListener;

beforeAll(async () => {
  const flags = { "cluster-enabled": "no", "repl-diskless-sync-delay": 0, "repl-ping-replica-period": 3600 };
  redis = await listenToStream(scope, await startRedis(scope, flags));
  subject = await listenToStream(scope, await startSubject(scope, flags));
}, 60_000);

async function expectEqual(...request: Argument[]): Promise<string> {
  const [expected, found] = await Promise.all([
    redis.client.reply(...request),
    subject.client.reply(...request),
  ]);
  if (!found.raw.equals(expected.raw))
    throw new Error(
      `${request.map((part) => String(part).slice(0, 40)).join(" ")}: ${String(found.raw.subarray(0, 200))} instead of ${String(expected.raw.subarray(0, 200))}`,
    );
  return expected.raw.toString("latin1");
}

const VALUES: Readonly<Record<string, (random: Random) => readonly (readonly Argument[])[]>> = {
  string: (random) => [["SET", KEY, random.bytes(400_000)]],
  "compressible string": (random) => [
    ["SET", KEY, Buffer.from(Array.from({ length: 300_000 }, () => `${random.below(90)} word `).join(""))],
  ],
  list: (random) => inBatches("RPUSH", texts(random, 30_000)),
  "list of long elements": (random) => [
    ["RPUSH", KEY, ...Array.from({ length: 20 }, () => random.bytes(random.between(10, 90_000)))],
  ],
  hash: (random) => inBatches("HSET", texts(random, 24_000)),
  set: (random) => inBatches("SADD", texts(random, 20_000)),
  "sorted set": (random) =>
    inBatches(
      "ZADD",
      texts(random, 14_000).flatMap((member) => [random.below(500) / 4, member]),
    ),
};

/** Returns `count` distinct strings. */
function texts(random: Random, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${i} ${random.bytes(12).toString("hex")}`);
}

/** Splits a command with many arguments into requests of at most 2000 arguments. */
function inBatches(command: string, words: readonly (string | number)[]): Argument[][] {
  return Array.from({ length: Math.ceil(words.length / 2000) }, (_, i) =>
    [command, KEY].concat(words.slice(i * 2000, (i + 1) * 2000).map(String)),
  );
}

const digest = (): Promise<string> => expectEqual("DEBUG", "DIGEST-VALUE", KEY, "copy");

for (const [name, make] of Object.entries(VALUES))
  test(`RESTORE of a large ${name} behaves as in Redis`, async () => {
    await seeded(async (random) => {
      for (const request of make(random)) await expectEqual(...request);
      const { raw } = await redis.client.reply("DUMP", KEY);
      // slotmesh rewrites a payload that an older replica could not read, so this one declares an old RDB version.
      const payload = withFooter(raw.subarray(raw.indexOf("\r\n") + 2, -2 - RDB_PAYLOAD_FOOTER));
      expect(payload.length).toBeGreaterThan(BIG);
      await Promise.all([redis.next(), subject.next()]);
      await expectEqual("RESTORE", "copy", 0, payload);
      expect(await expectEqual("RESTORE", "copy", 0, payload)).toStartWith("-BUSYKEY");
      await digest();
      await expectEqual("RESTORE", "copy", 0, payload, "REPLACE");
      await expectEqual("PTTL", "copy");
      await expectEqual("RESTORE", "copy", FAR_FUTURE_AT_MS, payload, "ABSTTL", "REPLACE", "IDLETIME", 77);
      await expectEqual("PEXPIRETIME", "copy");
      await digest();
      // An expiry time in the past deletes the key.
      await expectEqual("RESTORE", "copy", 1000, payload, "ABSTTL", "REPLACE");
      await expectEqual("EXISTS", "copy");
      await expectEqual("RESTORE", "copy", -5, payload);
      await expectEqual("RESTORE", "copy", 0, payload, "FREQ", 300);
      // A payload with one flipped bit is rejected.
      const bad = Buffer.from(payload);
      bad[random.below(bad.length)]! ^= 1 << random.below(8);
      await expectEqual("RESTORE", "copy", 0, bad);
      await expectEqual("MULTI");
      await expectEqual("RESTORE", "copy", 0, payload);
      await expectEqual("RESTORE", "copy", 0, payload);
      await expectEqual("EXEC");
      const [expected, found] = [await redis.next(), await subject.next()];
      if (found !== expected) throw new Error("the replication streams differ");
      // With a relative TTL, the expiry times differ between the servers. Compare the TTL approximately, and
      // mask the expiry time in the replication stream.
      const relative = await expectEqual("RESTORE", "copy", 3_600_000, payload, "REPLACE");
      expect(relative).toBe("+OK\r\n");
      const ttls = await Promise.all([redis, subject].map(({ client }) => client.ask("PTTL", "copy")));
      for (const ms of ttls) expect(Number(ms)).toBeWithin(3_500_000, 3_600_001);
      const records = await Promise.all([redis.next(), subject.next()]);
      const plain = records.map((record) => record.replaceAll(/\$13\r\n\d{13}\r\n/g, "AT "));
      expect(plain[1] === plain[0]).toBe(true);
      // Both servers accept slotmesh's DUMP of the restored value.
      const dumped = await subject.client.reply("DUMP", "copy");
      const own = dumped.raw.subarray(dumped.raw.indexOf("\r\n") + 2, -2);
      await expectEqual("RESTORE", "copy", 0, own, "REPLACE");
      await digest();
      await expectEqual("DEL", KEY, "copy");
      await Promise.all([redis.next(), subject.next()]);
    });
  }, 60_000);
