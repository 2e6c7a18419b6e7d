// Tests the options and the handle of openServer, within one process.
import { expect, test } from "bun:test";
import { Redis } from "ioredis";
import { createClient } from "redis";
import { type OpenOptions, openServer, StartError } from "../../../../src/embed/index.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { freePort } from "../../../support/ports.ts";
import { repetitions } from "../../../support/repetitions.ts";
import { filesOpenIn } from "../../../support/system/open-files.ts";
import { tempDir } from "../../../support/temp.ts";

const scope = fileScope();
const newOptions = async () => ({ dir: tempDir(scope), port: await freePort() });
const messageOf = (work: Promise<unknown>) => work.then(String, (error: Error) => error.message);

test("clients need the password, which the URL and the client options contain", async () => {
  await using server = await openServer(await newOptions());
  expect(server.url).toMatch(/^redis:\/\/default:[\da-f]{48}@127\.0\.0\.1:\d+$/);
  const anonymous = { host: server.host, port: server.port, protocol: 2, enableReadyCheck: false } as const;
  const clients = [new Redis(server.url), new Redis(server.ioredisOptions), new Redis(anonymous)];
  const replies = await Promise.all(clients.map((client) => messageOf(client.dbsize())));
  for (const client of clients) client.disconnect();
  expect(replies).toEqual(["0", "0", "NOAUTH Authentication required."]);
  const client = await createClient(server.nodeRedisOptions).connect();
  expect(await client.configGet("bind")).toEqual({ bind: "127.0.0.1" });
  client.destroy();
  for (const pair of ["appendonly no", "requirepass x", "bind 127.0.0.2", `port ${await freePort()}`])
    expect(await messageOf(server.command("CONFIG", "SET", ...pair.split(" ")))).toContain("immutable");
  expect(await messageOf(server.command("REPLICAOF", "127.0.0.1", server.port))).toContain("always a master");
});

test("calls run in order, and a blocked call delays none", async () => {
  await using server = await openServer(await newOptions());
  const bytes = new Uint8Array([0, 255]);
  const popped = server.command("BLPOP", "list", 0);
  const counts = Array.from({ length: 1000 }, (_, i) => i + 1);
  expect(await Promise.all(counts.map(() => server.command("INCR", "n")))).toEqual(counts);
  await server.command("RPUSH", "list", bytes);
  expect(await popped).toEqual(["list", bytes]);
  await server.command("XADD", "stream", "1-1", "field", "value");
  const [read] = await Promise.all([
    server.command("XREAD", "STREAMS", "stream", 0),
    server.command("DEL", "stream"),
  ]);
  expect(read).toHaveLength(1);
  expect(await server.command("WAITAOF", 1, 0, 0)).toEqual([1, 0]);
  expect(await messageOf(server.command("LPOP", "n"))).toStartWith("WRONGTYPE");
  expect(await messageOf(server.command("SELECT", 1))).toContain("use a client library");
});

test("commandIn keeps the order of the calls, and runs none in another database", async () => {
  await using server = await openServer({ ...(await newOptions()), config: { databases: 4 }, onCrash() {} });
  const { command, commandIn } = server;
  const calls = [
    commandIn(1, "BLPOP", "list", 0),
    commandIn(1, "SET", "k", "v"),
    commandIn(4, "DEL", "k"),
    command("GET", "k"),
    commandIn(1, "MOVE", "k", 0),
    command("GET", "k"),
    commandIn(1, "RPUSH", "list", "a"),
  ];
  expect(await Promise.all(calls.map(messageOf))).toEqual([
    "list,a",
    "OK",
    "ERR DB index is out of range",
    "null",
    "1",
    "v",
    "1",
  ]);
  expect(await messageOf(command("SHUTDOWN"))).toContain("closed");
  expect([await commandIn(1, "DBSIZE"), await command("DBSIZE")]).toEqual([0, 1]);
});

