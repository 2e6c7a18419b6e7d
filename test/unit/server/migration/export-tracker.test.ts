// Tests ExportTracker, which lists the slots that an atomic slot migration is moving to another node (the
// leaving slots). A promoted replica or a restarted node uses the list to delete the keys of slots whose
// ownership has been transferred.
import { expect, test } from "bun:test";
import { FullSync } from "../../../../src/server/replication/full-sync.ts";
import { ReplicaLoader } from "../../../../src/server/replication/replica-loader.ts";
import { streamTo } from "../../../support/migration/slot-import.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, modulesOf, Peer } from "../../../support/node.ts";

const scope = fileScope();
const TARGET = "f".repeat(40);
const TAGS = ["a", "b", "c", "d"];

test("a promoted replica deletes only the keys of slots that its master had exported", () => {
  const [master, replica] = [bareNode(scope), bareNode(scope)];
  const reader = master.backlog.open("replica")!;
  new Peer(master).must("MSET", ...TAGS.flatMap((tag) => [tag, "1"]));
  const slots = TAGS.map((tag) => master.keys.slotOf(Buffer.from(tag)));
  const [a, b, c] = slots as [number, number, number];
  master.layers.migration.exportTracker.markLeaving([a, b, c], TARGET);
  master.layers.migration.exportTracker.clearLeaving([c]);
  // Slots a and c now belong to another node. Slot c is no longer marked as leaving, so its keys must stay.
  const { exportTracker } = replica.layers.migration;
  exportTracker.cluster = {
    noteImport: (slot) => exportTracker.noteImport(slot),
    ownershipOf: (slot: number) => (slot === a || slot === c ? "other" : "self"),
  };
  const stream = streamTo(replica);
  stream.onControlRecord = (text) => replica.layers.migration.importStaging.onControlRecord(stream, text);
  for (const run of master.backlog.peekAll(reader))
    replica.layers.execution.dispatcher.receive(stream, run.slice());
  expect(slots.map((slot) => replica.keys.slots.countInSlot(slot, 0))).toEqual([1, 1, 1, 1]);
  expect(exportTracker.recover()).toEqual(new Map([[b, TARGET]]));
  while (replica.layers.writes.frame.run(() => replica.layers.migration.slotDeletions.step()));
  expect(slots.map((slot) => replica.keys.slots.countInSlot(slot, 0))).toEqual([0, 1, 1, 1]);
});

test("nothing is propagated while writes are paused", () => {
  const master = bareNode(scope);
  master.backlog.open("replica");
  master.layers.migration.exportTracker.markLeaving([1, 2], TARGET);
  const { end } = master.backlog;
  master.layers.writes.pauses.begin("failover", "write", Date.now() + 60_000);
  master.layers.migration.exportTracker.clearLeaving([1]);
  expect(master.backlog.end).toBe(end);
  expect(master.layers.migration.exportTracker.controlRecords).toEqual([`slotmesh:leaving ${TARGET} 2`]);
});

test("a full sync replaces the replica's list of leaving slots with the master's", () => {
  const [master, replica] = [bareNode(scope), bareNode(scope)];
  master.layers.migration.exportTracker.markLeaving([1, 2, 9], TARGET);
  replica.layers.migration.exportTracker.markLeaving([5], TARGET);
  const [replId, mark] = ["1".repeat(40), "2".repeat(40)];
  const origin = {
    replId,
    mark,
    offset: 0,
    database: 0,
    rdbVersion: 10,
    createdAtMs: 0,
    source: master.layers.persistence.snapshots.source,
  };
  const fullSync = new FullSync(
    { ...modulesOf(master), state: master.replication.state },
    { ...origin, epoch: -1 },
  );
  const reader = fullSync.bytes.open("test", 0)!;
  fullSync.snapshot.complete();
  const { state } = replica.replication;
  const parts = { ...modulesOf(replica), master: replica.replication.master, state };
  const loader = new ReplicaLoader(parts, { replId, offset: 0, size: undefined }, { reset() {} }, (event) =>
    expect(event).toEqual({ type: "loaded" }),
  );
  for (const bytes of fullSync.bytes.peekAll(reader)) loader.feed(bytes.slice());
  loader.end();
  expect(replica.layers.migration.exportTracker.controlRecords).toEqual([`slotmesh:leaving ${TARGET} 1-2 9`]);
});
