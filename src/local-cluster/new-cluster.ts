// Generates the nodes.conf files of a new cluster before its first start. Each file looks as if the nodes had
// already met, assigned the slots and shut down. The nodes then start like a restarted cluster and need no
// handshakes.
import { planLocalShards } from "../admin/formation/plan.ts";
import { FLAG_MASTER, FLAG_MYSELF, FLAG_REPLICA } from "../cluster/bus/message.ts";
import { addFlags, dropFlags, setAddress, type NodeAddress } from "../cluster/node.ts";
import { formatNodesConf } from "../cluster/nodes-conf.ts";
import { DEFAULT_OPTIONS, type Random } from "../cluster/options.ts";
import { ClusterState, randomId } from "../cluster/state.ts";

/**
 * Returns the text of nodes.conf for each node.
 * @param addresses the addresses of all nodes, masters first
 */
export function newNodesConfs(
  addresses: readonly NodeAddress[],
  masters: number,
  random: Random,
): readonly string[] {
  const state = new ClusterState(randomId(random), DEFAULT_OPTIONS, random, 0);
  const nodes = addresses.map((address, i) => {
    const node = i === 0 ? state.myself : state.addNode(state.randomId(), 0, 0);
    setAddress(node, address);
    node.configEpoch = i + 1; // distinct values avoid epoch collisions
    node.flags = i < masters ? FLAG_MASTER : FLAG_REPLICA;
    return node;
  });
  for (const { master, replicas, slots } of planLocalShards(nodes, masters)) {
    state.slots.assignRun(slots, master);
    for (const replica of replicas) replica.masterId = master.id;
  }
  state.currentEpoch = nodes.length;
  return nodes.map((node) => {
    dropFlags(state.myself, FLAG_MYSELF);
    state.myself = node;
    addFlags(node, FLAG_MYSELF);
    return formatNodesConf(state);
  });
}
