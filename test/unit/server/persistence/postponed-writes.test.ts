// Tests that a command that modifies a large value is postponed until a running snapshot has written the
// value. Other commands do not wait.
import { copyFileSync, writeFileSync } from "node:fs";
import { expect, test } from "bun:test";
import { Snapshot } from "../../../../src/rdb/snapshot.ts";
import { RdbWriter } from "../../../../src/rdb/writer.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { bareNode, loadDump, Peer } from "../../../support/node.ts";
import { repetitions } from "../../../support/repetitions.ts";

const scope = fileScope();
const FIELDS = repetitions(20_000, 60_000);

function start() {
  const node = bareNode(scope);
  const peer = new Peer(node);
  for (let from = 0; from < FIELDS; from += 5000) {
    const pairs = Array.from({ length: 5000 }, (_, i) => [`field ${from + i}`, `value ${from + i}`]).flat();
    peer.must("HSET", "big", ...pairs);
  }
  peer.must("SET", "small", "1");
  peer.must("RPUSH", "{big}queue", "a");
  return { node, peer };
}

/** Loads the RDB file into a new node and returns a client of that node. */
function reloaded(path: string): Peer {
  const node = bareNode(scope);
  copyFileSync(path, `${node.directory}/dump.rdb`);
  loadDump(node);
  return new Peer(node);
}

const WRITES = [
  ["a write", [["HSET", "big", "field 7", "new"]], ":0\r\n"],
  [
    "a transaction",
    [["MULTI"], ["INCR", "small"], ["HDEL", "big", "field 7"], ["EXEC"]],
    "*2\r\n:2\r\n:1\r\n",
  ],
  ["a multi-key command", [["DEL", "small", "big"]], ":2\r\n"],
] as const;

test.each(WRITES)(
  "%s waits for the snapshot, other clients are served, and the file contains the old value",
  async (_, requests, answer) => {
    const { node, peer } = start();
    const other = new Peer(node);
    expect(peer.ask("BGSAVE")).toBe("+Background saving started\r\n");
    for (const request of requests) peer.submit(...request);
    expect(peer.peek().endsWith(answer)).toBe(false);
    expect(other.ask("HGET", "big", "field 7")).toBe("$7\r\nvalue 7\r\n");
    expect(other.ask("SET", "another", "x")).toBe("+OK\r\n");
    expect(other.ask("INCR", "small")).toBe(":2\r\n");
    other.must("DECR", "small");
    await eventually(() => peer.peek().endsWith(answer), "the write gets its reply");
    await eventually(() => !node.persistence.isSaving, "the file is written");
    expect(node.persistence.lastSucceeded).toBe(true);
    const loaded = reloaded(node.persistence.path);
    expect(loaded.ask("HGET", "big", "field 7")).toBe("$7\r\nvalue 7\r\n");
    expect(loaded.ask("HLEN", "big")).toBe(`:${FIELDS}\r\n`);
    expect(loaded.ask("MGET", "small", "another")).toBe("*2\r\n$1\r\n1\r\n$-1\r\n");
  },
);

test("a waiting write and its pipeline run although the client closes, up to a blocking pop", async () => {
  const { node, peer } = start();
  const other = new Peer(node);
  peer.must("BGSAVE");
  expect(peer.chunk("HSET big new 1\r\nINCR small\r\nBLPOP {big}queue 0\r\n")).toBe("");
  peer.close();
  await eventually(() => !node.persistence.isSaving && node.clients.count === 1, "the client is gone");
  expect(other.ask("HEXISTS", "big", "new")).toBe(":1\r\n");
  expect(other.ask("GET", "small")).toBe("$1\r\n2\r\n");
  expect(other.ask("LLEN", "{big}queue")).toBe(":1\r\n");
});

test("SORT_RO does not free or move a sorted set that a snapshot has partly written", () => {
  const node = bareNode(scope, { "zset-max-listpack-value": "100000", rdbcompression: "no" });
  const peer = new Peer(node);
  const members = Array.from({ length: 20 }, (_, i) => [i, `${i} `.padEnd(50_000, "abcdefghij")]).flat();
  peer.must("ZADD", "set", ...members);
  const digest = node.layers.base.rdb.digest();
  const pieces: Uint8Array[] = [];
  const writer = new RdbWriter(undefined, (piece) => void pieces.push(piece.slice()));
  const origin = { createdAtMs: 0, usedMemory: 0, aofBase: false };
  const snapshot = new Snapshot(node.layers.persistence.snapshots.source, writer, origin);
  while (pieces.every(({ length }) => length < 1000)) snapshot.step(() => false);
  expect(snapshot.isDone).toBe(false);
  expect(peer.ask("SORT_RO", "set", "ALPHA", "LIMIT", 0, 0)).toBe("*0\r\n");
  // If SORT_RO had freed the sorted set's memory, this allocation would overwrite that memory.
  expect(peer.ask("SETRANGE", "other", 1_000_000, "x")).toBe(":1000001\r\n");
  peer.must("DEL", "other");
  snapshot.complete();
  const next = bareNode(scope);
  writeFileSync(next.persistence.path, Buffer.concat(pieces));
  loadDump(next);
  expect(next.layers.base.rdb.digest()).toEqual(digest);
});

test("a BLMOVE into a large list is served after the snapshot has written the list", async () => {
  const { node, peer } = start();
  const long = Array.from({ length: 30_000 }, (_, i) => `element ${i}`);
  for (let from = 0; from < long.length; from += 5000)
    peer.must("RPUSH", "{big}list", ...long.slice(from, from + 5000));
  const waiting = new Peer(node);
  waiting.submit("BLMOVE", "{big}source", "{big}list", "LEFT", "LEFT", 0);
  peer.must("BGSAVE");
  expect(peer.ask("RPUSH", "{big}source", "it")).toBe(":1\r\n");
  expect(waiting.peek()).toBe("");
  await eventually(() => waiting.peek() === "$2\r\nit\r\n", "the BLMOVE is served");
  expect(peer.ask("LINDEX", "{big}list", 0)).toBe("$2\r\nit\r\n");
});

test("a write from the master is not postponed: the snapshot writes the value immediately", async () => {
  const { node, peer } = start();
  const stream = new Peer(node);
  for (const client of node.clients.all())
    if (client.address.endsWith(`:${stream.remotePort}`)) client.isMaster = true;
  peer.must("BGSAVE");
  expect(stream.ask("HSET", "big", "field 7", "new")).toBe(":0\r\n");
  await eventually(() => !node.persistence.isSaving, "the file is written");
  expect(reloaded(node.persistence.path).ask("HGET", "big", "field 7")).toBe("$7\r\nvalue 7\r\n");
});
