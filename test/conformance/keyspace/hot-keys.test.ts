// Compares HOTKEYS with Redis 8.8. Byte counts must be equal; times differ.
import { beforeAll, beforeEach, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { seeded } from "../../support/random.ts";
import type { Plain } from "../../support/resp.ts";
import { ownAllSlots, startRedis, startSlotmesh } from "../../support/servers.ts";

const START = "HOTKEYS START METRICS 2 CPU NET COUNT 64";
const METRICS = ["", "METRICS", "METRICS 0", "METRICS 3", "METRICS x", "METRICS 2 CPU", "METRICS 1 x", "METRICS 2 NET net", "METRICS 2 CPU CPU", "METRICS 2 x NET"]; // prettier-ignore
const OPTIONS = ["COUNT 0", "count 1", "COUNT 64", "COUNT 65", "COUNT", "DURATION 0", "DURATION 1000000", "DURATION 1000001", "SAMPLE 0", "SAMPLE 2", "SAMPLE 2147483647", "SAMPLE 2147483648", "SLOTS 0", "SLOTS 16385", "SLOTS 2 1", "SLOTS 2 1 1", "SLOTS 4 9 3 1 2", "SLOTS 1 16383", "SLOTS 1 16384", "SLOTS 1 16382", "x y"]; // prettier-ignore

function recordOf(flat: Plain | undefined): Record<string, Plain> {
  const items = flat as Plain[];
  return Object.fromEntries(items.flatMap((name, i) => (i % 2 === 0 ? [[name, items[i + 1]]] : [])));
}

const reportOf = async (client: Client): Promise<Record<string, Plain>> =>
  recordOf(((await client.ask("HOTKEYS", "GET")) as Plain[])[0]);
const bytesByKey = async (client: Client): Promise<Record<string, Plain>> =>
  recordOf((await reportOf(client))["by-net-bytes"]);

/** Sends one pipeline, and returns the replies with their times masked. */
async function send(client: Client, ...lines: string[]): Promise<string[]> {
  const replies = await client.pipeline(lines.map((line) => line.trim().split(/ +/)));
  return replies.map(({ raw }) =>
    raw.toString("latin1").replaceAll(/(-[um]s\r\n:|cpu-time:|^[$=])\d+/g, "$1"),
  );
}

describe.each(["no", "yes"])("cluster-enabled %s", (mode) => {
  const scope = fileScope();
  let ours: Client;
  let redis: Client;

  async function compare(...lines: string[]): Promise<void> {
    expect(await send(ours, ...lines), lines.join("; ")).toEqual(await send(redis, ...lines));
  }

  beforeAll(async () => {
    const flags = {
      "cluster-enabled": mode,
      "cluster-require-full-coverage": "no",
      "cluster-slot-stats-enabled": "yes",
    };
    const servers = await Promise.all([startSlotmesh(scope, flags), startRedis(scope, flags)]);
    [ours, redis] = [await servers[0].connect(), await servers[1].connect()];
    if (mode === "no") return;
    await Promise.all(servers.map(ownAllSlots));
    await compare("CLUSTER DELSLOTS 16382");
  });
  beforeEach(async () => {
    for (const client of [ours, redis])
      await send(client, "RESET", "HOTKEYS STOP", "HOTKEYS RESET", "FLUSHALL");
  });

  test.each([2, 3])("options and state changes in RESP%d", (protocol) =>
    seeded(async (random) => {
      for (const client of [ours, redis]) await client.must("HELLO", protocol);
      await compare("HOTKEYS", "HOTKEYS x", "HOTKEYS GET x", START, "HOTKEYS START");
      for (let i = 0; i < 300; i++) {
        const metrics = random.pick(random.chance(0.2) ? METRICS : ["metrics 1 cpu", "METRICS 2 NET CPU"]);
        const options = Array.from({ length: random.below(3) }, () => random.pick(OPTIONS));
        const next = `HOTKEYS ${random.pick(["STOP", "STOP", "RESET"])}`;
        await compare(`HOTKEYS START ${metrics} ${options.join(" ")}`, "HOTKEYS GET", next, "INFO hotkeys");
      }
    }),
  );

  test.each([
    ["single keys", ["SET a 1", "GET a", "GET a", "GET b", "OBJECT ENCODING a", "WATCH w"]],
    ["several keys", ["MSET {t}a 1 {t}b 2 {t}c 3", "MGET {t}a {t}a", "ZUNIONSTORE {t}d 2 {t}x {t}y"]],
    ["errors", ["SET a 1", "LPUSH a x", "GET b c", "SET c 1 EX x"]],
    ["commands without keys", ["PING", "SPUBLISH channel x", "DBSIZE"]],
    ["scripts", ["EVAL return(redis.call('get','{t}b')) 1 {t}a", "EVAL return(redis.call('get','c')) 0"]],
    ["blocking commands", ["RPUSH a x", "BLPOP a 0", "BLPOP b 0.01"]],
    ["more keys than the sample buffer holds", [`MGET ${"{t}a {t}b ".repeat(2000)}`]],
  ])("counts the bytes of %s", async (_, lines) => {
    await compare(START, ...lines, "HOTKEYS STOP", "GET late");
    expect(await bytesByKey(ours)).toEqual(await bytesByKey(redis));
    const [actual, expected] = [await reportOf(ours), await reportOf(redis)];
    for (const field of ["total-net-bytes", "net-bytes-all-commands-all-slots"])
      expect(actual[field]).toEqual(expected[field]);
  });

  test("COUNT and SLOTS limit the keys", async () => {
    for (const option of ["COUNT 2", "SLOTS 1 3300"])
      await compare(
        `HOTKEYS START METRICS 1 NET ${option}`,
        "GET a",
        "SET b 1",
        "SET c 12345",
        "HOTKEYS GET",
        "HOTKEYS STOP",
      );
  });

  test("a queued command counts its own request and reply", async () => {
    await send(ours, "MULTI", START, "SET {t}a 1", "GET {t}b", "EXEC");
    await send(redis, START, "SET {t}a 1", "GET {t}b");
    expect(await bytesByKey(ours)).toEqual(await bytesByKey(redis));
  });

  test("the CPU time of a key is that of INFO commandstats", async () => {
    await send(
      ours,
      "CONFIG RESETSTAT",
      START,
      "SETRANGE a 1000000 x",
      "SETRANGE a 2000000 x",
      "EVAL return(1) 1 b",
    );
    const times = recordOf((await reportOf(ours))["by-cpu-time-us"]);
    const info = await ours.text("INFO", "commandstats");
    for (const [key, command] of Object.entries({ a: "setrange", b: "eval" })) {
      const us = Number(new RegExp(`_${command}:calls=\\d+,usec=(\\d+)`).exec(info)![1]);
      expect(Math.abs(Number(times[key]) - us)).toBeLessThanOrEqual(1);
    }
  });

  test("SAMPLE attributes a fraction of the commands", async () => {
    for (const client of [ours, redis]) {
      await send(client, `${START} SAMPLE 4`, ...Array<string>(4000).fill("GET a"));
      expect((await reportOf(client))["net-bytes-all-commands-all-slots"]).toBe(100_000);
      // The tolerance of 0.05 is seven standard deviations.
      expect(Number((await bytesByKey(client))["a"]) / 100_000).toBeCloseTo(0.25, 1);
    }
  });

  if (mode === "yes") {
    test("CLUSTER SLOT-STATS counts the same bytes", async () => {
      await send(ours, "CONFIG RESETSTAT", START, "SET b 1", "GET b", "SORT b");
      const [[, flat]] = (await ours.ask("CLUSTER", "SLOT-STATS", "SLOTSRANGE", 3300, 3300)) as [Plain[]];
      const stats = recordOf(flat);
      expect(await bytesByKey(ours)).toEqual({
        b: Number(stats["network-bytes-in"]) + Number(stats["network-bytes-out"]),
      });
    });
    return;
  }

  test("DURATION stops the tracking", async () => {
    await compare("HOTKEYS START METRICS 1 NET DURATION 1", "GET a");
    for (const client of [ours, redis])
      await eventually(async () => (await reportOf(client))["tracking-active"] === 0, "tracking stops");
    await compare("GET b", "HOTKEYS GET", "HOTKEYS STOP");
  });

  test("a huge key is reported as its prefix", async () => {
    await send(ours, START, `GET ${"k".repeat(2_000_000)}`);
    expect(Object.keys(await bytesByKey(ours))).toEqual(["k".repeat(8192)]);
  });
});
