// The times in gossip and in nodes.conf are wall-clock times, also after the wall clock has stepped.
import { expect, test } from "bun:test";
import type { GossipEntry } from "../../../src/cluster/bus/message.ts";
import { formatNodesConf, parseNodesConf } from "../../../src/cluster/nodes-conf.ts";
import type { ClusterState } from "../../../src/cluster/state.ts";
import { AS_REPLICA, B, C, START_MS } from "./one-node.ts";
import { pong, ScriptedNode } from "./scripted-node.ts";

/** Returns what the node gossips about C in its reply to a PING. */
function gossipOf(node: ScriptedNode): GossipEntry {
  const entries = node
    .receive(B, { type: "ping", gossip: [], extensions: {} })
    .flatMap((effect) =>
      effect.type === "send" && "gossip" in effect.message.body ? effect.message.body.gossip : [],
    );
  return entries.find(({ id }) => id === C)!;
}

test.each([-600_000, 600_000])(
  "PONG times are converted in both directions after a step of %d ms",
  (stepMs) => {
    const node = new ScriptedNode(AS_REPLICA, { nodeTimeoutMs: 15_000 });
    node.wait(500); // a node gossips nothing just after its start
    node.wallOffsetMs = stepMs;
    const entry = gossipOf(node);
    expect(entry).toMatchObject({ pingSentAtSec: 0, pongReceivedAtSec: (START_MS + stepMs) / 1000 });

    node.nowMs += 500;
    node.receive(B, pong([{ ...entry, pongReceivedAtSec: entry.pongReceivedAtSec + 1 }]));
    expect(node.state.nodes.get(C)!.pongReceivedAtMs).toBe(node.nowMs);
    const { nodes } = parseNodesConf(formatNodesConf(node.state as ClusterState));
    expect(nodes.find(({ id }) => id === C)!.pongReceivedAtMs).toBe(node.nowMs + stepMs);
  },
);
