// Chooses the node that runs a request of `command()`, except in a cluster.
import type { CommandReply } from "../api.ts";
import { currentMasterOf, type HandleNodes } from "../deployment.ts";
import { EmbeddedNode } from "../nodes/node.ts";
import { decodeReply } from "./reply.ts";
import { Request, type RequestListener } from "./request.ts";

type Target = Exclude<HandleNodes, { kind: "cluster" }> | EmbeddedNode;

function nodeOf(target: Target): EmbeddedNode {
  if (target instanceof EmbeddedNode) return target;
  return target.kind === "server" ? target.node : currentMasterOf(target.sentinels, target.shards[0]!);
}

/** Runs an encoded request. Rejects with a ReplyError for an error reply. */
export async function runOnNode(
  target: Target,
  encoded: Uint8Array,
  database: number,
  listener: RequestListener,
): Promise<CommandReply> {
  const node = nodeOf(target);
  return decodeReply(
    await new Request(encoded, database, node, listener, { readsReplica: true }).runOn(node),
  );
}
