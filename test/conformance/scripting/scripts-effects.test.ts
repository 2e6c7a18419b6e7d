// Compares the side effects of scripts with redis-server's: replication, WATCH, blocked clients, keyspace
// notifications, client tracking, MONITOR, the slow log and statistics.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { startRedis, startSubject } from "../../support/servers.ts";
import { listenToStream, type StreamListener } from "../../support/replication/stream-listener.ts";
import { useServerPair } from "../harness/server-pair.ts";
import { expectSameInBothProtocols } from "../harness/dialogue.ts";
import type { ClientGroup, Words } from "../harness/client-group.ts";

const SETS = "redis.call('set','a',1) redis.call('set','b',2)";

/** Builds an EVAL request for a script and its keys. */
const run = (script: string, ...keys: string[]): Words => ["EVAL", script, String(keys.length), ...keys];

describe("script effects replication", () => {
  const scope = fileScope();
  const listeners: StreamListener[] = [];

  beforeAll(async () => {
    const flags = {
      "cluster-enabled": "no",
      "repl-diskless-sync-delay": 0,
      "repl-ping-replica-period": 3600,
    };
    const servers = await Promise.all([startRedis(scope, flags), startSubject(scope, flags)]);
    for (const server of servers) listeners.push(await listenToStream(scope, server));
  }, 60_000);

  test.each<readonly [string, readonly Words[]]>([
    ["a single write propagates like a plain command", [run("redis.call('set','a',1)")]],
    ["several writes propagate atomically", [run(SETS), run("redis.call('get','a')"), ["SET", "c", "3"]]],
    [
      "a script's writes propagate as part of the enclosing transaction",
      [["MULTI"], run(SETS), ["INCR", "a"], ["EXEC"]],
    ],
    [
      "writes made before a script error propagate",
      [run(`${SETS} error('x')`), run(`${SETS} redis.call('incr')`)],
    ],
    [
      "SPOP propagates the members that it removed",
      [["SADD", "s", "x"], run("return redis.call('spop',KEYS[1])", "s")],
    ],
    [
      "writes propagate to the database that the script selected",
      [run("redis.call('select',3) redis.call('set','a',1)"), ["SET", "a", "2"]],
    ],
    [
      "FLUSHDB and FLUSHALL propagate even if the databases are empty",
      [
        ["SELECT", "9"],
        ["SET", "a", "1"],
        ["FLUSHALL"],
        ["FLUSHALL"],
        run("redis.call('flushdb')"),
        run("redis.call('flushall')"),
        ["SET", "b", "1"],
        run("redis.call('flushall') redis.call('set', 'a', 1)"),
        ["SELECT", "0"],
        ["SET", "b", "1"],
      ],
    ],
    ["REPL_NONE suppresses propagation", [run(`redis.set_repl(redis.REPL_NONE) ${SETS}`), ["SET", "c", "3"]]],
    [
      "redis.set_repl selects which writes reach replicas",
      [
        run("redis.call('set','a',1) redis.set_repl(redis.REPL_AOF) redis.call('set','b',1)"),
        run("redis.set_repl(redis.REPL_AOF) redis.call('set','b',1) redis.set_repl(redis.REPL_ALL)"),
        run("redis.set_repl(redis.REPL_REPLICA) redis.call('set','b',1)"),
      ],
    ],
    [
      "PUBLISH propagates",
      [run("redis.call('publish','c','m')"), run(`redis.call('publish','c','m') ${SETS}`)],
    ],
    [
      "SCRIPT LOAD and SCRIPT FLUSH do not propagate",
      [
        ["SCRIPT", "LOAD", "return 1"],
        ["SCRIPT", "FLUSH"],
        ["SET", "a", "1"],
      ],
    ],
  ])("%s", async (_, requests) => {
    const propagated: string[] = [];
    for (const { client, next } of listeners) {
      for (const request of requests) void (await client.ask(...request)); // some scripts fail
      propagated.push(await next());
      await client.must("FLUSHALL");
      await next();
    }
    expect(propagated[1]!.split("\r\n")).toEqual(propagated[0]!.split("\r\n"));
  });
});

const pair = useServerPair("alone");
const same = (dialogue: (group: ClientGroup) => Promise<void>): Promise<void> =>
  expectSameInBothProtocols(pair.servers, (protocol) => ({ a: protocol, b: protocol, c: 2 }), dialogue);

