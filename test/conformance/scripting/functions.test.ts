// Compares FUNCTION and FCALL with redis-server. The same requests go to both servers, and the replies must
// be identical in RESP2 and in RESP3.
import { beforeAll, beforeEach, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { RDB_PAYLOAD_FOOTER } from "../../../assembly/rdb/format.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { run } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import type { Argument } from "../../support/resp.ts";
import { type Server, startRedis, startSubject } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
let redisServer: Server;
let subjectServer: Server;
const clients: { redis: Client; subject: Client }[] = [];

beforeAll(async () => {
  redisServer = await startRedis(scope, { "enable-debug-command": "yes" });
  subjectServer = await startSubject(scope, { "enable-debug-command": "yes", "cluster-enabled": "no" });
  for (const protocol of [2, 3] as const)
    clients.push({
      redis: await redisServer.connect({ protocol }),
      subject: await subjectServer.connect({ protocol }),
    });
}, 60_000);

beforeEach(() => same("FUNCTION", "FLUSH"));

/**
 * Sends a request to both servers, in RESP2 and then in RESP3, and checks that the replies are identical.
 * Returns the RESP3 reply.
 */
async function same(...request: Argument[]): Promise<Buffer> {
  let last: Buffer = Buffer.alloc(0);
  for (const { redis, subject } of clients) {
    const [expected, found] = await Promise.all([redis.reply(...request), subject.reply(...request)]);
    expect([request.join(" "), found.raw.toString("latin1")]).toEqual([
      request.join(" "),
      expected.raw.toString("latin1"),
    ]);
    last = expected.raw;
  }
  return last;
}

const bulk = (raw: Buffer): Buffer => raw.subarray(raw.indexOf("\r\n") + 2, -2);

/** Compares two payloads without their footers, because slotmesh declares an older RDB version. Returns Redis's. */
async function sameDump(...request: Argument[]): Promise<Buffer> {
  const { redis, subject } = clients[0]!;
  const [expected, found] = [
    bulk((await redis.reply(...request)).raw),
    bulk((await subject.reply(...request)).raw),
  ];
  expect(found.subarray(0, -RDB_PAYLOAD_FOOTER)).toEqual(expected.subarray(0, -RDB_PAYLOAD_FOOTER));
  return expected;
}

const library = (code: string, name = "lib"): string => `#!lua name=${name}\n${code}`;
const registerFunction = (body: string, name = "f"): string =>
  `redis.register_function('${name}', function(keys, args) ${body} end)`;

describe("FUNCTION LOAD accepts and rejects the same libraries as Redis", () => {
  test.each([
    "",
    "x",
    "#!",
    "#!\n",
    "#!lua name=lib",
    "#!lua\n",
    "#! name=lib\n",
    "#!lua name=a name=b\n",
    "#!lua name=lib foo=bar\n",
    "#!lua NAME=\"lib\"\nredis.register_function('f', function() return 1 end)",
    '#!lua name="lib\n',
    "#!lua name=a-b\n",
    "#!lua name=\n",
    "#!LUA name=lib\nredis.register_function('f', function() return 1 end)",
    "#!python name=lib\n",
    library(""),
    library("x ="),
    library("error('no')"),
    library("error({err='MY no'})"),
    library("error({})"),
    library("return redis.call('ping')"),
    library("return math.random()"),
    library("while true do end"),
    library("return _G"),
    library("x = 1"),
    library("redis.x = 1"),
    library("local t = redis.sha1hex"),
    library("redis.register_function()"),
    library("redis.register_function('f')"),
    library("redis.register_function('f', 1)"),
    library("redis.register_function(nil, function() end)"),
    library("redis.register_function('f', function() end, {})"),
    library("redis.register_function('a b', function() end)"),
    library("redis.register_function('', function() end)"),
    library(`${registerFunction("return 1")} ${registerFunction("return 2")}`),
    library("redis.register_function({})"),
    library("redis.register_function{function_name='f'}"),
    library("redis.register_function{callback=function() end}"),
    library("redis.register_function{function_name={}}"),
    library("redis.register_function{callback=1}"),
    library("redis.register_function{description={}}"),
    library("redis.register_function{flags=1}"),
    library("redis.register_function{flags={'x'}}"),
    library("redis.register_function{flags={{}}}"),
    library("redis.register_function{other=1}"),
    library("redis.register_function{1}"),
    library("redis.register_function{[{}]=1}"),
    library(
      "redis.register_function{FUNCTION_name='f', callback=function() return 1 end, description='what it does', flags={'No-Writes', 'allow-stale'}}",
    ),
    library("redis.log(redis.LOG_NOTICE, redis.REDIS_VERSION, redis.REDIS_VERSION_NUM)"),
    library(`redis.register_function(12, function() return 1 end)`),
  ])("%j", async (code) => {
    await same("FUNCTION", "LOAD", "REPLACE", code);
    await same("FUNCTION", "LIST", "WITHCODE");
    await same("FUNCTION", "STATS");
    await same("FCALL", "f", 0);
  });
});

describe("a function runs in the same Lua environment as in Redis", () => {
  test.each([
    "return {keys, args}",
    "return keys[1] .. args[2]",
    "return {#keys, #args}",
    "return redis.call('set', keys[1], args[1])",
    "return redis.call('nosuch')",
    "return redis.pcall('nosuch')",
    "error('no')",
    "error({err='MY no'})",
    "return KEYS",
    "x = 1",
    "redis.x = 1",
    "redis.register_function('g', function() end)",
    "return redis.breakpoint()",
    "return redis.replicate_commands()",
    "return cjson.encode({1, 2, {a = cjson.null}})",
    "return {math.floor(1.5), string.rep('a', 3), type(bit), type(struct), type(cmsgpack)}",
    "redis.setresp(3) return redis.call('config', 'get', 'maxmemory')",
    "redis.setresp(3) return true",
    "return getmetatable(_G).__index",
    "getmetatable(_G).__index.redis = 1",
    "return redis.acl_check_cmd('get', 'x')",
    "return {redis.REDIS_VERSION, redis.sha1hex('x')}",
    "return redis.call('fcall', 'f', 0)",
  ])("%s", async (body) => {
    await same("FUNCTION", "LOAD", "REPLACE", library(`${registerFunction(body)}`));
    await same("FCALL", "F", 1, "k", "a", "b\0\xff");
    await same("FCALL_RO", "f", 1, "k", "a", "b");
    await same("GET", "k");
    await same("DEL", "k");
  });

  test("a library's functions share its locals, and cannot use a saved register_function after loading", async () => {
    const code = library(
      `local count, register = 0, redis.register_function
       ${registerFunction("count = count + 1 return {count, type(redis.call)}")}
       ${registerFunction("register('h', function() end)", "g")}`,
    );
    await same("FUNCTION", "LOAD", code);
    await same("FCALL", "f", 0);
    await same("FCALL", "f", 0);
    await same("FCALL", "g", 0);
  });

  test("function flags are enforced", async () => {
    const writes = "redis.call('set', 'x', 1)";
    const flagged = (flags: string): string =>
      library(
        `redis.register_function{function_name='f', callback=function() return ${writes} end, flags={${flags}}}`,
      );
    for (const flags of ["", "'no-writes'", "'no-cluster'", "'allow-oom'"]) {
      await same("FUNCTION", "LOAD", "REPLACE", flagged(flags));
      await same("FCALL", "f", 0);
      await same("FCALL_RO", "f", 0);
    }
  });
});

test("invalid and unusual FCALL and FUNCTION requests get Redis's replies", async () => {
  await same("FUNCTION", "LOAD", library(registerFunction("return 1")));
  for (const request of [
    ["FCALL"],
    ["FCALL", "f"],
    ["FCALL", "f", "x"],
    ["FCALL", "f", 1],
    ["FCALL", "f", -1],
    ["FCALL", "nosuch", "x"],
    ["FUNCTION"],
    ["FUNCTION", "LOAD"],
    ["FUNCTION", "LOAD", "REPLACE"],
    ["FUNCTION", "LOAD", "FOO", library(registerFunction("return 1"))],
    ["FUNCTION", "LOAD", library(registerFunction("return 1"))],
    ["FUNCTION", "LOAD", library(registerFunction("return 1"), "other")],
    ["FUNCTION", "LOAD", library(registerFunction("return 1", "F"), "other")],
    ["FUNCTION", "DELETE", "nosuch"],
    ["FUNCTION", "DELETE", "LIB"],
    ["FUNCTION", "FLUSH", "x"],
    ["FUNCTION", "FLUSH", "SYNC", "x"],
    ["FUNCTION", "KILL"],
    ["FUNCTION", "STATS", "x"],
    ["FUNCTION", "LIST", "x"],
    ["FUNCTION", "LIST", "LIBRARYNAME"],
    ["FUNCTION", "LIST", "WITHCODE", "WITHCODE"],
    ["FUNCTION", "LIST", "LIBRARYNAME", "a", "LIBRARYNAME", "b"],
    ["FUNCTION", "LIST", "libraryname", "L*", "withcode"],
    ["FUNCTION", "LIST", "LIBRARYNAME", "x*"],
    ["EVAL", "return redis.call('function', 'list')", 0],
    ["COMMAND", "GETKEYS", "FCALL", "f", 2, "a", "b", "c"],
  ])
    await same(...request);
  for (const client of clients.flatMap((pair) => Object.values(pair)).slice(0, 2))
    await client.ok("FUNCTION", "DELETE", "lib");
  await same("FUNCTION", "LIST");
});

describe("FUNCTION DUMP and FUNCTION RESTORE", () => {
  const code = library(
    registerFunction(
      "return 1 -- and a remark that is long enough to be compressed, enough to be compressed",
    ),
  );

  test("payloads are identical to Redis's, and are restored with every policy", async () => {
    await sameDump("FUNCTION", "DUMP");
    await same("FUNCTION", "LOAD", "REPLACE", code);
    const dumped = await sameDump("FUNCTION", "DUMP");
    await same("FUNCTION", "RESTORE", dumped);
    await same("FUNCTION", "RESTORE", dumped, "REPLACE");
    await same("FUNCTION", "FLUSH");
    await same("FUNCTION", "LOAD", "REPLACE", library(registerFunction("return 2"), "other"));
    await same("FUNCTION", "RESTORE", dumped);
    await same("FUNCTION", "RESTORE", dumped, "REPLACE");
    await same("FCALL", "f", 0);
    await same("FUNCTION", "RESTORE", dumped, "flush");
    await same("FCALL", "f", 0);
    await same("FUNCTION", "LIST");
  });

  test("invalid payloads are rejected with Redis's errors", async () => {
    const nothing = await sameDump("FUNCTION", "DUMP");
    const damaged = Buffer.from(nothing);
    damaged[5] = 255 - (damaged[5] ?? 0);
    for (const payload of ["", "x", "twelve bytes", damaged]) await same("FUNCTION", "RESTORE", payload);
    await same("FUNCTION", "RESTORE", "x", "FOO");
    await same("FUNCTION", "ReStore", nothing, "FLUSH", "APPEND");
    await same("FUNCTION", "RESTORE");
    await same("SET", "key", "value");
    await same("FUNCTION", "RESTORE", await sameDump("DUMP", "key"));
  });
});

test("a long-running function causes BUSY errors, appears in FUNCTION STATS, and is stopped by FUNCTION KILL", async () => {
  await same("FUNCTION", "LOAD", library(registerFunction("while true do end")));
  await same("CONFIG", "SET", "busy-reply-threshold", 20);
  const results: string[][] = [];
  for (const server of [redisServer, subjectServer]) {
    const caller = await server.connect();
    const observer = await server.connect();
    const text = async (...request: string[]): Promise<string> =>
      (await observer.reply(...request)).raw.toString();
    const ended = caller.reply("FCALL", "F", 1, "key", "a b");
    await eventually(async () => (await text("GET", "a")).startsWith("-BUSY"));
    const stats = await text("FUNCTION", "STATS");
    expect(stats).toMatch(/duration_ms\r\n:\d+\r\n/);
    results.push([
      stats.replace(/:\d+\r\n(?=\$7)/, ":n"),
      await text("GET", "a"),
      await text("SCRIPT", "KILL"),
      await text("FUNCTION", "KILL"),
      (await ended).raw.toString(),
      await text("FUNCTION", "STATS"),
    ]);
  }
  expect(results[1]).toEqual(results[0]!);
  await same("CONFIG", "SET", "busy-reply-threshold", 5000);
});

test("functions survive FLUSHALL and DEBUG RELOAD", async () => {
  await same("FUNCTION", "LOAD", "REPLACE", library(registerFunction("return 'here'")));
  await same("FLUSHALL");
  await same("FCALL", "f", 0);
  await same("DEBUG", "RELOAD");
  await same("FCALL", "f", 0);
  await same("DEBUG", "RELOAD", "NOFLUSH");
  await same("DEBUG", "RELOAD", "NOFLUSH", "MERGE");
  await same("FUNCTION", "LIST", "WITHCODE");
});

test("each server loads functions from the other's RDB and AOF files", async () => {
  const kinds = [startRedis, startSubject];
  const code = library(registerFunction("return 'from the file'"));
  for (const [write, read] of [kinds, kinds.toReversed()] as const)
    for (const flags of variants(
      [
        { save: "" },
        { appendonly: "yes", save: "" },
        { appendonly: "yes", "aof-use-rdb-preamble": "no", save: "" },
      ],
      0,
      2,
    )) {
      const writer = await write!(scope, { ...flags, "cluster-enabled": "no" });
      const client = await writer.connect();
      await client.text("FUNCTION", "LOAD", code);
      if ("appendonly" in flags) {
        await client.must("BGREWRITEAOF");
        await eventually(async () => (await client.text("INFO")).includes("aof_rewrite_in_progress:0"));
        await client.text("FUNCTION", "LOAD", library(registerFunction("return 'later'", "g"), "other"));
      } else await client.ok("SAVE");
      await writer.stop();
      const reader = await read!(scope, { ...flags, "cluster-enabled": "no" }, { dir: writer.dir });
      const loaded = await reader.connect();
      expect(await loaded.ask("FCALL", "f", 0)).toBe("from the file");
      if ("appendonly" in flags) expect(await loaded.ask("FCALL", "g", 0)).toBe("later");
      await reader.stop();
    }
});

test("redis-cli --functions-rdb fetches the functions but no keys", async () => {
  const source = await subjectServer.connect();
  await source.text("FUNCTION", "LOAD", "REPLACE", library(registerFunction("return 'fetched'")));
  await source.ok("SET", "key", "value");
  const dir = tempDir(scope);
  const command = ["redis-cli", "-p", String(subjectServer.port), "--functions-rdb", join(dir, "dump.rdb")];
  const { code, output } = await run(command);
  expect(code, output).toBe(0);
  const reader = await (await startRedis(scope, {}, { dir })).connect();
  expect(await reader.ask("FCALL", "f", 0)).toBe("fetched");
  expect(await reader.ask("DBSIZE")).toBe(0);
  await source.ok("FLUSHALL");
});

test("Redis and slotmesh replicas receive functions in a full sync and in the replication stream", async () => {
  const libraryReturning = (text: string): string =>
    library(
      `redis.register_function{function_name='f', callback=function() return '${text}' end, flags={'no-writes'}}`,
    );
  for (const master of [redisServer, subjectServer]) {
    const client = await master.connect();
    for (const start of variants([startRedis, startSubject], master === redisServer ? 1 : 0)) {
      const server = await start(scope, { "cluster-enabled": "no" });
      const replica = await server.connect();
      const replies = (wanted: string): Promise<boolean> =>
        eventually(async () => (await replica.ask("FCALL_RO", "f", 0)) === wanted);
      await client.text("FUNCTION", "LOAD", "REPLACE", libraryReturning("copied"));
      await replica.ok("REPLICAOF", "127.0.0.1", master.port);
      await replies("copied");
      await client.text("FUNCTION", "LOAD", "REPLACE", libraryReturning("changed"));
      await replies("changed");
      await client.ok("FUNCTION", "DELETE", "lib");
      await replies("-ERR Function not found");
      await server.stop();
    }
  }
}, 60_000);

test("a full sync replaces the libraries only after the running function has ended", async () => {
  const endless =
    "redis.register_function{function_name='endless', callback=function() while true do end end, flags={'no-writes'}}";
  const server = await startSubject(scope, { "cluster-enabled": "no", "busy-reply-threshold": 20 });
  const [replica, caller] = [await server.connect(), await server.connect()];
  await (
    await redisServer.connect()
  ).text("FUNCTION", "LOAD", "REPLACE", library(registerFunction("return 1")));
  await replica.ok("CONFIG", "SET", "replica-serve-stale-data", "yes");
  await replica.text("FUNCTION", "LOAD", library(endless, "mine"));
  const master = await redisServer.connect();
  const handshakes = async (): Promise<number> =>
    (await master.text("CLIENT", "LIST")).split("cmd=ping").length;
  const before = await handshakes();
  const ended = caller.pipeline([
    ["REPLICAOF", "127.0.0.1", redisServer.port],
    ["FCALL", "endless", 0],
  ]);
  await eventually(async () => (await handshakes()) > before, "the replica has connected");
  expect(await replica.ask("PING")).toStartWith("-BUSY");
  await replica.ok("FUNCTION", "KILL");
  expect((await ended)[1]!.raw.toString()).toContain("killed by user");
  await eventually(async () => (await replica.text("INFO", "replication")).includes("link_status:up"));
  expect(await replica.ask("FCALL", "endless", 0)).toBe("-ERR Function not found");
  await server.stop();
});
