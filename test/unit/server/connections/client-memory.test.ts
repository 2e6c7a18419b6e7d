// Tests that the limits cover the memory that a client occupies outside the engine.
import { expect, test } from "bun:test";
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
  node.clients.eviction.evictIfNeeded(node.clients.all());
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
