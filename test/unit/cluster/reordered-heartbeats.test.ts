// Each peer has its own links, and up to two, so a node can read the heartbeats of a failover in any order.
import { describe, expect, test } from "bun:test";
import { addSlot } from "../../../src/base/slot-bitmap.ts";
import { FLAG_MASTER, FLAG_REPLICA } from "../../../src/cluster/bus/message.ts";
import { A, B, C, D, THREE_MASTERS } from "./one-node.ts";
import { pong, ScriptedNode } from "./scripted-node.ts";

const E = "e".repeat(40);
const WITHOUT_MYSELF = THREE_MASTERS.replace("myself,", "");
const AS_OLD_MASTER = WITHOUT_MYSELF.replace("example master", "example myself,master");
const asReplicaOf = (master: string, conf = WITHOUT_MYSELF) =>
  conf.replace("vars", `${E} 10.0.0.5:7005@17005 myself,slave ${master} 0 1 2 connected\nvars`);

const asMaster = (configEpoch: number) => ({ master: null, flags: FLAG_MASTER, configEpoch });
const asReplica = (master: string, configEpoch: number) => ({ master, flags: FLAG_REPLICA, configEpoch });
const ownerOf = (node: ScriptedNode, slot: number) => node.state.slots.owner(slot)?.id;

function servingNode(conf: string): ScriptedNode {
  const node = new ScriptedNode(conf);
  node.runWithPongs(100, []);
  expect(node.state.ok).toBe(true);
  return node;
}

function* orders<T>(items: readonly T[]): Generator<T[]> {
  if (items.length === 0) yield [];
  for (const [i, first] of items.entries())
    for (const rest of orders(items.toSpliced(i, 1))) yield [first, ...rest];
}

describe("a heartbeat from before a promotion", () => {
  test.each([
    ["the old master", AS_OLD_MASTER],
    ["another master", THREE_MASTERS],
  ])("leaves the slots assigned on %s, however late it is", (_, conf) => {
    const node = servingNode(conf);
    const old = node.header(D);
    node.receive(D, pong([]), { ...asMaster(4), currentEpoch: 4 });
    node.runWithPongs(2000, []);
    node.receive(D, pong([]), old);
    node.runWithPongs(2000, []);
    node.receive(D, pong([]), old);
    expect(ownerOf(node, 6000)).toBe(D);
  });

  test("leaves the slots assigned if an UPDATE reported the promotion", () => {
    const node = servingNode(THREE_MASTERS);
    const old = node.header(D);
    node.receive(C, { type: "update", node: D, configEpoch: 4, slots: old.slots });
    node.receive(D, pong([]), old);
    expect(ownerOf(node, 6000)).toBe(D);
  });
});

describe("a demotion that arrives before the new owner's claim", () => {
  test.each(["heartbeat", "UPDATE"])("is applied when the claim arrives in a %s", (kind) => {
    const node = servingNode(THREE_MASTERS);
    const { slots } = node.header(B);
    node.receive(B, pong([]), asReplica(D, 4));
    expect(ownerOf(node, 6000)).toBe(B);
    node.wait(600);
    if (kind === "heartbeat") node.receive(D, pong([]), asMaster(4));
    else node.receive(C, { type: "update", node: D, configEpoch: 4, slots });
    expect(ownerOf(node, 6000)).toBe(D);
    expect(node.state.nodes.get(B)!.masterId).toBe(D);
  });

  test("moves a sibling to the promoted replica, with its data", () => {
    const node = servingNode(asReplicaOf(B));
    node.take("replicateFrom");
    node.receive(B, pong([]), asReplica(D, 4));
    node.receive(D, pong([]), asMaster(4));
    expect(node.take("replicateFrom")).toMatchObject([{ node: D, sharesHistory: true }]);
  });

  test.each([2, 3, 5])(
    "leaves all slots with their owners after a migration, with epoch %d",
    (configEpoch) => {
      const node = servingNode(THREE_MASTERS);
      const slots = node.header(B).slots;
      addSlot(slots, 0);
      node.receive(B, pong([]), { ...asReplica(C, configEpoch), slots });
      expect([0, 6000, 12_000].map((slot) => ownerOf(node, slot))).toEqual([A, B, C]);
    },
  );

  test.each([
    [400, null],
    [500, D],
  ])("is repeated after %d ms without a claim: the sender's master is then %p", (delayMs, master) => {
    const node = servingNode(THREE_MASTERS);
    node.receive(B, pong([]), asReplica(D, 4));
    node.wait(delayMs);
    node.receive(B, pong([]), asReplica(D, 4));
    expect(node.state.nodes.get(B)!.masterId).toBe(master);
  });

  test("is dropped when the sender is a master again", () => {
    const node = servingNode(THREE_MASTERS);
    node.receive(B, pong([]), asReplica(D, 4));
    node.receive(B, pong([]));
    node.receive(D, pong([]), asMaster(4));
    expect(node.state.nodes.get(B)!.masterId).toBeNull();
  });

  test("waits on a replica that has just rejoined the majority", () => {
    const node = servingNode(asReplicaOf(A));
    node.runWithPongs(2000, [B, C]);
    expect(node.state.ok).toBe(false);
    node.linkAll();
    node.runWithPongs(100, []);
    expect(node.state).toMatchObject({ ok: true, isCurrent: false });
    node.receive(B, pong([]), asReplica(D, 4));
    expect(ownerOf(node, 6000)).toBe(B);
  });

  test("is applied at once by a node that must confirm its majority", () => {
    const node = servingNode(THREE_MASTERS);
    node.runWithPongs(2000, [B, C]);
    expect(node.state.ok).toBe(false);
    node.receive(B, pong([]), asReplica(D, 4));
    expect(node.state.nodes.get(B)!.masterId).toBe(D);
  });

  test("is applied at once if the sender's master has none of the slots", () => {
    const node = servingNode(THREE_MASTERS);
    node.receive(B, pong([]), { ...asReplica(C, 3), slots: node.header(C).slots });
    expect(node.state.nodes.get(B)!.masterId).toBe(C);
    expect(ownerOf(node, 6000)).toBeUndefined();
  });
});

test.each([
  ["another master", THREE_MASTERS],
  ["a replica in the shard", asReplicaOf(B)],
  ["a replica in another shard", asReplicaOf(C)],
])("on %s, no order of a failover and a failback leaves a slot unassigned", (_, conf) => {
  const heartbeats = [
    [D, asReplica(B, 2)],
    [D, asMaster(4)],
    [B, asReplica(D, 4)],
    [B, asMaster(5)],
    [D, asReplica(B, 5)],
  ] as const;
  for (const order of orders(heartbeats)) {
    const node = servingNode(conf);
    const { slots } = node.header(B);
    for (const [sender, change] of order) {
      node.receive(sender, pong([]), { ...change, slots, currentEpoch: 5 });
      expect(node.state.slots.assigned, JSON.stringify(order)).toBe(16_384);
    }
    expect(ownerOf(node, 6000)).toBe(B);
    expect(node.state.myself.masterId ?? B).not.toBe(D);
  }
});
