// Tests the deletion of keys in slots that the node has lost. The keys move at once to a staging database
// that clients cannot see. They are then deleted incrementally, and each deletion is propagated to replicas.
import { copyFileSync } from "node:fs";
import { expect, test } from "bun:test";
import { EXPORTED_DATABASE, SLOT_COUNT } from "../../../../assembly/abi.ts";
import { addSlot, emptyBitmap } from "../../../../src/base/slot-bitmap.ts";
import { OUT_OF_MEMORY } from "../../../../src/resp/errors.ts";
import { SlotLog } from "../../../../src/server/migration/atomic/slot-log.ts";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { streamTo } from "../../../support/migration/slot-import.ts";
import { bareNode, loadDump, Peer } from "../../../support/node.ts";
import { repetitions } from "../../../support/repetitions.ts";
import { encodeRequest } from "../../../support/resp.ts";

const scope = fileScope();
const MANY = repetitions(5000, 20_000);

function filled(directives: Readonly<Record<string, string>> = {}) {
  const node = bareNode(scope, directives);
  const peer = new Peer(node);
  for (let from = 0; from < MANY; from += 5000) {
    const keys = Array.from({ length: 5000 }, (_, i) => `{gone}${from + i}`);
    peer.mustChunk(Buffer.concat(keys.map((key) => encodeRequest(["SET", key, "v"]))));
  }
  peer.must("SET", "stays", "v");
  const slot = node.keys.slotOf(Buffer.from("{gone}"));
  return { node, peer, slot };
}

const exportedKeyCount = (node: Node): number => node.keys.databases.size(EXPORTED_DATABASE);

/** Checks that every command that lists or counts keys sees only the key "stays". */
function expectLostKeysInvisible(peer: Peer, slot: number): void {
  expect(peer.ask("DBSIZE")).toBe(":1\r\n");
  expect(peer.ask("SCAN", "0", "COUNT", "100000")).toBe("*2\r\n$1\r\n0\r\n*1\r\n$5\r\nstays\r\n");
  expect(peer.ask("KEYS", "*")).toBe("*1\r\n$5\r\nstays\r\n");
  expect(peer.ask("RANDOMKEY")).toBe("$5\r\nstays\r\n");
  expect(peer.ask("INFO", "keyspace")).toContain("db0:keys=1,expires=0,");
  expect(peer.ask("EXISTS", "{gone}1")).toBe(":0\r\n");
  expect(peer.ask("CLUSTER", "COUNTKEYSINSLOT", slot)).toBe(":0\r\n");
  expect(peer.ask("CLUSTER", "GETKEYSINSLOT", slot, 10)).toBe("*0\r\n");
}

test("the keys of a lost slot become invisible immediately, on the master and on a replica", () => {
  const { node, peer, slot } = filled({ "cluster-enabled": "yes" });
  const { node: replica, peer: reader } = filled({ "cluster-enabled": "yes" });
  const log = node.backlog.open("replica")!;
  const stream = streamTo(replica);
  stream.onControlRecord = (text) => replica.layers.migration.importStaging.onControlRecord(stream, text);
  const follow = (): void => {
    const bytes = Buffer.concat(node.backlog.peekAll(log));
    node.backlog.advance(log, bytes.length);
    replica.layers.execution.dispatcher.receive(stream, bytes);
  };
  node.layers.migration.exportTracker.onSlotsLost([slot]);
  follow();
  expect([exportedKeyCount(node), exportedKeyCount(replica)]).toEqual([MANY, MANY]);
  expectLostKeysInvisible(peer, slot);
  expectLostKeysInvisible(reader, slot);
  node.layers.writes.frame.run(() => node.layers.migration.slotDeletions.step());
  follow();
  expect(exportedKeyCount(node)).toBeLessThan(MANY);
  expect(exportedKeyCount(replica)).toBe(exportedKeyCount(node));
  node.layers.writes.frame.run(() => node.layers.migration.slotDeletions.finish());
  follow();
  expect([exportedKeyCount(node), exportedKeyCount(replica)]).toEqual([0, 0]);
  expect(replica.layers.base.rdb.digest()).toEqual(node.layers.base.rdb.digest());
});

test("the keys are deleted in one step if there are no replicas or interested clients", () => {
  const { node, peer, slot } = filled();
  node.layers.migration.exportTracker.onSlotsLost([slot]);
  expect(node.layers.migration.slotDeletions.step()).toBe(false);
  expect(exportedKeyCount(node)).toBe(0);
  expect(peer.ask("DBSIZE")).toBe(":1\r\n");
});

