// Tests CLUSTER SLOT-STATS on an in-process node, with exact byte counts as Redis documents them. The
// conformance tests cannot cover the command because their reference, redis-server 7.0, does not have it.
import { describe, expect, test } from "bun:test";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { encodeRequest, plain, ReplyReader, type Argument, type Plain } from "../../../support/resp.ts";

const scope = fileScope();

const KEY_SLOT = 12539; // Hash slot of `key`.
const NET = ["network-bytes-in", "network-bytes-out"];

function clusterNode(enabledStats: string, directives: Readonly<Record<string, string>> = {}): Node {
  const node = bareNode(scope, {
    "cluster-enabled": "yes",
    "cluster-solo": "no",
    "cluster-slot-stats-enabled": enabledStats,
    ...directives,
  });
  node.cluster!.start(false);
  expect(new Peer(node).ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383)).toBe("+OK\r\n");
  return node;
}

function parse(text: string): Plain {
  const reader = new ReplyReader();
  reader.feed(Buffer.from(text, "latin1"));
  const read = reader.next();
  expect(reader.rest.length).toBe(0);
  return plain(read!.value);
}

type Row = readonly [slot: number, pairs: readonly (string | number)[]];

/**
 * Returns the metrics in `names` for each slot, omitting slots where all of these metrics are 0. The default
 * metrics are the key count and the network bytes in and out.
 */
function metricsBySlot(node: Node, names = ["key-count", ...NET]): Record<number, number[]> {
  const reply = new Peer(node).ask("CLUSTER", "SLOT-STATS", "SLOTSRANGE", 0, 16383);
  const [head, ...texts] = reply.split(/(?=\*2\r\n:)/);
  expect([head, texts.length]).toEqual(["*16384\r\n", 16384]);
  // Parsing every row is slow, so skip the rows whose metrics are all zero.
  const rows = texts.filter((text) => /[a-z]\r\n:[^0]/.test(text)).map(parse) as unknown as Row[];
  const found: Record<number, number[]> = {};
  for (const [slot, pairs] of rows) {
    const numbers = names.map((name) => Number(pairs[pairs.indexOf(name) + 1]));
    if (numbers.some((number) => number !== 0)) found[slot] = numbers;
  }
  return found;
}

const slotOf = (node: Node, key: string): number =>
  Number(new Peer(node).ask("CLUSTER", "KEYSLOT", key).slice(1));

