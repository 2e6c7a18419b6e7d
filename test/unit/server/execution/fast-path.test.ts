// Tests the fast path, which runs pipelined requests together, against the request processor, which takes them one by one.
import { expect, spyOn, test } from "bun:test";
import { EXPIRED_ALIVE } from "../../../../assembly/abi.ts";
import { unconnected } from "../../../../src/io/sockets.ts";
import { replaceTime } from "../../../../src/io/time/real-time.ts";
import type { Node } from "../../../../src/server/node.ts";
import { RequestQueue } from "../../../../src/server/connections/request-queue.ts";
import { FastPath } from "../../../../src/server/execution/pipeline/fast-path.ts";
import { createStreamClient } from "../../../../src/server/execution/stream-client.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { bareNode, logOf, Peer } from "../../../support/node.ts";
import { pickSeeds, Random } from "../../../support/random.ts";
import { type Argument, encodeRequest } from "../../../support/resp.ts";

const scope = fileScope();

type Request = readonly Argument[];

const times = (count: number, request: (i: number) => Request): Request[] =>
  Array.from({ length: count }, (_, i) => request(i));
const encodeAll = (requests: readonly Request[]): Buffer =>
  Buffer.concat(requests.map((each) => encodeRequest(each)));
const sets = (count: number): Request[] => times(count, (i) => ["SET", `k${i}`, "v".repeat(i * i)]);
const gets = (count: number): Request[] => times(count, (i) => ["GET", `k${i}`]);

/** Returns everything that the fast path must leave as the request processor does. Times are removed. */
function outcomeOf(node: Node, peer: Peer, send: () => string): unknown {
  const logged = logOf(node);
  const replies = send();
  const { stats } = node.layers.base;
  const outcome = {
    replies,
    log: logged().replace(/\d{13,}/g, "time"),
    changes: node.layers.writes.changes.sinceSave,
    counts: [stats.calls, stats.failed, stats.rejected].map((counts) => counts.slice()),
    requests: stats.totals.pipelinedRequests,
    traffic: [...node.clients.all()].map(({ traffic }) => [traffic.requests, traffic.commands]),
  };
  peer.close();
  return outcome;
}

/** Returns the result of `work`, and the number of engine calls that the fast path has made for it. */
function countingRuns<T>(work: () => T, isEnabled = true): [result: T, runs: number] {
  const run = spyOn(FastPath.prototype, "run");
  const isOpen = spyOn(FastPath.prototype, "isOpen");
  if (!isEnabled) isOpen.mockReturnValue(false);
  try {
    return [work(), run.mock.results.filter(({ value }) => value === true).length];
  } finally {
    run.mockRestore();
    isOpen.mockRestore();
  }
}

/** Sends the requests as one chunk and one at a time, compares the outcomes, and returns the number of engine calls. */
function compare(
  requests: readonly Request[],
  setUp: readonly Request[] = [],
  directives: Readonly<Record<string, string>> = {},
): number {
  const [pipelined, single] = [[requests], requests.map((request) => [request])].map((chunks, i) => {
    const node = bareNode(scope, directives);
    const peer = new Peer(node);
    // SET would otherwise delete a key with a past expiry at once.
    node.memory.withExpired(EXPIRED_ALIVE, () => {
      for (const request of setUp) peer.must(...request);
    });
    const send = (): string => chunks.map((chunk) => peer.chunk(encodeAll(chunk))).join("");
    return countingRuns(() => outcomeOf(node, peer, send), i === 0);
  });
  expect(pipelined![0]).toEqual(single![0]);
  return pipelined![1];
}

/** Returns eight quick commands for each key. */
const mixed = (keys: readonly string[]): Request[] =>
  keys.flatMap((key) => [
    ["SET", key, 1],
    ["INCR", key],
    ["GET", key],
    ["DEL", key],
    ["HSET", key, "f", "v"],
    ["HGET", key, "f"],
    ["EXISTS", key],
    ["PEXPIREAT", key, 4_000_000_000_000],
  ]);

