// Tests copy-on-write of slot bitmaps. A node and a bus message may share a bitmap, and a change to the
// node's slots must not affect the message.
import { expect, test } from "bun:test";
import { hasSlot } from "../../../src/base/slot-bitmap.ts";
import { adoptSlots, shareSlots } from "../../../src/cluster/slot-table.ts";
import type { ClusterState } from "../../../src/cluster/state.ts";
import { B, C, OneNode, THREE_MASTERS } from "./one-node.ts";

const stateOf = (): ClusterState => new OneNode(THREE_MASTERS).machine.state as ClusterState;

test("a shared bitmap is unchanged when the node's slots change", () => {
  const { slots, nodes } = stateOf();
  const [b, c] = [nodes.get(B)!, nodes.get(C)!];
  const [sent, received] = [shareSlots(b), c.slots.slice()];
  adoptSlots(c, received);
  expect(c.slots).toBe(received);
  slots.assign(6000, c);
  expect([sent, b.slots, received, c.slots].map((set) => hasSlot(set, 6000))).toEqual([
    true,
    false,
    false,
    true,
  ]);
  expect([b.slotCount, c.slotCount]).toEqual([5461, 5462]);
});

test("a bitmap that is a view of a larger frame is not adopted, because it would keep the frame in memory", () => {
  const node = stateOf().nodes.get(B)!;
  const frame = new Uint8Array(3000);
  frame.set(node.slots, 100);
  const before = node.slots;
  adoptSlots(node, frame.subarray(100, 2148));
  expect(node.slots).toBe(before);
});
