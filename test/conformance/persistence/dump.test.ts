// Compares DUMP and RESTORE of strings with redis-server. Values and error messages must be identical.
import { beforeAll, describe, expect, test } from "bun:test";
import { RDB_PAYLOAD_CHECKSUM, RDB_PAYLOAD_FOOTER } from "../../../assembly/rdb/format.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { repetitions } from "../../support/repetitions.ts";
import { startRedis, startSubject } from "../../support/servers.ts";
import { near } from "../harness/compare.ts";

type Request = readonly (string | number | Uint8Array)[];

const scope = fileScope();
let redis: Client;
let subject: Client;

beforeAll(async () => {
  redis = await (await startRedis(scope)).connect();
  subject = await (await startSubject(scope)).connect();
}, 60_000);

async function both(request: Request): Promise<[string, string]> {
  const [expected, found] = await Promise.all([redis.reply(...request), subject.reply(...request)]);
  return [expected.raw.toString("latin1"), found.raw.toString("latin1")];
}

async function expectEqual(...request: Request): Promise<string> {
  const [expected, found] = await both(request);
  if (found !== expected)
    throw new Error(`${request.map(String).join(" ")}\n  ${found}\n  instead of\n  ${expected}`);
  return expected;
}

/**
 * Checks that both servers reply with nearly the same integer. Use it for values that change with time, such
 * as a TTL.
 */
async function expectNear(...request: Request): Promise<void> {
  const [expected, found] = await Promise.all([redis.reply(...request), subject.reply(...request)]);
  expect(near(30)(expected, found), request.map(String).join(" ")).toBeUndefined();
}

/** Compares the payloads without their footers, because slotmesh declares an older RDB version. Returns Redis's. */
async function expectSameDump(key: string): Promise<Buffer> {
  const [expected, found] = (await both(["DUMP", key])).map(bulk) as [Buffer, Buffer];
  expect(found.subarray(0, -RDB_PAYLOAD_FOOTER)).toEqual(expected.subarray(0, -RDB_PAYLOAD_FOOTER));
  await redis.ok("RESTORE", "verified", 0, found, "REPLACE");
  return expected;
}

/** Returns the content of a bulk string reply. */
function bulk(reply: string): Buffer {
  return Buffer.from(reply.slice(reply.indexOf("\r\n") + 2, -2), "latin1");
}

function randomValue(random: (below: number) => number): Uint8Array {
  const length = [random(12), random(70), random(600), random(20_000)][random(4)] as number;
  const letters = [1, 3, 10, 256][random(4)] as number;
  const value = new Uint8Array(length);
  for (let i = 0; i < length; i++) {
    // Half of the bytes repeat a byte up to 9000 positions earlier, which is inside or just outside LZF's
    // window.
    const back = 1 + random(Math.min(Math.max(i, 1), 9000));
    value[i] = i > 10 && random(2) === 0 ? (value[i - back] as number) : 97 + random(letters);
  }
  return value;
}

describe("DUMP", () => {
  test("returns the same bytes as Redis for strings of every encoding", async () => {
    const seed = 7001;
    let state = seed;
    const random = (below: number): number => {
      state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0;
      return Math.floor((state / 2 ** 32) * below);
    };
    const numbers = [0, 1, -1, 127, 128, -128, -129, 32767, 32768, -32768, -32769, 2147483647, 2147483648]; // prettier-ignore
    const texts = ["", "-0", "007", "1.5", "+1", " 1", "-2147483648", "-2147483649", "9223372036854775807", "9223372036854775808"]; // prettier-ignore
    const values: (string | Uint8Array)[] = [...numbers.map(String), ...texts, "a".repeat(100_000)];
    for (let i = 0; i < repetitions(100, 1500); i++) values.push(randomValue(random));
    for (const [i, value] of values.entries()) {
      await expectEqual("SET", "key", value);
      const payload = await expectSameDump("key");
      expect(payload.length).toBeGreaterThan(10);
      const other = await both(["RESTORE", "copy", 0, payload, "REPLACE"]);
      expect(other).toEqual(["+OK\r\n", "+OK\r\n"]);
      const [, copied] = await both(["GET", "copy"]);
      if (!bulk(copied).equals(Buffer.from(value)))
        throw new Error(`seed ${seed}: value ${i} changed after DUMP and RESTORE`);
    }
  }, 60_000);

  test("returns the same bytes as Redis for strings that become or stop being integers", async () => {
    await expectEqual("DEL", "key");
    await expectEqual("APPEND", "key", "12");
    await expectSameDump("key");
    await expectEqual("INCR", "key");
    await expectSameDump("key");
    await expectEqual("APPEND", "key", "x");
    await expectSameDump("key");
    await expectEqual("SETRANGE", "key", 40, "tail");
    await expectSameDump("key");
    await expectEqual("DUMP", "absent");
  });
});

