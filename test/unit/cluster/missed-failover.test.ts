// Tests the shard IDs as seen by a node that has missed one of the shard's failovers.
import { expect, test } from "bun:test";
import { FLAG_REPLICA } from "../../../src/cluster/bus/message.ts";
import { formatNodesConf } from "../../../src/cluster/nodes-conf.ts";
import { B, D, OneNode, THREE_MASTERS } from "./one-node.ts";
import { pong, ScriptedNode } from "./scripted-node.ts";

test("a master and its replica stay in their shard while each appears to replicate the other, also after a restart", () => {
  const node = new ScriptedNode(THREE_MASTERS, { writeAcks: 1 });
  const shardId = node.state.shardIdOf(node.state.nodes.get(B)!);
  node.receive(B, pong([]), { master: D, flags: FLAG_REPLICA });
  const restarted = new OneNode(formatNodesConf(node.state), { writeAcks: 1 });
  for (const { state } of [node, restarted]) {
    const [former, promoted] = [state.nodes.get(B)!, state.nodes.get(D)!];
    expect([former.masterId, promoted.masterId]).toEqual([D, B]);
    expect([state.shardIdOf(former), state.shardIdOf(promoted)]).toEqual([shardId, shardId]);
  }
});
