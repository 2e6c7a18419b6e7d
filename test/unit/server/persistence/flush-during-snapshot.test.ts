// Tests FLUSHALL, FLUSHDB and SWAPDB during a background save or a full sync. These commands must not block
// until a large snapshot is complete.
import { copyFileSync } from "node:fs";
import { expect, test } from "bun:test";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { bareNode, loadDump, Peer } from "../../../support/node.ts";
import { encodeRequest } from "../../../support/resp.ts";
import { repetitions } from "../../../support/repetitions.ts";

const scope = fileScope();

function fill(peer: Peer, count: number): void {
  for (let from = 0; from < count; from += 5000) {
    const keys = Array.from({ length: Math.min(5000, count - from) }, (_, i) => `key:${from + i}`);
    peer.mustChunk(Buffer.concat(keys.map((key) => encodeRequest(["SET", key, "value"]))));
  }
}

function filled(count: number, directives = {}, isDurable = false): { node: Node; peer: Peer } {
  const node = bareNode(scope, directives, isDurable);
  const peer = new Peer(node);
  fill(peer, count);
  return { node, peer };
}

/** Returns the number of keys in databases 0 and 1 of the node's RDB file. */
function saved(node: Node): readonly number[] {
  const next = bareNode(scope);
  copyFileSync(node.persistence.path, `${next.directory}/dump.rdb`);
  loadDump(next);
  return [0, 1].map((database) => next.keys.databases.size(database));
}

const FLUSHES = ["FLUSHALL", "FLUSHALL ASYNC", "FLUSHDB", "FLUSHDB ASYNC"];
/** Large enough even on a busy machine. */
const AMPLE_BUDGET_US = 10_000_000;

/** Returns a node with `count` keys in database 0 and one in database 1, and the time budget of a flush. */
function withTwoDatabases(count: number, budgetUs: number): { node: Node; peer: Peer } {
  const { node, peer } = filled(count, { save: "" });
  peer.mustChunk("SELECT 1\r\nSET other 1\r\nSELECT 0\r\n");
  node.layers.persistence.snapshots.flushBudgetUs = budgetUs;
  return { node, peer };
}

function startFullSync(node: Node): Peer {
  const replica = new Peer(node);
  replica.mustChunk("REPLCONF capa eof capa psync2\r\nPSYNC ? -1\r\n");
  return replica;
}

function flush(peer: Peer, command: string): void {
  expect(peer.ask(...command.split(" "))).toBe("+OK\r\n");
  expect(peer.ask("DBSIZE")).toBe(":0\r\n");
}

test.each(FLUSHES)("%s within its time budget lets a full sync continue", (command) => {
  const { node, peer } = withTwoDatabases(500, AMPLE_BUDGET_US);
  const replica = startFullSync(node);
  flush(peer, command);
  expect(replica.isClosed).toBe(false);
});

test.each(FLUSHES)("%s over its time budget aborts a full sync instead of waiting", (command) => {
  const { node, peer } = withTwoDatabases(5000, 0);
  const replica = startFullSync(node);
  flush(peer, command);
  expect(replica.isClosed).toBe(true);
});

test.each([
  ["within its time budget lets BGSAVE save the flushed keys", AMPLE_BUDGET_US, [5000, 1]],
  ["over its time budget restarts BGSAVE instead of waiting", 0, [0, 1]],
])("FLUSHDB %s", async (_, budgetUs, expected) => {
  const { node, peer } = withTwoDatabases(5000, budgetUs);
  peer.must("BGSAVE");
  flush(peer, "FLUSHDB");
  node.persistence.tick(); // starts a scheduled save
  await eventually(() => !node.persistence.isSaving);
  expect(saved(node)).toEqual(expected);
});

test("FLUSHDB does not wait for the keys of another database", () => {
  const { node, peer } = withTwoDatabases(5000, 0);
  const replica = startFullSync(node);
  peer.must("SELECT", 2);
  flush(peer, "FLUSHDB");
  expect(replica.isClosed).toBe(false);
});

test("a replica that needs the RDB size in advance gets the whole file after FLUSHALL completes the snapshot", async () => {
  const { node, peer } = filled(5000);
  for (let i = 0; i < 50; i++) peer.must("SET", `long:${i}`, "x".repeat(60_000));
  peer.must("CONFIG", "SET", "rdbcompression", "no");
  node.layers.persistence.snapshots.flushBudgetUs = AMPLE_BUDGET_US;
  const replica = new Peer(node);
  replica.submit("SYNC");
  expect(peer.ask("FLUSHALL")).toBe("+OK\r\n");
  let text = "";
  await eventually(() => {
    text += replica.takeOutput();
    const [, size] = /^\n*\$(\d+)\r\n/.exec(text) ?? [];
    return size !== undefined && text.trimStart().length >= size.length + 3 + Number(size);
  });
  expect(text.length).toBeGreaterThan(3_000_000);
});

test.each([
  ["3600 1", 0],
  ["", 500],
])("FLUSHALL affects the RDB file as in redis-server, with save points '%s'", (save, left) => {
  const { node, peer } = filled(500, { save });
  expect(peer.ask("SAVE")).toBe("+OK\r\n");
  expect(peer.ask("FLUSHALL")).toBe("+OK\r\n");
  expect(saved(node)).toEqual([left, 0]);
});

test("SWAPDB interrupts neither BGSAVE nor a full sync", async () => {
  const count = repetitions(10_000, 50_000);
  const { node, peer } = filled(count);
  peer.must("SELECT", 1);
  peer.must("SET", "here", "1");
  const replica = startFullSync(node);
  peer.must("BGSAVE");
  expect(peer.ask("SWAPDB", 0, 1)).toBe("+OK\r\n");
  expect(node.persistence.isSaving).toBe(true);
  expect(replica.isClosed).toBe(false);
  expect(peer.ask("DBSIZE")).toBe(`:${count}\r\n`);
  await eventually(() => !node.persistence.isSaving);
  expect(saved(node)).toEqual([count, 1]);
});
