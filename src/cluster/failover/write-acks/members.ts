// Finds the nodes of a shard that may have acknowledged writes, and orders them by their data.
import { isBarredFromFailover, isMaster, isReplica, type ClusterNode } from "../../node.ts";
import { type ClusterState, isRedisServer } from "../../state.ts";
import type { LogPosition } from "../../state/failover.ts";
import { isVoter } from "../majority.ts";

/**
 * Returns the master and the other nodes of its shard that can acknowledge writes. A master that was replaced while
 * it was down still appears as a master without slots, and its replicas may still appear as its replicas.
 * @param sinceEpoch a master that was replaced before this configEpoch is left out
 */
export function membersOf(state: ClusterState, master: ClusterNode, sinceEpoch: number): ClusterNode[] {
  const shardId = state.shardIdOf(master);
  const isFormerMaster = (node: ClusterNode | undefined): boolean =>
    node !== undefined && !isVoter(node) && state.shardIdOf(node) === shardId;
  return state.nodes.all.filter((node) => {
    if (node === master) return true;
    if (isMaster(node)) return node.configEpoch >= sinceEpoch && isFormerMaster(node);
    if (!isReplica(node) || isBarredFromFailover(node) || isRedisServer(state, node)) return false;
    return node.masterId === master.id || isFormerMaster(state.masterOf(node));
  });
}

/**
 * Returns true if `a` has later data than `b`. A master is elected with every acknowledged write, and acknowledges
 * none until it has announced its epoch. So a later epoch means later data, whatever the offsets are.
 */
export function isAhead(a: LogPosition, b: LogPosition): boolean {
  // Files that were written without `cluster-write-acks` have only an offset. It may even be of another shard, so it
  // does not outweigh a replica that has stayed in sync under another replication ID.
  const comparesOffsets = a.replId === b.replId || !(a.isInSync || b.isInSync);
  const isSameEpoch = a.epoch === b.epoch || (Math.min(a.epoch, b.epoch) < 0 && comparesOffsets);
  return isSameEpoch ? a.offset > b.offset : a.epoch > b.epoch;
}
