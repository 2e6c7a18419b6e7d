// Tests that a node does not defend a peer's slots on the basis of an outdated slot claim.
import { expect, test } from "bun:test";
import { FLAG_REPLICA } from "../../../src/cluster/bus/message.ts";
import { addSlot, emptyBitmap } from "../../../src/cluster/bus/slot-bitmap.ts";
import { Heard, pong } from "./heard.ts";
import { A, B, C } from "./one-node.ts";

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

test("a slot its owner does not claim is not defended for it, whatever else the owner claims", () => {
  const node = new Heard(CONF);
  node.hear(B, pong([]), { slots: bitmap(2, 3) }); // C owns both slots, with a higher epoch
  node.take("send");
  node.hear(C, pong([]), { slots: bitmap(0, 1, 4), configEpoch: 1 });
  expect(node.take("send").filter(({ message }) => message.body.type === "update")).toEqual([]);
  expect(node.state.slots.owner(1)?.id).toBe(C);
});

test.each([
  ["in a packet that tells of no slots", { master: null }],
  ["by a replica, who speaks for its master", { master: C, flags: FLAG_REPLICA }],
])("an epoch told %s does not defend slots of before", (_, header) => {
  const node = new Heard(CONF);
  const body = { type: "publish", channel: bitmap(), payload: bitmap() } as const;
  node.hear(B, body, { ...header, configEpoch: 9, currentEpoch: 9 });
  node.hear(C, pong([]), { slots: bitmap(1), configEpoch: 5 });
  expect(node.state.slots.owner(1)?.id).toBe(C);
});

test("nor does one told while the node was loading", () => {
  const node = new Heard(CONF);
  node.feed({ type: "loading" });
  node.hear(B, pong([]), { slots: bitmap(), configEpoch: 9, currentEpoch: 9 });
  node.feed({ type: "loaded" });
  node.hear(C, pong([]), { slots: bitmap(1), configEpoch: 5 });
  expect(node.state.slots.owner(1)?.id).toBe(C);
});
