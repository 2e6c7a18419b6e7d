// Tests what a master logs and refuses for replicas that may lack the types of modules, and what a
// replica does with such a write that it cannot apply.
import { expect, spyOn, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as clock from "../../../../src/io/clock.ts";
import { CAPABILITY_ARGUMENTS } from "../../../../src/replication/rdb-support.ts";
import type { Node } from "../../../../src/server/node.ts";
import { MasterStream } from "../../../../src/server/replication/master-stream.ts";
import { unconnected } from "../../../../src/io/sockets.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { bareNode, modulesOf, Peer } from "../../../support/node.ts";
import { encodeRequest } from "../../../support/resp.ts";

const scope = fileScope();
const REDIS = "capa rdb-channel-repl";
const SLOTMESH = CAPABILITY_ARGUMENTS.join(" ");

function run(node: Node, ...requests: string[]): Node {
  for (const request of requests) new Peer(node).must(...request.split(" "));
  return node;
}

const masterAfter = (...requests: string[]): Node =>
  run(
    bareNode(scope, { save: "", "repl-diskless-sync-delay": "0", "repl-check-commands": "no" }),
    ...requests,
  );

function requestSync(node: Node, announcement: string, port = 7001): Peer {
  const replica = new Peer(node);
  replica.must("REPLCONF", "listening-port", port, "capa", "eof", ...announcement.split(" "));
  replica.submit("PSYNC", "?", -1);
  return replica;
}

async function receiveRdb(node: Node, announcement: string, port?: number): Promise<Peer> {
  const replica = requestSync(node, announcement, port);
  await eventually(() => /\$EOF:(.{40})\r\n.*\1/s.test(replica.peek()), "an RDB");
  return replica;
}

async function attach(node: Node, announcement: string, port?: number): Promise<Peer> {
  const replica = await receiveRdb(node, announcement, port);
  replica.submit("REPLCONF", "ACK", 0);
  return replica;
}

const logOf = ({ directory }: Node): string => readFileSync(join(directory, "node.log"), "utf8");

const warningsOf = (node: Node): string[] => logOf(node).match(/Replica \S+ (may be|runs an) .*?\)/g) ?? [];

test("a full sync names each unconfirmed replica once per type, also if it reconnects", async () => {
  const node = masterAfter("JSON.SET doc $ 1");
  (await attach(node, REDIS)).close();
  await attach(node, REDIS);
  await attach(node, REDIS, 7002);
  await attach(node, SLOTMESH, 7003);
  await receiveRdb(node, "rdb-only 1", 7004);
  node.replication.master.tick();
  expect(warningsOf(node)).toEqual([
    "Replica 127.0.0.1:7001 may be unable to store JSON documents (ReJSON-RL)",
    "Replica 127.0.0.1:7002 may be unable to store JSON documents (ReJSON-RL)",
  ]);
  await attach(node, SLOTMESH, 7002);
  expect(new Peer(node).ask("INFO", "replication")).toContain(
    "module_types_in_use:ReJSON-RL\r\nmodule_types_unconfirmed_replicas:127.0.0.1:7001\r\n",
  );
});

test("an online replica is named after a write, even if the key is gone by then", async () => {
  const node = masterAfter("JSON.SET earlier $ 1", "DEL earlier");
  await attach(node, REDIS);
  node.replication.master.tick();
  expect(warningsOf(node)).toEqual([]);
  run(node, "BF.ADD filter item", "DEL filter").replication.master.tick();
  expect(warningsOf(node)).toEqual([
    "Replica 127.0.0.1:7001 may be unable to store Bloom filters (MBbloom--)",
  ]);
});

test("INFO stops listing a type when its last value is gone, however it went", () => {
  const node = masterAfter("JSON.SET a $ [1]", "COPY a b", "RENAME b c", "BF.ADD f x", "MOVE f 1");
  const peer = new Peer(node);
  for (const failing of ["JSON.SET d $ {", "JSON.SET d $.a 1", "BF.RESERVE g 0.1 0", "BF.LOADCHUNK g 1 x"])
    expect(peer.ask(...failing.split(" "))).toStartWith("-");
  expect(peer.ask("INFO", "replication")).toContain("module_types_in_use:ReJSON-RL MBbloom--\r\n");
  run(node, "JSON.SET a $ 2", "SET a text", "JSON.DEL c");
  expect(peer.ask("INFO", "replication")).toContain("module_types_in_use:MBbloom--\r\n");
  const { keys } = modulesOf(run(node, "FLUSHALL"));
  while (keys.reclaim.release(100_000));
  expect(peer.ask("INFO", "replication")).not.toContain("module_types");
});

test.each([REDIS, "version 9.1.0"])(
  "a replica with '%s' must wait after an RDB that it did not load",
  async (kind) => {
    const node = masterAfter("JSON.SET doc $ 1");
    const replica = await receiveRdb(node, kind);
    // A stall of this process must not use up the delay.
    const stoppedClock = spyOn(clock, "steadyMs").mockReturnValue(clock.nowMs());
    try {
      replica.close();
      expect(requestSync(node, kind).peek()).toContain(
        "JSON documents (ReJSON-RL), which the replica did not load",
      );
    } finally {
      stoppedClock.mockRestore();
    }
    await receiveRdb(run(node, "DEL doc"), kind);
  },
);

test("FAILOVER without a target waits for a confirmed replica", async () => {
  const node = masterAfter("JSON.SET doc $ 1");
  const replicas = [await attach(node, REDIS), await attach(node, SLOTMESH, 7002)];
  run(node, "FAILOVER");
  replicas[0]!.submit("REPLCONF", "ACK", node.replication.offset);
  await new Promise(setImmediate);
  expect(new Peer(node).ask("INFO", "replication")).toContain("master_failover_state:waiting-for-sync");
  run(node, "FAILOVER ABORT");
});