test("an export of other slots does not make the deletion incremental, but a replica does", () => {
  for (const [hasReplica, left] of [
    [false, 0],
    [true, MANY - 128],
  ] as const) {
    const { node, slot } = filled();
    const log = new SlotLog(new Uint8Array(SLOT_COUNT).fill(1, slot + 1, slot + 2), {
      admitsDatabase: () => true,
      onWritten: () => {},
      onFlushed: () => {},
    });
    log.open("target");
    node.layers.base.mutations.add(log);
    if (hasReplica) node.backlog.open("replica");
    node.layers.migration.exportTracker.onSlotsLost([slot]);
    node.layers.writes.frame.run(() => node.layers.migration.slotDeletions.step());
    expect(exportedKeyCount(node)).toBe(left);
    expect(log.end).toBe(0);
  }
});

test("with a replica, the keys are deleted in small steps, and replaying the stream deletes the same keys", () => {
  const { node, peer, slot } = filled();
  const reader = node.backlog.open("test")!;
  node.layers.migration.exportTracker.onSlotsLost([slot]);
  let steps = 0;
  let logged = 0;
  const stream: Buffer[] = [];
  for (let hasMore = true; hasMore; steps++) {
    hasMore = node.layers.writes.frame.run(() => node.layers.migration.slotDeletions.step());
    const run = Buffer.from(node.backlog.peek(reader));
    node.backlog.advance(reader, run.length);
    stream.push(run);
    logged = Math.max(logged, run.length);
    expect(peer.ask("SET", "between", String(steps))).toBe("+OK\r\n");
  }
  expect(steps).toBeGreaterThan(MANY / 200);
  expect(logged).toBeLessThan(10_000);
  expect(peer.ask("DBSIZE")).toBe(":2\r\n");
  // The stream also has slotmesh's control records (ECHO commands) about the staging database. A server that
  // ignores them, such as redis-server, deletes the keys from database 0.
  const { node: copy, peer: other } = filled();
  other.mustChunk(Buffer.concat(stream));
  expect(copy.keys.slots.countInSlot(slot, 0)).toBe(0);
  expect(other.ask("EXISTS", "stays")).toBe(":1\r\n");
});

test("while writes are paused, the keys are invisible, but nothing is deleted or propagated", () => {
  const { node, peer, slot } = filled();
  const reader = node.backlog.open("test")!;
  expect(peer.ask("CLIENT", "PAUSE", "100000", "WRITE")).toBe("+OK\r\n");
  const { end } = node.backlog;
  node.layers.migration.exportTracker.onSlotsLost([slot]);
  expect(node.layers.writes.frame.run(() => node.layers.migration.slotDeletions.step())).toBe(false);
  node.layers.writes.frame.run(() => node.layers.migration.slotDeletions.finish(emptyBitmap())); // The server calls `finish` on every change of slot ownership.
  expect(node.backlog.end).toBe(end);
  expect(exportedKeyCount(node)).toBe(MANY);
  expect(peer.ask("DBSIZE")).toBe(":1\r\n");
  expect(peer.ask("CLIENT", "UNPAUSE")).toBe("+OK\r\n");
  node.layers.writes.frame.run(() => node.layers.migration.slotDeletions.step());
  expect(exportedKeyCount(node)).toBeLessThan(MANY);
  // The control record "slotmesh:left", which notifies replicas of the lost slot, precedes the first DEL in
  // the stream.
  const propagated = Buffer.concat(node.backlog.peekAll(reader)).toString();
  expect(propagated.indexOf(`slotmesh:left ${slot}`)).toBeGreaterThan(0);
  expect(propagated.indexOf("DEL")).toBeGreaterThan(propagated.indexOf("slotmesh:left"));
});

test("the snapshot saved at shutdown contains no keys of the lost slot", () => {
  const { node, slot } = filled();
  node.backlog.open("test");
  node.layers.migration.exportTracker.onSlotsLost([slot]);
  node.layers.migration.slotDeletions.step();
  expect(node.shutdown.prepare({ save: true, now: true, force: false })).toBe(undefined);
  const next = bareNode(scope);
  copyFileSync(node.persistence.path, `${next.directory}/dump.rdb`);
  loadDump(next);
  expect(next.keys.databases.total()).toBe(1);
});

test("a restarted node deletes the keys of the lost slot that its snapshot still contained", () => {
  const { node, peer, slot } = filled();
  node.backlog.open("test");
  node.layers.migration.exportTracker.onSlotsLost([slot]);
  expect(peer.ask("SAVE")).toBe("+OK\r\n");
  const next = bareNode(scope);
  copyFileSync(node.persistence.path, `${next.directory}/dump.rdb`);
  loadDump(next);
  expect([next.keys.databases.size(0), exportedKeyCount(next)]).toEqual([1, MANY]);
  next.layers.migration.importStaging.recover();
  next.layers.writes.frame.run(() => next.layers.migration.slotDeletions.finish());
  expect(next.keys.databases.total()).toBe(1);
});

