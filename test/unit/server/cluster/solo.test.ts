// Tests `cluster-solo`: a cluster node without peers or slots accepts cross-slot requests, like a standalone
// redis-server. Cross-slot transactions and blocking commands that are still pending fail when the node is
// assigned slots.
import { expect, test } from "bun:test";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();

const CROSSSLOT = "-CROSSSLOT Keys in request don't hash to the same slot\r\n";

function soloNode(directives: Readonly<Record<string, string>> = {}): Node {
  const node = bareNode(scope, { "cluster-enabled": "yes", ...directives });
  node.cluster!.start(false);
  return node;
}

/** Requests in execution order, each with the expected reply of a solo node. */
const REPLIES: readonly (readonly [request: readonly string[], reply: string])[] = [
  [["MSET", "a", "1", "b", "2", "c", "3"], "+OK\r\n"],
  [["MGET", "a", "b", "c"], "*3\r\n$1\r\n1\r\n$1\r\n2\r\n$1\r\n3\r\n"],
  [["RPUSH", "list", "b", "a"], ":2\r\n"],
  [["SORT", "list", "BY", "*", "GET", "*"], "*2\r\n$1\r\n1\r\n$1\r\n2\r\n"],
  [["LMOVE", "list", "other", "LEFT", "LEFT"], "$1\r\nb\r\n"],
  [["WATCH", "a", "b"], "+OK\r\n"],
  [["MULTI"], "+OK\r\n"],
  [["DEL", "b", "c"], "+QUEUED\r\n"],
  [["SET", "a", "4"], "+QUEUED\r\n"],
  [["EXEC"], "*2\r\n:2\r\n+OK\r\n"],
  [["EVAL", "return redis.call('COPY', KEYS[1], KEYS[2])", "2", "a", "b"], ":1\r\n"],
  [["EVAL", "#!lua flags=no-cluster\nreturn redis.call('EXISTS', 'a', 'b')", "0"], ":2\r\n"],
];

test("a solo node accepts cross-slot requests, transactions and scripts", () => {
  const peer = new Peer(soloNode());
  for (const [request, reply] of REPLIES) expect(peer.ask(...request)).toBe(reply);
});

test("a node that has slots enforces the cluster restrictions, with or without cluster-solo", () => {
  const [strict, joined] = [soloNode({ "cluster-solo": "no" }), soloNode()];
  for (const node of [strict, joined]) {
    const peer = new Peer(node);
    expect(peer.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383)).toBe("+OK\r\n");
    expect(peer.ask("MGET", "a", "b")).toBe(CROSSSLOT);
    expect(peer.ask("SORT", "list", "BY", "*")).toBe(
      "-ERR BY option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots.\r\n",
    );
    const script = "#!lua flags=no-cluster\nreturn 1";
    expect(peer.ask("EVAL", script, 0)).toContain("Can not run script on cluster, 'no-cluster' flag is set.");
  }
});

test("a cross-slot transaction queued on a solo node fails if the node gets slots before EXEC", () => {
  const node = soloNode();
  const [crossSlot, sameSlot] = [new Peer(node), new Peer(node)];
  for (const peer of [crossSlot, sameSlot]) peer.must("MULTI");
  expect(crossSlot.ask("MSET", "a", "1", "b", "2")).toBe("+QUEUED\r\n");
  expect(sameSlot.ask("MSET", "{a}1", "1", "{a}2", "2")).toBe("+QUEUED\r\n");
  new Peer(node).must("CLUSTER", "ADDSLOTSRANGE", 0, 16383);
  expect(crossSlot.ask("EXEC")).toBe(CROSSSLOT);
  expect(sameSlot.ask("EXEC")).toBe("*1\r\n+OK\r\n");
  expect(crossSlot.ask("EXISTS", "a")).toBe(":0\r\n");
});

test("a client blocked on keys of several slots gets CROSSSLOT when the node gets slots", () => {
  const node = soloNode();
  const waits = [
    ["BLPOP", "a", "b", "0"],
    ["BLMOVE", "a", "b", "LEFT", "LEFT", "0"],
    ["BLPOP", "a", "0"],
    ["BLMOVE", "a", "{a}", "LEFT", "LEFT", "0"],
  ].map((request) => {
    const peer = new Peer(node);
    expect(peer.ask(...request)).toBe("");
    return peer;
  });
  const other = new Peer(node);
  other.must("CLUSTER", "ADDSLOTSRANGE", 0, 16383);
  expect(waits.map((peer) => peer.takeOutput())).toEqual([CROSSSLOT, CROSSSLOT, "", ""]);
  other.must("RPUSH", "a", "1", "2");
  expect(waits.map((peer) => peer.takeOutput())).toEqual([
    "",
    "",
    "*2\r\n$1\r\na\r\n$1\r\n1\r\n",
    "$1\r\n2\r\n",
  ]);
});
