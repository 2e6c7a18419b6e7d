// Tests the target side of an atomic slot migration. Imported keys stay in a staging database that clients
// cannot see, and all become visible at once when the import is committed.
import { expect, test } from "bun:test";
import { IMPORTING_DATABASE } from "../../../../assembly/abi.ts";
import { RdbError } from "../../../../src/rdb/errors.ts";
import { Snapshot } from "../../../../src/rdb/snapshot.ts";
import { RdbWriter } from "../../../../src/rdb/writer.ts";
import type { Node } from "../../../../src/server/node.ts";
import { mixedKeys, rdbOf, runAll, streamTo, type Words } from "../../../support/migration/slot-import.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { type Random, seeded } from "../../../support/random.ts";
import { repetitions } from "../../../support/repetitions.ts";
import { encodeRequest } from "../../../support/resp.ts";
import { bytesOfRecord } from "../../../support/replication/log-records.ts";

const scope = fileScope();
/** Typical size of one socket read. */
const PIECE_BYTES = 16_384;
const ALL = Array.from({ length: 16384 }, (_, slot) => slot);

function sizeOf(parts: readonly { readonly length: number }[]): number {
  return parts.reduce((sum, { length }) => sum + length, 0);
}

/** Feeds RDB data to the node's import in chunks of random sizes. */
function feed(node: Node, rdb: Uint8Array, random: Random): void {
  const loader = node.layers.migration.importStaging.open(streamTo(node), () => {});
  for (let at = 0; at < rdb.length;) {
    const size = 1 + random.below(random.pick([3, 100, 5000, 100_000]));
    loader.feed(rdb.subarray(at, (at += size)));
  }
  expect(loader.done).toBe(true);
}

test("keys of all types are invisible while staged and identical to the source after the commit", async () => {
  const count = repetitions(2000, 30_000);
  await seeded((random) => {
    const source = bareNode(scope);
    runAll(new Peer(source), mixedKeys(count, random));
    const target = bareNode(scope);
    const peer = new Peer(target);
    target.layers.migration.importStaging.clearNow(ALL);
    feed(target, rdbOf(source), random);
    expect(target.keys.databases.size(IMPORTING_DATABASE)).toBe(count + 3);
    expect(peer.ask("DBSIZE")).toBe(":0\r\n");
    expect(peer.ask("RANDOMKEY")).toBe("$-1\r\n");
    expect(peer.ask("KEYS", "*")).toBe("*0\r\n");
    expect(peer.ask("GET", "long")).toBe("$-1\r\n");
    target.layers.migration.importStaging.commit(ALL);
    expect(target.keys.databases.size(IMPORTING_DATABASE)).toBe(0);
    expect(peer.ask("DBSIZE")).toBe(`:${count + 3}\r\n`);
    expect(target.layers.base.rdb.digest()).toEqual(source.layers.base.rdb.digest());
  });
}, 120_000);

function nodeWithStagedKeys(): { readonly node: Node; readonly peer: Peer } {
  const source = bareNode(scope);
  new Peer(source).must("MSET", "there", "1", "other", "2");
  const node = bareNode(scope);
  const loader = node.layers.migration.importStaging.open(streamTo(node));
  loader.feed(rdbOf(source));
  return { node, peer: new Peer(node) };
}

test.each([
  "SELECT 16",
  "MOVE here 16",
  "COPY here there DB 16 REPLACE",
  "SWAPDB 0 16",
  "ECHO slotmesh:arriving",
  "ECHO 'slotmesh:arrived 0-16383'",
])("a client cannot access the staging database: %s", (request) => {
  const { node, peer } = nodeWithStagedKeys();
  peer.must("SET", "here", "1");
  void peer.chunk(`${request}\r\n`);
  expect(peer.ask("MGET", "here", "there")).toBe("*2\r\n$1\r\n1\r\n$-1\r\n");
  expect(node.keys.databases.size(IMPORTING_DATABASE)).toBe(2);
});

