// The plans for the situations that operators meet. See `placed` for the notation.
import { expect, test } from "bun:test";
import { planFailovers } from "../../../../src/admin/placement/failover-candidates.ts";
import { layoutCluster } from "../../../../src/admin/placement/layout.ts";
import { applySteps } from "../../../../src/admin/placement/model.ts";
import { findNewMasters, planPlacement } from "../../../../src/admin/placement/planner.ts";
import type { PlacementOptions } from "../../../../src/admin/placement/inventory.ts";
import { findViolations } from "../../../../src/admin/placement/violations.ts";
import { copiesOf, placed } from "../../../support/clusters/placements.ts";

/** Returns the numbers of failovers and full syncs, and the hosts of each resulting shard. */
function outcome(text: string, options: PlacementOptions = {}) {
  const nodes = placed(text);
  const plan = planPlacement(nodes, options);
  const added = findNewMasters(nodes, options);
  const staying = applySteps(nodes, plan).filter(({ id }) => !options.leaving?.has(id));
  const after = Array.from(staying, (node) => (added.includes(node.id) ? { ...node, hasSlots: true } : node));
  const failovers = plan.filter(({ kind }) => kind === "failover").length;
  const shards = copiesOf(after).map((copies) =>
    copies
      .map(({ host }) => host)
      .toSorted()
      .join(""),
  );
  return {
    failovers,
    syncs: plan.length - failovers,
    shards: shards.toSorted().join(" "),
    violations: findViolations(after).length,
  };
}

const hostOf = (text: string, name: string) =>
  new Set(placed(text).flatMap(({ id, host }) => (host === name ? id : [])));

test.each([
  ["a safe cluster", "AB BC CA", 0, 0, "AB AC BC"],
  ["a safe cluster with spares", "ABC BCA CAB -D -D -D", 0, 0, "ABC ABC ABC"],
  ["a host that has returned", "ABC ABC BAC", 1, 0, "ABC ABC ABC"],
  ["a shard on one host", "AA BC CB", 0, 2, "AB AC BC"],
  ["a replaced host whose old nodes are known", "ABc BAc AB -c -C -C -C", 1, 3, "ABC ABC ABC"],
  ["a replaced host whose old nodes are forgotten", "AB BA AB -C -C -C", 1, 3, "ABC ABC ABC"],
  ["a replaced host, with one replica", "AB B A -C -C", 1, 2, "AB AC BC"],
  ["masters that no failover can spread", "AB AB BA CD", 2, 2, "AB AB AC BD"],
])("%s", (_, text, failovers, syncs, shards) => {
  const result = outcome(text);
  expect(result).toMatchObject({ syncs, shards, violations: 0 });
  expect(result.failovers).toBeLessThanOrEqual(failovers);
});

test("nothing moves while a host is down, or within a shard whose master is dead", () => {
  expect(planPlacement(placed("AB Bc A -c"))).toEqual([]);
  expect(planPlacement(placed("aBB BC CA -A"), { replicas: 1 })).toEqual([]);
});

test("on a single host, only the replica counts are evened out", () => {
  expect(planPlacement(placed("AA AA AA -A"))).toEqual([]);
  expect(outcome("AAA A AA")).toMatchObject({ syncs: 1, shards: "AA AA AA" });
  expect(outcome("AAA AAA AA -A")).toMatchObject({ syncs: 1, shards: "AAA AAA AAA" });
});

test("a fourth host becomes a new shard", () => {
  const result = outcome("ABC BCA CAB -D -D -D", { addShards: true });
  expect(result).toEqual({ failovers: 0, syncs: 4, shards: "ABC ABD ACD BCD", violations: 0 });
  expect(findNewMasters(placed("A B C -D"), { addShards: true })).toEqual(["D1"]);
});

test.each([
  ["ABC BCA CAB -D -D -D", 2],
  ["AB BC CA -D -D", 1],
  ["AB BC CA AC BA CB -D -D -D -D", 1],
])("%s grows safely if it is planned again after every step", (text, replicas) => {
  const options = { replicas, addShards: true };
  let nodes = placed(text);
  for (let plan; (plan = planPlacement(nodes, options)).length > 0;)
    nodes = applySteps(nodes, plan.slice(0, 1));
  const grown = Array.from(nodes, (node) => ({ ...node, hasSlots: node.masterId === undefined }));
  expect(new Set(copiesOf(grown).map(({ length }) => length))).toEqual(new Set([1 + replicas]));
  expect(findViolations(grown)).toEqual([]);
});

test("no shard is added that would give a host half of the masters", () => {
  expect(findNewMasters(placed("ABC BCA CAB -A -B -C"), { addShards: true })).toEqual([]);
});

test("an empty master with replicas waits for slots, unless empty shards are to be removed", () => {
  expect(findNewMasters(placed("AB BC CD -DA"))).toEqual(["D2"]);
  const text = "ABD BCD CAD -ABC";
  const result = outcome(text, { replicas: 2, removeEmptyShards: true, leaving: hostOf(text, "D") });
  expect(result).toEqual({ failovers: 0, syncs: 3, shards: "ABC ABC ABC", violations: 0 });
});

test("a leaving master without a replica fails over to a spare", () => {
  expect(planPlacement(placed("A B C -D"), { leaving: new Set(["C1"]) })).toEqual([
    { kind: "replicate", node: "D1", master: "C1" },
    { kind: "failover", node: "D1", master: "C1" },
  ]);
});

test("a failover plan spreads the masters, and skips leaving and excluded replicas", () => {
  const text = "ABC ABC BAC CAB AA";
  const leaving = hostOf(text, "A");
  expect(Object.fromEntries(planFailovers(placed(text), leaving))).toEqual({
    A1: ["B1", "C1"],
    A2: ["C2", "B2"],
    A5: [],
  });
  expect(planFailovers(placed(text), leaving, new Set(["C2"])).get("A1")).toEqual(["C1", "B1"]);
});

test("violations name the domain and the nodes", () => {
  expect(findViolations(placed("AAb ABB Cc BC"))).toEqual([
    { kind: "one-domain", domain: "A", master: "A1", nodes: ["A1", "A2"] },
    { kind: "shared-domain", domain: "B", master: "A3", nodes: ["B2", "B3"] },
    { kind: "majority", domain: "A", masters: ["A1", "A3"], totalMasters: 4 },
  ]);
  expect(findViolations(placed("ABCA BCA CAB"))).toEqual([]);
});

test.each([
  ["AABBCC", 1, [1, 1, 1]],
  ["AAABBBCCC", 1, [2, 2, 2]],
  ["AAAABBBBCCCC", 2, [2, 2, 2]],
  ["AAAAAABBCC", 1, [1, 1, 2]],
  ["AAAAAAA", 1, [1, 1, 1]],
  ["AB", 2, []],
])("the layout of %s with %d replicas", (hosts, replicas, sizes) => {
  const layout = layoutCluster(placed(hosts), replicas);
  expect(layout.map((shard) => shard.replicas.length).toSorted()).toEqual(sizes);
});