describe("requests and replies", () => {
  test("are counted for the slot of their key, including inline requests", () => {
    const node = clusterNode("yes");
    const peer = new Peer(node);
    peer.must("SET", "key", "value");
    expect(metricsBySlot(node)).toEqual({ [KEY_SLOT]: [1, 33, 5] });
    peer.mustChunk("GET key\r\n");
    expect(metricsBySlot(node)).toEqual({ [KEY_SLOT]: [1, 42, 16] });
    peer.must("INFO");
    peer.must("PING");
    expect(metricsBySlot(node)).toEqual({ [KEY_SLOT]: [1, 42, 16] });
  });

  test("are counted individually in a pipeline, regardless of chunk boundaries", () => {
    const keys = Array.from({ length: 3000 }, (_, i) => `key:${i}`);
    const batch = Buffer.concat(keys.map((key) => encodeRequest(["SET", key, key])));
    const expected: Record<number, number[]> = {};
    const node = clusterNode("yes");
    for (const key of keys) {
      const sums = (expected[slotOf(node, key)] ??= [0, 0, 0]);
      sums[0]! += 1;
      sums[1]! += encodeRequest(["SET", key, key]).length;
      sums[2]! += 5;
    }
    const peer = new Peer(node);
    for (let at = 0; at < batch.length; at += 7777) peer.mustChunk(batch.subarray(at, at + 7777));
    expect(metricsBySlot(node)).toEqual(expected);
  });

  test("are counted exactly around the point where a batch of about a thousand calls is summed", () => {
    const node = clusterNode("yes");
    const peer = new Peer(node);
    const others = [
      ["LPUSH", "key", "a"],
      ["MULTI"],
      ["LLEN", "key"],
      ["LPOS", "key", "a"],
      ["EXEC"],
      ["SORT", "key", "ALPHA"],
    ];
    for (let count = 1018; count <= 1022; count++) {
      const requests = [...Array.from({ length: count }, () => ["LLEN", "key"]), ...others, ["DEL", "key"]];
      const batch = Buffer.concat(requests.map((words) => encodeRequest(words)));
      const replies = peer.chunk(batch).replace(/\+OK\r\n(\+QUEUED\r\n)+/, "");
      expect(metricsBySlot(node)).toEqual({ [KEY_SLOT]: [0, batch.length, replies.length] });
      peer.must("CONFIG", "RESETSTAT");
    }
  });

  test("of a transaction are counted including MULTI and EXEC, but without the OK and QUEUED replies", () => {
    const node = clusterNode("yes");
    const peer = new Peer(node);
    peer.must("MULTI");
    peer.must("SET", "key", "value");
    expect(metricsBySlot(node)).toEqual({});
    peer.must("GET", "key");
    peer.must("EXEC");
    expect(metricsBySlot(node)).toEqual({
      [KEY_SLOT]: [1, 33 + 22 + 15 + 14, "*2\r\n+OK\r\n$5\r\nvalue\r\n".length],
    });
  });

  test("of a discarded transaction are not counted", () => {
    const node = clusterNode("yes");
    const peer = new Peer(node);
    peer.must("MULTI");
    peer.must("SET", "key", "value");
    peer.must("DISCARD");
    expect(metricsBySlot(node)).toEqual({});
  });

  test("of a blocking command are counted when the client is unblocked", () => {
    const node = clusterNode("yes");
    const [waiting, pushing] = [new Peer(node), new Peer(node)];
    waiting.must("BLPOP", "key", 0);
    expect(metricsBySlot(node, ["cpu-usec", ...NET])).toEqual({});
    pushing.must("LPUSH", "key", "value");
    expect(waiting.takeOutput()).toBe("*2\r\n$3\r\nkey\r\n$5\r\nvalue\r\n");
    expect(metricsBySlot(node)).toEqual({ [KEY_SLOT]: [0, 31 + 35, 4 + 24] });
  });

  test("add no output bytes when CLIENT REPLY is OFF", () => {
    const node = clusterNode("yes");
    const peer = new Peer(node);
    peer.must("CLIENT", "REPLY", "OFF");
    peer.must("SET", "key", "value");
    expect(metricsBySlot(node)).toEqual({ [KEY_SLOT]: [1, 33, 0] });
  });

  test("postponed by CLIENT PAUSE are counted once", async () => {
    const node = clusterNode("yes");
    const peer = new Peer(node);
    peer.must("CLIENT", "PAUSE", 100_000, "WRITE");
    const paused = new Peer(node);
    paused.must("SET", "key", "value");
    peer.must("CLIENT", "UNPAUSE");
    await eventually(() => paused.takeOutput() === "+OK\r\n", "the reply");
    expect(metricsBySlot(node)).toEqual({ [KEY_SLOT]: [1, 33, 5] });
  });
});

test("sharded Pub/Sub messages are counted per subscriber, and regular messages are not counted", () => {
  const node = clusterNode("yes");
  const slot = slotOf(node, "channel");
  const [subscriber, publisher] = [new Peer(node), new Peer(node)];
  subscriber.must("SSUBSCRIBE", "channel");
  expect(metricsBySlot(node)).toEqual({ [slot]: [0, 34, 38] });
  new Peer(node).must("SSUBSCRIBE", "channel");
  publisher.must("CONFIG", "RESETSTAT");
  publisher.must("SPUBLISH", "channel", "hello");
  expect(metricsBySlot(node)).toEqual({ [slot]: [0, 42, 4 + 2 * 42] });
  publisher.must("CONFIG", "RESETSTAT");
  subscriber.must("SUBSCRIBE", "other");
  publisher.must("PUBLISH", "other", "hello");
  expect(metricsBySlot(node)).toEqual({});
});

test("a message delivered to its own publisher is counted once", () => {
  const node = clusterNode("yes");
  const slot = slotOf(node, "channel");
  const peer = new Peer(node);
  peer.must("HELLO", 3);
  peer.must("SSUBSCRIBE", "channel");
  peer.must("CONFIG", "RESETSTAT");
  expect(peer.ask("SPUBLISH", "channel", "hello").length).toBe(46);
  expect(metricsBySlot(node)).toEqual({ [slot]: [0, 42, 46] });
});

