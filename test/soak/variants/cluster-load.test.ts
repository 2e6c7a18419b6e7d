// Tests the load generator of the cluster tests. Its consistency checker must detect lost, stale and wrong
// values, and its clients must follow migrating slots. These tests use real redis-servers, so that a slotmesh
// bug cannot hide a bug in the checker.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { ClusterLoad } from "../../support/clusters/cluster-load.ts";
import { type Client } from "../../support/client.ts";
import { untilAgreed, untilOk } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { plain } from "../../support/resp.ts";
import { Router } from "../../support/load/router.ts";
import { slotOf, tagsFor } from "../../support/load/slots.ts";
import { LoadStats } from "../../support/load/stats.ts";
import { LatencyHistogram } from "../../support/load/latency-histogram.ts";
import { ownAllSlots, redisCli, type Server, startRedis7 } from "../../support/servers.ts";
import { longTest } from "../../support/repetitions.ts";

const scope = fileScope();
const CLEAN = { errors: 0, lost: 0, stale: 0, wrong: 0, outages: 0 };

test("slots and tags agree with redis-server", async () => {
  const client = await (await startRedis7(scope, { "cluster-enabled": "yes" })).connect();
  const tags = tagsFor([0, 5460, 16383]);
  for (const key of ["key", "{}x", "{a}b", "a{bc}d{e}", "123456789", "{{a}}", ...tags])
    expect(slotOf(key)).toBe(Number(await client.ask("CLUSTER", "KEYSLOT", key)));
  expect(tags.map(slotOf)).toEqual([0, 5460, 16383]);
});

test("the router reuses the node that last served a slot", async () => {
  const servers = [await startRedis7(scope, { "cluster-enabled": "yes" }), await startRedis7(scope)];
  await ownAllSlots(servers[0]!);
  const stats = new LoadStats();
  const ports = servers.map(({ port }) => port);
  const router = new Router({ ports, nodesMayDie: false }, stats);
  scope.defer(() => router.close());
  // A round-robin router would send the second request to the second server. That server is not in cluster
  // mode and would accept the request.
  for (let i = 0; i < 2; i++) await router.request(slotOf("key"), ["INCR", "key"], false);
  const outcome = await router.request(slotOf("key"), ["GET", "key"], true);
  expect(outcome.type === "reply" && plain(outcome.reply)).toBe("2");
  expect(stats.moved).toBe(0);
});

test("percentiles are accurate to 1/64, and the maximum is exact", () => {
  const waits = new LatencyHistogram();
  for (let i = 1; i <= 100_000; i++) waits.add(i / 1000);
  for (const share of [0.1, 0.5, 0.99, 0.999])
    expect(Math.abs(waits.percentileMs(share) / (100 * share) - 1)).toBeLessThan(1 / 64);
  expect(waits.longestMs).toBe(100);
  expect(new LatencyHistogram().percentileMs(0.5)).toBe(0);
});

