// Plans the failovers and replica moves that spread a cluster over its failure domains.
//
// A plan alternates two stages until neither has a step left: choose the masters, then assign the replicas
// around them. Each stage finds the best result and the fewest steps to it, and the second never undoes the
// first. A plan that is interrupted and made again therefore continues, and does not oscillate.
import { chooseMasters } from "./masters.ts";
import { applySteps, firstBy, hostKeyOf, type PlacedNode, type Step } from "./model.ts";
import { assignReplicas, type Move } from "./replicas.ts";
import { type PlacementOptions, type Inventory, inventoryOf } from "./inventory.ts";
import { orderMoves } from "./sequence.ts";

/**
 * Returns the steps in the order of execution, or none if the placement cannot be improved. Dead nodes, and
 * shards whose master is dead, are left alone.
 */
export function planPlacement(nodes: readonly PlacedNode[], options: PlacementOptions = {}): Step[] {
  const plan: Step[] = [];
  for (let current = nodes; ;) {
    const inventory = inventoryOf(current, options);
    let steps = masterSteps(inventory);
    if (steps.length === 0) steps = replicaSteps(inventory);
    if (steps.length === 0) return plan;
    plan.push(...steps);
    current = applySteps(current, steps);
  }
}

/** Returns the IDs of the empty masters that wait for slots, once the plan for these options is complete. */
export function findNewMasters(nodes: readonly PlacedNode[], options: PlacementOptions = {}): string[] {
  return inventoryOf(nodes, options).shards.flatMap(({ master }) => (master.hasSlots ? [] : master.id));
}

function masterSteps(inventory: Inventory): Step[] {
  const { promoted, imported } = chooseMasters(inventory);
  if (promoted.length > 0)
    return promoted.map(({ id, masterId }) => ({ kind: "failover", node: id, master: masterId! }));
  // The next round promotes the nodes that join their shards here.
  const { shards, spares, displaced } = inventory;
  const sizes = new Map<string | undefined, number>(
    shards.map(({ master, replicas }) => [master.id, replicas.length]),
  );
  const candidates = new Set([
    ...displaced,
    ...spares.filter(({ id }) => displaced.every(({ masterId }) => masterId !== id)),
    ...shards.flatMap(({ master, replicas }) => (master.hasSlots ? replicas : [])),
  ]);
  const moves = imported.flatMap(({ shard, hostKey }): Move[] => {
    const onHost = [...candidates].filter((node) => !node.isBarred && hostKeyOf(node) === hostKey);
    const node = firstBy(onHost, ({ masterId }) =>
      sizes.has(masterId) ? [1, -sizes.get(masterId)!] : [0, 0],
    );
    if (node === undefined) return [];
    candidates.delete(node);
    if (sizes.has(node.masterId)) sizes.set(node.masterId, sizes.get(node.masterId)! - 1);
    return [{ node, masterId: shard.master.id }];
  });
  return orderMoves(inventory, moves);
}

function replicaSteps(inventory: Inventory): Step[] {
  // A master that is still leaving here has no node that can replace it.
  const shards = inventory.shards.filter(({ master }) => !inventory.leaving.has(master.id));
  return orderMoves(inventory, assignReplicas({ ...inventory, shards }));
}
