// Chooses masters for single replicas, without moving any other node.
import { firstBy, type PlacedNode, Tally } from "./model.ts";

/**
 * Assigns each replica in turn to the master with the fewest replicas, but avoids a shard that would then be
 * wholly in one domain. On a tie, prefers a shard without a node in the replica's domain or on its host, and then
 * the master that comes first in `nodes`.
 * @param nodes the cluster's nodes; the current assignments of `replicas` are not counted
 * @returns the master ID by replica ID; empty if no master owns slots
 */
export function placeReplicas(
  nodes: readonly PlacedNode[],
  replicas: readonly PlacedNode[],
): ReadonlyMap<string, string> {
  const moving = new Set(replicas.map(({ id }) => id));
  const others = nodes.filter(({ id, isAlive }) => isAlive && !moving.has(id));
  const shards = others
    .filter(({ masterId, hasSlots }) => masterId === undefined && hasSlots)
    .map(({ id }) => ({ id, copies: others.filter((node) => (node.masterId ?? node.id) === id) }));
  const placed = new Map<string, string>();
  for (const replica of replicas) {
    const shard = firstBy(shards, ({ copies }) => {
      const tally = new Tally(copies);
      return [Number(tally.inDomainOf(replica) === copies.length), copies.length, ...tally.rankOf(replica)];
    });
    if (shard === undefined) break;
    placed.set(replica.id, shard.id);
    shard.copies.push(replica);
  }
  return placed;
}
