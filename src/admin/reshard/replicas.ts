// Chooses a master for a replica: the master with the fewest replicas. On a tie, prefers a master that is not
// on the replica's host.
import type { NodeLine } from "../node-view.ts";
import { isAlive } from "../live-cluster.ts";

/**
 * Assigns the replicas one by one. The replica counts are updated after each assignment.
 * @param nodes the cluster's nodes; the current assignments of `replicas` are not counted
 * @returns the master ID by replica ID; empty if no master owns slots
 */
export function placeReplicas(
  nodes: readonly NodeLine[],
  replicas: readonly NodeLine[],
): ReadonlyMap<string, string> {
  const moving = new Set(replicas.map(({ id }) => id));
  const others = nodes.filter((line) => !moving.has(line.id) && isAlive(line));
  const masters = others.filter(({ masterId, slots }) => masterId === undefined && slots.length > 0);
  const replicaCounts = new Map(
    masters.map(({ id }) => [id, others.filter(({ masterId }) => masterId === id).length]),
  );
  const placed = new Map<string, string>();
  for (const { id, ip } of replicas) {
    const [master] = masters.toSorted(
      (a, b) =>
        replicaCounts.get(a.id)! - replicaCounts.get(b.id)! || Number(a.ip === ip) - Number(b.ip === ip),
    );
    if (master === undefined) break;
    placed.set(id, master.id);
    replicaCounts.set(master.id, replicaCounts.get(master.id)! + 1);
  }
  return placed;
}