describe("RESTORE", () => {
  test("rejects invalid requests with Redis's errors, checked in the same order", async () => {
    await expectEqual("SET", "source", "value");
    const payload = await expectSameDump("source");
    await expectEqual("SET", "taken", "1");
    const cut = payload.subarray(0, -1);
    const newer = Buffer.from(payload);
    newer.writeUInt16LE(79, newer.length - RDB_PAYLOAD_FOOTER);
    const ttls = ["0", "-1", "abc", "1.5", "", "9223372036854775807", "9223372036854775808", "100000"];
    const options: string[][] = [
      [],
      ["REPLACE"],
      ["replace", "absttl"],
      ["ABSTTL"],
      ["IDLETIME"],
      ["IDLETIME", "-1"],
    ];
    options.push(["IDLETIME", "5"], ["FREQ", "5"], ["FREQ", "256"], ["FREQ", "-1"], ["FREQ", "x"], ["FREQ"]);
    options.push(
      ["IDLETIME", "1", "FREQ", "1"],
      ["FREQ", "1", "IDLETIME", "1"],
      ["REPLACE", "nonsense"],
      ["IDLETIME", "x"],
    );
    for (const key of ["taken", "free"]) {
      for (const ttl of ttls) {
        for (const given of [payload, cut, newer, Buffer.from(""), Buffer.from("0123456789")]) {
          for (const option of options) {
            const restore = ["RESTORE", key, ttl, given, ...option];
            const requests = [["DEL", "free"], ["SET", "taken", "1"], restore, ["GET", key]];
            const [expected, found] = await Promise.all(
              [redis, subject].map(async (client) =>
                (await client.pipeline(requests)).map(({ raw }) => raw.toString("latin1")),
              ),
            );
            expect(found, restore.join(" ")).toEqual(expected!);
          }
        }
      }
    }
    await expectEqual("RESTORE", "free", "0");
  }, 60_000);

  const withoutChecksum = (version: number): Buffer =>
    Buffer.from([0, 1, 97, version, 0, ...Buffer.alloc(RDB_PAYLOAD_CHECKSUM)]);

  test.each([12, 14])("accepts a payload of version %d without a checksum", async (version) => {
    expect(await expectEqual("RESTORE", "unchecked", 0, withoutChecksum(version), "REPLACE")).toBe("+OK\r\n");
    await expectEqual("GET", "unchecked");
  });

  test("unlike Redis, requires the checksum in a version whose servers always write it", async () => {
    expect(await both(["RESTORE", "unchecked", 0, withoutChecksum(11), "REPLACE"])).toEqual([
      "+OK\r\n",
      "-ERR DUMP payload version or checksum are wrong\r\n",
    ]);
  });

  test("applies relative and absolute TTLs, and does not create a key that has already expired", async () => {
    await expectEqual("SET", "source", "value");
    const payload = await expectSameDump("source");
    const at = Date.now() + 100_000;
    await expectEqual("RESTORE", "expiring", at, payload, "ABSTTL", "REPLACE");
    await expectEqual("PEXPIRETIME", "expiring");
    await expectEqual("RESTORE", "expiring", 1000, payload, "ABSTTL", "REPLACE");
    await expectEqual("EXISTS", "expiring");
    await expectEqual("RESTORE", "expiring", 500_000, payload);
    await expectNear("TTL", "expiring");
    await expectEqual("RESTORE", "idle", 0, payload, "IDLETIME", 1000);
    await expectNear("OBJECT", "IDLETIME", "idle");
    await expectEqual("RESTORE-ASKING", "asked", 0, payload);
    await expectEqual("GET", "asked");
  });
});
