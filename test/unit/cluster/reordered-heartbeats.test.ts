// A node has two links with each peer, so it can read a replica's last heartbeat after that replica's promotion.
import { expect, test } from "bun:test";
import { FLAG_MASTER } from "../../../src/cluster/bus/message.ts";
import { B, D, THREE_MASTERS } from "./one-node.ts";
import { pong, ScriptedNode } from "./scripted-node.ts";

const AS_OLD_MASTER = THREE_MASTERS.replace("myself,", "").replace("example master", "example myself,master");

function afterPromotion(conf: string) {
  const node = new ScriptedNode(conf);
  const old = node.header(D);
  node.receive(D, pong([]), { master: null, flags: FLAG_MASTER, configEpoch: 4, currentEpoch: 4 });
  return { node, old };
}

test.each([
  ["the old master", AS_OLD_MASTER],
  ["another master", THREE_MASTERS],
])("on %s, a heartbeat from before a promotion leaves the slots assigned", (_, conf) => {
  const { node, old } = afterPromotion(conf);
  node.wait(900);
  node.receive(D, pong([]), old);
  expect(node.state.slots.owner(6000)?.id).toBe(D);
});

test.each([
  ["with a newer epoch", 5, 0],
  ["after a second", 2, 1000],
])("a demotion %s is accepted", (_, configEpoch, delayMs) => {
  const { node, old } = afterPromotion(THREE_MASTERS);
  node.wait(delayMs);
  node.receive(D, pong([]), { ...old, configEpoch });
  expect(node.state.nodes.get(D)!.masterId).toBe(B);
});
