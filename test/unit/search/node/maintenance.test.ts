// Tests that an index follows every change to database 0, and that no query sees an incomplete index.
import { beforeEach, expect, test } from "bun:test";
import { EXPORTED_DATABASE, IMPORTING_DATABASE } from "../../../../assembly/abi.ts";
import { bitmapOf, countSlots } from "../../../../src/base/slot-bitmap.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { lineClient } from "../../../support/line-client.ts";
import { Peer } from "../../../support/node.ts";
import { longTest } from "../../../support/repetitions.ts";
import { searchNode, valueIn } from "../../../support/search/bare-node.ts";

const scope = fileScope();
const { node, must, find, count, repeat, settle } = searchNode(scope);
const { indexes, maintenance } = node.layers.search;
const { frame } = node.layers.writes;
const slotOf = (key: string): number => node.keys.slotOf(Buffer.from(key));

const CREATE = "FT.CREATE i PREFIX 1 d: SCHEMA color TAG size NUMERIC";
/** More keys than a request indexes before it waits. */
const MANY = 40_000;

beforeEach(() => {
  must(`SELECT 0; FLUSHALL; ${CREATE}; HSET d:1 color red; HSET d:2 color red`);
});

test.each([
  ["HSET d:1 color blue", ["d:2"]],
  ["HDEL d:1 color", ["d:2"]],
  ["HSET d:1 size large", ["d:2"]],
  ["HSET d:1 size large; HDEL d:1 size", ["d:1", "d:2"]],
  ["UNLINK d:1", ["d:2"]],
  ["PEXPIREAT d:1 1", ["d:2"]],
  ["HPEXPIREAT d:1 1 FIELDS 1 color", ["d:2"]],
  ["SET d:1 red", ["d:2"]],
  ["SADD s a; SUNIONSTORE d:1 s", ["d:2"]],
  ["SADD s 1; SORT s STORE d:1", ["d:2"]],
  ["RENAME d:1 d:3", ["d:2", "d:3"]],
  ["RENAME d:1 outside", ["d:2"]],
  ["HSET outside color blue; RENAME outside d:1", ["d:2"]],
  ["COPY d:1 d:3", ["d:1", "d:2", "d:3"]],
  ["MOVE d:1 1", ["d:2"]],
  ["SELECT 1; HSET d:3 color red; DEL d:1", ["d:1", "d:2"]],
  ["SELECT 1; HSET d:3 color red; MOVE d:3 0", ["d:1", "d:2", "d:3"]],
  ["SELECT 1; HSET d:3 color red; COPY d:3 d:4 DB 0", ["d:1", "d:2", "d:4"]],
  ["SELECT 1; HSET d:3 color red; SWAPDB 1 0", ["d:3"]],
  ["SAVE; DEL d:1; HSET d:3 color red; DEBUG RELOAD NOSAVE", ["d:1", "d:2"]],
  ["SAVE; DEL d:1; HSET d:3 color red; DEBUG RELOAD NOSAVE NOFLUSH MERGE", ["d:1", "d:2", "d:3"]],
  ["SAVE; HSET d:1 color blue; DEBUG RELOAD NOSAVE NOFLUSH MERGE", ["d:1", "d:2"]],
  [`EVAL "redis.call('RESTORE', 'd:3', 0, redis.call('DUMP', 'd:1'))" 0`, ["d:1", "d:2", "d:3"]],
])("after %s", (requests, keys) => {
  must(requests);
  expect(find("@color:{red}")).toEqual(keys);
});

test("a slot that leaves database 0 and returns takes its documents along", () => {
  const move = (from: number, to: number): void =>
    frame.run(() => node.keys.slots.moveSlot(slotOf("d:1"), from, to));
  move(0, EXPORTED_DATABASE);
  expect(find()).toEqual(["d:2"]);
  move(EXPORTED_DATABASE, 0);
  expect(find()).toEqual(["d:1", "d:2"]);
  frame.run(() => node.keys.slots.flushSlot(slotOf("d:2")));
  expect(find()).toEqual(["d:1"]);
});

test("eviction waits for the entries of an exported slot, but not for the slots of an import", () => {
  const move = (from: number, to: number): void =>
    frame.run(() => node.keys.slots.moveSlot(slotOf("d:1"), from, to));
  move(0, EXPORTED_DATABASE);
  expect(maintenance.reclaim()).toBeTrue();
  settle();
  move(EXPORTED_DATABASE, IMPORTING_DATABASE);
  expect(maintenance.reclaim()).toBeFalse();
  settle();
  expect(find()).toEqual(["d:2"]);
  move(IMPORTING_DATABASE, 0);
  expect(find()).toEqual(["d:1", "d:2"]);
});

