// Tests the databases of a solo node, and what happens to them and their clients when it joins a cluster.
import { expect, test } from "bun:test";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();

const OK = "+OK\r\n";
const SELECT_IN_CLUSTER = "-ERR SELECT is not allowed in cluster mode\r\n";
const UNAVAILABLE = "-ERR The selected database is no longer available";
const JOIN = "CLUSTER ADDSLOTSRANGE 0 16383";

function soloNode(directives: Readonly<Record<string, string>> = {}): Node {
  const node = bareNode(scope, { "cluster-enabled": "yes", "enable-debug-command": "yes", ...directives });
  node.cluster!.start(false);
  return node;
}

const ask = (peer: Peer, request: string): string => peer.ask(...request.split(" "));

/** Returns a new client that has run the requests. */
function clientAfter(node: Node, ...requests: readonly string[]): Peer {
  const peer = new Peer(node);
  for (const request of requests) peer.must(...request.split(" "));
  return peer;
}

test.each(["7.0", "8"])("a solo node replies like a standalone server, compat-version %s", (version) => {
  const directives = { "compat-version": version, "enable-debug-command": "yes", databases: "4" };
  const [solo, standalone] = [new Peer(soloNode(directives)), new Peer(bareNode(scope, directives))];
  const requests = [
    ["SELECT 4", "SELECT 1", "SET a 1", "COPY a b DB 0", "COPY a c DB 3", "COPY a c DB 4", "MOVE a 2"],
    ["SWAPDB 1 3", "GET c", "EVAL redis.call('select',2);return(redis.call('get','a')) 0", "DEBUG RELOAD"],
    ["INFO keyspace", "FLUSHDB", "SELECT 0", "KEYS *", "INFO keyspace"],
  ].flat();
  for (const request of requests) expect(ask(solo, request), request).toBe(ask(standalone, request));
});

test("with cluster-solo no, a node has only database 0", () => {
  expect(ask(new Peer(soloNode({ "cluster-solo": "no" })), "SELECT 1")).toBe(SELECT_IN_CLUSTER);
});

test("the slot commands count keys in the selected database, and FLUSHSLOT covers all databases", () => {
  const peer = clientAfter(soloNode(), "SET a 0", "SELECT 1", "MSET {a}1 1 {a}2 2 b 3");
  expect(ask(peer, "CLUSTER COUNTKEYSINSLOT 15495")).toBe(":2\r\n");
  expect(ask(peer, "CLUSTER FLUSHSLOT 15495")).toBe(OK);
  expect(ask(peer, "INFO keyspace")).toContain("# Keyspace\r\ndb1:keys=1,");
});

test.each([
  "CLUSTER MEET 127.0.0.1 1",
  "CLUSTER ADDSLOTS 1",
  JOIN,
  "CLUSTER SETSLOT 1 STABLE",
  "CLUSTER BUMPEPOCH",
  "CLUSTER SET-CONFIG-EPOCH 1",
  "CONFIG SET cluster-solo no",
])("%s is refused while other databases have keys", (request) => {
  const node = soloNode();
  const peer = clientAfter(node, "SELECT 1", "SET a 1", "COPY a a DB 15");
  expect(ask(peer, request)).toMatch(/^-ERR .*databases 1, 15 have keys/);
  expect(node.cluster!.state.solo).toBe(true);
  expect(ask(peer, "GET a")).toBe("$1\r\n1\r\n");
});

test.each([JOIN, "CONFIG SET cluster-solo no"])("after %s, a client must leave database 1", (request) => {
  const node = soloNode();
  const peer = clientAfter(node, "SELECT 1");
  const blocked = clientAfter(node, "SELECT 1", "BLPOP list 0");
  const queued = clientAfter(node, "SELECT 1", "MULTI", "SET a 1");
  const selecting = clientAfter(node, "MULTI", "SELECT 1", "SET a 1");
  clientAfter(node, request);

  for (const each of ["SET a 1", "GET a", "EVAL return(1) 0", "DEBUG POPULATE 1"])
    expect(ask(peer, each)).toStartWith(UNAVAILABLE);
  expect(blocked.takeOutput()).toStartWith(UNAVAILABLE);
  for (const each of [queued, selecting]) expect(ask(each, "EXEC")).toMatch(/^-(EXECABORT|CLUSTERDOWN)/);
  expect(node.keys.databases.total()).toBe(0);
  expect(ask(peer, "SELECT 1")).toBe(SELECT_IN_CLUSTER);
  expect(ask(peer, "SELECT 0")).toBe(OK);
  expect(ask(peer, "DBSIZE")).toBe(":0\r\n");
});

test("a transaction that selects a database cannot join a cluster", () => {
  const peer = clientAfter(soloNode(), "MULTI", JOIN, "SELECT 1", "SET a 1");
  expect(ask(peer, "EXEC")).toMatch(/^\*3\r\n-ERR This node cannot join.*\r\n\+OK\r\n\+OK\r\n$/);
});

test("CLUSTER RESET HARD brings the databases back, also for a client that kept one selected", () => {
  const node = soloNode();
  const peer = clientAfter(node, "SELECT 1", JOIN, "CLUSTER RESET HARD", "SET a 1");
  expect(ask(peer, JOIN)).toContain("database 1 has keys");
});

test("a MEET that arrives during loading is answered afterwards", () => {
  const node = soloNode();
  const { base, cluster } = node.layers;
  const peer = { ip: "127.0.0.1", port: 1, otherPort: 0, busPort: 2 };
  const met: unknown[] = [];
  const tick = (): void =>
    cluster.soloDatabases.meetWaitingPeers((each) => {
      met.push(each);
      return { status: "OK" };
    });
  base.conditions.isStarting.value = true;
  expect(cluster.soloDatabases.admitsPeer(peer)).toBe(false);
  tick();
  expect(met).toEqual([]);
  base.conditions.isStarting.value = false;
  tick();
  expect(met).toEqual([peer]);
});
