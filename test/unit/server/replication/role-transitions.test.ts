// Tests the order of the events of a role change, and the slot migration recovery that a promotion triggers.
import { expect, test } from "bun:test";
import { EXPORTED_DATABASE } from "../../../../assembly/abi.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { startFakeMaster } from "../../../support/replication/fakemaster.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();

test("each role change emits its events once and in order", async () => {
  const { port } = await startFakeMaster(scope, () => {});
  const node = bareNode(scope);
  const { transitions } = node.replication;
  const events: string[] = [];
  transitions.demoting.on(() => events.push(`demoting ${node.log.role}`));
  node.layers.base.role.changed.on((isReplica) =>
    events.push(`${isReplica ? "replica" : "master"} ${node.log.role}`),
  );
  transitions.promoted.on(() => events.push(`promoted ${node.log.role}`));
  const peer = new Peer(node);
  for (let i = 0; i < 2; i++) expect(peer.ask("REPLICAOF", "127.0.0.1", port)).toStartWith("+OK");
  for (let i = 0; i < 2; i++) expect(peer.ask("REPLICAOF", "NO", "ONE")).toBe("+OK\r\n");
  expect(events).toEqual(["demoting M", "replica S", "master M", "promoted M"]);
});

test("a node that is promoted without having had a master link deletes the keys of exported slots", () => {
  const node = bareNode(scope);
  new Peer(node).must("SET", "key", "value");
  node.layers.migration.exportTracker.onLeftRecord([node.keys.slotOf(Buffer.from("key"))]);
  expect(node.keys.databases.size(EXPORTED_DATABASE)).toBe(1);
  node.replication.transitions.becomeMaster();
  node.layers.writes.frame.run(() => node.layers.migration.slotDeletions.finish());
  expect(node.keys.databases.size(EXPORTED_DATABASE)).toBe(0);
});

test("a master whose data is discarded without a log record forces its replicas into a full sync", () => {
  const node = bareNode(scope);
  const { replId } = node.replication.state.history;
  node.backlog.window = 1024;
  const replica = new Peer(node);
  expect(replica.ask("PSYNC", replId, 1)).toStartWith("+CONTINUE");
  node.replication.onDataDiscarded();
  expect(replica.isClosed).toBe(true);
  expect(new Peer(node).ask("PSYNC", replId, 1)).toStartWith("+FULLRESYNC");
});
