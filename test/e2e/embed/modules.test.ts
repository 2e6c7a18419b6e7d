// Tests JSON documents and Bloom filters on a cluster, through each way to reach it: `command()`, client libraries, the
// proxy, the HTTP API, the dashboard's key queries and redis-cli.
import { beforeAll, beforeEach, expect, test } from "bun:test";
import { Cluster } from "ioredis";
import { createCluster } from "redis";
import { findBigKeys } from "../../../src/dashboard/keys/big-keys.ts";
import { describeClusterKey } from "../../../src/dashboard/keys/details.ts";
import { type EmbeddedCluster, startCluster } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { run } from "../../support/process.ts";
import { startInProcessProxy } from "../../support/proxy/proxy.ts";
import { loopback, startRest } from "../../support/rest-client.ts";
import { hasRedisCli } from "../../support/tools.ts";

const scope = fileScope();
/** `a` and `b` are on different masters. */
const MGET = ["JSON.MGET", "a", "b", "missing", "{a}2", "$.n"] as const;
const MGET_REPLY = ["[1]", "[2]", null, "[3]"];
const CROSS_SLOT_MSET = ["JSON.MSET", "a", "$", "0", "b", "$", "0"] as const;

let cluster: EmbeddedCluster;

beforeAll(async () => {
  cluster = await startCluster({ masters: 3, replicas: 1, config: { "cluster-node-timeout": 600_000 } });
  scope.defer(() => cluster.stop());
});

beforeEach(async () => {
  await cluster.command("FLUSHALL");
  await cluster.command("JSON.MSET", "a", "$", '{"n":1}', "{a}2", "$", '{"n":3}');
  await cluster.command("JSON.SET", "b", "$", '{"n":2}');
  await cluster.command("BF.MADD", "{a}filter", "x", "y");
});

async function connect(port: number): Promise<Client> {
  const client = await Client.open(port);
  scope.defer(() => client.close());
  return client;
}

const masters = () =>
  cluster.nodes
    .filter(({ role }) => role === "master")
    .map(({ id, host, port, slots }) => ({ name: id, target: { host, port }, slots }));

test("a node routes by every key that a command reads", async () => {
  const client = await connect(cluster.ownerOf("a").port);
  expect(await client.ask("JSON.MGET", "a", "{a}2", "$.n")).toEqual(["[1]", "[3]"]);
  expect(await client.ask(...MGET)).toStartWith("-CROSSSLOT");
  expect(await client.ask("JSON.DEBUG", "MEMORY", "b")).toStartWith("-MOVED");
  expect(await client.ask("JSON.DEBUG", "HELP")).toBeArray();
});

test("CLUSTERSCAN filters by type", async () => {
  const slot = Number(await cluster.command("CLUSTER", "KEYSLOT", "a"));
  const owner = cluster.ownerOf("a");
  const options = ["SLOT", slot, "COUNT", 1000, "TYPE", "mbBLOOM--"];
  const [cursor] = (await owner.command("CLUSTERSCAN", 0, ...options)) as [string];
  expect(await owner.command("CLUSTERSCAN", cursor, ...options)).toEqual(["0", ["{a}filter"]]);
});

test("a replica serves reads, and redirects writes", async () => {
  const client = await connect(cluster.replicaOf("a")!.port);
  await client.ok("READONLY");
  await cluster.command("BF.ADD", "{a}replicated", "x");
  await eventually(async () => (await client.ask("BF.EXISTS", "{a}replicated", "x")) === 1);
  expect(await client.ask("JSON.MGET", "a", "{a}2", "$.n")).toEqual(["[1]", "[3]"]);
  expect(await client.ask("JSON.DEL", "a")).toStartWith("-MOVED");
  expect(await client.ask("BF.ADD", "{a}filter", "z")).toStartWith("-MOVED");
});

test("command() splits JSON.MGET, but not JSON.MSET", async () => {
  expect(await cluster.command(...MGET)).toEqual(MGET_REPLY);
  await expect(cluster.command(...CROSS_SLOT_MSET)).rejects.toThrow("CROSSSLOT");
  for (const key of ["a", "b"]) expect(await cluster.command("JSON.DEBUG", "MEMORY", key)).toBeGreaterThan(0);
});

test("node-redis's cluster client finds the keys", async () => {
  const client = await createCluster({
    rootNodes: cluster.urls.map((url) => ({ url })),
    defaults: { socket: { connectTimeout: 600_000 } },
    commandOptions: { timeout: 600_000 },
  }).connect();
  scope.defer(() => client.destroy());
  expect(await client.json.mGet(["a", "{a}2"], "$.n")).toEqual([[1], [3]]);
  await expect(client.json.mGet(["a", "b"], "$.n")).rejects.toThrow("CROSSSLOT");
  expect(await client.json.debugMemory("b")).toBeGreaterThan(0);
  expect(await client.bf.mExists("{a}filter", ["x", "z"])).toEqual([true, false]);
});

