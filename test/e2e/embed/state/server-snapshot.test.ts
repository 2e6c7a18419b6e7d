// Tests `snapshot()` and `restore()` on a single server.
import { beforeAll, beforeEach, describe, expect, test } from "bun:test";
import { inspect } from "node:util";
import {
  type Directives,
  type EmbeddedServer,
  type ServerOptions,
  type Snapshot,
  startServer,
} from "../../../../src/embed/index.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { ask, Client, must } from "../../../support/client.ts";
import { info } from "../../../support/cluster.ts";
import { eventually } from "../../../support/eventually.ts";
import { tempDir } from "../../../support/temp.ts";
import { DEBUGGABLE, describeNode, FAR_FUTURE_MS, seed } from "./seed.ts";

const scope = fileScope();
let server: EmbeddedServer;
let seeded: Snapshot;
let expected: unknown;

async function start(config: Directives = {}, options?: ServerOptions): Promise<EmbeddedServer> {
  const started = await startServer({ ...options, config: { ...DEBUGGABLE, ...config } });
  scope.defer(started.stop);
  return started;
}

async function connect({ port } = server): Promise<Client> {
  const client = await Client.open(port);
  scope.defer(() => client.close());
  return client;
}

beforeAll(async () => {
  server = await start();
  await seed(server);
  const client = await connect();
  await client.must("SELECT", "3");
  await client.must("SET", "other", "database");
  await client.must("ACL", "SETUSER", "app", "on", ">secret", "~app:*", "+get", "(~other +set)");
  await client.must("CONFIG", "SET", "maxmemory", "1gb", "masterauth", "hidden");
  [seeded, expected] = [await server.snapshot(), await describeNode(server)];
});

beforeEach(() => server.reset());

test("data, functions, users and settings come back, any number of times", async () => {
  for (const value of ["first", "second"]) {
    await server.restore(seeded);
    expect(await describeNode(server)).toEqual(expected);
    await must(server, "MSET", "key:1", value, value, "new");
  }
  expect(await ask(server, "CONFIG", "GET", "maxmemory")).toEqual(["maxmemory", "1073741824"]);
  expect(await ask(server, "PEXPIRETIME", "")).toBe(FAR_FUTURE_MS);
  expect(await ask(server, "HPEXPIRETIME", "hash", "FIELDS", "1", "expiring")).toEqual([FAR_FUTURE_MS]);
  expect(await ask(server, "XPENDING", "stream", "group")).toEqual([1, "1-1", "1-1", [["consumer", "1"]]]);
  expect(await ask(server, "OBJECT", "ENCODING", "small set")).toBe("intset");
});

test.each([
  [["CONFIG", "SET", "maxmemory", "1", "maxmemory-policy", "allkeys-lru"]],
  [["CONFIG", "SET", "requirepass", "secret"]],
  [["CONFIG", "SET", "min-replicas-to-write", "1"]],
  [["ACL", "SETUSER", "default", "off", "-@all"]],
  [["CLIENT", "PAUSE", "3600000"]],
])("%j does not prevent a restore", async (request) => {
  await must(server, ...request);
  await server.restore(seeded);
  expect(await describeNode(server)).toEqual(expected);
  expect(await ask(server, "SET", "key", "value")).toBe("OK");
});

describe("connected clients", () => {
  test("WATCH fails, even for a key that exists neither before nor after", async () => {
    const client = await connect();
    await client.must("WATCH", "absent");
    await server.restore(seeded);
    await client.must("MULTI");
    expect(await client.ask("EXEC")).toBeNull();
  });

  test("a blocked client is served, and another keeps waiting", async () => {
    const [served, waiting] = [await connect(), await connect()];
    const replies = [served.ask("BLPOP", "list", "0"), waiting.ask("BLPOP", "absent", "0")];
    await eventually(async () => (await info(server.port, "clients"))["blocked_clients"] === "2");
    await server.restore(seeded);
    await must(server, "RPUSH", "absent", "later");
    expect(await Promise.all(replies)).toEqual([
      ["list", "0"],
      ["absent", "later"],
    ]);
  });

  test("a subscriber stays subscribed, and receives the invalidation of tracked keys", async () => {
    const [subscriber, reader] = [await connect(), await connect()];
    await reader.must("CLIENT", "TRACKING", "ON", "REDIRECT", String(await subscriber.ask("CLIENT", "ID")));
    await reader.must("GET", "key:1");
    await subscriber.must("SUBSCRIBE", "__redis__:invalidate");
    await server.restore(seeded);
    expect(await subscriber.ask("PING")).toEqual(["message", "__redis__:invalidate", null]);
  });

  test("only a client whose user is not in the snapshot is disconnected", async () => {
    const [kept, dropped] = [await connect(), await connect()];
    for (const [client, name] of [
      [kept, "app"],
      [dropped, "later"],
    ] as const) {
      await client.must("ACL", "SETUSER", name, "on", "nopass", "+@all");
      await client.must("AUTH", name, "any");
    }
    await server.restore(seeded);
    expect(await kept.ask("GET", "app:1")).toBeNull();
    await expect(dropped.ask("PING")).rejects.toThrow();
  });
});