test("an import that exceeds maxmemory fails with OOM instead of evicting all existing keys", () => {
  const source = bareNode(scope);
  const sender = new Peer(source);
  for (let i = 0; i < 6000; i++) sender.must("SET", `arriving:${i}`, "v".repeat(1000));
  const rdb = rdbOf(source);
  const node = bareNode(scope, { maxmemory: "5mb", "maxmemory-policy": "allkeys-random" });
  const peer = new Peer(node);
  for (let i = 0; i < 2000; i++) peer.must("SET", `own:${i}`, "v".repeat(1000));
  const loader = node.layers.migration.importStaging.open(streamTo(node));
  const feedAll = (): void => {
    for (let at = 0; at < rdb.length; at += 10_000) loader.feed(rdb.subarray(at, at + 10_000));
  };
  expect(feedAll).toThrow("OOM");
  expect(node.keys.databases.size(0)).toBeGreaterThan(1000);
});

test("a very large element is imported regardless of chunk boundaries", () =>
  seeded((random) => {
    const [source, node] = [bareNode(scope), bareNode(scope)];
    const element = "0123456789abcdef".repeat(250_000);
    new Peer(source).must("RPUSH", "{h}list", "first", element, "last");
    new Peer(source).must("HSET", "{h}hash", "field", element);
    feed(node, rdbOf(source), random);
    node.memory.database = IMPORTING_DATABASE;
    const digests = ({ keys, layers }: Node): Uint8Array[] =>
      ["{h}list", "{h}hash"].map((key) => layers.base.rdb.digestOf(keys.copyIn(Buffer.from(key))));
    expect(digests(node)).toEqual(digests(source));
  }));

test("staged keys are neither expired nor evicted", () => {
  const source = bareNode(scope);
  new Peer(source).must("SET", "short", "1", "PX", "1000000");
  const rdb = rdbOf(source);
  const node = bareNode(scope, { maxmemory: "3mb", "maxmemory-policy": "allkeys-random" });
  node.layers.migration.importStaging.open(streamTo(node)).feed(rdb);
  const peer = new Peer(node);
  node.memory.nowMs += 2_000_000;
  node.keys.expiry.expireCycle(1e6);
  for (let i = 0; i < 4000; i++) peer.must("SET", `k${i}`, "v".repeat(1000));
  expect(node.layers.writes.changes.evictedKeys).toBeGreaterThan(100);
  expect(node.keys.databases.size(IMPORTING_DATABASE)).toBe(1);
});

test("an expired staged key remains until the source deletes it or the import is committed", () => {
  const { node, peer } = nodeWithStagedKeys();
  const stream = streamTo(node);
  const run = (...words: string[]): void =>
    node.layers.migration.importStaging.run(() =>
      node.layers.execution.dispatcher.receive(stream, encodeRequest(words)),
    );
  run("RPUSH", "list", "a");
  run("PEXPIREAT", "list", "1");
  run("PEXPIREAT", "other", "1");
  run("RPUSH", "list", "b");
  run("DEL", "other");
  expect(node.keys.databases.size(IMPORTING_DATABASE)).toBe(2);
  node.memory.database = IMPORTING_DATABASE;
  const list = node.keys.copyIn(Buffer.from("list"));
  expect(node.layers.migration.importStaging.run(() => node.keys.values.collection(list).count)).toBe(2);
  node.layers.migration.importStaging.commit(ALL);
  expect(peer.ask("EXISTS", "list")).toBe(":0\r\n");
  expect(peer.ask("DBSIZE")).toBe(":1\r\n");
});

test("writes to staged keys do not reach subscribers, monitors, blocked clients or WATCH", () => {
  const { node, peer } = nodeWithStagedKeys();
  const [listener, waiting, watching] = [new Peer(node), new Peer(node), new Peer(node)];
  peer.must("CONFIG", "SET", "notify-keyspace-events", "KEA");
  listener.must("PSUBSCRIBE", "*");
  waiting.submit("BLPOP", "list", "0");
  watching.must("WATCH", "there");
  const monitor = new Peer(node);
  monitor.must("MONITOR");
  const stream = streamTo(node);
  for (const request of [
    ["RPUSH", "list", "a"],
    ["SET", "there", "new"],
    ["DEL", "other"],
  ])
    node.layers.migration.importStaging.run(() =>
      node.layers.execution.dispatcher.receive(stream, encodeRequest(request)),
    );
  expect(node.keys.databases.size(IMPORTING_DATABASE)).toBe(2);
  node.layers.migration.importStaging.discard(ALL);
  while (node.layers.writes.frame.run(() => node.layers.migration.importStaging.step()));
  expect(node.keys.databases.size(IMPORTING_DATABASE)).toBe(0);
  expect(monitor.takeOutput()).toBe("");
  expect(listener.takeOutput() + waiting.takeOutput()).toBe("");
  watching.must("MULTI");
  watching.must("PING");
  expect(watching.ask("EXEC")).toBe("*1\r\n+PONG\r\n");
});

