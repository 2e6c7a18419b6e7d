// Groups AOFs by shard, from the nodes.conf of each node. The files may disagree, because a node may have been down
// during a failover.
import { SLOT_COUNT } from "../../../../../assembly/abi.ts";
import { slotsIn } from "../../../../base/slot-bitmap.ts";
import { OperatorError } from "../../../../client/errors.ts";
import { FLAG_MYSELF, type NodeId } from "../../../../cluster/bus/message.ts";
import type { NodesConf, SavedNode } from "../../../../cluster/nodes-conf.ts";
import type { OpenAof } from "./open-aof.ts";

export interface AofShard {
  /** The master's AOF comes first, then those of its replicas, then those of nodes that missed a failover. */
  readonly aofs: readonly OpenAof[];
  /** Undefined for a server that is not known as a member of the cluster. */
  readonly masterId: NodeId | undefined;
  /** False if the first AOF is known not to be the master's. */
  readonly hasMaster: boolean;
}

export interface AofCluster {
  readonly shards: readonly AofShard[];
  /** The current master of each slot. */
  readonly owners: readonly (NodeId | undefined)[];
}

export const myselfIn = ({ nodes }: NodesConf): SavedNode => nodes.find(({ flags }) => flags & FLAG_MYSELF)!;

/** Throws an OperatorError if two AOFs are from one node. */
export function groupByShard(aofs: readonly OpenAof[]): AofCluster {
  const confs = aofs
    .flatMap(({ nodesConf }) => nodesConf ?? [])
    .toSorted((a, b) => a.currentEpoch - b.currentEpoch);
  const knownIds = new Set(confs.at(-1)?.nodes.map(({ id }) => id));
  const members = confs.filter(({ nodes }) => nodes.some(({ id }) => knownIds.has(id)));
  // The highest configEpoch wins a slot, as on the cluster bus.
  const owners = Array.from<NodeId | undefined>({ length: SLOT_COUNT });
  for (const { id, slots } of members
    .flatMap(({ nodes }) => nodes)
    .toSorted((a, b) => a.configEpoch - b.configEpoch))
    for (const { start, end } of slots) owners.fill(id, start, end + 1);

  const paths = new Map<NodeId, string>();
  const ranked = aofs.map((aof) => {
    const conf = aof.nodesConf;
    if (conf === undefined || !members.includes(conf)) return { aof, masterId: undefined, rank: 0 };
    const { id, masterId: replicated } = myselfIn(conf);
    if (paths.has(id))
      throw new OperatorError(
        `${paths.get(id)} and ${aof.path} are from the same node. Name only one of them.`,
      );
    paths.set(id, aof.path);
    const believedId = replicated ?? id;
    const believedSlots = slotsIn(conf.nodes.find((node) => node.id === believedId)?.slots ?? []);
    const isReplaced = believedSlots.length > 0 && !owners.includes(believedId);
    const masterId = isReplaced ? owners[believedSlots[0]!] : believedId;
    return { aof, masterId, rank: masterId === id ? 0 : isReplaced ? 2 : 1 };
  });
  // Among equals, the AOF that was written last usually has the most data (see latest-data.ts).
  const changedAt = ({ files }: OpenAof): number => files.at(-1)!.changedAtSecond;
  const shards = new Map<NodeId | OpenAof, AofShard>();
  ranked.sort((a, b) => a.rank - b.rank || changedAt(b.aof) - changedAt(a.aof));
  for (const { aof, masterId, rank } of ranked) {
    const shard = shards.get(masterId ?? aof) ?? { masterId, hasMaster: rank === 0, aofs: [] };
    shards.set(masterId ?? aof, { ...shard, aofs: [...shard.aofs, aof] });
  }
  return {
    shards: [...shards.values()].toSorted((a, b) => (a.aofs[0]!.path < b.aofs[0]!.path ? -1 : 1)),
    owners,
  };
}
