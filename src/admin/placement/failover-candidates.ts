// Chooses the replicas that replace masters which are about to stop.
import { compareRanks, type PlacedNode, shardsOf, Tally } from "./model.ts";

/**
 * Returns the IDs of the failover candidates, best first, by the ID of each live, leaving master with slots. If
 * every first candidate is promoted, the masters are spread over the domains and hosts. A list may be empty.
 * @param excluded replicas that must not be promoted
 */
export function planFailovers(
  nodes: readonly PlacedNode[],
  leaving: ReadonlySet<string>,
  excluded: ReadonlySet<string> = new Set(),
): Map<string, string[]> {
  const shards = shardsOf(nodes).filter(({ master }) => master.hasSlots);
  const masters = new Tally(shards.map(({ master }) => master).filter(({ id }) => !leaving.has(id)));
  const choices = shards
    .filter(({ master }) => master.isAlive && leaving.has(master.id))
    .map(({ master, replicas }) => ({
      master,
      candidates: replicas.filter(({ id, isBarred }) => !isBarred && !leaving.has(id) && !excluded.has(id)),
    }));
  const plan = new Map<string, string[]>();
  // Shards with fewer candidates choose first.
  for (const { master, candidates } of choices.toSorted(
    (a, b) => a.candidates.length - b.candidates.length,
  )) {
    const ranked = candidates.toSorted((a, b) => compareRanks(masters.rankOf(a), masters.rankOf(b)));
    if (ranked[0] !== undefined) masters.add(ranked[0]);
    plan.set(
      master.id,
      ranked.map(({ id }) => id),
    );
  }
  return plan;
}