test.each(["the node itself", "its master"])(
  "tracking, WATCH and blocked clients are notified of imported keys when %s commits the import",
  (committer) => {
    const source = bareNode(scope);
    runAll(new Peer(source), [
      ["MSET", "read", 1, "watched", 1, "{watched}", 1, "expired", 1],
      ["XADD", "awaited", "1-1", "field", "value"],
    ]);
    const node = bareNode(scope);
    const expiresAtMs = Date.now() + 2;
    new Peer(node).must("SET", "expired", "", "PXAT", expiresAtMs);
    while (Date.now() <= expiresAtMs); // Wait without accessing the key, which would delete it.
    const [reader, listener, waiter, ...watchers] = Array.from({ length: 7 }, () => new Peer(node));
    for (const peer of [reader!, listener!]) peer.must("HELLO", 3);
    reader!.must("CLIENT", "TRACKING", "ON");
    reader!.must("MGET", "read", "absent");
    listener!.must("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "rea");
    waiter!.submit("XREAD", "BLOCK", 0, "STREAMS", "awaited", "$");
    ["watched", "{watched}", "expired", "absent"].forEach((key, i) => watchers[i]!.must("WATCH", key));
    node.layers.migration.importStaging.open(streamTo(node)).feed(rdbOf(source));
    const stream = streamTo(node);
    stream.onControlRecord = (text) => node.layers.migration.importStaging.onControlRecord(stream, text);
    if (committer === "the node itself") node.layers.migration.importStaging.commit(ALL);
    else
      node.layers.execution.dispatcher.receive(stream, encodeRequest(["ECHO", "slotmesh:arrived 0-16383"]));
    expect(waiter!.takeOutput()).toContain("1-1");
    for (const watcher of watchers) watcher.must("MULTI");
    expect(watchers.map((watcher) => watcher.ask("EXEC"))).toEqual(
      ["*-1", "*-1", "*-1", "*0"].map((reply) => `${reply}\r\n`),
    );
    while (node.layers.writes.frame.run(() => node.layers.migration.importInvalidations.step()));
    const invalid = ">2\r\n$10\r\ninvalidate\r\n*1\r\n$4\r\nread\r\n";
    expect([reader!.takeOutput(), listener!.takeOutput()]).toEqual([invalid, invalid]);
  },
);

test("invalidation after a commit iterates over the tracked keys, not over all imported keys", () => {
  const source = bareNode(scope);
  runAll(
    new Peer(source),
    Array.from({ length: repetitions(5000, 10_000) }, (_, i) => ["SET", `key:${i}`, i]),
  );
  const node = bareNode(scope);
  const [caching, other] = [new Peer(node), new Peer(node)];
  caching.must("HELLO", 3);
  caching.must("CLIENT", "TRACKING", "ON");
  caching.must("MGET", "key:7", "absent", "key:42");
  other.must("SET", "own", 1);
  caching.must("GET", "own");
  node.layers.migration.importStaging.open(streamTo(node)).feed(rdbOf(source));
  node.layers.migration.importStaging.commit(
    ALL.filter((slot) => slot !== node.keys.slotOf(Buffer.from("own"))),
  );
  expect(node.layers.writes.frame.run(() => node.layers.migration.importInvalidations.step())).toBe(false);
  expect(caching.takeOutput().match(/key:\d+|absent|own/g)).toEqual(["key:7", "key:42"]);
});

test.each<readonly [type: string, count: number, element: (i: number) => Words]>([
  ["hash", 12_000, (i) => ["HSET", "long", `field:${i}`, `value ${i} `.padEnd(i % 200, "x")]],
  ["set", 22_000, (i) => ["SADD", "long", `member:${i}`.padEnd(i % 100)]],
  ["sorted set", 40_000, (i) => ["ZADD", "long", i % 3 === 0 ? i : i / 7 - 5000, `member:${i}`]],
  [
    "list",
    25_000,
    (i) => ["RPUSH", "long", i % 2 === 0 ? i : `element ${i} `.padEnd(i % 9999 === 1 ? 20_000 : 80, "x")],
  ],
])(
  "a large %s is imported and propagated in small steps",
  (_type, count, element) => {
    const source = bareNode(scope, { rdbcompression: "no" });
    const sender = new Peer(source);
    for (let from = 0; from < repetitions(count, 40_000); from += 1000) {
      const requests = Array.from({ length: 1000 }, (_, i) => element(from + i));
      sender.must(...requests[0]!.slice(0, 2), ...requests.flatMap((words) => words.slice(2)));
    }
    sender.must("PEXPIREAT", "long", "99999999999999");
    const rdb = rdbOf(source);
    const node = bareNode(scope);
    let propagatedBytes = 0;
    node.layers.base.mutations.add({
      wantsRecords: true,
      bySlot: false,
      beginUnit: () => {},
      append: (_database, _slot, record) => {
        propagatedBytes += bytesOfRecord(record).length;
      },
      endUnit: () => {},
    });
    const loader = node.layers.migration.importStaging.open(streamTo(node));
    const steps: number[] = [];
    for (let at = 0; at < rdb.length; at += PIECE_BYTES) {
      propagatedBytes = 0;
      loader.feed(rdb.subarray(at, at + PIECE_BYTES));
      steps.push(propagatedBytes);
    }
    expect(loader.done).toBe(true);
    expect(sizeOf(steps.map((length) => ({ length })))).toBeGreaterThan(1_000_000);
    expect(Math.max(...steps)).toBeLessThan(250_000);
    node.layers.migration.importStaging.commit(ALL);
    expect(node.layers.base.rdb.digest()).toEqual(source.layers.base.rdb.digest());
    expect(new Peer(node).ask("PEXPIRETIME", "long")).toBe(":99999999999999\r\n");
  },
  120_000,
);

test("adding to a large staged value waits for a snapshot that has not written the value yet", () => {
  const source = bareNode(scope);
  runAll(
    new Peer(source),
    Array.from({ length: 20_000 }, (_, i) => ["HSET", "long", i, "x".repeat(100)]),
  );
  const rdb = rdbOf(source);
  const node = bareNode(scope);
  const loader = node.layers.migration.importStaging.open(streamTo(node));
  const half = rdb.length >> 1;
  loader.feed(rdb.subarray(0, half));
  expect(loader.mustWait).toBe(false);
  const snapshot = new Snapshot(
    node.layers.persistence.snapshots.source,
    new RdbWriter(undefined, () => {}),
    {
      createdAtMs: 0,
      usedMemory: 0,
      aofBase: false,
    },
  );
  node.layers.persistence.snapshots.add(snapshot, { onFailed: () => {} });
  expect(loader.mustWait).toBe(true);
  while (loader.mustWait) snapshot.step(() => false);
  loader.feed(rdb.subarray(half));
  expect(loader.mustWait).toBe(false);
  node.layers.persistence.snapshots.remove(snapshot);
  node.layers.migration.importStaging.commit(ALL);
  expect(node.layers.base.rdb.digest()).toEqual(source.layers.base.rdb.digest());
});

test("corrupt RDB data is rejected, and the node keeps serving", () => {
  const { node, peer } = nodeWithStagedKeys();
  const loader = node.layers.migration.importStaging.open(streamTo(node));
  expect(() => loader.feed(Buffer.from("REDIS0010\x63what"))).toThrow(RdbError);
  loader.abandon();
  expect(peer.ask("SET", "k", "v")).toBe("+OK\r\n");
});