test("command() can kill a slow script after a call in another database", async () => {
  await using server = await openServer({ ...(await newOptions()), config: { "busy-reply-threshold": 1 } });
  const client = new Redis(server.url);
  scope.defer(() => client.disconnect());
  await server.commandIn(1, "PING");
  const script = messageOf(client.eval("while true do end", 0));
  await eventually(async () => (await messageOf(server.commandIn(1, "PING"))).startsWith("BUSY"));
  expect(await messageOf(server.command("SCRIPT", "KILL"))).toBe("OK");
  expect(await script).toContain("killed");
  client.disconnect();
});

test("handles share a server until the last one is closed", async () => {
  const options = await newOptions();
  const [first, second] = await Promise.all([openServer(options), openServer({ dir: `${options.dir}/.` })]);
  expect(await messageOf(openServer({ ...options, config: { hz: 20 } }))).toContain("different config.hz");
  const blocked = messageOf(first.command("BLPOP", "list", 0));
  await eventually(async () => (await second.command<string>("INFO")).includes("blocked_clients:1"));
  await Promise.all([first.close(), first.close()]);
  expect(await blocked).toContain("closed");
  expect(await messageOf(first.command("PING"))).toContain("is closed");
  void second.command("SET", "key", "not awaited");
  await second.close();
  await using third = await openServer({ dir: options.dir, config: { hz: 20, appendonly: true } });
  expect([third.url, await third.command("GET", "key")]).toEqual([first.url, "not awaited"]);
});

test("a restart notifies the application, and restores indexes and functions before any reply", async () => {
  const crashes: unknown[] = [];
  const onCrash = (error: Error, port: number) => void crashes.push([error.message, port]);
  // The search waits for the rebuilt index, however long a busy machine takes.
  const config = { "search-timeout": 0 };
  await using server = await openServer({ ...(await newOptions()), config, onCrash });
  await server.command("FT.CREATE", "index", "SCHEMA", "title", "TEXT");
  const fill = "for i = 1, 20000 do redis.call('HSET', i, 'title', 'running') end";
  await server.command("EVAL", fill, 0);
  await server.command(
    "FUNCTION",
    "LOAD",
    "#!lua name=one\nredis.register_function('one', function() return 1 end)",
  );
  expect(await messageOf(server.command("SHUTDOWN"))).toContain("may have run");
  expect(await server.command("FT.SEARCH", "index", "run", "LIMIT", 0, 0)).toEqual([20_000]);
  expect(await server.command("FCALL", "one", 0)).toBe(1);
  expect(crashes).toEqual([["a client sent SHUTDOWN", server.port]]);
});

test("an ACL file cannot remove the password", async () => {
  const aclfile = `${tempDir(scope)}/users.acl`;
  await Bun.write(aclfile, "user default on nopass ~* +@all\n");
  const options = { ...(await newOptions()), config: { aclfile } };
  expect(await messageOf(openServer(options))).toContain("needs its own default user");
});

test.each<[object, string]>([
  [{ dir: undefined }, "'dir' of openServer must be the path of a directory"],
  [{ dir: "" }, "'dir' of openServer must be the path of a directory"],
  [{ dir: import.meta.path }, "Not a directory"],
  [{ port: 70_000 }, "port must be a whole number"],
  [{ config: { maxmemory: "plenty" } }, "maxmemory"],
  [{ config: { APPENDONLY: false } }, "config.APPENDONLY: the value is always 'yes'"],
  [{ config: { bind: "*" } }, "always '127.0.0.1'"],
  [{ config: { requirepass: "" } }, "it generates the password"],
])("%j is refused", async (options, message) => {
  const error = await openServer({ ...(await newOptions()), ...options } as OpenOptions).catch(
    (cause) => cause,
  );
  expect(error).toBeInstanceOf(StartError);
  expect(error.message).toContain(message);
});

test.skipIf(process.platform !== "linux")(
  "close() leaves no file open, even during an AOF rewrite",
  async () => {
    const options = await newOptions();
    for (let round = 0; round < repetitions(3, 10); round++) {
      const server = await openServer(options);
      await Promise.all([server.command("SET", "key", round), server.command("BGREWRITEAOF")]);
      await server.close();
      expect(filesOpenIn(options.dir)).toBe(0);
    }
  },
);
