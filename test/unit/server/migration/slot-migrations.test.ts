// Tests atomic slot migration on one node. The other side of the migration is simulated: the source by a
// plain client, and the target by a fake server that stops reading.
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { IMPORTING_DATABASE, EXPORTED_DATABASE } from "../../../../assembly/abi.ts";
import type { Connection } from "../../../../src/io/sockets.ts";
import { BAD_SLOT } from "../../../../src/resp/errors.ts";
import type { Node } from "../../../../src/server/node.ts";
import { rdbOf, streamTo } from "../../../support/migration/slot-import.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { FakeTarget } from "../../../support/migration/fake-target.ts";
import { tagsFor } from "../../../support/load/slots.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { encodeRequest } from "../../../support/resp.ts";
import { tempDir } from "../../../support/temp.ts";

const scope = fileScope();
const ID = "a".repeat(40);
const TARGET = "b".repeat(40);

test("overlapping slot ranges are rejected before they are expanded", () => {
  const node = bareNode(scope, { "cluster-enabled": "yes" });
  node.cluster!.start(false);
  const peer = new Peer(node);
  const ask = (...slots: readonly number[]): string =>
    peer.ask("CLUSTER", "SYNCSLOTS", "OUTCOME", ID, ID, ...slots);
  expect(ask(0, 10, 11, 16383)).toBe("+NEVER\r\n");
  expect(ask(0, 10, 10, 11)).toBe(`-${BAD_SLOT.message}\r\n`);
  expect(ask(...Array.from({ length: 100_000 }, (_, i) => (i % 2) * 16383))).toBe(`-${BAD_SLOT.message}\r\n`);
});

test("a new node at the address of a target does not deny a transfer", () => {
  const node = bareNode(scope, { "cluster-enabled": "yes" });
  node.cluster!.start(false);
  Object.assign(node.cluster!.state, { addressCheck: { phase: "conflict" } });
  expect(new Peer(node).ask("CLUSTER", "SYNCSLOTS", "OUTCOME", ID, ID, 0, 10)).toStartWith(
    "-ERR this node is new",
  );
});

test("keys left by an aborted import are deleted before the node serves their slot", () => {
  const node = bareNode(scope, { "cluster-enabled": "yes" });
  node.cluster!.start(false);
  node.backlog.open("replica"); // Without a replica, the keys would be deleted in one step.
  const source = bareNode(scope);
  new Peer(source).must("SET", "key", "old");
  const slot = source.keys.slotOf(Buffer.from("key"));
  node.layers.migration.importStaging.open(streamTo(node)).feed(rdbOf(source));
  node.layers.migration.importStaging.discard([slot]);
  expect(node.keys.databases.size(IMPORTING_DATABASE)).toBe(1);
  expect(new Peer(node).ask("CLUSTER", "ADDSLOTS", slot)).toBe("+OK\r\n");
  expect(node.keys.databases.size(IMPORTING_DATABASE)).toBe(0);
});

/** Creates one node of a two-master cluster. The other master owns slot 0. */
function nodeInTwoMasterCluster(): Node {
  const dir = tempDir(scope);
  const lines = [
    `${ID} 127.0.0.1:7001@17001 myself,master - 0 0 1 connected 1-16383`,
    `${TARGET} 127.0.0.1:7002@17002 master - 0 0 2 connected 0`,
    "vars currentEpoch 2 lastVoteEpoch 0\n",
  ];
  writeFileSync(`${dir}/nodes.conf`, lines.join("\n"));
  const node = bareNode(scope, { dir, "cluster-enabled": "yes" });
  node.cluster!.start(false);
  // Pretend that the other master is reachable.
  Object.defineProperty(node.cluster!.state, "isCurrent", { get: () => true, set: () => {} });
  return node;
}