/** Returns requests for a few keys of random types, so that many of them fail. */
function randomRequests(seed: number, count: number): Request[] {
  const random = new Random(seed);
  const key = (): string => random.pick(["a", "b", "{a}c", "some longer key", "denied", ""]);
  const value = (): Argument =>
    random.pick([1, -1, "x", "v".repeat(2000), "v".repeat(40_000), "v".repeat(100_000)]);
  const requests: (() => Request)[] = [
    ...["GET", "DEL", "EXISTS", "INCR", "LPOP", "HGETALL", "PERSIST", "TYPE"].map((name) => () => [
      name,
      key(),
    ]),
    ...["SET", "APPEND", "RPUSH", "SADD", "HGET", "PEXPIREAT"].map((name) => () => [name, key(), value()]),
    () => ["SET", key(), value(), random.pick(["NX", "GET", "EX"])],
    () => ["SETEX", key(), random.pick([0, 1000]), value()],
    () => ["EXPIRE", key(), random.pick([-1, 1000, "x"])],
    () => ["HSET", key(), ...times(random.pick([1, 5, 49, 50]), (i) => [`f${i}`, i]).flat()],
    () => [random.pick(["MGET", "DEL", "RENAME"]), key(), key()],
    () => random.pick([["MULTI"], ["EXEC"], ["EXEC"], ["PING"], ["GET"], ["NONE", key()], ["ASKING"]]),
    () =>
      random.pick([
        ["SELECT", random.below(2)],
        ["CLIENT", "REPLY", "SKIP"],
        ["HELLO", 4],
      ]),
  ];
  return times(count, () => random.pick(requests)());
}

test.each(pickSeeds(3))("random requests, with and without restrictions (seed %d)", (seed) => {
  const requests = randomRequests(seed, 400);
  const cluster = { "cluster-enabled": "yes", "cluster-require-full-coverage": "no" };
  expect(compare(requests)).toBeGreaterThan(0);
  compare(requests, [["ACL", "SETUSER", "default", "resetkeys", "~[a{s]*", "%R~b", "-sadd"]]);
  compare(requests, [["CLUSTER", "ADDSLOTSRANGE", 4000, 16_383]], cluster);
  compare(
    requests,
    [
      ["HELLO", 3],
      ["PSUBSCRIBE", "*"],
    ],
    { "notify-keyspace-events": "KEAnm" },
  );
});

test("different commands share an engine call", () => {
  expect(compare(mixed(["a", "b", "c", "d"]))).toBe(1);
});

test("writes and reads of many keys, with values of many lengths", () => {
  expect(compare(sets(330))).toBeGreaterThan(5);
  expect(compare(gets(340), sets(330))).toBeGreaterThan(5);
});

test("a denied key or command is refused between the requests around it", () => {
  const restrict = (...rules: string[]): Request[] => [["ACL", "SETUSER", "default", "resetkeys", ...rules]];
  const requests = mixed(["app:1", "other", "app:2"]);
  expect(compare(requests, restrict("~app:*", "~other"))).toBe(1);
  expect(compare(requests, restrict("~app:*"))).toBe(2);
  expect(compare(requests, restrict("~*", "-incr"))).toBe(4);
  compare(requests, restrict("%R~app:1", "%W~app:2", "(~other +get)"));
});

test("requests with several keys share an engine call if every key is permitted and in one slot", () => {
  const requests = (other: string): Request[] => [
    ["MSET", "{a}1", "v", "{a}2", "v", other, "v"],
    ["MGET", "{a}1", other],
    ["EXISTS", "{a}1", other, "{a}2"],
    ["SMOVE", "{a}set", other, "member"],
    ["DEL", "{a}1", "{a}2", other],
  ];
  const restricted = [["ACL", "SETUSER", "default", "resetkeys", "~{a}*"]];
  const slots = [["CLUSTER", "ADDSLOTSRANGE", 1, 16_383]];
  const cluster = { "cluster-enabled": "yes", "cluster-require-full-coverage": "no" };
  expect(compare(requests("b"))).toBeWithin(1, 3);
  expect(compare(requests("{a}3"), restricted)).toBeGreaterThan(0);
  expect(compare(requests("{a}3"), slots, cluster)).toBeGreaterThan(0);
  expect(compare([["BF.DEBUG"]])).toBe(0); // its key is optional
  expect(compare(requests("b"), restricted)).toBe(0);
  expect(compare(requests("b"), slots, cluster)).toBe(0);
});

