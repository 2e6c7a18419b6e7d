// Tests that the limits cover the memory that a client occupies outside the engine.
import { expect, test } from "bun:test";
import { totalmem } from "node:os";
import { ConnectionLimit } from "../../../../src/io/serving/connection-limit.ts";
import { unconnected } from "../../../../src/io/sockets.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();
const LONG = "x".repeat(200_000);

test.each([
  "SUBSCRIBE ?",
  "PSUBSCRIBE ?",
  "WATCH ?",
  "CLIENT TRACKING ON BCAST PREFIX ?",
  "CLIENT SETNAME ?",
  "BLPOP ? 0",
])("the name in %s counts towards maxmemory-clients", (request) => {
  const node = bareNode(scope, { "maxmemory-clients": "150kb" });
  const [kept, evicted] = [new Peer(node), new Peer(node)];
  const words = request.replace("?", LONG).split(" ");
  if (words[0] !== "BLPOP") kept.must(...words);
  kept.must("RESET");
  evicted.must(...words);
  node.clients.eviction.evictIfNeeded();
  expect([kept.isClosed, evicted.isClosed]).toEqual([false, true]);
});

test("maxmemory-clients stops a pipeline without waiting for the cron", () => {
  const peer = new Peer(bareNode(scope, { "maxmemory-clients": "1mb" }));
  peer.must("SET", "k", LONG);
  peer.reads = false;
  peer.mustChunk("GET k\r\n".repeat(50));
  expect(peer.isClosed).toBe(true);
  expect(peer.sentBytes).toBeLessThan(1_500_000);
});

test("maxmemory-clients stops several pipelines, each below the limit, without waiting for the cron", () => {
  const node = bareNode(scope, { "maxmemory-clients": "16mb" });
  new Peer(node).must("SET", "k", LONG);
  const peers = Array.from({ length: 6 }, () => Object.assign(new Peer(node), { reads: false }));
  for (const peer of peers) peer.mustChunk("GET k\r\n".repeat(30));
  expect(peers.filter(({ isClosed }) => !isClosed).length).toBeWithin(2, 4);
});

test.each([
  `MULTI\r\nINCR n\r\n${"GET k\r\n".repeat(50)}INCR n\r\nEXEC\r\n`,
  `MULTI\r\nINCR n\r\n${`PUBLISH c ${"x".repeat(60_000)}\r\n`.repeat(90)}INCR n\r\nEXEC\r\n`,
  `SUBSCRIBE c\r\nEVAL "redis.call('INCR','n') for i=1,50 do redis.call('PUBLISH','c',redis.call('GET','k')) end redis.call('INCR','n')" 0\r\n`,
])("a transaction or a script completes although its client is evicted (%#)", (requests) => {
  const node = bareNode(scope, { "maxmemory-clients": "1mb" });
  const [evicted, subscriber, other] = [new Peer(node), new Peer(node), new Peer(node)];
  other.must("SET", "k", LONG);
  subscriber.must("SUBSCRIBE", "c");
  evicted.must("HELLO", 3);
  evicted.reads = subscriber.reads = false;
  evicted.mustChunk(requests);
  expect([evicted.isClosed, other.ask("GET", "n")]).toEqual([true, "$1\r\n2\r\n"]);
});

test.each(["maxmemory-clients", "lua-write-limit", "lua-load-limit", "cluster-link-sendbuf-limit"] as const)(
  "%s has a default that follows from the memory, and an explicit 0 wins",
  (name) => {
    const { config } = bareNode(scope);
    expect(config.number(name)).toBeWithin(1 << 20, totalmem() / 4 + 1);
    expect(config.isDefault(name)).toBe(true);
    const explicit = bareNode(scope, { [name]: "0" }).config;
    expect([explicit.number(name), explicit.isDefault(name)]).toEqual([0, false]);
  },
);

test("closed clients do not accumulate in the tracking table", () => {
  const node = bareNode(scope);
  const track = (): Peer => {
    const peer = new Peer(node);
    peer.mustChunk("HELLO 3\r\nCLIENT TRACKING ON\r\nGET k\r\n");
    return peer;
  };
  const open = track();
  for (let i = 0; i < 100; i++) track().close();
  expect(Number(/tracking_total_items:(\d+)/.exec(open.ask("INFO"))?.[1])).toBeLessThan(16);
  expect(open.ask("SET", "k", 1)).toContain("invalidate");
});

test("a monitoring port closes the oldest of 129 open connections", () => {
  const limit = new ConnectionLimit();
  const connections = Array.from({ length: 130 }, () => unconnected());
  connections[5]!.close();
  for (const connection of connections) {
    scope.defer(() => connection.close());
    limit.add(connection);
  }
  expect(connections.flatMap(({ isClosed }, i) => (isClosed ? [i] : []))).toEqual([0, 5]);
});
