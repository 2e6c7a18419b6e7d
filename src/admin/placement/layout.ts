// Divides empty nodes into the shards of a new cluster.
import { firstBy, type Location, type PlacedNode, sortedById, Tally } from "./model.ts";
import { assignReplicas } from "./replicas.ts";
import { countShards } from "./shard-count.ts";

export interface ShardLayout {
  readonly master: string;
  readonly replicas: string[];
}

/**
 * Returns as many shards as `countShards` allows, or none if there are too few nodes for one shard. A node that
 * is left over becomes an additional replica of a shard that has no copy in its domain. If there is no such
 * shard, or if `replicas` is 0, the node is not in the result and remains a spare.
 */
export function layoutCluster(nodes: readonly Location[], replicas: number): ShardLayout[] {
  const unused = new Set(
    Array.from(sortedById(nodes), (node): PlacedNode => ({
      ...node,
      masterId: undefined,
      hasSlots: false,
      isAlive: true,
    })),
  );
  const [all, chosen] = [new Tally(nodes), new Tally()];
  const masters = Array.from({ length: countShards(nodes, replicas) }, () => {
    const master = firstBy(unused, (node) => [
      ...chosen.rankOf(node),
      -all.inDomainOf(node),
      -all.onHostOf(node),
    ])!;
    unused.delete(master);
    chosen.add(master);
    return { ...master, hasSlots: true };
  });
  const moves = assignReplicas({
    shards: masters.map((master) => ({ master, replicas: [] })),
    fixedMasters: [],
    spares: [...unused],
    displaced: [],
    leaving: new Set(),
    wantedCopies: 1 + replicas,
    wantedDomains: replicas === 0 ? 1 : all.domainCounts.length,
  });
  const byMaster = Map.groupBy(moves, ({ masterId }) => masterId);
  return masters.map(({ id }) => ({
    master: id,
    replicas: (byMaster.get(id) ?? []).map(({ node }) => node.id),
  }));
}