test("a change of the user's rules or of the login applies to the next request", () => {
  const around = (request: Request): Request[] => [...mixed(["a"]), request, ...mixed(["b"])];
  expect(compare(around(["ACL", "SETUSER", "default", "resetkeys"]))).toBe(1);
  const login = [
    ["CONFIG", "SET", "requirepass", "secret"],
    ["AUTH", "secret"],
  ];
  expect(compare([...around(["RESET"]), ["SADD", "k", ...times(10, (i) => [i]).flat()]], login)).toBe(1);
});

test("the master's stream takes the fast path, and gets no reply", () => {
  const requests = [...mixed(["a", "b"]), ["INCR", "a"], ["SET", "c", "v", "IFNE", "w"], ...mixed(["d"])];
  const [fast, slow] = [true, false].map((isEnabled) => {
    const node = bareNode(scope);
    const failures: string[] = [];
    const connection = unconnected();
    const send = spyOn(connection, "send");
    const failed = (text: string) => failures.push(text);
    const listener = { failed, mayHaveOtherData: () => true, stopped: () => {} };
    const client = createStreamClient(node.clients, connection, listener);
    const logged = logOf(node);
    const writes = requests.filter(([name]) => !/GET|EXISTS/.test(String(name)));
    const [, runs] = countingRuns(() => client.received(encodeAll(writes)), isEnabled);
    expect(send).not.toHaveBeenCalled();
    return { runs, outcome: [failures, logged(), new Peer(node).must("MGET", "a", "c")] };
  });
  expect(fast!.outcome).toEqual(slow!.outcome);
  expect(fast!.outcome[0]).toHaveLength(1);
  expect(fast!.runs).toBe(4);
});

test("keys are evicted between the writes of a pipeline, and the log has the same data", () => {
  const [node, replica] = [bareNode(scope, { "maxmemory-policy": "allkeys-random" }), bareNode(scope)];
  const [peer, copy] = [new Peer(node), new Peer(replica)];
  const logged = logOf(node);
  peer.must("SET", "first", "v");
  const limit = node.memory.usedBytes + 30_000;
  peer.must("CONFIG", "SET", "maxmemory", limit);
  const writes = times(200, (i) =>
    i % 2 === 0 ? ["SET", i, "v".repeat(900)] : ["RPUSH", i, "v".repeat(900)],
  );
  expect(peer.mustChunk(encodeAll(writes))).toBe("+OK\r\n:1\r\n".repeat(100));
  expect(node.memory.usedBytes).toBeLessThan(limit + 2000);
  expect(node.layers.writes.changes.evictedKeys).toBeGreaterThan(150);
  copy.mustChunk(logged());
  const survivors = encodeAll(times(200, (i) => ["EXISTS", i]));
  peer.must("CONFIG", "SET", "maxmemory", 0);
  copy.mustChunk(logged());
  expect(copy.chunk(survivors)).toBe(peer.chunk(survivors));
});

test("blocking pops that need not wait take the fast path, also in a transaction", () => {
  const setUp = [
    ["RPUSH", "list", 1, 2, 3, 4, 5],
    ["ZADD", "zset", 1, "a"],
  ];
  const pops = [
    ["BRPOP", "list", 1],
    ["BRPOP", "list", "denied", 1],
    ["BLMOVE", "list", "other", "LEFT", "LEFT", 0],
  ];
  const transaction = [
    ["MULTI"],
    ["BZPOPMIN", "zset", 0],
    ["BZPOPMIN", "zset", 0],
    ["BRPOPLPUSH", "none", "list", 0],
    ["EXEC"],
  ];
  expect(compare([...pops, ...transaction], setUp)).toBe(2);
  const restricted = [...setUp, ["ACL", "SETUSER", "default", "resetkeys", "~list", "~other"]];
  expect(compare(pops, restricted)).toBeGreaterThan(0);
});

test("a move that need not wait serves the client that is blocked on its destination first", () => {
  const node = bareNode(scope);
  const [waiter, peer] = [new Peer(node), new Peer(node)];
  peer.must("RPUSH", "source", "a", "b");
  waiter.submit("BLPOP", "target", 0);
  const move = ["BLMOVE", "source", "target", "LEFT", "LEFT", 0];
  expect(peer.chunk(encodeAll([move, move, ["LLEN", "target"]]))).toBe("$1\r\na\r\n$1\r\nb\r\n:1\r\n");
  expect(waiter.takeOutput()).toEndWith("$1\r\na\r\n");
});

