// Tests the commands whose replies the proxy merges over the shards: INFO, CONFIG GET and PUBSUB.
import { expect, test } from "bun:test";
import { readKeyCounts } from "../../../src/client/info.ts";
import type { ConnectedMaster } from "../../../src/copy/connected-masters.ts";
import { readEvictions } from "../../../src/copy/target/checks/contents.ts";
import { type EmbeddedCluster, startCluster, startServer } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { parseInfo } from "../../support/info.ts";
import { startInProcessProxy } from "../../support/proxy/proxy.ts";
import { startRedis } from "../../support/servers.ts";

const scope = fileScope();
const SMALL = { masters: 2, replicas: 0 };

async function open(port: number): Promise<Client> {
  const client = await Client.open(port);
  scope.defer(() => client.close());
  return client;
}

const connect = async (cluster: EmbeddedCluster): Promise<Client> => open((await cluster.proxy()).port);

/** A busy machine can make a master miss the deadline. */
const infoOf = (client: Client, unavailable = 0): Promise<Record<string, string>> =>
  eventually(async () => {
    const info = parseInfo(await client.text("INFO"));
    return info.get("unavailable_shards") === String(unavailable) && Object.fromEntries(info);
  });

test("INFO has the masters' totals, and omits them while a master is stalled or down", async () => {
  await using cluster = await startCluster({
    masters: 2,
    config: { maxmemory: "100mb", "cluster-node-timeout": 600_000 },
  });
  const client = await connect(cluster);
  await client.mustAll([
    ["MSET", "a", 1, "b", 2],
    ["EXPIRE", "a", 1000],
    ["MGET", "a", "b", "c"],
  ]);
  const whole = {
    maxmemory_human: "200.00M",
    used_memory_peak_human: expect.stringMatching(/^[\d.]+[KM]$/),
    instantaneous_input_kbps: expect.stringMatching(/^\d+\.\d\d$/),
    keyspace_hits: "2",
    rdb_saves: expect.stringMatching(/^\d+$/),
    db0: expect.stringMatching(/^keys=2,expires=1,avg_ttl=\d+$/),
  };
  const always = { cluster_enabled: "0", loading: "0", uptime_in_days: "0", maxmemory_policy: "noeviction" };
  expect(await infoOf(client)).toMatchObject({ ...whole, ...always });
  expect(await client.text("INFO", "CLUSTER")).toBe("# Cluster\r\ncluster_enabled:0\r\n");

  const master = cluster.ownerOf("b");
  for (const fault of [master.pause, master.kill]) {
    await fault();
    const partial = await infoOf(client, 1);
    expect(partial).toMatchObject(always);
    expect(Object.keys(whole).filter((name) => name in partial)).toEqual([]);
    expect(await readKeyCounts({ ask: (...request) => client.text(...request) })).toBeUndefined();
    const asMaster = { address: "proxy", ask: (...request: string[]) => client.text(...request) };
    expect((await readEvictions([asMaster as ConnectedMaster])).size).toBe(0);
  }
  expect(await client.ask("CONFIG", "GET", "maxmemory", "appendonly")).toEqual(["appendonly", "no"]);
  expect(await client.ask("PUBSUB", "NUMPAT")).toBe(0);
});

test("INFO omits the keyspace while a master is loading its data", async () => {
  const server = await startRedis(scope, {
    "key-load-delay": 10_000,
    "loading-process-events-interval-bytes": 1024,
    rdbcompression: "no",
  });
  const direct = await server.connect();
  await direct.must("DEBUG", "POPULATE", 10_000, "key", 1024);
  const proxy = await startInProcessProxy(scope, { servers: [`127.0.0.1:${server.port}:1`] });
  const [client, watcher] = [await proxy.connect(), await server.connect()];
  direct.ask("DEBUG", "RELOAD").catch(() => {}); // outlasts the test
  await eventually(async () => (await watcher.text("INFO", "persistence")).includes("\nloading:1"));
  expect(await readKeyCounts({ ask: (...request) => client.text(...request) })).toBeUndefined();
});