describe("cpu-usec", () => {
  test("adds up to the total in INFO commandstats, even when calls are timed in batches", () => {
    const node = clusterNode("cpu");
    const peer = new Peer(node);
    const requests = Array.from({ length: 5000 }, (_, i) => [
      i % 50 === 0 ? "LPUSH" : "SADD",
      `${i % 50}`,
      "x",
    ]);
    peer.mustChunk(Buffer.concat(requests.map((words) => encodeRequest(words))));
    peer.must("MULTI");
    for (let i = 1; i < 10; i++) peer.must("SCARD", "{1}");
    peer.must("EXEC");
    const text = peer.ask("INFO", "commandstats");
    const used = [...text.matchAll(/cmdstat_(?:lpush|sadd|scard):calls=\d+,usec=(\d+)/g)].map(([, us]) =>
      Number(us),
    );
    const reported = Object.values(metricsBySlot(node, ["cpu-usec"])).flat();
    const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);
    expect(used.length).toBe(3);
    expect(reported.length).toBeGreaterThan(10);
    expect(Math.abs(sum(reported) - sum(used))).toBeLessThan(60); // Each slot's value is rounded down.
  });
});

describe("statistics", () => {
  test("are reset by CONFIG RESETSTAT and when the slot changes owner", () => {
    const node = clusterNode("yes");
    const peer = new Peer(node);
    for (const key of ["key", "other"]) peer.must("SET", key, "value");
    peer.must("CLUSTER", "DELSLOTS", KEY_SLOT);
    peer.must("CLUSTER", "ADDSLOTS", KEY_SLOT);
    expect(metricsBySlot(node, NET)).toEqual({ [slotOf(node, "other")]: [35, 5] });
    peer.must("CONFIG", "RESETSTAT");
    expect(metricsBySlot(node, NET)).toEqual({});
  });

  test("follow cluster-slot-stats-enabled, which can be changed at run time", () => {
    const node = clusterNode("no");
    const peer = new Peer(node);
    const names = (): Plain => {
      const [[, pairs]] = parse(peer.ask("CLUSTER", "SLOT-STATS", "SLOTSRANGE", 5, 5)) as unknown as [Row];
      return pairs.filter((_, i) => i % 2 === 0);
    };
    expect(names()).toEqual(["key-count"]);
    peer.must("SET", "key", "value");
    for (const [enabledStats, shown, expected] of [
      ["yes", "yes", ["key-count", "memory-bytes", "cpu-usec", ...NET]],
      ["NET cpu", "cpu net", ["key-count", "cpu-usec", ...NET]],
      ["mem", "mem", ["key-count", "memory-bytes"]],
      ["cpu mem net", "yes", ["key-count", "memory-bytes", "cpu-usec", ...NET]],
      ["no", "no", ["key-count"]],
    ] as const) {
      expect(peer.ask("CONFIG", "SET", "cluster-slot-stats-enabled", enabledStats)).toBe("+OK\r\n");
      expect(names()).toEqual(expected);
      expect(parse(peer.ask("CONFIG", "GET", "cluster-slot-stats-enabled"))).toEqual([
        "cluster-slot-stats-enabled",
        shown,
      ]);
    }
    expect(peer.ask("CONFIG", "SET", "cluster-slot-stats-enabled", "disk")).toStartWith(
      "-ERR CONFIG SET failed",
    );
  });
});

describe("memory-bytes", () => {
  const bytesOf = (node: Node, slot: number): number => metricsBySlot(node, ["memory-bytes"])[slot]?.[0] ?? 0;

  test("reports the memory of a slot's keys and returns to 0 when they are deleted", () => {
    const node = clusterNode("mem");
    const peer = new Peer(node);
    expect(metricsBySlot(node, ["memory-bytes"])).toEqual({});
    for (let i = 0; i < 2000; i++) peer.must("SET", `{key}${i}`, "x".repeat(i % 300));
    peer.must("SADD", "{key}set", ...Array.from({ length: 3000 }, (_, i) => `member:${i + 1000}`));
    peer.must("HSET", "{key}hash", ...Array.from({ length: 400 }, (_, i) => "x".repeat(i % 97) + i)); // All fields and values are distinct.
    peer.must("RPUSH", "{key}list", ...Array.from({ length: 30 }, () => "x".repeat(1000)));
    const reported = bytesOf(node, KEY_SLOT);
    const used = node.memory.usedBytes;
    expect(reported).toBe(Math.trunc(reported));
    peer.must(
      "DEL",
      "{key}set",
      "{key}hash",
      "{key}list",
      ...Array.from({ length: 2000 }, (_, i) => `{key}${i}`),
    );
    while (node.keys.reclaim.release(1000));
    expect(Math.abs(reported / (used - node.memory.usedBytes) - 1)).toBeLessThan(0.05); // Collection sizes are estimated from five elements.
    expect(bytesOf(node, KEY_SLOT)).toBe(0);
  });

  test("is computed asynchronously for many keys, but synchronously inside EXEC", async () => {
    const node = clusterNode("mem");
    const peer = new Peer(node);
    const keys = Array.from({ length: 30_000 }, (_, i) => encodeRequest(["SET", `{${i % 3}}${i}`, "value"]));
    peer.mustChunk(Buffer.concat(keys));
    const request = ["CLUSTER", "SLOT-STATS", "ORDERBY", "memory-bytes", "LIMIT", "3"] as const;
    peer.submit(...request);
    peer.submit("PING");
    expect(peer.takeOutput()).toBe("");
    expect(new Peer(node).ask("PING")).toBe("+PONG\r\n");
    const gone = new Peer(node);
    gone.submit(...request);
    gone.close();
    await eventually(() => peer.peek().endsWith("+PONG\r\n"), "the reply");
    const later = parse(peer.takeOutput().replace(/\+PONG\r\n$/, "")) as unknown as Row[];
    expect(later.map(([slot]) => slot).toSorted()).toEqual(
      ["0", "1", "2"].map((tag) => slotOf(node, tag)).toSorted(),
    );
    for (const [, pairs] of later) expect(pairs[1]).toBe(10_000);
    peer.must("MULTI");
    peer.must(...request);
    expect(parse(peer.ask("EXEC"))).toEqual([later as unknown as Plain]);
  });
});

