// Tests the `intercept` option together with the other features of a handle.
import { Redis as Upstash } from "@upstash/redis";
import { expect, test } from "bun:test";
import { Cluster, Redis } from "ioredis";
import { type ServerOptions, startCluster, startSentinels, startServer } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { freePortRun } from "../../support/ports.ts";
import { tempDir } from "../../support/temp.ts";
import { DETECTION_MS } from "../../support/timeouts.ts";

const scope = fileScope();

/** The client must close before its address stops being intercepted. */
const disposable = <T extends Redis | Cluster>(client: T) =>
  Object.assign(client.on("error", () => {}) as T, { [Symbol.dispose]: () => client.disconnect() });

test("servers on the same port of different hosts are separate, and can replicate", async () => {
  const config = { "cluster-enabled": false };
  await using a = await startServer({ intercept: "rediss://:secret@a.invalid", config });
  await using b = await startServer({ intercept: ["b.invalid", "redis://c.invalid:1/2"], config });
  expect([a.url, b.host, b.port]).toEqual(["rediss://a.invalid:6379", "b.invalid", 6379]);
  using client = disposable(new Redis(1, "c.invalid"));
  await a.command("SET", "key", "a");
  expect(await client.get("key")).toBeNull();
  await b.command("REPLICAOF", "a.invalid", 6379);
  await eventually(async () => (await client.get("key")) === "a", "the replica has the key");
});

test("a URL's credentials do not replace the password of a user", async () => {
  await using server = await startServer({ intercept: "redis://app:p%40ss%C3%A9@cache.invalid:65000" });
  const client = await Client.open(server.port, { host: server.host });
  expect(server.ioredisOptions).toMatchObject({ username: "app", password: "p@ssé" });
  const password = Buffer.from("p@ssé");
  await client.ok("AUTH", "app", password);
  await client.ok("AUTH", password);
  for (const wrong of [
    ["app", "wrong"],
    ["default", "wrong"],
    ["default", ""],
    ["other", password],
  ])
    await expect(client.must("AUTH", ...wrong)).rejects.toThrow("WRONGPASS");
  for (const change of ["app on >other", "default >other", "default off"]) {
    const other = await Client.open(server.port, { host: server.host });
    await other.ok("AUTH", "app", password);
    await server.command("ACL", "SETUSER", ...change.split(" "));
    await expect(other.must("AUTH", "app", password)).rejects.toThrow("WRONGPASS");
    await server.reset();
  }
});

test("with requirepass, the URL's user and the client options log in", async () => {
  for (const credentials of ["app:secret", "app:other", ":other"]) {
    const intercept = `redis://${credentials}@cache.invalid`;
    await using server = await startServer({ intercept, config: { requirepass: "secret" } });
    using redis = disposable(new Redis(server.ioredisOptions));
    expect(await redis.acl("WHOAMI")).toBe("default");
    const logIn = (name: string, password: string) => redis.auth(name, password).catch(String);
    expect(await logIn("app", "secret")).toContain(credentials.startsWith("app") ? "OK" : "WRONGPASS");
    expect(await logIn("app", "other")).toContain("WRONGPASS");
    expect(await logIn("unknown", "secret")).toContain("WRONGPASS");
  }
});

test.each<ServerOptions>([{}, { users: { app: "on" }, config: { requirepass: "secret" } }])(
  "a deleted user does not become the default user: %j",
  async (options) => {
    await using server = await startServer({ intercept: "redis://app:secret@cache.invalid", ...options });
    await server.command("ACL", "SETUSER", "app", "on", ">secret");
    await server.command("ACL", "DELUSER", "app");
    const client = await Client.open(server.port, { host: server.host });
    await expect(client.must("AUTH", "app", "secret")).rejects.toThrow("WRONGPASS");
    expect(server.ioredisOptions).toMatchObject({ username: "app" });
  },
);

test("a user's deletion outlasts a restart, travels with a snapshot, and ends with reset", async () => {
  await using server = await startServer({ intercept: "redis://app:secret@cache.invalid" });
  const logIn = async () =>
    (await Client.open(server.port, { host: server.host })).must("AUTH", "app", "secret").catch(String);
  await server.command("ACL", "SETUSER", "app");
  await server.command("ACL", "DELUSER", "app");
  const snapshot = await server.snapshot();
  await server.restart();
  expect(await logIn()).toContain("WRONGPASS");
  await server.kill();
  await server.reset();
  expect(await logIn()).toBe("OK");
  await server.restore(snapshot);
  expect(await logIn()).toContain("WRONGPASS");
});

test("after a conflict on one port, a cluster's other ports refuse connections", async () => {
  const options = { intercept: "conflict.invalid:7000", replicas: 0 };
  await using server = await startServer({ intercept: "conflict.invalid:7002" });
  await expect(startCluster(options)).rejects.toThrow("already intercepted");
  await expect(Client.open(7001, { host: server.host })).rejects.toThrow("already intercepted");
  await (await Client.open(7002, { host: server.host })).ok("QUIT");
  await server.stop();
  await (await startCluster(options)).stop();
});

