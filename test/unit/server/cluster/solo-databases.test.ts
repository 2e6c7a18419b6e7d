// Tests the databases of a solo node, and what happens to them and their clients when it joins a cluster.
import { expect, test } from "bun:test";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, loadDump, Peer } from "../../../support/node.ts";
import { withCrashes } from "../../../support/persistence/crashes.ts";
import { systemError, withFs } from "../../../support/persistence/file-systems.ts";
import { tempDir } from "../../../support/temp.ts";

const scope = fileScope();

const OK = "+OK\r\n";
const SELECT_IN_CLUSTER = "-ERR SELECT is not allowed in cluster mode\r\n";
const UNAVAILABLE = "-ERR The selected database is no longer available";
const JOIN = "CLUSTER ADDSLOTSRANGE 0 16383";
const PEER = { ip: "127.0.0.1", port: 1, otherPort: 0, busPort: 2 };

/** Starts a node in cluster mode, and loads its files. */
function soloNode(directives: Readonly<Record<string, string>> = {}, isDurable = false): Node {
  const defaults = { "cluster-enabled": "yes", "enable-debug-command": "yes" };
  const node = bareNode(scope, { ...defaults, ...directives }, isDurable);
  loadDump(node);
  if (node.config.flag("appendonly")) node.aof.begin();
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

test("a solo node replies like a standalone server", () => {
  const directives = { "enable-debug-command": "yes", databases: "4" };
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

test("a transaction that selects database 0 can join a cluster", () => {
  const peer = clientAfter(soloNode(), "MULTI", "SELECT 0", JOIN);
  expect(ask(peer, "EXEC")).toBe(`*2\r\n${OK}${OK}`);
});

test("CLUSTER RESET HARD brings the databases back, also for a client that kept one selected", () => {
  const node = soloNode();
  const peer = clientAfter(node, "SELECT 1", JOIN, "CLUSTER RESET HARD", "SET a 1");
  expect(ask(peer, JOIN)).toContain("database 1 has keys");
});

test("a MEET that arrives during loading is answered afterwards", () => {
  const node = soloNode();
  const { base, cluster } = node.layers;
  const met: unknown[] = [];
  const tick = (): void =>
    cluster.soloDatabases.meetWaitingPeers((each) => {
      met.push(each);
      return { status: "OK" };
    });
  base.conditions.isStarting.value = true;
  expect(cluster.soloDatabases.admitsPeer(PEER)).toBe(false);
  tick();
  expect(met).toEqual([]);
  base.conditions.isStarting.value = false;
  tick();
  expect(met).toEqual([PEER]);
});

/** Leaves data files with keys in database 1, and only the key `kept` in memory, in database 0. */
const USE_DATABASE_1 = ["SELECT 1", "MSET kept 1 flushed 2", "SAVE", "MOVE kept 0", "FLUSHDB", "SELECT 0"];

test.each([
  ["no", "BGSAVE"],
  ["yes", "BGREWRITEAOF"],
])(
  "a crash at any step of a join leaves usable files, with appendonly %s and %s",
  async (appendonly, job) => {
    const node = soloNode({ appendonly }, true);
    const peer = clientAfter(node, ...USE_DATABASE_1.toSpliced(3, 0, job));
    node.aof.finish();
    const directories: string[] = [];
    await withCrashes(
      scope,
      node.directory,
      ({ directory }) => directories.push(directory),
      async () => expect(ask(peer, JOIN)).toBe(OK),
    );
    const outcomes = directories.map((dir) => {
      const restarted = soloNode({ appendonly, dir });
      const keyspace = ask(new Peer(restarted), "INFO keyspace").match(/db\d:keys=\d/g);
      restarted.stop();
      return `${restarted.cluster!.state.solo ? "solo" : "member"} ${keyspace?.join()}`;
    });
    const beforeSave = appendonly === "no" ? ["solo db1:keys=2"] : [];
    expect([...new Set(outcomes)]).toEqual([...beforeSave, "solo db0:keys=1", "member db0:keys=1"]);
  },
);

test.each(["no", "yes"])("a join rewrites the files of an earlier run, with appendonly %s", (appendonly) => {
  const directives = { appendonly, save: "", dir: tempDir(scope) };
  for (const requests of [USE_DATABASE_1, ["FLUSHALL", JOIN], []]) {
    const node = soloNode(directives);
    clientAfter(node, ...requests);
    expect(node.cluster!.state.solo).toBe(requests === USE_DATABASE_1);
    node.stop();
  }
});

test.each(["no", "yes"])("a full disk prevents a join, with appendonly %s", async (appendonly) => {
  const node = soloNode({ appendonly });
  const peer = clientAfter(node, ...USE_DATABASE_1);
  node.aof.finish();
  const { soloDatabases } = node.layers.cluster;
  const writeSync = (): never => {
    throw systemError("ENOSPC");
  };
  let meets = 0;
  await withFs({ writeSync }, () => {
    expect(ask(peer, JOIN)).toContain("cannot be rewritten");
    // A MEET packet does not repeat the rewrite at once.
    expect(soloDatabases.admitsPeer(PEER)).toBe(false);
    soloDatabases.meetWaitingPeers(() => ({ status: `${++meets}` }));
  });
  expect(meets).toBe(0);
  expect(ask(peer, "GET kept")).toBe("$1\r\n1\r\n");
  expect(ask(peer, JOIN)).toBe(OK);
});

test("a malformed request rewrites no file", () => {
  const node = soloNode();
  const peer = clientAfter(node, ...USE_DATABASE_1);
  for (const request of ["CLUSTER ADDSLOTSRANGE 2 1", "CLUSTER SETSLOT 1 NOWHERE"])
    expect(ask(peer, request)).toStartWith("-ERR");
  expect(node.persistence.filesStarted).toBe(1);
});

test("with cluster-solo no, the error for an AOF with other databases names the remedy", () => {
  const node = soloNode({ appendonly: "yes" });
  clientAfter(node, ...USE_DATABASE_1);
  node.stop();
  expect(() => soloNode({ appendonly: "yes", dir: node.directory, "cluster-solo": "no" })).toThrow(
    "other databases need a solo node",
  );
});
