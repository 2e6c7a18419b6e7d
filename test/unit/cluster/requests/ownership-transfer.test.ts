// Tests the ownership transfer that ends an atomic slot migration, as seen by the cluster state machines of
// the source and the target. The source freezes the slots (stops serving them) while the transfer is in
// progress.
import { expect, test } from "bun:test";
import { hasSlot } from "../../../../src/base/slot-bitmap.ts";
import { formatNodesConf } from "../../../../src/cluster/nodes-conf.ts";
import {
  checkCanImport,
  transferStatusOf,
  outcomeOf,
} from "../../../../src/cluster/requests/ownership-transfer.ts";
import type { Answer } from "../../../../src/cluster/requests/request.ts";
import { A, AS_REPLICA, B, C, OneNode, THREE_MASTERS } from "../one-node.ts";
import { ScriptedNode, pong } from "../scripted-node.ts";

const SLOTS = [0, 1, 5];
/** Long enough for a restarted master to finish its startup delay. */
const STARTUP_DELAY_MS = 2500;

function start(text = THREE_MASTERS): OneNode {
  const node = new OneNode(text);
  node.wait(STARTUP_DELAY_MS);
  return node;
}

const freeze = (node: OneNode, id = B): Answer =>
  node.ask({ type: "freezeSlots", slots: SLOTS, node: id, epoch: 4 });
const frozenSlots = (node: OneNode): (readonly [number, string])[] => [...node.state.slots.leaving];

test("a source that is killed with frozen slots does not serve them after a restart", () => {
  const node = start();
  expect(freeze(node)).toEqual({ status: "OK" });
  expect(node.take("persist").at(-1)).toEqual({ type: "persist", sync: true });
  const text = formatNodesConf(node.state as never);
  expect(text).toEndWith(`vars currentEpoch 4 lastVoteEpoch 0 leaving ${B}=0-1,5\n`);
  const restarted = start(text);
  expect(frozenSlots(restarted)).toEqual(SLOTS.map((slot) => [slot, B]));
  expect(SLOTS.map((slot) => restarted.machine.serveHere[slot])).toEqual([0, 0, 0]);
  expect(transferStatusOf(restarted.state, SLOTS, B)).toBe("open");
});

test("frozen slots are released or given away even if nodes.conf cannot be saved", () => {
  for (const end of ["releaseSlots", "giveSlots"] as const) {
    const node = start();
    freeze(node);
    node.machine.step({ type: "saveFailed", reason: "No space left on device", ofStep: false }, node.nowMs);
    node.must(
      end === "giveSlots"
        ? { type: end, slots: SLOTS, node: B, epoch: 4 }
        : { type: end, slots: SLOTS, isInDoubt: false },
    );
    expect(frozenSlots(node)).toEqual([]);
    expect(node.state.slots.owner(0)?.id).toBe(end === "giveSlots" ? B : A);
  }
});

test("slots are not frozen for a failed target, or by a node that is cut off from the cluster", () => {
  const node = start();
  node.wait(20_000); // no peer responds
  expect(freeze(node)).toEqual({ error: "ERR The node is cut off from the cluster" });
  const other = start(THREE_MASTERS.replace("master - 0 1 3", "master,fail - 0 1 3"));
  expect(freeze(other, C)).toEqual({ error: "ERR Target node has failed" });
  expect([frozenSlots(node), frozenSlots(other)]).toEqual([[], []]);
});

test("slots are not frozen for an epoch that is too far ahead", () => {
  const node = start();
  const { currentEpoch } = node.state;
  const epoch = currentEpoch + 2 ** 32 + 1;
  const refusal = { error: "ERR The epoch is too far ahead of this node's current epoch" };
  expect(node.ask({ type: "freezeSlots", slots: SLOTS, node: B, epoch })).toEqual(refusal);
  expect([node.state.currentEpoch, frozenSlots(node)]).toEqual([currentEpoch, []]);
});

test("a restarted node freezes slots that the target may have taken, even if the target has failed", () => {
  const node = new OneNode(THREE_MASTERS.replace("master - 0 1 2", "master,fail - 0 1 2"));
  expect(node.ask({ type: "freezeSlots", slots: SLOTS, node: B })).toEqual({ status: "OK" });
  expect(frozenSlots(node)).toEqual(SLOTS.map((slot) => [slot, B]));
});

