// The decisions and texts of `drain`, `add-node` and `rebalance --placement`. See `placed` for the notation.
import { expect, test } from "bun:test";
import { findHost } from "../../../../src/admin/membership/drain-host.ts";
import { parseView } from "../../../../src/admin/node-view.ts";
import { placeReplicas } from "../../../../src/admin/placement/fewest.ts";
import { applySteps, type PlacedNode } from "../../../../src/admin/placement/model.ts";
import { planPlacement } from "../../../../src/admin/placement/planner.ts";
import { planShrinkage } from "../../../../src/admin/placement/shrink.ts";
import { domainNamesOf, placeNodes, zonesIn } from "../../../../src/admin/placement/survey.ts";
import { placementWarnings, remainingProblems } from "../../../../src/admin/placement/texts.ts";
import { findViolations } from "../../../../src/admin/placement/violations.ts";
import { readOptions } from "../../../../src/cli/reshard/options.ts";
import { copiesOf, placed } from "../../../support/clusters/placements.ts";

const NAMES = { nodes: [], nameOf: (id: string) => id };

/** Drains host D, and plans from the start again after every step, like a series of interrupted runs. */
function drainStepwise(text: string): PlacedNode[] {
  let nodes = placed(text);
  const leaving = new Set(nodes.filter(({ host }) => host === "D").map(({ id }) => id));
  for (;;) {
    const { replicas, dissolved } = planShrinkage(nodes, leaving, () => 1);
    const [step] = planPlacement(nodes, { replicas, leaving, removeEmptyShards: true });
    if (dissolved.length > 0)
      nodes = Array.from(nodes, (node) => (node.id === dissolved[0] ? { ...node, hasSlots: false } : node));
    else if (step === undefined) return nodes.filter(({ id, hasSlots }) => hasSlots || !leaving.has(id));
    else nodes = applySteps(nodes, [step]);
  }
}

test.each([
  ["ABC BCD CDA DAB", "ABC ABC ABC"],
  ["ABC BCd CdA AB -d", "ABC ABC ABC"],
  ["AB BC CD DA", "AB AC BC"],
  ["AB BC CD DA AC BD CA DB", "AB AB AC AC BC BC"],
  ["ABC BCA CAB -D -D -D", "ABC ABC ABC"],
  ["A B C D", "A B C"],
  ["A B D -C", "A B C"],
])("draining D from %s leaves a safe %s", (text, expected) => {
  const nodes = drainStepwise(text);
  const shards = copiesOf(nodes).map((copies) =>
    copies
      .map(({ host }) => host)
      .toSorted()
      .join(""),
  );
  expect([shards.toSorted().join(" "), findViolations(nodes)]).toEqual([expected, []]);
});

test.each([
  ["AB BD DA", [2, 2]],
  ["ABD BDA DAB", [2, 2, 2]],
  ["AD DA", [2]],
])("draining D from %s keeps a replica in every shard", (text, sizes) => {
  expect(copiesOf(drainStepwise(text)).map(({ length }) => length)).toEqual(sizes);
});

test("a shard that an interrupted drain has partly emptied is chosen again", () => {
  const nodes = placed("ABC BCd CdA AB -d");
  const leaving = new Set(["D1", "D2", "D3"]);
  expect(planShrinkage(nodes, leaving, (id) => (id === "B2" ? 100 : 5000)).dissolved).toEqual(["B2"]);
});

test("a shard that has lost its replica is emptied before a complete one", () => {
  const nodes = placed("AB Bd Ad");
  const { dissolved } = planShrinkage(nodes, new Set(["D1", "D2"]), (id) => (id === "A1" ? 5460 : 5462));
  expect(dissolved).toEqual([expect.stringMatching(/^[AB]2$/)]);
});

test("a new replica avoids a shard that would be wholly in its domain", () => {
  const choose = (text: string) => [...placeReplicas(placed(text), placed(text).slice(-1)).values()];
  expect(choose("AB BA C -C")).toEqual(["A1"]);
  expect(choose("AC BA CB -C")).toEqual(["B1"]);
  expect(choose("AA A AA -A")).toEqual(["A3"]);
});

test("only new violations are warned of, and none on a single host", () => {
  expect(placementWarnings(placed("AA B C"), placed("AA B C B"), NAMES)).toEqual([
    "Warning: afterwards B has 2 of 4 masters, so its loss stops the cluster.",
  ]);
  expect(placementWarnings(placed("A A"), placed("A A A"), NAMES)).toEqual([]);
});

test.each([
  ["AA AA AA", "all running nodes are in one failure domain"],
  [
    "AB BA AB",
    "A has 2 of 3 masters, so its loss stops the cluster. A safe majority needs nodes in three domains.",
  ],
  ["AB BC", "A safe majority needs three masters."],
  ["AB BC CA AB", "Add a domain, or change the number of masters."],
  ["AA BA CA", "A has all nodes of the shard of A1. The other domains have too few nodes"],
  ["AB BC Ca", "no replica is available for C2"],
  ["AB BC Ca", "The plan leaves out 1 failed node."],
])("what cannot be repaired in %s is explained", (text, reason) => {
  expect(remainingProblems(placed(text), NAMES).join("\n")).toContain(reason);
});

const { nodes: LINES } = parseView(
  [
    "aaaaaaaa 10.0.0.1:7000@17000,db1 myself,master - 0 1 1 connected 0-16383",
    "bbbbbbbb 10.0.0.1:7001@17001,db1 slave,nofailover aaaaaaaa 0 1 1 connected",
    "cccccccc fd00::2:7000@17000 master,fail - 0 1 1 disconnected",
    "dddddddd 10.0.0.3:7000@17000 handshake - 0 1 1 connected",
  ].join("\n"),
);

test("a domain is the zone, or else the host, which is shown by its hostname", () => {
  const shards = [
    [
      "slots",
      [],
      "nodes",
      [
        ["id", "cccccccc", "availability-zone", "west"],
        ["id", "aaaaaaaa"],
      ],
    ],
  ];
  const nodes = placeNodes(LINES, zonesIn(shards));
  expect(
    nodes.map(({ domain, isAlive, isBarred }) => [domainNamesOf(LINES)(domain), isAlive, isBarred]),
  ).toEqual([
    ["db1", true, false],
    ["db1", true, true],
    ["west", false, false],
  ]);
});

test("drain distinguishes a host from a node", () => {
  const sizes = ["10.0.0.1", "DB1", "fd00::2", "[fd00::2]", "7000", "db1:7000", "aaaaaaaa"].map(
    (text) => findHost(LINES, text)?.length,
  );
  expect(sizes).toEqual([2, 2, 1, 1, undefined, undefined, undefined]);
  expect(() => findHost(LINES, "db2")).toThrow("there is no host db2");
  const similar = [
    { ...LINES[0]!, ip: "fd00::2", port: 7000 },
    { ...LINES[1]!, ip: "fd00::2:7000" },
  ];
  expect(findHost(similar, "fd00::2:7000")).toBeUndefined();
  expect(findHost(similar, "[fd00::2:7000]")).toHaveLength(1);
});

test("--placement rejects the flags that concern slots", () => {
  for (const flag of ["--by=keys", "--weight=7000=2", "--window=5", "--watch"])
    expect(() => readOptions("rebalance", ["--placement", flag])).toThrow("--placement moves no slots");
});