test("ioredis's cluster client reaches the owner of a key", async () => {
  const client = new Cluster(cluster.urls, { slotsRefreshTimeout: 60_000 });
  scope.defer(() => client.disconnect());
  expect(await client.call("JSON.MGET", "a", "{a}2", "$.n")).toEqual(["[1]", "[3]"]);
  expect(await client.call("JSON.DEBUG", "MEMORY", "b")).toBeGreaterThan(0);
});

test("the proxy splits JSON.MGET, checks all its keys, and names the modules", async () => {
  const proxy = await startInProcessProxy(scope, {
    cluster: [`127.0.0.1:${cluster.ports[0]}`],
    users: { default: "on nopass ~* &* +@all", narrow: "on nopass ~a +@json" },
  });
  const client = await proxy.connect();
  expect(await client.ask(...MGET)).toEqual(MGET_REPLY);
  const withPath = (bytes: number) => client.ask("JSON.MGET", "a", "b", "$.".padEnd(bytes, "x"));
  expect(await withPath(4096)).toEqual(["[]", "[]"]);
  expect(await withPath(4097)).toStartWith("-CROSSSLOT");
  expect(await client.ask(...CROSS_SLOT_MSET)).toStartWith("-CROSSSLOT");
  for (const key of ["a", "b"]) expect(await client.ask("JSON.DEBUG", "MEMORY", key)).toBeGreaterThan(0);
  expect(await client.ask("JSON.DEBUG", "HELP")).toBeArray();
  await eventually(async () => (await client.text("INFO", "modules")).includes("module:name=ReJSON,"));
  await client.ok("AUTH", "narrow", "x");
  expect(await client.ask("JSON.MGET", "a", "$.n")).toEqual(["[1]"]);
  expect(await client.ask(...MGET)).toStartWith("-NOPERM");
  expect(await client.ask("JSON.DEBUG", "MEMORY", "b")).toStartWith("-NOPERM");
});

test("the proxy's SCAN finds a type whose name has capitals", async () => {
  const client = await (
    await startInProcessProxy(scope, { cluster: [`127.0.0.1:${cluster.ports[0]}`] })
  ).connect();
  const keys: string[] = [];
  let cursor = "0";
  do {
    const page = (await client.must("SCAN", cursor, "COUNT", 100_000, "TYPE", "ReJSON-RL")) as [
      string,
      string[],
    ];
    cursor = page[0];
    keys.push(...page[1]);
  } while (cursor !== "0");
  expect(keys.toSorted()).toEqual(["a", "b", "{a}2"]);
});

test("a read-only token of the HTTP API can read both types, but not write them", async () => {
  const rest = await startRest(scope, loopback(...cluster.ports));
  expect(await rest.must("JSON.NUMINCRBY", "a", "$.n", 0)).toBe("[1]");
  const reader = await rest.as({ readOnly: true });
  expect(await reader.must(...MGET)).toEqual(MGET_REPLY);
  expect(await reader.must("BF.MEXISTS", "{a}filter", "x", "z")).toEqual([1, 0]);
  expect(await reader.errorOf("JSON.DEL", "a")).toContain("read-only token");
  expect(await reader.errorOf("BF.ADD", "{a}filter", "z")).toContain("read-only token");
});

test("the dashboard shows a bounded part of a document, and the properties of a filter", async () => {
  // The queries have short timeouts.
  const preview = (key: string) =>
    eventually(async () => {
      const { value } = await describeClusterKey(masters(), key);
      return !value?.notice?.startsWith("Cannot read") && value;
    });
  const previewOf = async (text: string) => {
    await cluster.command("JSON.SET", "a", "$", text);
    return preview("a");
  };
  expect(await previewOf('{"é":18446744073709551615}')).toMatchObject({
    type: "ReJSON-RL",
    rows: [[String.raw`{\x0a  "${"é"}": 18446744073709551615\x0a}`]],
    notice: undefined,
  });
  expect(await previewOf(`"${"x".repeat(5000)}"`)).toMatchObject({
    size: "5,002 bytes",
    rows: [[`"${"x".repeat(4095)}…`]],
  });
  expect(await previewOf(`"${"x".repeat(1_100_000)}"`)).toMatchObject({
    rows: [],
    notice: expect.stringContaining("too large"),
  });
  const largest = await eventually(async () => {
    const [first] = (await findBigKeys(masters())).items;
    return first?.key === "a" && first;
  });
  expect(largest.type).toBe("ReJSON-RL");
  expect(await preview("{a}filter")).toMatchObject({
    size: "2 items",
    rows: expect.arrayContaining([["Capacity", "100"]]),
  });
});

test.skipIf(!hasRedisCli)("redis-cli --memkeys measures both types", async () => {
  const { stdout } = await run(["redis-cli", "-p", String(cluster.ownerOf("a").port), "--memkeys"]);
  expect(stdout).toMatch(/^2 ReJSON-RLs with \d+ bytes/m);
  expect(stdout).toMatch(/^1 MBbloom--s with \d+ bytes/m);
});
