// Decides which shards a cluster gives up when nodes leave it.
import { compareRanks, isSpare, type PlacedNode, type Shard, shardsOf, Tally } from "./model.ts";
import { countShards, MIN_SAFE_SHARDS } from "./shard-count.ts";

export interface Shrinkage {
  /** The number of replicas that each remaining master should have. */
  readonly replicas: number;
  /** The masters that give all their slots away. */
  readonly dissolved: readonly string[];
}

/**
 * Keeps the number of copies per shard, and gives up as few shards as that allows. It reduces the copies instead
 * if there are too few domains for them, or if fewer than three shards would remain, but never below two.
 * @param slotCountOf a shard that an interrupted run has partly emptied is chosen again
 */
export function planShrinkage(
  nodes: readonly PlacedNode[],
  leaving: ReadonlySet<string>,
  slotCountOf: (id: string) => number,
): Shrinkage {
  const all = shardsOf(nodes);
  const serving = all.filter(({ master }) => master.hasSlots);
  const shards = all.filter(({ master, replicas }) => master.hasSlots || replicas.length > 0);
  const spares = new Set(all.filter(isSpare).map(({ master }) => master));
  const members = nodes.filter((node) => !spares.has(node));
  const staying = nodes.filter(({ id, isAlive }) => isAlive && !leaving.has(id));
  const { domainCounts, hostCounts } = new Tally(staying);
  const places = domainCounts.length > 1 ? domainCounts.length : hostCounts.length;
  let replicas = Math.min(Math.floor(members.length / shards.length), Math.max(2, places)) - 1;
  if (!members.some(({ id }) => leaving.has(id))) return { replicas, dissolved: [] };
  while (replicas > 1 && countShards(staying, replicas) < Math.min(MIN_SAFE_SHARDS, serving.length))
    replicas--;

  const excess = serving.length - Math.max(1, countShards(staying, replicas));
  const rankOf = ({ master, replicas: own }: Shard): number[] => [
    Number([master, ...own].some(({ id }) => !leaving.has(id))),
    Number(!leaving.has(master.id)),
    own.length, // a shard that has lost replicas may be unable to take slots
    slotCountOf(master.id),
  ];
  const ranked = serving.toSorted((a, b) => compareRanks(rankOf(a), rankOf(b)));
  return { replicas, dissolved: ranked.slice(0, Math.max(0, excess)).map(({ master }) => master.id) };
}