test("CLUSTER SETSLOT IMPORTING aborts an atomic import of the same slot", async () => {
  const node = nodeInTwoMasterCluster();
  const [from, peer] = [new Peer(node), new Peer(node)];
  from.submit("CLUSTER", "SYNCSLOTS", "BEGIN", ID, TARGET, 0, 0);
  await eventually(() => from.peek() !== "", "the node replies");
  expect(from.takeOutput()).toBe("+OK\r\n");
  const source = bareNode(scope);
  const [tag = ""] = tagsFor([0]);
  new Peer(source).must("SET", tag, "old");
  (from as unknown as Connection).handler!.received(rdbOf(source)); // The migration has taken over the connection.
  expect(node.keys.databases.size(IMPORTING_DATABASE)).toBe(1);
  expect(peer.ask("CLUSTER", "SETSLOT", 0, "IMPORTING", TARGET)).toBe("+OK\r\n");
  expect(node.keys.databases.size(IMPORTING_DATABASE)).toBe(0);
});

test("a target incrementally deletes leftover keys of the slots before it accepts an import", async () => {
  const node = nodeInTwoMasterCluster();
  node.backlog.open("replica"); // Without a replica, the keys would be deleted in one step.
  const [tag = ""] = tagsFor([0]);
  const source = bareNode(scope);
  new Peer(source).mustChunk(
    Buffer.concat(Array.from({ length: 5000 }, (_, i) => encodeRequest(["SET", `{${tag}}${i}`, i]))),
  );
  const rdb = rdbOf(source);
  const leftoverKeyCount = (): number =>
    node.keys.databases.size(IMPORTING_DATABASE) + node.keys.databases.size(EXPORTED_DATABASE);
  node.layers.migration.importStaging.open(streamTo(node)).feed(rdb);
  node.layers.migration.importStaging.commit([0]); // The node does not own slot 0, so these keys become leftovers that await deletion.
  node.layers.migration.importStaging.open(streamTo(node)).feed(rdb); // A second import that is never committed.
  const from = new Peer(node);
  from.submit("CLUSTER", "SYNCSLOTS", "BEGIN", ID, TARGET, 0, 0);
  await eventually(() => from.peek() !== "", "the node sends a keepalive");
  expect(from.peek()).toMatch(/^\n+$/);
  expect(leftoverKeyCount()).toBeGreaterThan(0);
  await eventually(() => from.peek().endsWith("+OK\r\n"), "the node accepts the import");
  expect(leftoverKeyCount()).toBe(0);
});

test("a migration fails when a slow target exceeds the replica output buffer limit", async () => {
  const target: FakeTarget = await FakeTarget.start(scope, (_request, connection) => {
    target.sockets[connection]!.pause();
    return "+OK\r\n";
  });
  const dir = tempDir(scope);
  const lines = [
    `${ID} 127.0.0.1:7001@17001 myself,master - 0 0 1 connected 0-16383`,
    `${TARGET} 127.0.0.1:${target.port}@1 master - 0 0 2 connected`,
    "vars currentEpoch 2 lastVoteEpoch 0\n",
  ];
  writeFileSync(`${dir}/nodes.conf`, lines.join("\n"));
  const limits = { "client-output-buffer-limit": "replica 1mb 0 0" };
  const node = bareNode(scope, { dir, "cluster-enabled": "yes", ...limits });
  node.cluster!.start(false);
  const peer = new Peer(node);
  peer.submit("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 0, "NODE", TARGET);
  await eventually(() => peer.peek() !== "", "the target accepts the migration");
  expect(peer.takeOutput()).toBe("+OK\r\n");
  node.layers.writes.changes.log.append(0, 0, new Uint8Array(32 << 20)); // More than the socket buffers can take.
  const migrationStatus = (): string => peer.ask("CLUSTER", "GETSLOTMIGRATIONS");
  await eventually(() => migrationStatus().includes("failed"), "the migration fails");
  expect(migrationStatus()).toContain("the replica class of client-output-buffer-limit");
});
