// Tests series (pipelined requests that the engine runs together) against the same requests sent one at a time.
import { expect, spyOn, test } from "bun:test";
import type { Node } from "../../../../src/server/node.ts";
import { Series } from "../../../../src/server/execution/series.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, logOf, Peer } from "../../../support/node.ts";
import { type Argument, encodeRequest } from "../../../support/resp.ts";

const scope = fileScope();

type Request = readonly Argument[];

const times = (count: number, request: (i: number) => Request): Request[] =>
  Array.from({ length: count }, (_, i) => request(i));
const encodeAll = (requests: readonly Request[]): Buffer =>
  Buffer.concat(requests.map((each) => encodeRequest(each)));
const sets = (count: number): Request[] => times(count, (i) => ["SET", `k${i}`, "v".repeat(i * i)]);
const gets = (count: number): Request[] => times(count, (i) => ["GET", `k${i}`]);

/** Returns everything that a series must leave as single requests do. Times are removed. */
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

/** Sends the requests as one chunk and one at a time, compares the outcomes, and returns the number of series. */
function compare(
  requests: readonly Request[],
  setUp: readonly Request[] = [],
  directives: Readonly<Record<string, string>> = {},
): number {
  const run = spyOn(Series.prototype, "run");
  try {
    const [pipelined, single] = [[requests], requests.map((request) => [request])].map((chunks) => {
      const node = bareNode(scope, directives);
      const peer = new Peer(node);
      for (const request of setUp) peer.must(...request);
      return outcomeOf(node, peer, () => chunks.map((chunk) => peer.chunk(encodeAll(chunk))).join(""));
    });
    expect(pipelined).toEqual(single);
    return run.mock.calls.length;
  } finally {
    run.mockRestore();
  }
}

test("writes and reads of many keys, with values of every length up to beyond the limit of a series", () => {
  expect(compare(sets(112))).toBeGreaterThan(5);
  expect(compare(gets(120), sets(112))).toBeGreaterThan(5);
});

test("only the requests that change something are logged", () => {
  expect(compare(times(40, (i) => ["SADD", `set${i % 2}`, i % 3 === 0 ? "same" : i]))).toBe(3);
});

test("a request that fails or needs its handler ends the series", () => {
  const setUp = [["RPUSH", "k5", "element"]];
  const requests = [
    ...times(16, (i) => ["INCR", `k${i}`]),
    ...times(16, (i) => ["SET", `k${i}`, "v", i === 3 ? "PXAT" : "EX", i === 9 ? 0 : 4_000_000_000_000]),
  ];
  expect(compare(requests, setUp)).toBe(2);
});

test("rewritten requests are logged in order", () => {
  expect(compare(times(32, (i) => ["SET", `k${i % 3}`, i, "EX", 1000]))).toBe(2);
});

test("without a log, rewritten requests stay in their series until one needs the handler", () => {
  const node = bareNode(scope);
  const peer = new Peer(node);
  const requests = times(16, (i) => ["SET", `k${i}`, i, "EX", i === 9 ? 0 : 100_000]);
  const run = spyOn(Series.prototype, "run");
  try {
    expect(peer.chunk(encodeAll(requests))).toMatch(/^(\+OK\r\n){9}-ERR invalid expire .*\r\n(\+OK\r\n){6}$/);
    expect(run.mock.results.map(({ value }) => value)).toEqual([10]);
  } finally {
    run.mockRestore();
  }
  expect(node.layers.writes.changes.sinceSave).toBe(15);
  expect(peer.must("INFO", "keyspace")).toContain("keys=15,expires=15");
  expect(peer.must("INFO", "commandstats")).toMatch(/cmdstat_set:calls=16,.*failed_calls=1\r/);
});

test("the deletion of an expired key is logged between the requests around it", () => {
  const setUp = [["SET", "k7", 1, "PXAT", 1]];
  expect(
    compare(
      times(16, (i) => ["INCR", `k${i}`]),
      setUp,
    ),
  ).toBe(1);
});

test("a request for a slot that the node does not serve ends the series", () => {
  const setUp = [["CLUSTER", "ADDSLOTSRANGE", 0, 12_000]];
  const directives = { "cluster-enabled": "yes", "cluster-require-full-coverage": "no" };
  const requests = times(16, (i) => ["SET", i === 6 ? "foo" : `{bar}${i}`, "v"]);
  expect(compare(requests, setUp, directives)).toBe(1);
});

test("an XADD that trims under a policy is not part of a series", () => {
  const adds = (option: string): Request[] =>
    times(8, (i) => ["XADD", "s", option, "MAXLEN", 2, i + 1, "f", "v"]);
  expect(["KEEPREF", "acked", "DELREF"].map((option) => compare(adds(option)))).toEqual([1, 0, 0]);
});

test("a series modifies a watched key", () => {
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

test("a blocked client is served before the next request of the series", () => {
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
  ["a restricted user", [["ACL", "SETUSER", "default", "resetkeys", "~k1*"]]],
  ["a client that has not authenticated", [["CONFIG", "SET", "requirepass", "secret"], ["RESET"]]],
  ["too few replicas", [["CONFIG", "SET", "min-replicas-to-write", 1]]],
  ["a low slow log threshold", [["CONFIG", "SET", "slowlog-log-slower-than", 0]]],
])("there is no series with %s", (_, setUp) => {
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