describe("on one node", () => {
  interface PausedLoad {
    readonly load: ClusterLoad;
    readonly client: Client;
    name(kind: string): string;
  }

  let server: Server;
  beforeAll(async () => {
    server = await startRedis7(scope, { "cluster-enabled": "yes" });
    await ownAllSlots(server);
  });

  /** Runs a load for a few hundred requests and pauses it. */
  async function runAndPause(): Promise<PausedLoad> {
    const client = await server.connect();
    await client.ok("FLUSHALL");
    const load = new ClusterLoad({ ports: [server.port], clients: 2, keysPerClient: 16 });
    scope.defer(() => load.close());
    await load.start();
    await eventually(() => load.report.requests > 300, "more than 300 requests");
    await load.pause();
    const name = (kind: string): string => {
      const found = load.names.find((text) => text.includes(`:${kind}`));
      if (found === undefined) throw new Error(`no key of kind ${kind}`);
      return found;
    };
    return { load, client, name };
  }

  test("a correct server produces no findings, and latencies are recorded", async () => {
    const { load } = await runAndPause();
    const report = await load.stop();
    expect(report).toMatchObject({ ...CLEAN, moved: 0, asked: 0, tryAgain: 0 });
    expect(report.p50Ms).toBeWithin(0.001, report.longestMs);
    expect(report.p999Ms).toBeLessThanOrEqual(report.longestMs);
  });

  test.each(["string", "hash", "list", "zset", "group:b"])(
    "a deleted %s is reported as lost",
    async (kind) => {
      const { load, client, name } = await runAndPause();
      expect(await client.ask("DEL", name(kind))).toBe(1);
      const report = await load.stop();
      expect(report).toMatchObject({ ...CLEAN, lost: 1 });
      expect(report.findings.join()).toContain(name(kind));
    },
  );

  test("an old value counts as stale during the load, and as lost in the final check", async () => {
    const { load, client, name } = await runAndPause();
    const key = name("string");
    const setBack = (): Promise<void> => client.ok("SET", key, `1:${key}:`.padEnd(200, "x"));
    load.resume();
    await eventually(async () => {
      await setBack();
      return load.report.stale > 0;
    }, "the older version was read");
    await load.pause();
    await setBack();
    const report = await load.stop();
    expect(report).toMatchObject({ ...CLEAN, lost: 1, stale: report.stale });
  });

  test.each([
    ["list", (key: string) => ["RPUSH", key, "999"]],
    ["hash", (key: string) => ["HSET", key, "copy", "999"]],
    ["zset", (key: string) => ["ZADD", key, "0.5", "copy"]],
    ["string", (key: string) => ["APPEND", key, "x"]],
    ["string", (key: string) => ["SET", key, `999999:${key}:`.padEnd(200, "x")]],
  ])("a %s with data that the load never wrote is reported as wrong", async (kind, sabotage) => {
    const { load, client, name } = await runAndPause();
    await client.must(...sabotage(name(kind)));
    expect(await load.stop()).toMatchObject({ ...CLEAN, wrong: 1 });
  });

  test("an error reply is counted with its text", async () => {
    const { load, client, name } = await runAndPause();
    await client.must("DEL", name("hash"));
    await client.ok("SET", name("hash"), "no hash");
    const report = await load.stop();
    expect(report.errors).toBe(1);
    expect(Object.keys(report.errorTexts)).toEqual([
      "HMGET: WRONGTYPE Operation against a key holding the wrong kind of value",
    ]);
  });
});

longTest("the load follows slots that redis-cli migrates, and counts the redirections", async () => {
  const servers = await Promise.all([0, 1, 2].map(() => startRedis7(scope, { "cluster-enabled": "yes" })));
  const [first, , third] = servers;
  const addresses = servers.map(({ address }) => address);
  await redisCli(["--cluster", "create", ...addresses, "--cluster-yes"]);
  const nodes = await untilAgreed(servers.map(({ port }) => port));
  await untilOk(servers.map(({ port }) => port));
  const moving = [0, 1, 2];
  const load = new ClusterLoad({ ports: [first!.port], slots: moving, keysPerClient: 512, rate: 0 });
  scope.defer(() => load.close());
  await load.start();
  const ends = [first, third].map((server) => nodes.find(({ port }) => port === server!.port)!.id);
  const isAsked = async (): Promise<boolean> => {
    // Migrate one key at a time, so that the slots stay in the migrating state for a while.
    const flags = { from: ends[0]!, to: ends[1]!, slots: moving.length, pipeline: 1 };
    const words = Object.entries(flags).flatMap(([name, value]) => [`--cluster-${name}`, value]);
    await redisCli(["--cluster", "reshard", first!.address, ...words, "--cluster-yes"]);
    ends.reverse();
    return load.report.asked > 0 && load.report.tryAgain > 0;
  };
  await eventually(isAsked, 60_000, "the load gets ASK and TRYAGAIN replies");
  const seen = load.report.requests;
  await eventually(() => load.report.requests > seen + 200, "the load continues");
  const report = await load.stop();
  expect(report).toMatchObject(CLEAN);
  expect(report.moved).toBeGreaterThan(moving.length);
});
