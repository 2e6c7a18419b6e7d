// Tests FT.DROPINDEX DD: at once for a small database or in a transaction, and in steps for a large one.
import { beforeEach, expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { lineClient } from "../../../support/line-client.ts";
import { searchNode } from "../../../support/search/bare-node.ts";

const { node, must, repeat, settle } = searchNode(fileScope(), { "notify-keyspace-events": "Eg" });
/** More keys than DD scans at once. */
const OTHER_KEYS = 8000;

beforeEach(() => {
  must("SELECT 0; FLUSHALL; FT.CREATE i PREFIX 1 d: SCHEMA size NUMERIC");
  repeat(3, "redis.call('HSET', 'd:' .. n, 'size', n)");
});

test("only the documents are deleted, in database 0, and with their events", () => {
  const [subscriber, watcher] = [lineClient(node), lineClient(node)];
  subscriber.must("SUBSCRIBE __keyevent@0__:del");
  watcher.must("WATCH d:1");
  must("SET d:text a; HSET d:invalid size a; HSET other size 1; SELECT 1; HSET d:1 size 1");
  expect(must("SELECT 0; FT.DROPINDEX i DD; SELECT 1; KEYS *")).toEqual(["d:1"]);
  expect((must("SELECT 0; KEYS *") as string[]).toSorted()).toEqual(["d:invalid", "d:text", "other"]);
  expect(subscriber.takeMessages()).toHaveLength(3);
  expect(watcher.must("MULTI; EXEC")).toBeNull();
});

test("in a large database the client waits, and documents that are written meanwhile stay", () => {
  must(`DEBUG POPULATE ${OTHER_KEYS}`);
  const client = lineClient(node);
  expect(client.ask("FT.DROPINDEX i DD")).toBeUndefined();
  must("HSET d:1 size 5; HSET d:4 size 5");
  settle();
  expect(client.takeMessages()).toEqual(["OK"]);
  expect((must("KEYS d:*") as string[]).toSorted()).toEqual(["d:1", "d:4"]);
});

test("a document whose hash field expires meanwhile is deleted", () => {
  must(`DEBUG POPULATE ${OTHER_KEYS}; HSET d:1 other a; HPEXPIRE d:1 3600000 FIELDS 1 other`);
  expect(lineClient(node).ask("FT.DROPINDEX i DD")).toBeUndefined();
  node.layers.writes.frame.run(() => {
    node.memory.nowMs += 7_200_000;
    expect(must("HEXISTS d:1 other")).toBe(0);
  });
  settle();
  expect(must("KEYS d:*")).toEqual([]);
});

test("a few large documents are deleted in steps too", () => {
  must("FT.CREATE large PREFIX 1 l: SCHEMA body TAG");
  repeat(40, "redis.call('HSET', 'l:' .. n, 'body', string.rep('a', 140000))");
  const client = lineClient(node);
  expect(client.ask("FT.DROPINDEX large DD")).toBeUndefined();
  settle();
  expect([client.takeMessages(), must("DBSIZE")]).toEqual([["OK"], 3]);
});

test("a transaction deletes at once", () => {
  must(`DEBUG POPULATE ${OTHER_KEYS}`);
  expect(must("MULTI; FT.DROPINDEX i DD; DBSIZE; EXEC")).toEqual(["OK", OTHER_KEYS]);
});

test("the deletion ends when database 0 is replaced", () => {
  must(`DEBUG POPULATE ${OTHER_KEYS}; SELECT 1; HSET d:1 size 1`);
  const client = lineClient(node);
  expect(client.ask("FT.DROPINDEX i DD")).toBeUndefined();
  must("SWAPDB 0 1");
  settle();
  expect(client.takeMessages()).toEqual([expect.stringContaining("not all deleted")]);
  expect(must("SELECT 0; KEYS *")).toEqual(["d:1"]);
});

test("a flush completes the deletion, which then leaves new keys alone", () => {
  must(`DEBUG POPULATE ${OTHER_KEYS}`);
  const client = lineClient(node);
  expect(client.ask("FT.DROPINDEX i DD")).toBeUndefined();
  must("FLUSHALL; HSET d:1 size 1");
  settle();
  expect([client.takeMessages(), must("DBSIZE")]).toEqual([["OK"], 1]);
});

test("a TEMPORARY index takes its documents along without DD", () => {
  expect(must("FT.CREATE t TEMPORARY 9999 PREFIX 1 d:1 SCHEMA size NUMERIC; FT.DROPINDEX t; DBSIZE")).toBe(2);
});
