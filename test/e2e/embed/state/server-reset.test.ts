// Tests `reset()` on a single server.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { type EmbeddedServer, type ServerOptions, startServer } from "../../../../src/embed/index.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { ask, Client, must } from "../../../support/client.ts";
import { info } from "../../../support/cluster.ts";
import { eventually } from "../../../support/eventually.ts";
import { tempDir } from "../../../support/temp.ts";

const scope = fileScope();
const LIBRARY = "#!lua name=l\nredis.register_function('f', function() return 1 end)";
const STANDALONE = { "cluster-enabled": false };

async function start(options?: ServerOptions): Promise<EmbeddedServer> {
  const server = await startServer(options);
  scope.defer(server.stop);
  return server;
}

async function connect({ port }: EmbeddedServer): Promise<Client> {
  const client = await Client.open(port);
  scope.defer(() => client.close());
  return client;
}

const describeServer = async (server: EmbeddedServer): Promise<unknown> => ({
  keyspace: await info(server.port, "keyspace"),
  role: (await info(server.port, "replication"))["role"],
  functions: await ask(server, "FUNCTION", "LIST"),
  config: await ask(server, "CONFIG", "GET", "*"),
  users: await ask(server, "ACL", "LIST"),
  nodes: String(await ask(server, "CLUSTER", "NODES")).replace("127.0.0.1", ""), // learned from any peer
});

describe.each([
  ["in cluster mode", {}, ["CLUSTER", "ADDSLOTS", "1"], ["CLUSTER", "MEET", "127.0.0.1"]],
  ["without cluster mode", STANDALONE, ["SWAPDB", "0", "1"], ["REPLICAOF", "127.0.0.1"]],
])("a server %s", (_name, config, change, join) => {
  let server: EmbeddedServer;
  let fresh: unknown;

  beforeAll(async () => {
    server = await startServer({ config });
    fresh = await describeServer(server);
  });
  afterAll(() => server.stop());

  async function expectFreshAfterReset(): Promise<void> {
    await server.reset();
    expect(await describeServer(server)).toEqual(fresh);
    expect(await ask(server, "SET", "key", "value")).toBe("OK");
  }

  test("loses its data and its setup, and idle clients stay connected", async () => {
    const client = await connect(server);
    await client.must("SET", "key", "value");
    await client.must("FUNCTION", "LOAD", LIBRARY);
    await client.must("ACL", "SETUSER", "app", "on");
    await client.must("CONFIG", "SET", "maxmemory", "1", "requirepass", "secret");
    server.failOn({ command: "set", error: "ERR injected" });
    await expectFreshAfterReset();
    expect(await client.ask("PING")).toBe("PONG");
  });

  test("keepSetup deletes only the keys", async () => {
    await must(server, "FUNCTION", "LOAD", LIBRARY);
    await server.reset({ keepSetup: true });
    expect([await ask(server, "DBSIZE"), await ask(server, "FCALL", "f", "0")]).toEqual([0, 1]);
  });

  test.each(["kill", "stop", "pause"] as const)("is fresh after %s", async (method) => {
    await server[method]();
    await expectFreshAfterReset();
  });

  test(`is fresh after ${change.join(" ")}`, async () => {
    await must(server, ...change);
    await expectFreshAfterReset();
  });

  test(`is fresh after ${join.join(" ")}`, async () => {
    const other = await start({ config });
    other.pause(); // otherwise it could introduce itself again after the reset
    await server.reset();
    await must(server, ...join, String(other.port));
    await expectFreshAfterReset();
  });

  test("stays stopped if stop is called during a reset", async () => {
    await server.kill();
    const reset = server.reset().catch(String);
    await server.stop();
    expect(await reset).toBe("Error: the server was stopped");
    expect(server.pause).toThrow("is not running");
  });
});

test.each(["running", "killed"])("the files of a %s server lose the keys too", async (state) => {
  const server = await start({ dir: tempDir(scope), config: { appendonly: true, appendfsync: "always" } });
  await must(server, "SET", "key", "value");
  await must(server, "SAVE");
  if (state === "killed") await server.kill();
  await server.reset();
  await server.kill();
  await server.restart();
  expect(await ask(server, "DBSIZE")).toBe(0);
});

test("the HTTP servers end with stop, start again after a reset, and outlive kill", async () => {
  const server = await start();
  const first = await server.rest();
  await server.stop();
  await expect(server.dashboard()).rejects.toThrow("the server was stopped");
  await server.reset();
  const second = await server.rest();
  expect(second.token).not.toBe(first.token);
  await server.kill();
  expect((await fetch(await server.dashboard())).status).toBe(200);
  await server.reset();
  expect(await server.rest()).toEqual(second);
});

test("a server that started as a replica is a replica again, with its master's data", async () => {
  const master = await start({ config: STANDALONE });
  await must(master, "SET", "key", "value");
  const replica = await start({ config: { ...STANDALONE, replicaof: [master.host, master.port] } });
  const untilSynced = (): Promise<unknown> =>
    eventually(async () => (await ask(replica, "GET", "key")) === "value");
  await untilSynced();
  await replica.reset();
  expect(await ask(replica, "GET", "key")).toBe("value");
  await must(replica, "REPLICAOF", "NO", "ONE");
  await must(replica, "SET", "key", "changed");
  await replica.reset();
  await untilSynced();
});
