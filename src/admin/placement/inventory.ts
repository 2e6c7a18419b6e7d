// Sorts a cluster's nodes by what the planner may do with them.
import { firstBy, isSpare, type PlacedNode, type Shard, shardsOf, Tally } from "./model.ts";
import { countShards } from "./shard-count.ts";

export interface PlacementOptions {
  /** The wanted number of replicas per master. Default: inferred from the cluster. */
  readonly replicas?: number | undefined;
  /** Turn spares into new shards, if there are enough. Default: false. */
  readonly addShards?: boolean | undefined;
  /** Reassign the nodes of each shard that has no slots. By default, such a shard waits for slots. */
  readonly removeEmptyShards?: boolean | undefined;
  /** Nodes that are about to be removed. They are failed over, and do not count as copies. */
  readonly leaving?: ReadonlySet<string> | undefined;
}

export interface Inventory {
  /** The shards that may change, without their leaving replicas. */
  readonly shards: readonly Shard[];
  /** Masters that count towards the majority but cannot fail over, because they are dead or still empty. */
  readonly fixedMasters: readonly PlacedNode[];
  /** Empty masters that may become replicas. */
  readonly spares: readonly PlacedNode[];
  /** The replicas of shards that are being removed. Each needs a new master. */
  readonly displaced: readonly PlacedNode[];
  readonly leaving: ReadonlySet<string>;
  /** The number of nodes that each shard should have, even if some must share a domain. */
  readonly wantedCopies: number;
  /** The number of domains that each shard should span. */
  readonly wantedDomains: number;
}

export function inventoryOf(nodes: readonly PlacedNode[], options: PlacementOptions): Inventory {
  const { leaving = new Set<string>(), addShards = false, removeEmptyShards = false } = options;
  const isStaying = ({ id }: PlacedNode): boolean => !leaving.has(id);
  const shards: Shard[] = [];
  const deadMasters: PlacedNode[] = [];
  const displaced: PlacedNode[] = [];
  let spares: PlacedNode[] = [];
  for (const shard of shardsOf(nodes)) {
    const { master } = shard;
    const replicas = shard.replicas.filter(isStaying);
    if (!master.hasSlots && (removeEmptyShards || !isStaying(master) || isSpare({ master, replicas }))) {
      displaced.push(...replicas);
      if (master.isAlive && isStaying(master)) spares.push(master);
    } else if (master.isAlive) shards.push({ master, replicas });
    else if (master.hasSlots) deadMasters.push(master);
  }
  const copies = shards.flatMap(({ master, replicas }) => [master, ...replicas]).filter(isStaying);
  if (addShards && deadMasters.length === 0 && shards.length > 0) {
    const serving = shards.filter(({ master }) => master.hasSlots);
    const replicas = options.replicas ?? typicalReplicaCount(serving);
    const added = chooseSpares(spares, countShards([...copies, ...spares], replicas) - shards.length);
    shards.push(...added.map((master) => ({ master, replicas: [] })));
    spares = spares.filter((spare) => !added.includes(spare));
    options = { ...options, replicas };
  }
  const emptyMasters = shards.map(({ master }) => master).filter(({ hasSlots }) => !hasSlots);
  return {
    shards,
    fixedMasters: addShards ? [...deadMasters, ...emptyMasters] : deadMasters,
    spares,
    displaced,
    leaving,
    ...wantedSizes(nodes, copies, shards.length, options),
  };
}

/** The lower median, which the few shards that are exchanging a replica do not affect. */
function typicalReplicaCount(shards: readonly Shard[]): number {
  const counts = shards.map(({ replicas }) => replicas.length).toSorted((a, b) => a - b);
  return counts[(counts.length - 1) >> 1] ?? 0;
}

/** Takes each new master from the host that has the most spares left. */
function chooseSpares(spares: readonly PlacedNode[], count: number): PlacedNode[] {
  const left = new Set(spares);
  const tally = new Tally(spares);
  return Array.from({ length: Math.min(count, spares.length) }, () => {
    const spare = firstBy(left, (node) => [-tally.onHostOf(node)])!;
    left.delete(spare);
    tally.add(spare, -1);
    return spare;
  });
}

/**
 * An inferred size is a guess, so it errs in the harmless direction: upwards for spares that add a domain to a
 * shard, and downwards for spares that would share one.
 * @param copies the live nodes that stay in the shards
 */
function wantedSizes(
  nodes: readonly PlacedNode[],
  copies: readonly PlacedNode[],
  shards: number,
  { replicas, leaving }: PlacementOptions,
): Pick<Inventory, "wantedCopies" | "wantedDomains"> {
  const mean = copies.length / Math.max(1, shards);
  if (replicas !== undefined) {
    const wanted = Math.max(1 + replicas, Math.floor(mean));
    return { wantedCopies: wanted, wantedDomains: wanted };
  }
  const lost = nodes.filter(({ id, isAlive, hasSlots }) => (isAlive ? leaving?.has(id) : !hasSlots));
  const wantedDomains = Math.ceil((copies.length + lost.length) / Math.max(1, shards));
  const isOneDomain = new Set(nodes.map(({ domain }) => domain)).size === 1;
  const wantedCopies = Math.max(
    isOneDomain ? Math.round(mean) : Math.floor(mean),
    Math.min(2, wantedDomains),
  );
  return { wantedCopies, wantedDomains };
}