test("a key that has expired since the snapshot is left out", async () => {
  await must(server, "DEBUG", "SET-ACTIVE-EXPIRE", "0");
  await must(server, "SET", "short", "value", "PX", "1");
  const snapshot = await server.snapshot();
  await eventually(async () => (await ask(server, "EXISTS", "short")) === 0);
  await server.restore(snapshot);
  expect(await ask(server, "DBSIZE")).toBe(0);
});

test.each([
  [{ appendonly: true, save: "" }],
  [{ save: "3600 1" }],
  [{ appendonly: true, save: "", "rename-command": ["FLUSHALL", ""] }],
])("another server with %j has the data after a crash", async (config) => {
  const other = await start(config, { dir: tempDir(scope) });
  await must(other, "SET", "before", "restore");
  await other.restore(seeded);
  expect(await describeNode(other)).toEqual(expected);
  await other.kill();
  await other.restart();
  await must(other, "ACL", "SETUSER", "app", "on", ">secret", "~app:*", "+get", "(~other +set)");
  expect(await describeNode(other)).toEqual(expected);
});

test("another server keeps its own options and its address", async () => {
  const other = await start({ requirepass: "own", maxclients: 77 });
  await other.restore(seeded);
  const client = await connect(other);
  await client.must("AUTH", "own");
  const settings = ["maxclients", "port", "maxmemory"].map((name) => client.ask("CONFIG", "GET", name));
  expect(await Promise.all(settings)).toEqual([
    ["maxclients", "77"],
    ["port", String(other.port)],
    ["maxmemory", "1073741824"],
  ]);
});

test("a replica from another handle has the data, and refuses a restore of its own", async () => {
  const master = await start({ "cluster-enabled": false });
  const empty = await master.snapshot();
  await must(master, "SET", "key", "value");
  const replica = await start({ "cluster-enabled": false, replicaof: [master.host, master.port] });
  await eventually(async () => (await ask(master, "WAIT", "1", "10")) === 1);
  await master.restore(empty);
  expect(await ask(replica, "DBSIZE")).toBe(0);
  await expect(replica.restore(empty)).rejects.toThrow("is a replica");
});

test("what cannot be restored is refused before anything changes", async () => {
  const small = await start({ "cluster-enabled": false, databases: 2 });
  await must(small, "SET", "key", "value");
  const before = await describeNode(small);
  await expect(small.restore(seeded)).rejects.toThrow("it has keys in database 3");
  for (const value of [undefined, "text", { ...seeded }, Promise.resolve(seeded)])
    await expect(small.restore(value as Snapshot)).rejects.toThrow("snapshot must be the result of");
  expect(await describeNode(small)).toEqual(before);
  server.pause();
  await expect(server.restore(seeded)).rejects.toThrow("is paused");
  await server.kill();
  await expect(server.restore(seeded)).rejects.toThrow("is not running");
  await expect(server.snapshot()).rejects.toThrow("is not running");
});

test("overlapping calls run in their order", async () => {
  await Promise.all([server.restart(), server.reset(), server.restore(seeded)]);
  expect(await describeNode(server)).toEqual(expected);
});

test("a snapshot is frozen and shows no password", () => {
  expect(Object.isFrozen(seeded)).toBe(true);
  expect(inspect(seeded, { showHidden: true, depth: null })).not.toContain("hidden");
});