describe("script effects on clients", () => {
  test("a script runs inside a transaction, and its writes abort another client's WATCH", () =>
    same(async (group) => {
      await group.exchange("a", ["WATCH", "a"], ["MULTI"], ["GET", "a"]);
      await group.exchange("b", run(SETS));
      await group.exchange("a", ["EXEC"]);
      await group.exchange(
        "a",
        ["MULTI"],
        run("return redis.call('incr','a')"),
        run("redis.call('x')"),
        ["GET", "a"],
        ["EXEC"],
      );
      await group.exchange(
        "a",
        ["MULTI"],
        run("return redis.call('select','3')"),
        ["GET", "a"],
        ["EXEC"],
        ["GET", "a"],
      );
    }));

  test("blocked clients are served after the script ends", () =>
    same(async (group) => {
      await group.block("b", ["BLPOP", "queue", "0"]);
      await group.exchange("a", run("redis.call('rpush','queue',1,2) return redis.call('llen','queue')"), [
        "LRANGE",
        "queue",
        "0",
        "-1",
      ]);
      await group.untilBlockedCount();
    }));

  test("a script's writes emit keyspace notifications", () =>
    same(async (group) => {
      await group.exchange("c", ["CONFIG", "SET", "notify-keyspace-events", "KEA"]);
      await group.exchange("b", ["PSUBSCRIBE", "__key*"]);
      await group.exchange("a", run(`${SETS} redis.call('del','a') return redis.call('get','a')`));
      await group.untilBlockedCount();
      await group.exchange("c", ["CONFIG", "SET", "notify-keyspace-events", ""]);
    }));

  test("a script's reads are tracked and its writes send invalidations", () =>
    same(async (group) => {
      await group.exchange(
        "b",
        ["HELLO", "3"],
        ["CLIENT", "TRACKING", "ON"],
        run("return redis.call('get',KEYS[1])", "a"),
      );
      await group.exchange("a", run(SETS));
      await group.untilBlockedCount();
      await group.exchange("b", ["EVAL_RO", "return redis.call('get','b')", "1", "c"]);
      await group.exchange("a", run(SETS), run("redis.call('set','c',2)"));
      await group.untilBlockedCount();
    }));

  test("SELECT and redis.setresp in a script do not affect the caller", () =>
    same(async (group) => {
      await group.exchange(
        "a",
        run("redis.setresp(3) redis.call('select',2) redis.call('set','x',1)"),
        ["GET", "x"],
        ["HGETALL", "h"],
      );
      await group.send("a", ["CLIENT", "REPLY", "SKIP"], run("return redis.call('set','y',1)"), ["GET", "y"]);
    }));

  test("MONITOR and the slow log show scripts as Redis does", () =>
    same(async (group) => {
      group.mask(/\+[\d.]+ \[(\d+) [\d.:]+\]/g, "<$1>");
      group.mask(/\+[\d.]+ (?=\[\d+ lua\])/g, "");
      group.mask(/\*6(?:\\r\\n:\d+){3}/g, "*6");
      group.mask(/\$\d+\\r\\n127\.0\.0\.1:\d+/g, "<address>");
      await group.send("b", ["MONITOR"]);
      await group.send("c", ["CONFIG", "SET", "slowlog-log-slower-than", "0"], ["SLOWLOG", "RESET"]);
      await group.exchange(
        "a",
        ["CLIENT", "SETNAME", "caller"],
        run(SETS),
        ["MULTI"],
        run("redis.call('select', 1) redis.call('get', 'a')"),
      );
      await group.exchange(
        "a",
        ["EXEC"],
        run("redis.call('x')"),
        run("("),
        ["EVAL", "", "1"],
        ["EVALSHA", "x", "0"],
        ["FCALL", "x", "0"],
      );
      await group.send("a", ["SLOWLOG", "GET", "-1"]);
      await group.send("c", ["CONFIG", "SET", "slowlog-log-slower-than", "10000"]);
    }));

  test("commandstats and errorstats count scripts and the commands that they call", () =>
    same(async (group) => {
      await group.exchange("c", ["CONFIG", "RESETSTAT"]);
      await group.exchange(
        "a",
        run(SETS),
        run("return redis.pcall('incr','none','x')"),
        run("redis.call('lpush','a',1)"),
        run("error('x')"),
      );
      await group.recordMatch(["INFO", "commandstats"], /(cmdstat_set:calls=\d+)/);
      await group.recordMatch(["INFO", "commandstats"], /(cmdstat_eval:calls=\d+)/);
      await group.recordMatch(["INFO", "errorstats"], /(errorstat_WRONGTYPE:count=\d+)/);
    }));
});

describe("command durations", () => {
  const scope = fileScope();

  test("time spent in Lua is not charged to a command that the script calls", async () => {
    const client = await (await startSubject(scope)).connect();
    const work = "local n = 0 for i = 1, 2e6 do n = n + i end";
    const usOf = async (name: string): Promise<number> =>
      Number(
        new RegExp(`cmdstat_${name}:.*?usec=(\\d+)`).exec(await client.text("INFO", "commandstats"))![1],
      );
    // Retry, because a busy machine can deschedule the process while GET runs.
    const isTimedSeparately = async (): Promise<boolean> => {
      await client.ok("CONFIG", "RESETSTAT");
      await client.must("EVAL", `${work} redis.call('get', KEYS[1]) ${work}`, 1, "a");
      return (await usOf("get")) < (await usOf("eval")) / 4;
    };
    await eventually(isTimedSeparately, "GET takes less than a quarter of the script's time");
  });
});
