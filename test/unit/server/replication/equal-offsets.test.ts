// Tests cases in which a node lacks its master's data but could have the same replication offset or
// replication ID.
import { expect, test } from "bun:test";
import { ClusterEffects } from "../../../../src/server/cluster/effects.ts";
import { SlotEffects } from "../../../../src/server/cluster/slot-effects.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { startFakeMaster } from "../../../support/replication/fakemaster.ts";
import { bareNode, modulesOf, Peer } from "../../../support/node.ts";

const scope = fileScope();

test("a master that never had a replica does not pause for a manual failover at offset 0", () => {
  const node = bareNode(scope, { "cluster-enabled": "yes" });
  expect(new Peer(node).ask("SET", "key", "value")).toBe("+OK\r\n");
  const offsets: number[] = [];
  const modules = modulesOf(node);
  const effects = new ClusterEffects({ ...modules, slotEffects: new SlotEffects(modules) });
  const { routing, state } = node.cluster!;
  const reportReplication = (): void => void offsets.push(node.replication.offset);
  effects.execute(
    { type: "pauseWrites" },
    { isMaster: true, reportReplication, routing, state, syncToDisk: () => true },
  );
  expect(offsets).toEqual(["*1\r\n$4\r\nPING\r\n".length]);
});

test("a replica that lost its data in an interrupted full sync rejects PSYNC FAILOVER", async () => {
  const replId = "a".repeat(40);
  const master = await startFakeMaster(scope, (socket, turn) => {
    if (turn === 0) socket.write(`+FULLRESYNC ${replId} 100\r\n$14\r\nREDIS0010\x01\x02\x03\x04\x05`);
  });
  const node = bareNode(scope);
  node.replication.position.restoreFromRdb({ replId, offset: 50, database: 0 }, false);
  const peer = new Peer(node);
  expect(peer.ask("REPLICAOF", "127.0.0.1", master.port)).toBe("+OK\r\n");
  const { replica, state } = node.replication;
  await eventually(() => !state.hasHistory && replica.machine.state === "connect");
  expect(peer.ask("PSYNC", replId, 101, "FAILOVER")).toStartWith("-ERR PSYNC FAILOVER replid must match");
  expect(node.layers.base.role.isReplica).toBe(true);
}, 60_000);