test("INFO omits the keyspace for a user who cannot leave the database of redis_db", async () => {
  await using server = await startServer();
  const users = { default: "on nopass ~* +@read +info", root: "on >p ~* &* +@all" };
  const proxy = await startInProcessProxy(scope, {
    servers: [`127.0.0.1:${server.port}:1`],
    redis_db: 1,
    users,
  });
  const [confined, root] = [await proxy.connect(), await proxy.connect()];
  await root.ok("AUTH", "root", "p");
  await root.ok("SET", "a", 1);
  await eventually(async () => (await root.text("INFO", "keyspace")).includes("db1:keys=1"));
  expect(await readKeyCounts({ ask: (...request) => confined.text(...request) })).toBeUndefined();
});

test("CONFIG GET merges the masters' values, hides their secrets and needs permission", async () => {
  const config = { requirepass: "hunter2", maxmemory: 100_000_000 };
  await using cluster = await startCluster({ ...SMALL, config, users: { app: "on >pw ~* +@read" } });
  const client = await connect(cluster);
  await client.ok("AUTH", "hunter2");
  await cluster.nodes[1]!.command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
  const expected = { maxmemory: "200000000", "maxmemory-policy": "allkeys-lru", "cluster-enabled": "no" };
  for (const pair of Object.entries(expected))
    expect(await client.ask("CONFIG", "GET", pair[0])).toEqual(pair);
  expect(await client.ask("CONFIG", "GET", "port", "RequirePass", "primaryauth")).toEqual([]);
  expect(String(await client.must("CONFIG", "GET", "*"))).not.toContain("hunter2");
  await client.must("HELLO", 3);
  expect(String((await client.reply("CONFIG", "GET", "timeout")).raw)).toBe(
    "%1\r\n$7\r\ntimeout\r\n$1\r\n0\r\n",
  );

  await client.ok("AUTH", "app", "pw");
  for (const request of [["CONFIG", "GET", "*"], ["INFO"], ["PUBSUB", "CHANNELS"]])
    expect(String((await client.reply(...request)).raw)).toStartWith("-NOPERM");
});

test("PUBSUB replies like a single server with the same subscribers", async () => {
  await using cluster = await startCluster({ masters: 2 });
  await using single = await startServer();
  await using first = await startServer();
  await using second = await startServer();
  const sharded = await startInProcessProxy(scope, {
    servers: [first, second].map(({ port }) => `127.0.0.1:${port}:1`),
  });
  const names = ["a", "b", "__keyevent@0__:set"];
  const queries = [
    ["NUMSUB", ...names, "a", "none"],
    ["NUMSUB"],
    ["SHARDNUMSUB", "a", "b"],
    ["NUMPAT"],
    ["CHANNELS", "a*"],
    ["CHANNELS", "_*"],
    ["CHANNELS", "a", "b"],
    ["SHARDCHANNELS"],
  ];
  const transcriptOf = async (port: number, directPort: number): Promise<unknown[]> => {
    const [client, ...subscribers] = await Promise.all([open(port), open(port), open(port), open(port)]);
    await (await open(directPort)).must("SUBSCRIBE", "b");
    const replies: unknown[] = [];
    for (const verb of ["SUBSCRIBE", "UNSUBSCRIBE"])
      for (const subscriber of subscribers) {
        await subscriber.mustAll([
          [`P${verb}`, "n*"],
          [`S${verb}`, "a"],
          ...names.map((name) => [verb, name]),
        ]);
        for (const words of queries) replies.push(String((await client.reply("PUBSUB", ...words)).raw));
      }
    return replies;
  };
  const expected = await transcriptOf(single.port, single.port);
  expect(await transcriptOf((await cluster.proxy()).port, cluster.ports[3]!)).toEqual(expected);
  expect(await transcriptOf(sharded.port, first.port)).toEqual(expected);
});