describe("the METRIC option", () => {
  const read = (peer: Peer, metric: string): string =>
    peer.ask("CLUSTER", "SLOT-STATS", "SLOTSRANGE", KEY_SLOT, KEY_SLOT + 1, "METRIC", metric);

  test("counts pipelined and blocked commands once each", () => {
    const node = clusterNode("cpu");
    const peer = new Peer(node);
    peer.mustChunk("GET key\r\nPING\r\n".repeat(2000));
    new Peer(node).must("BLPOP", "key", 0);
    peer.must("RPUSH", "key", "x");
    expect(parse(read(peer, "command-count"))).toEqual([KEY_SLOT, 2002, KEY_SLOT + 1, 0]);
    peer.must("CONFIG", "RESETSTAT");
    expect(parse(read(peer, "command-count"))).toEqual([KEY_SLOT, 0, KEY_SLOT + 1, 0]);
  });

  test("returns keys and memory without any setting, and null for a disabled counter", () => {
    const peer = new Peer(clusterNode("no"));
    peer.must("SET", "key", "x".repeat(1000));
    expect(parse(read(peer, "key-count"))).toEqual([KEY_SLOT, 1, KEY_SLOT + 1, 0]);
    expect((parse(read(peer, "memory-bytes")) as number[])[1]).toBeGreaterThan(1000);
    expect(read(peer, "command-count")).toBe("*-1\r\n");
    expect(read(peer, "heat")).toStartWith("-ERR METRIC must be one of key-count, ");
  });
});

