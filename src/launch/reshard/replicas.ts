// Chooses a master for a replica: the master with the fewest replicas. On a tie, a master on a different host
// is preferred.
import type { NodeLine } from "../node-view.ts";
import { isAlive } from "./live-cluster.ts";

/**
 * Assigns the replicas one by one. Each assignment counts towards the following ones.
 * @param nodes the cluster's nodes; the current masters of `replicas` are ignored
 * @returns the master ID by replica ID; empty if no master owns slots
 */
export function placeReplicas(
  nodes: readonly NodeLine[],
  replicas: readonly NodeLine[],
): ReadonlyMap<string, string> {
  const moving = new Set(replicas.map(({ id }) => id));
  const others = nodes.filter((line) => !moving.has(line.id) && isAlive(line));
  const masters = others.filter(({ masterId, slots }) => masterId === undefined && slots.length > 0);
  const copies = new Map(
    masters.map(({ id }) => [id, others.filter(({ masterId }) => masterId === id).length]),
  );
  const placed = new Map<string, string>();
  for (const { id, ip } of replicas) {
    const [master] = masters.toSorted(
      (a, b) => copies.get(a.id)! - copies.get(b.id)! || Number(a.ip === ip) - Number(b.ip === ip),
    );
    if (master === undefined) break;
    placed.set(id, master.id);
    copies.set(master.id, copies.get(master.id)! + 1);
  }
  return placed;
}
