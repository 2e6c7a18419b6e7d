// Compares EVAL, EVALSHA and SCRIPT with redis-server's. The scripts run in order on both servers and share
// one keyspace. Every reply must be byte-identical, in RESP2 and in RESP3.
import { beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import type { Argument } from "../../support/resp.ts";
import { startRedis, startSubject } from "../../support/servers.ts";
import { areServedByProxy, usePinnedSubject } from "../harness/pinned.ts";

const pinned = usePinnedSubject();
const scope = fileScope();
const clients: { redis: Client; subject: Client; proxy: Client }[] = [];

beforeAll(async () => {
  const redis = await startRedis(scope);
  const subject = await startSubject(scope, { "cluster-enabled": "no" });
  for (const protocol of [2, 3] as const) {
    const pair = { redis: await redis.connect(), subject: await subject.connect() };
    await pair.redis.must("HELLO", protocol);
    await pair.subject.must("HELLO", protocol);
    clients.push({ ...pair, proxy: await pinned.connect({ protocol }) });
  }
}, 60_000);

/** Asserts that both servers reply with the same bytes, in RESP2 and in RESP3. */
async function same(...request: Argument[]): Promise<void> {
  for (const { redis, subject, proxy } of clients) {
    const [expected, found] = await Promise.all([redis.reply(...request), subject.reply(...request)]);
    expect(found.raw.toString("latin1")).toBe(expected.raw.toString("latin1"));
    if (!areServedByProxy([request])) continue;
    expect((await proxy.reply(...request)).raw.toString("latin1"), "through the proxy").toBe(
      expected.raw.toString("latin1"),
    );
  }
}

/** One script per line. `\n` and `\0` are escapes for newline and NUL. */
const lines = readFileSync(`${import.meta.dir}/scripts.txt`, "utf8")
  .trimEnd()
  .split("\n");

describe("scripts without keys or arguments", () => {
  test.each(lines)("%s", (line) => same("EVAL", line.replaceAll("\\n", "\n").replaceAll("\\0", "\0"), 0));
});

const GET = "return redis.call('get', KEYS[1])";
const GET_SHA = "4e6d8fc8bb01276962cce5371fa795a7763657ae";

test.each<readonly Argument[]>([
  ["EVAL", "return {#KEYS, #ARGV, KEYS[1], ARGV[2]}", 2, "a", "b", "c", "d\0\xff"],
  ["EVAL", "return 1", "x"],
  ["EVAL", "return 1", 1],
  ["EVAL", "return 1", -1],
  ["EVAL", "return 1"],
  ["EVAL_RO", "return redis.call('set', KEYS[1], 1)", 1, "k"],
  ["EVAL_RO", "return redis.pcall('publish', 'a', 'b')", 0],
  ["EVAL_RO", GET, 1, "k"],
  ["EVAL_RO", "#!lua\nreturn 1", 0],
  ["EVALSHA", GET_SHA.replace("4", "5"), 1, "k"],
  ["EVALSHA", "short", "x"],
  ["SCRIPT", "LOAD", GET],
  ["SCRIPT", "LOAD", "return ("],
  ["SCRIPT", "EXISTS", GET_SHA, GET_SHA.toUpperCase(), "x", "0".repeat(40)],
  ["EVALSHA", GET_SHA, 1, "k"],
  ["EVALSHA", GET_SHA.toUpperCase(), 1, "k"],
  ["EVALSHA_RO", GET_SHA, 1, "k"],
  ["EVALSHA", GET_SHA, "x", "k"],
  ["SCRIPT", "KILL"],
  ["SCRIPT", "DEBUG", "NO"],
  ["SCRIPT", "DEBUG", "x"],
  ["SCRIPT", "FLUSH", "NOW"],
  ["SCRIPT", "FLUSH", "SYNC", "x"],
  ["SCRIPT", "NOSUCH"],
  ["SCRIPT", "FLUSH"],
  ["SCRIPT", "EXISTS", GET_SHA],
  ["EVALSHA", GET_SHA, 1, "k"],
  ["SCRIPT", "FLUSH", "async"],
  ["EVAL", "#!lua", 0],
  ["EVAL", "#!lua\nerror('x')", 0],
  ["EVAL", "#!lua flags=no-writes\nreturn redis.call('set', KEYS[1], 1)", 1, "k"],
  ["EVAL", "#!lua flags=no-writes,allow-stale\nreturn redis.call('get', KEYS[1])", 1, "k"],
  ["EVAL", "#!lua flags=nosuch\nreturn 1", 0],
  ["EVAL", "#!lua flags=\nreturn 1", 0],
  ["EVAL", "#!lua name=x\nreturn 1", 0],
  ["EVAL", "#!python\nreturn 1", 0],
  ["EVAL", "#!lua flags=no-cluster\nreturn 1", 0],
])("%s %s %s", (...request) => same(...request));

test("a script that exceeds lua-memory-limit fails, and cached scripts still run", async () => {
  const { subject } = clients[0]!;
  await subject.ok("CONFIG", "SET", "lua-memory-limit", "16mb");
  const sha = await subject.text("SCRIPT", "LOAD", "return 'well'");
  for (const greedy of ["local t = {} for i = 1, 1e9 do t[i] = {} end", "return string.rep('x', 2^30)"]) {
    const reply = await subject.reply("EVAL", greedy, 0);
    expect(reply.raw.toString()).toBe("-ERR not enough memory for the script\r\n");
    expect(await subject.text("EVALSHA", sha, 0)).toBe("well");
  }
});
