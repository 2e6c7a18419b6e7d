// Tests the shard IDs as seen by a node that has missed one of the shard's failovers.
import { expect, test } from "bun:test";
import { FLAG_REPLICA } from "../../../src/cluster/bus/message.ts";
import { B, D, THREE_MASTERS } from "./one-node.ts";
import { pong, ScriptedNode } from "./scripted-node.ts";

test("a master and its replica stay in their shard while each appears to replicate the other", () => {
  const node = new ScriptedNode(THREE_MASTERS);
  const { state } = node;
  const [former, promoted] = [state.nodes.get(B)!, state.nodes.get(D)!];
  const shardId = state.shardIdOf(former);
  node.receive(B, pong([]), { master: D, flags: FLAG_REPLICA });
  expect([former.masterId, promoted.masterId]).toEqual([D, B]);
  expect([state.shardIdOf(former), state.shardIdOf(promoted)]).toEqual([shardId, shardId]);
});