describe("CLUSTER SLOT-STATS", () => {
  const node = clusterNode("cpu net");
  const peer = new Peer(node);
  for (const [tag, count] of [
    ["a", 1],
    ["b", 3],
    ["c", 2],
    ["d", 2],
  ] as const)
    for (let i = 0; i < count; i++) peer.must("SET", `{${tag}}${i}`, "x".repeat(10 * count));
  const [a, b, c, d] = ["a", "b", "c", "d"].map((tag) => slotOf(node, tag)) as [
    number,
    number,
    number,
    number,
  ];
  const slotsOf = (...words: readonly Argument[]): number[] =>
    (parse(peer.ask("CLUSTER", "SLOT-STATS", ...words)) as unknown as Row[]).map(([slot]) => slot);

  test("ORDERBY sorts by the metric and breaks ties by slot number", () => {
    const [first, second] = [c, d].toSorted((x, y) => x - y);
    expect(slotsOf("ORDERBY", "key-count", "LIMIT", 4)).toEqual([b, first!, second!, a]);
    expect(slotsOf("orderby", "Key-Count", "desc", "limit", 6)).toEqual([b, first!, second!, a, 0, 1]);
    expect(slotsOf("ORDERBY", "key-count", "LIMIT", 3, "ASC")).toEqual([0, 1, 2]);
    expect(slotsOf("ORDERBY", "network-bytes-in", "LIMIT", 1)).toEqual([b]);
    expect(slotsOf("ORDERBY", "network-bytes-out", "ASC").slice(-4)).toEqual([a, first!, second!, b]);
    expect(slotsOf("ORDERBY", "cpu-usec").length).toBe(16384);
  });

  test("lists slots in ascending order, and only those that the shard owns", () => {
    expect(slotsOf("SLOTSRANGE", 100, 102)).toEqual([100, 101, 102]);
    peer.must("CLUSTER", "DELSLOTSRANGE", 100, 101, 200, 16383);
    expect(slotsOf("SLOTSRANGE", 99, 102)).toEqual([99, 102]);
    expect(slotsOf("ORDERBY", "key-count").length).toBe(198);
    expect(slotsOf("SLOTSRANGE", 300, 400)).toEqual([]);
  });

  test.each([
    ["SLOTSRANGE 5 4", "ERR Start slot number 5 is greater than end slot number 4"],
    ["SLOTSRANGE 0 16384", "ERR Invalid or out of range slot"],
    ["SLOTSRANGE -1 5", "ERR Invalid or out of range slot"],
    ["SLOTSRANGE x 5", "ERR Invalid or out of range slot"],
    [
      "SLOTSRANGE 0",
      "ERR unknown subcommand or wrong number of arguments for 'SLOT-STATS'. Try CLUSTER HELP.",
    ],
    [
      "SLOTSRANGE 0 1 2",
      "ERR unknown subcommand or wrong number of arguments for 'SLOT-STATS'. Try CLUSTER HELP.",
    ],
    ["SLOTS 0 1", "ERR unknown subcommand or wrong number of arguments for 'SLOT-STATS'. Try CLUSTER HELP."],
    ["ORDERBY", "ERR wrong number of arguments for 'cluster|slot-stats' command"],
    ["ORDERBY keys", "ERR Unrecognized sort metric for ORDERBY."],
    ["ORDERBY memory-bytes", "ERR Unrecognized sort metric for ORDERBY."],
    ["ORDERBY key-count UP", "ERR syntax error"],
    ["ORDERBY key-count LIMIT", "ERR syntax error"],
    ["ORDERBY key-count LIMIT 0", "ERR Limit has to lie in between 1 and 16384 (maximum number of slots)."],
    [
      "ORDERBY key-count LIMIT 16385",
      "ERR Limit has to lie in between 1 and 16384 (maximum number of slots).",
    ],
    [
      "ORDERBY key-count DESC LIMIT x",
      "ERR Limit has to lie in between 1 and 16384 (maximum number of slots).",
    ],
    ["ORDERBY key-count ASC DESC", "ERR Multiple filters of the same type are disallowed."],
    ["ORDERBY key-count LIMIT 5 LIMIT 5", "ERR Multiple filters of the same type are disallowed."],
  ])("%s is rejected", (words, expectedError) => {
    expect(peer.ask("CLUSTER", "SLOT-STATS", ...words.split(" "))).toBe(`-${expectedError}\r\n`);
  });

  test("is rejected when cluster mode is disabled", () => {
    const alone = new Peer(bareNode(scope, { "cluster-slot-stats-enabled": "yes" }));
    const expectedError = "-ERR This instance has cluster support disabled\r\n";
    expect(alone.ask("CLUSTER", "SLOT-STATS", "SLOTSRANGE", 0, 1)).toBe(expectedError);
  });

  test("reports every slot on a solo node (a node without peers or slots)", () => {
    const solo = bareNode(scope, { "cluster-enabled": "yes" });
    solo.cluster!.start(false);
    new Peer(solo).must("SET", "key", "value");
    expect(metricsBySlot(solo, ["key-count"])).toEqual({ [KEY_SLOT]: [1] });
  });
});

test("a script that declares no keys counts for the slot that it uses, unless it may use several", () => {
  const node = clusterNode("yes");
  const peer = new Peer(node);
  const body = "return redis.call('set', 'key', 1)";
  peer.must("FUNCTION", "LOAD", `#!lua name=l\nredis.register_function('f', function() ${body} end)`);
  peer.must("EVAL", `#!lua flags=allow-cross-slot-keys\n${body}`, 0);
  expect(metricsBySlot(node, NET)).toEqual({});
  const counted = Buffer.concat([
    encodeRequest(["EVAL", `#!lua\n${body}`, 0]),
    encodeRequest(["FCALL", "f", 0]),
  ]);
  peer.mustChunk(Buffer.concat([counted, encodeRequest(["EVAL", "#!lua\nreturn 1", 0])]));
  expect(metricsBySlot(node, NET)).toEqual({ [KEY_SLOT]: [counted.length, 10] });
});