test("a node that becomes a replica stops deleting and leaves the keys to its master", () => {
  const { node, slot } = filled();
  node.layers.migration.exportTracker.onSlotsLost([slot]);
  node.layers.migration.slotDeletions.cancel();
  expect(node.layers.migration.slotDeletions.step()).toBe(false);
  expect(exportedKeyCount(node)).toBe(MANY);
});

test("the remaining keys are deleted at once before the node serves the slot again", () => {
  const { node, slot } = filled();
  node.backlog.open("test");
  node.layers.migration.exportTracker.onSlotsLost([slot]);
  node.layers.migration.slotDeletions.step();
  expect(exportedKeyCount(node)).toBeGreaterThan(0);
  const served = emptyBitmap();
  addSlot(served, slot - 1);
  node.layers.migration.slotDeletions.finish(served);
  expect(exportedKeyCount(node)).toBeGreaterThan(0);
  addSlot(served, slot);
  node.layers.migration.slotDeletions.finish(served);
  expect(exportedKeyCount(node)).toBe(0);
  expect(node.layers.migration.slotDeletions.step()).toBe(false);
});

test("FLUSHALL also deletes the keys of the lost slot", () => {
  const { node, peer, slot } = filled();
  node.layers.migration.exportTracker.onSlotsLost([slot]);
  expect(peer.ask("FLUSHALL")).toBe("+OK\r\n");
  expect(node.keys.databases.total()).toBe(0);
});

test("keys of the lost slot cause no expiry events", () => {
  const { node, peer, slot } = filled();
  node.backlog.open("test");
  peer.must("SET", "{gone}short", "v", "PX", "1000");
  peer.must("CONFIG", "SET", "notify-keyspace-events", "KEA");
  const listener = new Peer(node);
  listener.must("PSUBSCRIBE", "*");
  node.layers.migration.exportTracker.onSlotsLost([slot]);
  node.memory.nowMs += 2000;
  node.keys.expiry.expireCycle(1e6);
  node.layers.migration.slotDeletions.finish();
  node.layers.writes.changes.handleEvents();
  expect(exportedKeyCount(node)).toBe(0);
  expect(node.layers.writes.changes.expiredKeys).toBe(0);
  expect(listener.takeOutput()).toBe("");
});

test("deleting the keys invalidates them for tracking and WATCH clients", () => {
  const { node, slot } = filled();
  const [caching, watching] = [new Peer(node), new Peer(node)];
  caching.must("HELLO", "3");
  caching.must("CLIENT", "TRACKING", "ON");
  caching.must("GET", "{gone}7");
  watching.must("WATCH", "{gone}8");
  node.layers.migration.exportTracker.onSlotsLost([slot]);
  node.layers.writes.frame.run(() => node.layers.migration.slotDeletions.finish());
  expect(caching.takeOutput()).toContain("{gone}7");
  watching.must("MULTI");
  expect(watching.ask("EXEC")).toBe("*-1\r\n");
});

test("the keys are deleted at once if there is no memory to move them to the staging database", () => {
  const { node, peer, slot } = filled();
  const reader = node.backlog.open("test")!;
  const caching = new Peer(node);
  caching.must("HELLO", "3");
  caching.must("CLIENT", "TRACKING", "ON");
  caching.must("GET", "{gone}7");
  node.keys.slots.moveSlot = () => {
    throw OUT_OF_MEMORY;
  };
  node.layers.migration.exportTracker.onSlotsLost([slot]);
  expect(caching.takeOutput()).toContain("{gone}7");
  expect(node.keys.databases.total()).toBe(1);
  expect(peer.ask("DBSIZE")).toBe(":1\r\n");
  const { peer: other } = filled();
  other.mustChunk(Buffer.concat(node.backlog.peekAll(reader)));
  expect(other.ask("DBSIZE")).toBe(":1\r\n");
});

test("keys of the lost slot are freed before any other key is evicted", () => {
  const { node, peer, slot } = filled({ "maxmemory-policy": "allkeys-random" });
  node.backlog.open("test");
  for (let i = 0; i < 100; i++) peer.must("SET", `served:${i}`, "v");
  node.layers.migration.exportTracker.onSlotsLost([slot]);
  peer.must("CONFIG", "SET", "maxmemory", node.memory.usedBytes);
  for (let i = 0; i < 100; i++) peer.must("SET", `more:${i}`, "v".repeat(1000));
  expect(peer.ask("DBSIZE")).toBe(":201\r\n");
  expect(node.layers.writes.changes.evictedKeys).toBe(0);
  expect(exportedKeyCount(node)).toBeLessThan(MANY);
});
