// Tests that a node does not defend a peer's slots on the basis of an outdated slot claim. To defend a slot
// is to reject another node's claim to the slot and to send that node an UPDATE message.
import { expect, test } from "bun:test";
import { addSlot, emptyBitmap } from "../../../src/base/slot-bitmap.ts";
import { FLAG_REPLICA } from "../../../src/cluster/bus/message.ts";
import { A, AS_REPLICA, B, C, D, THREE_MASTERS } from "./one-node.ts";
import { ScriptedNode, pong } from "./scripted-node.ts";

/** The node under test is A. In the last known state, B owns slot 1 and C owns all other slots. */
const CONF = [
  `${A} 10.0.0.1:7001@17001 myself,master - 0 0 1 connected`,
  `${B} 10.0.0.2:7002@17002 master - 0 0 2 connected 1`,
  `${C} 10.0.0.3:7003@17003 master - 0 0 3 connected 0 2-16383`,
  "vars currentEpoch 3 lastVoteEpoch 0",
  "",
].join("\n");

function bitmap(...slots: readonly number[]): Uint8Array {
  const claimed = emptyBitmap();
  for (const slot of slots) addSlot(claimed, slot);
  return claimed;
}

test("a slot that its owner no longer claims is not defended with UPDATE, whatever else the owner claims", () => {
  const node = new ScriptedNode(CONF);
  node.receive(B, pong([]), { slots: bitmap(2, 3) }); // C owns both slots, with a higher epoch
  node.take("send");
  node.receive(C, pong([]), { slots: bitmap(0, 1, 4), configEpoch: 1 });
  expect(node.take("send").filter(({ message }) => message.body.type === "update")).toEqual([]);
  expect(node.state.slots.owner(1)?.id).toBe(C);
});

test.each([
  ["in a packet without slot information", { master: null }],
  ["from a replica, whose header describes its master,", { master: C, flags: FLAG_REPLICA }],
])("an epoch received %s does not protect previously known slots", (_, header) => {
  const node = new ScriptedNode(CONF);
  const body = { type: "publish", channel: bitmap(), payload: bitmap() } as const;
  node.receive(B, body, { ...header, configEpoch: 9, currentEpoch: 9 });
  node.receive(C, pong([]), { slots: bitmap(1), configEpoch: 5 });
  expect(node.state.slots.owner(1)?.id).toBe(C);
});

test("an epoch received during loading does not protect previously known slots", () => {
  const node = new ScriptedNode(CONF);
  node.feed({ type: "loading" });
  node.receive(B, pong([]), { slots: bitmap(), configEpoch: 9, currentEpoch: 9 });
  node.feed({ type: "loaded" });
  node.receive(C, pong([]), { slots: bitmap(1), configEpoch: 5 });
  expect(node.state.slots.owner(1)?.id).toBe(C);
});

test("a master resolves an epoch collision only after the manual failover of its replica has timed out", () => {
  const node = new ScriptedNode(THREE_MASTERS.replace(`slave ${B}`, `slave ${A}`));
  node.runWithPongs(5000, []);
  const collide = (): number => {
    node.receive(B, pong([]), { configEpoch: 1 });
    return node.state.myself.configEpoch;
  };
  node.receive(D, { type: "mfStart" });
  expect(collide()).toBe(1); // a new epoch would beat the claim of D, which may have been promoted
  node.runWithPongs(5300, [B]);
  expect(collide()).toBe(4);
});

test("a replica saves its master's new slots at once, and syncs the first ones", () => {
  const node = new ScriptedNode(AS_REPLICA.replace(" 5461-10922", ""));
  node.take("persist");
  node.receive(B, pong([]), { slots: bitmap(5461), configEpoch: 2 });
  expect(node.take("persist")).toEqual([{ type: "persist", sync: true }]);
  node.receive(B, pong([]), { slots: bitmap(5461, 5462), configEpoch: 2 });
  expect(node.take("persist")).toEqual([{ type: "persist", sync: true, brief: true }]);
});
