// Tests that JSON documents and Bloom filters are ordinary values of a node: expiry, eviction, SCAN, WATCH, client
// tracking, keyspace notifications and scripts.
import { beforeEach, describe, expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { type LineClient, lineClient } from "../../../support/line-client.ts";
import { bareNode } from "../../../support/node.ts";

const node = bareNode(fileScope(), { "maxmemory-eviction-tenacity": "100" });
const client = lineClient(node);
const DOCUMENT = `'{"n":2,"s":"x","on":true,"list":[1,2,3]}'`;

beforeEach(() => void client.must("FLUSHALL"));

function connect(setup: string): LineClient {
  const other = lineClient(node);
  other.must(setup);
  return other;
}

const TYPES = [
  {
    type: "ReJSON-RL",
    create: `JSON.SET k $ ${DOCUMENT}`,
    read: "JSON.GET k $.n",
    change: "JSON.NUMINCRBY k $.n 1",
    noChange: "JSON.DEL k $.missing",
    large: `JSON.SET large $ '"${"x".repeat(100_000)}"'`,
  },
  {
    type: "MBbloom--",
    create: "BF.ADD k a",
    read: "BF.EXISTS k a",
    change: "BF.ADD k b",
    noChange: "BF.EXISTS k b",
    large: "BF.RESERVE large 0.01 100000",
  },
];

describe.each(TYPES)("$type", ({ type, create, read, change, noChange, large }) => {
  beforeEach(() => void client.must(create));

  test("a change keeps the expiry, and an expired key is missing", async () => {
    expect(client.must(`EXPIREAT k 4000000000; ${change}; EXPIRETIME k`)).toBe(4_000_000_000);
    const missing = client.must(read.replace(" k ", " missing "));
    client.must("PEXPIRE k 1");
    await eventually(() => client.must(read) === missing);
    expect(client.must(`${create}; TTL k`)).toBe(-1);
  });

  test("MEMORY USAGE counts the value, and a full node refuses writes or evicts it", () => {
    expect(client.must(`${large}; MEMORY USAGE large`)).toBeWithin(100_000, 200_000);
    try {
      expect(client.ask(`CONFIG SET maxmemory 1; ${create}`)).toStartWith("-OOM");
      client.must(read);
      expect(client.must("CONFIG SET maxmemory-policy allkeys-lru; DBSIZE")).toBe(0);
    } finally {
      client.must("CONFIG SET maxmemory 0 maxmemory-policy noeviction");
    }
  });

  test("SCAN finds the type in any case", () => {
    expect(client.must("SET text v; TYPE k")).toBe(type);
    for (const name of [type, type.toLowerCase(), type.toUpperCase()])
      expect(client.must(`SCAN 0 COUNT 100000 TYPE ${name}`)).toEqual(["0", ["k"]]);
  });

  test("only a change aborts a transaction that watches the key", () => {
    const watcher = connect("WATCH k");
    client.must(noChange);
    expect(watcher.must("MULTI; EXEC")).toEqual([]);
    watcher.must("WATCH k");
    client.must(change);
    expect(watcher.must("MULTI; EXEC")).toBeNull();
  });

  test("a change invalidates a tracked key", () => {
    const tracker = connect(`HELLO 3; CLIENT TRACKING ON; ${read}`);
    client.must(noChange);
    expect(tracker.takeMessages()).toEqual([]);
    client.must(change);
    expect(tracker.takeMessages()).toEqual([["invalidate", ["k"]]]);
  });

  test("a read-only script or function can read, but not write", () => {
    const library = String.raw`#!lua name=lib\nredis.register_function{function_name='run', flags={'no-writes'},
      callback=function(_, args) return redis.call(unpack(args)) end}`;
    client.must(`FUNCTION LOAD REPLACE "${library}"`);
    for (const call of ['EVAL_RO "return redis.call(unpack(ARGV))" 0', "FCALL_RO run 0"]) {
      expect(client.must(`${call} ${read}`)).toEqual(client.must(read));
      expect(client.ask(`${call} ${change}`)).toContain("Write commands are not allowed");
    }
  });
});

test("every key of JSON.MGET is tracked, and its path is not", () => {
  const tracker = connect("HELLO 3; CLIENT TRACKING ON; JSON.MGET a b .; JSON.DEBUG MEMORY c");
  client.must("SET . v; JSON.SET b $ 1; JSON.SET c $ 1");
  expect(tracker.takeMessages()).toEqual(["b", "c"].map((key) => ["invalidate", [key]]));
});

test("HOTKEYS counts every key of JSON.MGET", () => {
  const report = String(
    client.must("HOTKEYS START METRICS 1 NET; JSON.MGET one two .path; HOTKEYS STOP; HOTKEYS GET"),
  );
  expect(["one", "two", ".path"].filter((word) => report.includes(`,${word},`))).toEqual(["one", "two"]);
});

test("each JSON write has its notification in the class d, and a filter has none", () => {
  const subscriber = connect("CONFIG SET notify-keyspace-events Kd; SUBSCRIBE __keyspace@0__:k");
  const requests = `SET k $ ${DOCUMENT}; MSET k $.n 3; MERGE k $.n 4; NUMINCRBY k $.n 1; NUMMULTBY k $.n 2;
    NUMPOWBY k $.n 2; STRAPPEND k $.s '"y"'; TOGGLE k $.on; ARRAPPEND k $.list 4; ARRINSERT k $.list 0 0;
    ARRPOP k $.list; ARRTRIM k $.list 0 1; CLEAR k $.list; DEL k $.n; DEL k`.split(/;\s+/);
  for (const request of requests) client.must(`JSON.${request}`);
  client.must("BF.ADD k a; CONFIG SET notify-keyspace-events Kg; DEL k; JSON.SET k $ 1");
  client.must('CONFIG SET notify-keyspace-events ""');
  const events = requests.map((request) => `json.${request.split(" ")[0]!.toLowerCase()}`);
  expect(subscriber.takeMessages().map((message) => (message as string[])[2])).toEqual([...events, "del"]);
});

describe("a script", () => {
  const run = (body: string): unknown => client.ask(`EVAL "${body}" 0`);

  test("receives an error without a code like any other error", () => {
    client.must("SET text v");
    const args = "'JSON.SET', 'text', '$', 1";
    expect(run(`return redis.pcall(${args}).err`)).toBe("Existing key has wrong Redis type");
    expect(run(`return redis.call(${args})`)).toStartWith("-Existing key has wrong Redis type script: ");
  });

  test("receives the replies of the protocol that it selects", () => {
    client.must(`JSON.SET k $ ${DOCUMENT}`);
    const calls = "{redis.call('JSON.NUMINCRBY', 'k', '$.n', 0), type(redis.call('BF.ADD', 'filter', 'a'))}";
    expect(run(`return ${calls}`)).toEqual(["[2]", "number"]);
    expect(run(`redis.setresp(3) return ${calls}`)).toEqual([[2], "boolean"]);
  });
});
