// Chooses the nodes that run a request of `command()`.
import { currentAddress } from "../../sentinel/phase.ts";
import type { CommandReply } from "../api.ts";
import { dataNodesOf, type Deployment } from "../deployment.ts";
import { EmbeddedNode } from "../nodes/node.ts";
import { runOnCluster } from "./cluster-routing.ts";
import { decodeReply } from "./reply.ts";
import { Request } from "./request.ts";

/**
 * Runs an encoded request. Rejects with a ReplyError for an error reply.
 * @param runNext called if the request waits for something that a later request may do
 */
export async function send(
  target: Deployment | EmbeddedNode,
  encoded: Uint8Array,
  runNext: () => void,
): Promise<CommandReply> {
  const runOn = async (node: EmbeddedNode): Promise<CommandReply> =>
    decodeReply(await new Request(encoded, node, runNext).runOn(node, { readsReplica: true }));
  if (target instanceof EmbeddedNode) return await runOn(target);
  switch (target.kind) {
    case "server":
      return await runOn(target.node);
    case "sentinels":
      return await runOn(currentMasterOf(target));
    case "cluster": {
      const nodes = dataNodesOf(target);
      const running = nodes.find(({ isRunning }) => isRunning);
      if (running === undefined) throw new Error("no node of the cluster is running");
      return await runOnCluster(new Request(encoded, running, runNext), nodes);
    }
    default:
      return target satisfies never;
  }
}

/**
 * Returns the first shard's master, according to the sentinel with the newest configuration. The nodes' own roles
 * decide only if no sentinel is running, because a former master restarts as a master.
 */
function currentMasterOf({ sentinels, shards }: Extract<Deployment, { kind: "sentinels" }>): EmbeddedNode {
  const { name, nodes } = shards[0]!;
  const [newest] = sentinels
    .filter(({ isRunning }) => isRunning)
    .flatMap(({ running }) => running.layers.sentinel!.state.masters.get(name) ?? [])
    .toSorted((a, b) => b.configEpoch - a.configEpoch);
  const isMaster = (node: EmbeddedNode): boolean =>
    newest === undefined
      ? node.isRunning && !node.running.layers.base.role.isReplica
      : node.port === currentAddress(newest).port;
  const master = nodes.find(isMaster);
  if (master === undefined) throw new Error(`no node of this set is the master of ${name}`);
  return master;
}