test("a target reports whether it took the slots, and gives no outcome for slots of a third node", () => {
  const { state } = start();
  expect(outcomeOf(state, SLOTS, B)).toBe("TAKEN 1");
  expect(outcomeOf(state, [6000], B)).toBe("NEVER");
  expect(outcomeOf(state, [6000], C)).toBeUndefined();
  expect(outcomeOf(start(AS_REPLICA).state, SLOTS, C)).toBeUndefined();
});

test("a source stops claiming frozen slots once its own epoch reaches the epoch reserved for the target", () => {
  const node = new OneNode(THREE_MASTERS);
  node.linkAll();
  node.wait(STARTUP_DELAY_MS);
  /** Bumps the epoch, and returns true if the node's next message claims the slots. */
  const claims = (): boolean => {
    node.must({ type: "bumpEpoch" });
    node.take("send");
    node.must({ type: "publish", shard: false, channel: new Uint8Array(1), payload: new Uint8Array(1) });
    return hasSlot(node.take("send")[0]!.message.header.slots, SLOTS[0]!);
  };
  expect(claims()).toBe(true);
  expect(node.ask({ type: "freezeSlots", slots: SLOTS, node: B, epoch: 5 })).toEqual({ status: "OK" });
  expect(claims()).toBe(false);
  // The source's epoch has caught up, but the slots still go to the target.
  node.must({ type: "giveSlots", slots: SLOTS, node: B, epoch: 5 });
  expect(node.state.slots.owner(0)?.id).toBe(B);
});

test("a promoted replica of the source keeps frozen slots, and gives them up only for a higher epoch", () => {
  const node = start();
  node.must({ type: "freezeSlots", slots: SLOTS, node: B });
  node.must({ type: "giveSlots", slots: SLOTS, node: B, epoch: node.state.myself.configEpoch });
  expect(frozenSlots(node)).toEqual(SLOTS.map((slot) => [slot, B]));
  node.must({ type: "giveSlots", slots: SLOTS, node: B, epoch: node.state.myself.configEpoch + 1 });
  expect(node.state.slots.owner(0)?.id).toBe(B);
});

test("a restarted node remembers the slots that their owner no longer claims", () => {
  const node = start(THREE_MASTERS.replace("lastVoteEpoch 0", "lastVoteEpoch 0 disowned 6000-6001"));
  expect([5999, 6000, 6001, 6002].map((slot) => node.state.slots.isDisowned(slot))).toEqual([
    false,
    true,
    true,
    false,
  ]);
  expect(formatNodesConf(node.state as never)).toEndWith("lastVoteEpoch 0 disowned 6000-6001\n");
});

test("keys of transferred slots that are loaded from an old file are deleted, unless the slot was later marked as importing", () => {
  const node = start();
  freeze(node);
  node.must({ type: "giveSlots", slots: SLOTS, node: B, epoch: 4 });
  node.mustCluster(`setslot 5 importing ${B}`);
  node.mustCluster("setslot 5 stable");
  const text = formatNodesConf(node.state as never);
  expect(text).toContain(" given 0-1\n");
  const restarted = new ScriptedNode(text);
  for (const slot of SLOTS) restarted.keys.set(slot, 1);
  restarted.feed({ type: "loaded" });
  expect(restarted.take("deleteSlotKeys")).toEqual([]);
  expect(restarted.receive(B, pong([]))).toContainEqual({ type: "deleteSlotKeys", slots: [0, 1] });
  expect([...restarted.state.slots.importing]).toEqual([[5, B]]);
});

test("a replica that is promoted soon after a partition imports slots once the rejoin delay has passed", () => {
  const node = new ScriptedNode(AS_REPLICA);
  node.runWithPongs(20_000, [A, B, C]);
  expect(node.state.ok).toBe(false);
  node.linkAll();
  node.runWithPongs(300, []);
  expect(node.state.ok).toBe(true);
  node.must({ type: "failover", how: "takeover" });
  expect(checkCanImport(node.state, SLOTS, A)).toEqual({ error: "ERR The node is cut off from the cluster" });
  node.runWithPongs(5000, []);
  expect(checkCanImport(node.state, SLOTS, A)).toBeUndefined();
});