test("the requests after a blocking command wait for it", () => {
  const node = bareNode(scope);
  const [peer, other] = [new Peer(node), new Peer(node)];
  const requests = [
    ["SET", "k", 1],
    ["BLPOP", "list", 0],
    ["INCR", "k"],
    ["GET", "k"],
  ];
  expect(peer.chunk(encodeAll(requests))).toBe("+OK\r\n");
  expect(
    other.chunk(
      encodeAll([
        ["GET", "k"],
        ["RPUSH", "list", "e"],
      ]),
    ),
  ).toBe("$1\r\n1\r\n:1\r\n");
  return eventually(() => peer.peek().endsWith("$1\r\ne\r\n:2\r\n$1\r\n2\r\n"), "the pipeline continues");
});

test.each<[string, Request]>([
  ["a slow command", ["LRANGE", "list", 0, -1]],
  ["a quick command on a large string", ["EXPIRE", "string", 100]],
  ["a quick command with a large reply", ["HGET", "hash", "field"]],
  ["a quick handler on a large string", ["MOVE", "string", 1]],
  ["a message that many patterns must test", ["PUBLISH", "channel", "message"]],
  ["UNWATCH of many keys", ["UNWATCH"]],
  ["SWAPDB", ["SWAPDB", 0, 1]],
  ["LOLWUT", ["LOLWUT"]],
])("%s in the middle of a pipeline enters the slow log with its own arguments", (_, request) => {
  const node = bareNode(scope);
  const peer = new Peer(node);
  new Peer(node).mustChunk(encodeAll(times(100, (i) => ["PSUBSCRIBE", `${i}*`])));
  peer.must("RPUSH", "list", "e");
  peer.must("SETRANGE", "string", 100_000, "x");
  peer.must("HSET", "hash", "field", "v".repeat(300_000));
  peer.must("WATCH", ...times(2000, (i) => [`watched${i}`]).flat());
  let [nowMs, stepMs] = [performance.now(), 0];
  const realTime = replaceTime({ elapsedMs: () => (nowMs += stepMs) });
  const requests = [["GET", "a"], ["INCR", "b"], request, ["GET", "a"], ["INCR", "b"]];
  try {
    peer.must("SLOWLOG", "RESET"); // in real time, a stall would put this command into the log
    stepMs = 15; // each measurement takes 15 ms, which the quick commands share
    peer.mustChunk(encodeAll(requests));
  } finally {
    replaceTime(realTime);
  }
  expect(peer.must("SLOWLOG", "LEN")).toBe(":1\r\n");
  expect(peer.must("SLOWLOG", "GET")).toContain(encodeRequest(requests[2]!).toString());
});

test("only the requests that change something are logged", () => {
  expect(compare(times(40, (i) => ["SADD", `set${i % 2}`, i % 3 === 0 ? "same" : i]))).toBe(2);
});

test("a request that fails or needs its handler ends the engine call", () => {
  const setUp = [["RPUSH", "k5", "element"]];
  const requests = [
    ...times(16, (i) => ["INCR", `k${i}`]),
    ...times(16, (i) => ["SET", `k${i}`, "v", i === 3 ? "PXAT" : "EX", i === 9 ? 0 : 4_000_000_000_000]),
  ];
  expect(compare(requests, setUp)).toBeGreaterThan(2);
});

test("rewritten requests are logged in order", () => {
  expect(compare(times(32, (i) => ["SET", `k${i % 3}`, i, "EX", 1000]))).toBe(2);
});

test("a transaction whose only record omits a field is logged without MULTI", () => {
  const node = bareNode(scope);
  const peer = new Peer(node);
  peer.must("HSET", "h", "a", 1);
  const logged = logOf(node);
  peer.mustChunk(encodeAll([["MULTI"], ["HEXPIRE", "h", 100, "FIELDS", 2, "a", "missing"], ["EXEC"]]));
  expect(logged().match(/MULTI|HPEXPIREAT/g)).toEqual(["HPEXPIREAT"]);
});

