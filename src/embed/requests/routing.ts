// Chooses the nodes that run a request of `command()`.
import type { CommandReply } from "../api.ts";
import { currentMasterOf, dataNodesOf, type HandleNodes } from "../deployment.ts";
import { EmbeddedNode } from "../nodes/node.ts";
import { runOnCluster } from "./cluster-routing.ts";
import { decodeReply } from "./reply.ts";
import { Request, type RequestListener } from "./request.ts";

/** Runs an encoded request. Rejects with a ReplyError for an error reply. */
export async function send(
  target: HandleNodes | EmbeddedNode,
  encoded: Uint8Array,
  database: number,
  listener: RequestListener,
): Promise<CommandReply> {
  const runOn = async (node: EmbeddedNode): Promise<CommandReply> =>
    decodeReply(await new Request(encoded, database, node, listener, { readsReplica: true }).runOn(node));
  if (target instanceof EmbeddedNode) return await runOn(target);
  switch (target.kind) {
    case "server":
      return await runOn(target.node);
    case "sentinels":
      return await runOn(currentMasterOf(target.sentinels, target.shards[0]!));
    case "cluster": {
      const nodes = dataNodesOf(target);
      const running = nodes.find(({ isRunning }) => isRunning);
      if (running === undefined) throw new Error("no node of the cluster is running");
      return await runOnCluster(
        new Request(encoded, database, running, listener, { sharding: "slot" }),
        nodes,
      );
    }
    default:
      return target satisfies never;
  }
}