test("a token of the HTTP API stays valid if the URL has a password", async () => {
  await using server = await startServer({ intercept: "redis://:secret@cache.invalid" });
  const upstash = new Upstash(await server.rest());
  await upstash.set("key", "value");
  await server.command("CONFIG", "RESETSTAT");
  const logins = await eventually(async () => {
    await upstash.get("key");
    return /cmdstat_auth:.*/.exec(await server.command<string>("INFO", "commandstats"))?.[0];
  }, "the API has checked its login");
  expect(logins).toContain("failed_calls=0");
});

test("a reply arrives while Bun's expect runs a nested event loop", async () => {
  await using server = await startServer({ intercept: "cache.invalid" });
  const open = () => Client.open(server.port, { host: server.host });
  const [first, second] = [await open(), await open()];
  for (let i = 0; i < 200; i++) {
    const [early, late] = [first.must("PING"), second.must("PING")];
    await early;
    await expect(late).resolves.toBe("PONG");
  }
});

test.each<[ServerOptions, string]>([
  [{ intercept: "http://cache.invalid" }, "intercept must be a URL"],
  [{ intercept: [] }, "intercept must be a URL"],
  [{ port: 7000 }, "put the port in the URL"],
  [{ tls: true }, "needs no certificate"],
  [{ config: { unixsocket: "redis.sock" } }, "remove unixsocket from config"],
  [{ config: { "cluster-announce-hostname": "real.invalid" } }, "remove cluster-announce-hostname"],
])("%j is refused", async (options, message) => {
  const intercept = "redis://cache.invalid";
  await expect(startServer({ intercept, ...options })).rejects.toThrow(message);
  await using server = await startServer({ intercept });
  expect(await server.command<string>("PING")).toBe("PONG");
});

test("a cluster has partitions, the clock, resharding, snapshots and the HTTP API", async () => {
  await using cluster = await startCluster({
    intercept: "rediss://cluster.invalid:7000",
    config: { requirepass: "secret" },
  });
  expect(cluster.ports).toEqual([7000, 7001, 7002, 7003, 7004, 7005]);
  using client = disposable(new Cluster(cluster.urls, cluster.ioredisOptions));
  await client.set("key", "value");
  await cluster.until("ok");
  const seeded = await cluster.snapshot();

  const [master, replica] = [cluster.ownerOf("key"), cluster.replicaOf("key")!];
  cluster.partition([master]);
  await cluster.clock.advance(30_000);
  await cluster.clock.reset();
  await cluster.until("failed over");
  cluster.heal();
  await cluster.until("ok");
  expect(cluster.ownerOf("key")).toBe(replica);

  const added = await cluster.addNode();
  expect(added.url).toBe("rediss://cluster.invalid:7006");
  await cluster.reshard({ slots: [{ start: 12_539, end: 12_539 }], to: added });
  expect(await client.get("key")).toBe("value");

  await cluster.reset();
  expect(await client.get("key")).toBeNull();
  await cluster.restore(seeded);
  expect(await new Upstash(await cluster.rest()).get<string>("key")).toBe("value");
});

test("a cluster's directory opens again, with and without interception", async () => {
  const options = { dir: tempDir(scope), masters: 2, replicas: 1 };
  for (const [i, intercept] of ["a.invalid", "a.invalid", "b.invalid", undefined, "a.invalid"].entries()) {
    await using cluster = await startCluster({ ...options, intercept });
    expect(await cluster.command<number>("INCR", "starts")).toBe(i + 1);
  }
});

test.each([0, 1])("a directory from TCP does not lead to its old ports (%d replicas)", async (replicas) => {
  const shape = { masters: 1, replicas };
  const [dir, port] = [tempDir(scope), await freePortRun(2)];
  await (await startCluster({ ...shape, dir, port })).stop();
  await using real = await startCluster({ masters: 1, replicas: 0, port });
  const countConnections = async () =>
    /total_connections_received:\d+/.exec(await real.nodes[0]!.command<string>("INFO"))![0];
  const before = await countConnections();
  await using cluster = await startCluster({ ...shape, dir, intercept: `cluster.invalid:${port}` });
  using client = disposable(new Cluster(cluster.urls));
  await client.set("key", "value");
  expect(await cluster.command<string>("GET", "key")).toBe("value");
  expect(await real.command<number>("DBSIZE")).toBe(0);
  expect(await countConnections()).toBe(before);
});

test("sentinels on several hosts replace a master", async () => {
  const hosts = ["a.invalid", "b.invalid", "c.invalid"];
  const intercept = hosts.map((host) => `redis://${host}:26379`);
  await using set = await startSentinels({ intercept, downAfterMs: DETECTION_MS });
  // After a stall, 30 seconds of TILT mode would make every replica look outdated.
  for (const { command } of set.sentinels) await command("SENTINEL", "DEBUG", "tilt-period", 100);
  const sentinels = hosts.map((host) => ({ host, port: 26_379 }));
  using client = disposable(new Redis({ sentinels, name: "mymaster", maxRetriesPerRequest: null }));
  await client.set("key", "value");
  await client.wait(1, 0);
  await set.sentinels[0]!.kill();
  await set.masters[0]!.kill();
  expect(await client.get("key")).toBe("value");
  expect(await client.info("server")).toContain(`tcp_port:${set.masters[0]!.replicaPorts[0]}`);
});