/** Applies requests as the master's stream. Returns the reason for which the replica ends the link, if it does. */
function stopOf(node: Node, ...requests: (string | string[])[]): string | undefined {
  const stream = new MasterStream({
    ...modulesOf(node),
    clients: node.clients,
    state: node.replication.state,
  });
  const event = stream.apply(
    unconnected(),
    Buffer.concat(requests.map((each) => encodeRequest(typeof each === "string" ? each.split(" ") : each))),
  );
  stream.close();
  return event?.type === "unsupported" ? event.reason : undefined;
}

const APPEND_TO_MISSING = "JSON.ARRAPPEND absent $ 1";

test("a failed write stops a replica, unless the replica evicts keys", () => {
  const node = masterAfter("JSON.SET doc $ []", "REPLICAOF 127.0.0.1 0");
  expect(stopOf(node, APPEND_TO_MISSING)).toContain("a JSON.ARRAPPEND that fails here");
  expect(stopOf(node, "MULTI", APPEND_TO_MISSING, "EXEC")).toContain("a JSON.ARRAPPEND that fails here");
  run(node, "CONFIG SET replica-ignore-maxmemory no maxmemory-policy allkeys-random maxmemory 1", "PING");
  expect(stopOf(node, "JSON.ARRAPPEND doc $ 1")).toBeUndefined();
  expect(logOf(node).match(/CRITICAL.*json.arrappend/g)).toHaveLength(3);
});

test.each([
  ["redis.call('GRAPH.QUERY', 'g', 'CREATE ()')", "a GRAPH.QUERY that fails here (ERR Unknown"],
  ["redis.pcall('GRAPH.QUERY', 'g', 'CREATE ()')", "a GRAPH.QUERY that fails here (ERR Unknown"],
  ["redis.call('INCR', 'a', 'b')", "a INCR that fails here (ERR Wrong number"],
  ["redis.call('SET', 'k', 'v') redis.call('INCR', 'k')", "a INCR that fails here"],
  ["redis.pcall('RENAME', 'absent', 'k')", "a RENAME that fails here"],
  ["redis.call('CONFIG', 'GET', 'dir') redis.call('SET', 'k', 'v')", "a EVAL that fails here"],
  ["return absent.field", "a EVAL that fails here"],
  ["return (", "a EVAL that fails here"],
])("the script %s, which Redis 6 can propagate whole, stops a replica", (script, cause) => {
  const node = masterAfter("REPLICAOF 127.0.0.1 0");
  expect(stopOf(node, ["EVAL", script, "0"])).toContain(cause);
});

test("a write in a form that slotmesh lacks stops a replay that may have other data", () => {
  const node = masterAfter("JSON.SET doc $ []", "REPLICAOF 127.0.0.1 0");
  node.replication.state.hasLocalWrites = true;
  run(node, "CONFIG SET replica-ignore-maxmemory no");
  expect(stopOf(node, APPEND_TO_MISSING)).toBeUndefined();
  const requests = [
    "BF.INSERT filter TIGHTENING 0.5 ITEMS a",
    "JSON.TOGGLE doc",
    "ZADD z UNKNOWN 1 a",
    "JSON.SET doc $ 1 UNKNOWN",
    "JSON.SET doc $ Infinity",
  ];
  expect(requests.filter((request) => stopOf(node, request) === undefined)).toEqual([]);
});

test("a write with an option that needs RESP3 succeeds in the stream, which is RESP2", () => {
  const node = masterAfter('JSON.SET doc $ [1,2,{"a":[1.5,true,null]}]');
  expect(
    stopOf(node, "JSON.ARRPOP doc FORMAT EXPAND $", "JSON.ARRPOP doc FORMAT STRINGS . 0"),
  ).toBeUndefined();
  expect(new Peer(node).must("JSON.GET", "doc")).toBe("$3\r\n[2]\r\n");
});

test("an addition to a full filter, which RedisBloom propagates, is only logged", () => {
  const node = masterAfter();
  expect(stopOf(node, "BF.RESERVE f 0.001 1 NONSCALING", "BF.ADD f a", "BF.ADD f b")).toBeUndefined();
  expect(logOf(node)).toContain("filter is full");
});

test.each([
  ["CF.RESERVE k 2 BUCKETSIZE 1 EXPANSION 0", "CF.INSERT k ITEMS a a a"],
  ["CMS.INITBYDIM k 1 1", "CMS.INCRBY k a 4294967295"],
  ["TOPK.RESERVE k 1", "TOPK.INCRBY k a 1 b -1"],
  ["TS.ADD k 5 1", "TS.MADD k 5 2 absent 5 2"],
])("after %s, a replica continues although %s fails for an item", (setUp, request) => {
  const node = masterAfter(setUp);
  expect(stopOf(node, request)).toBeUndefined();
  expect(new Peer(node).ask(...request.split(" "))).toMatch(/^\*.*\r\n:?-/s);
});

test("a replica runs a sketch command that is too slow for its own clients", () => {
  const node = masterAfter("TOPK.RESERVE top 100000");
  const request = `TOPK.ADD top${" a".repeat(6000)}`;
  expect(new Peer(node).ask(...request.split(" "))).toContain("too many items");
  expect(stopOf(node, request)).toBeUndefined();
  expect(new Peer(node).must("TOPK.COUNT", "top", "a")).toContain(":6000");
});