test("a request with several records, or beyond the room for records, ends the engine call", () => {
  const setUp = [["HSET", "h", "a", 1, "b", 2]];
  const add = ["BF.ADD", "filter", "item"];
  expect(
    compare([add, add, ["EXPIRE", "h", 100], ["HEXPIRE", "h", 100, "FIELDS", 1, "a"], ["GET", "k"]], setUp),
  ).toBe(3);
  expect(compare(times(16, (i) => ["SETEX", i, 100, "v".repeat(900)]))).toBe(2);
});

test.each<[string, Request[]]>([
  ["different commands", mixed(["a"])],
  [
    "a rewritten request",
    [
      ["SETEX", "a", 100, "v"],
      ["GET", "a"],
    ],
  ],
  [
    "two rewritten requests",
    [
      ["SETEX", "a", 100, "v"],
      ["EXPIRE", "a", 200],
      ["GET", "a"],
    ],
  ],
  [
    "a failure and a handler",
    [
      ["SET", "a", "x"],
      ["INCR", "a"],
      ["SET", "a", 1, "GET"],
      ["LRANGE", "b", 0, 1],
    ],
  ],
  [
    "an expired key",
    [
      ["GET", "a"],
      ["INCR", "expired"],
    ],
  ],
  [
    "a large reply",
    [
      ["SETRANGE", "a", 300_000, "x"],
      ["GET", "a"],
      ["INCR", "b"],
    ],
  ],
  ["no request", []],
])("a transaction with %s needs no queue", (_, requests) => {
  const add = spyOn(RequestQueue.prototype, "add");
  try {
    const transactions = Array.from({ length: 20 }, () => [["MULTI"], ...requests, ["EXEC"]]).flat();
    compare(transactions, [["SET", "expired", 1, "PXAT", 1]]);
    expect(add).toHaveBeenCalledTimes(20 * requests.length); // only for the requests that were sent one at a time
  } finally {
    add.mockRestore();
  }
});

test("a short transaction is refused like a queued one", () => {
  const transaction = (...keys: string[]): Request[] => [
    ["MULTI"],
    ...keys.map((key) => ["INCR", key]),
    ["EXEC"],
  ];
  const requests = [
    transaction("bar", "{bar}2"),
    transaction("bar", "b"),
    transaction("bar", "foo"),
    transaction("foo"),
  ].flat();
  const cluster = { "cluster-enabled": "yes", "cluster-require-full-coverage": "no" };
  compare(requests, [["CLUSTER", "ADDSLOTSRANGE", 0, 12_000]], cluster);
  for (const rules of [["resetkeys", "~b*"], ["-exec"], ["-multi"]])
    compare(requests, [["ACL", "SETUSER", "default", ...rules]]);
  compare(requests, [
    ["WATCH", "bar"],
    ["INCR", "bar"],
  ]);
  compare([
    ["MULTI", "extra"],
    ["INCR", "a"],
    ["EXEC"],
    ["MULTI"],
    ["INCR", "a"],
    ["EXEC", "extra"],
    ["EXEC"],
  ]);
});

test("without a log, rewritten requests share an engine call until one needs the handler", () => {
  const node = bareNode(scope);
  const peer = new Peer(node);
  const requests = times(16, (i) => ["SET", `k${i}`, i, "EX", i === 9 ? 0 : 100_000]);
  const [replies, runs] = countingRuns(() => peer.chunk(encodeAll(requests)));
  expect(replies).toMatch(/^(\+OK\r\n){9}-ERR invalid expire .*\r\n(\+OK\r\n){6}$/);
  expect(runs).toBe(2);
  expect(node.layers.writes.changes.sinceSave).toBe(15);
  expect(peer.must("INFO", "keyspace")).toContain("keys=15,expires=15");
  expect(peer.must("INFO", "commandstats")).toMatch(/cmdstat_set:calls=16,.*failed_calls=1\b/);
});

test("the deletion of an expired key is logged between the requests around it", () => {
  const setUp = [["SET", "k7", 1, "PXAT", 1]];
  expect(
    compare(
      times(16, (i) => ["INCR", `k${i}`]),
      setUp,
    ),
  ).toBe(2);
});

