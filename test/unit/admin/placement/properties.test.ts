// Properties of the placement planner, for random clusters.
import { expect, test } from "bun:test";
import { layoutCluster } from "../../../../src/admin/placement/layout.ts";
import { applySteps, type PlacedNode, type Step } from "../../../../src/admin/placement/model.ts";
import { planPlacement } from "../../../../src/admin/placement/planner.ts";
import type { PlacementOptions } from "../../../../src/admin/placement/inventory.ts";
import { findViolations } from "../../../../src/admin/placement/violations.ts";
import {
  canBeSafe,
  copiesOf,
  countDomains,
  hasSafeMajority,
  randomLocations,
  randomRoles,
} from "../../../support/clusters/placements.ts";
import { pickSeeds, type Random, seeded } from "../../../support/random.ts";
import { repetitions, untilSoakEnds } from "../../../support/repetitions.ts";

function property(name: string, body: (random: Random) => void): void {
  test(name, async () => {
    for (const seed of untilSoakEnds(pickSeeds(repetitions(200, 5000)))) await seeded(body, seed);
  });
}

function randomCluster(random: Random, maxShards: number) {
  const [shards, replicas] = [random.between(1, maxShards), random.below(3)];
  const locations = randomLocations(random, shards * (1 + replicas) + random.pick([0, 0, 1, 2, 5]), 6);
  return { nodes: randomRoles(random, locations, shards, replicas), shards, replicas };
}

/** A cluster with dead and leaving nodes, and random options. */
function troubledCluster(random: Random): { nodes: PlacedNode[]; options: PlacementOptions } {
  const { nodes, replicas } = randomCluster(random, 8);
  const deathRate = random.pick([0, 0, 0.1, 0.3]);
  const leavingHost = random.chance(0.3) ? random.pick(nodes).host : undefined;
  const addShards = random.chance(0.4);
  return {
    nodes: Array.from(nodes, (node) => ({
      ...node,
      hasSlots: node.hasSlots && random.chance(0.9),
      isAlive: !random.chance(deathRate),
      isBarred: random.chance(0.05),
    })),
    options: {
      replicas: random.chance(0.5) ? replicas : undefined,
      addShards,
      removeEmptyShards: !addShards && random.chance(0.3),
      leaving: new Set(nodes.filter(({ host }) => host === leavingHost).map(({ id }) => id)),
    },
  };
}

/** Checks that the nodes would accept the step. */
function expectLegal(nodes: readonly PlacedNode[], step: Step, { leaving }: PlacementOptions): void {
  const find = (id: string | undefined) => nodes.find((node) => node.id === id);
  const [node, master] = [find(step.node)!, find(step.master)!];
  expect([node.isAlive, node.hasSlots, leaving?.has(node.id) ?? false]).toEqual([true, false, false]);
  expect([master.isAlive, master.masterId]).toEqual([true, undefined]);
  if (step.kind === "failover")
    return expect([node.masterId, master.hasSlots, node.isBarred]).toEqual([master.id, true, false]);
  expect([node.id, node.masterId]).not.toContain(master.id);
  const former = find(node.masterId);
  expect(former !== undefined && former.hasSlots && !former.isAlive).toBe(false);
  expect(
    nodes.filter(({ masterId, isAlive, id }) => masterId === node.id && isAlive && !leaving?.has(id)),
  ).toEqual([]);
}

property("every step is legal, and the plan does not depend on the order of the nodes", (random) => {
  const { nodes, options } = troubledCluster(random);
  const plan = planPlacement(nodes, options);
  expect(planPlacement(random.shuffle(nodes), options)).toEqual(plan);
  for (const [i, step] of plan.entries()) expectLegal(applySteps(nodes, plan.slice(0, i)), step, options);
  expect(planPlacement(applySteps(nodes, plan), options)).toEqual([]);
});

property("a repair that is interrupted after every step, or after any, comes to an end", (random) => {
  let { nodes, options } = troubledCluster(random);
  const maxRun = random.pick([1, 4]);
  let budget = 2 * nodes.length;
  for (let plan = planPlacement(nodes, options); plan.length > 0; plan = planPlacement(nodes, options)) {
    const done = plan.slice(0, random.between(1, maxRun));
    budget -= done.length;
    expect(budget).toBeGreaterThanOrEqual(0);
    nodes = applySteps(nodes, done);
  }
  expect(findViolations(nodes)).toEqual(findViolations(random.shuffle(nodes)));
});

property("a safe placement is found whenever an exhaustive search finds one", (random) => {
  let { nodes, shards, replicas } = randomCluster(random, 5);
  const maxRun = random.pick([1, Infinity]);
  for (let plan; (plan = planPlacement(nodes, { replicas })).length > 0;)
    nodes = applySteps(nodes, plan.slice(0, maxRun));
  const copies = copiesOf(nodes);
  const isSafe =
    copies.every((shard) => countDomains(shard) > replicas) &&
    hasSafeMajority(copies.map(([master]) => master!));
  expect(copies).toHaveLength(shards);
  expect(isSafe).toBe(canBeSafe(nodes, shards, replicas));
});

property("a shard falls below the copies that it had only if there is no spare", (random) => {
  const { nodes, replicas } = randomCluster(random, 8);
  const wanted = copiesOf(nodes).map(({ length }) => Math.min(length, 1 + replicas));
  let masters = copiesOf(nodes).map(([master]) => master!.id);
  let current = nodes;
  for (const step of planPlacement(nodes, { replicas })) {
    const sizeOf = (id: string) => 1 + current.filter(({ masterId }) => masterId === id).length;
    const source = masters.indexOf(current.find(({ id }) => id === step.node)!.masterId!);
    const hasSpare = current.some(({ masterId, hasSlots }) => masterId === undefined && !hasSlots);
    if (step.kind === "failover") masters = masters.with(source, step.node);
    else if (source >= 0 && hasSpare) expect(sizeOf(masters[source]!)).toBeGreaterThan(wanted[source]!);
    current = applySteps(current, [step]);
  }
});

property("a new cluster has the most shards that can be safe, and needs no repair", (random) => {
  const replicas = random.below(3);
  const locations = randomLocations(random, random.between(1 + replicas, 12), 5);
  const layout = layoutCluster(locations, replicas);
  expect(layoutCluster(random.shuffle(locations), replicas)).toEqual(layout);
  const ids = layout.flatMap((shard) => [shard.master, ...shard.replicas]);
  expect(new Set(ids).size).toBe(ids.length);
  expect(layout.length).toBeGreaterThan(0);
  for (const shard of layout) expect(shard.replicas.length).toBeGreaterThanOrEqual(replicas);

  const nodes = locations.map((location) => ({
    ...location,
    masterId: layout.find((shard) => shard.replicas.includes(location.id))?.master,
    hasSlots: layout.some(({ master }) => master === location.id),
    isAlive: true,
  }));
  expect(planPlacement(nodes, { replicas, addShards: true })).toEqual([]);
  const counts = Array.from({ length: Math.floor(locations.length / (1 + replicas)) }, (_, i) => i + 1);
  const most = counts.findLast((shards) => canBeSafe(locations, shards, replicas));
  if (most !== undefined) expect([layout.length, findViolations(nodes)]).toEqual([most, []]);
});