test("a script's writes are indexed in batches, without making a slot unready", () => {
  repeat(2500, "redis.call('HSET', 'd:' .. n, 'size', n)");
  expect(maintenance.get("i")!.unready.isEmpty).toBeTrue();
  expect(count("@size:[1 +inf]")).toBe(2500);
});

test("large documents are indexed in steps of their own, and no search sees an outdated one", () => {
  const write = (color: string): void =>
    repeat(6, `redis.call('HSET', 'd:{a}' .. n, 'color', '${color},' .. string.rep(' ', 2 ^ 21))`);
  const index = maintenance.get("i")!;
  const countEntries = (): number => index.entries?.stats().documents ?? 0;
  must("DEL d:1 d:2");
  write("red");
  expect(countEntries()).toBeLessThan(4);
  write("blue");
  expect(must("MULTI; DEL d:{a}6; FT.SEARCH i @color:{blue} LIMIT 0 0; EXEC")).toEqual([1, [5]]);

  must("SWAPDB 0 1; SWAPDB 0 1");
  while (countEntries() === 0) frame.run(() => indexes.step());
  expect([countEntries(), index.isReady(undefined)]).toEqual([1, false]);
  settle();
  expect(count("@color:{blue}")).toBe(5);
});

test("a search waits for a new index, and includes the writes meanwhile", () => {
  must("FT.DROPINDEX i");
  repeat(MANY, "redis.call('SET', '{one slot}' .. n, n)");
  repeat(50, "redis.call('HSET', 'd:' .. n, 'color', 'red')");
  must(CREATE);
  expect(valueIn(must("FT.INFO i"), "indexing")).toBe(1);
  must("SWAPDB 0 1; SWAPDB 0 1");
  const waiting = lineClient(node);
  expect(waiting.ask("FT.SEARCH i @color:{red} LIMIT 0 0")).toBeUndefined();
  must("DEL d:1 d:2 d:3; HSET d:51 color red");
  settle();
  expect(waiting.takeMessages()).toEqual([[48]]);

  // A transaction cannot wait, so it completes the index itself.
  expect(must("MULTI; SWAPDB 0 1; SWAPDB 0 1; FT.SEARCH i * LIMIT 0 0; EXEC")).toEqual(["OK", "OK", [48]]);

  // Other slots can be searched while one is unready.
  const large = slotOf("{one slot}");
  frame.run(() => node.keys.slots.moveSlot(large, 0, EXPORTED_DATABASE));
  frame.run(() => node.keys.slots.moveSlot(large, EXPORTED_DATABASE, 0));
  expect(countSlots(indexes.unreadySlots("i")!)).toBe(1);
  expect(indexes.stats("i", { slots: bitmapOf([slotOf("d:4")]), keyPatterns: undefined })).toMatchObject({
    documents: 1,
    pendingWork: 0,
  });

  // A full sync empties the catalog, which must not look like a missing index.
  must("SWAPDB 0 1; SWAPDB 0 1");
  const [syncing, { isLoadingSync }] = [lineClient(node), node.layers.base.conditions];
  const id = Number(syncing.must("CLIENT ID"));
  expect(syncing.ask("FT.SEARCH i *")).toBeUndefined();
  isLoadingSync.value = true;
  must(`CLIENT UNBLOCK ${id}`);
  isLoadingSync.value = false;
  expect(syncing.takeMessages()).toEqual([expect.stringMatching(/^-LOADING/)]);

  const dropped = lineClient(node);
  expect(dropped.ask("FT.SEARCH i *")).toBeUndefined();
  must("FT.DROPINDEX i");
  settle();
  expect(dropped.takeMessages()).toEqual([expect.stringContaining("no such index")]);
});

longTest("of more modified keys than the collection holds, only the slots are kept", () => {
  const peer = new Peer(node);
  const names = [1, 2, 3].map((n) => `d:${n}`.padEnd(12 * 2 ** 20, "k"));
  for (const name of names) peer.must("HSET", name, "color", "blue");
  peer.must("DEL", ...names);
  expect(maintenance.get("i")!.unready.isEmpty).toBeFalse();
  expect(count()).toBe(2);
});

test("a key that had expired is found again when the clock is set back", () => {
  must("PEXPIRE d:1 3600000");
  const countLater = (ms: number): number =>
    frame.run(() => {
      node.memory.nowMs += ms;
      return indexes.stats("i", { slots: undefined, keyPatterns: undefined }).documents;
    });
  expect([countLater(7_200_000), countLater(0)]).toEqual([1, 2]);
});

test("a node without an index does not ask for key events", () => {
  expect(node.layers.writes.feed.isActive).toBeTrue();
  must("FT.DROPINDEX i");
  expect(node.layers.writes.feed.isActive).toBeFalse();
});