test("a request for a slot that the node does not serve is refused between the requests around it", () => {
  const setUp = [["CLUSTER", "ADDSLOTSRANGE", 0, 12_000]];
  const directives = { "cluster-enabled": "yes", "cluster-require-full-coverage": "no" };
  const requests = times(16, (i) => ["SET", i === 6 ? "foo" : `{bar}${i}`, "v"]);
  expect(compare(requests, setUp, directives)).toBe(2);
});

test("an XADD that trims under a policy does not take the fast path", () => {
  const adds = (option: string): Request[] =>
    times(8, (i) => ["XADD", "s", option, "MAXLEN", 2, i + 1, "f", "v"]);
  expect(["KEEPREF", "acked", "DELREF"].map((option) => compare(adds(option)))).toEqual([1, 0, 0]);
});

test("the fast path modifies a watched key", () => {
  const node = bareNode(scope);
  const [watcher, peer] = [new Peer(node), new Peer(node)];
  watcher.must("WATCH", "k9");
  peer.mustChunk(encodeAll(sets(16)));
  expect(watcher.mustChunk(encodeAll([["MULTI"], ["EXEC"]]))).toBe("+OK\r\n*-1\r\n");
});

test("each large reply enters the command log", () => {
  const peer = new Peer(bareNode(scope, { "commandlog-reply-larger-than": "1000" }));
  for (const key of ["k4", "k9"]) peer.must("SET", key, "v".repeat(1000));
  peer.mustChunk(encodeAll(gets(16)));
  expect(peer.must("COMMANDLOG", "LEN", "large-reply")).toBe(":2\r\n");
});

test("the writes after the one that exceeds maxmemory are refused", () => {
  const node = bareNode(scope);
  const peer = new Peer(node);
  peer.must("SET", "first", "v");
  peer.must("CONFIG", "SET", "maxmemory", node.memory.usedBytes + 20_000);
  const replies = peer.chunk(encodeAll(times(16, (i) => ["SET", `k${i}`, "v".repeat(8000)])));
  expect(replies).toMatch(/^(\+OK\r\n){3}(-OOM .*\r\n){13}$/);
});

test("a blocked client is served before the next request of the pipeline", () => {
  const node = bareNode(scope);
  const [waiter, peer] = [new Peer(node), new Peer(node)];
  waiter.submit("BLPOP", "list", 0);
  expect(peer.chunk(encodeAll(times(8, (i) => ["LPUSH", "list", i])))).toStartWith(":1\r\n:1\r\n:2\r\n");
  expect(waiter.takeOutput()).toEndWith("$1\r\n0\r\n");
});

test.each<[string, Request[]]>([
  ["a transaction", [["MULTI"]]],
  ["suppressed replies", [["CLIENT", "REPLY", "OFF"]]],
  [
    "client tracking",
    [
      ["HELLO", 3],
      ["CLIENT", "TRACKING", "ON"],
    ],
  ],
  ["a client that has not authenticated", [["CONFIG", "SET", "requirepass", "secret"], ["RESET"]]],
  ["too few replicas", [["CONFIG", "SET", "min-replicas-to-write", 1]]],
  ["a low slow log threshold", [["CONFIG", "SET", "slowlog-log-slower-than", 0]]],
])("the fast path is closed with %s", (_, setUp) => {
  expect(compare(sets(16), setUp)).toBe(0);
});

test("a pipeline may be split at any byte", () => {
  const peer = new Peer(bareNode(scope));
  const bytes = encodeAll(times(10, (i) => ["APPEND", "", i === 4 ? "" : "v".repeat(12)]));
  const expected = peer.mustChunk(bytes);
  for (let at = 1; at < bytes.length; at++) {
    peer.must("DEL", "");
    expect(peer.chunk(bytes.subarray(0, at)) + peer.chunk(bytes.subarray(at))).toBe(expected);
  }
});

test.each(["$01\r\nk", "$-1\r\nk", "$1x\r\nk", "$\r\nk", ":1\r\nk"])("%j is left to the decoder", (bulk) => {
  const peer = new Peer(bareNode(scope));
  const good = encodeAll(gets(8)).toString();
  const replies = peer.chunk(`${good}*2\r\n$3\r\nGET\r\n${bulk}\r\n${good}`);
  expect(replies).toMatch(/^(\$-1\r\n){8}-ERR Protocol error: .*\r\n$/);
});
