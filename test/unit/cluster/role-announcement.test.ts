// Tests that a master that loses its last slot becomes a replica of the new owner, but delays announcing its
// new role. A peer that learned of the new role before the new owner's claim would see the slot as unassigned
// and report the cluster as down.
import { expect, test } from "bun:test";
import { isMaster } from "../../../src/cluster/node.ts";
import { ScriptedNode } from "./scripted-node.ts";
import { B, THREE_MASTERS } from "./one-node.ts";

test("a master that lost its last slot delays announcing its replica role, so that the new owner's claim arrives first", () => {
  const node = new ScriptedNode(
    THREE_MASTERS.replace("connected 0-5460", "connected 0").replace("5461-", "1-"),
  );
  node.runWithPongs(3000, []);
  node.take("send");
  expect(node.cluster(`SETSLOT 0 NODE ${B}`)).toBe("OK");
  expect(isMaster(node.state.myself)).toBe(false);
  expect(node.take("send")).toEqual([]);
  // The full sync finishes at once, which would normally trigger an announcement.
  for (const offset of [0, 14]) {
    const facts = { offset, masterLinkUp: true, masterLastSeenAtMs: node.nowMs, writesPaused: false };
    node.feed({ type: "replication", facts });
  }
  expect(node.take("send")).toEqual([]);
  node.wait(200);
  const sent = node.take("send").filter(({ message }) => message.header.master === B);
  expect(sent.length).toBeGreaterThanOrEqual(3);
});
