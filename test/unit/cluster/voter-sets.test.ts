// Tests the choice of a shard's voters, their quorums, and the steps from one set to another.
import { expect, test } from "bun:test";
import { hasQuorum, nextSets, wantedVoters } from "../../../src/cluster/failover/in-sync/voter-sets.ts";
import type { ClusterOptions } from "../../../src/cluster/options.ts";
import type { ClusterState } from "../../../src/cluster/state.ts";
import { StepContext } from "../../../src/cluster/step-context.ts";
import { A, B, C, D, OneNode, THREE_MASTERS } from "./one-node.ts";

/** Each letter is a node, and a space separates two sets. */
const setsOf = (text: string): string[][] => (text.match(/\w+/g) ?? []).map((set) => set.split(""));

test.each([
  ["abc", "ab", true],
  ["abc", "axy", false],
  ["abcd", "abc", true],
  ["abcd", "ab", false],
  ["abc cde", "acd", true],
  ["abc cde", "abc", false],
  ["abc cde", "cde", false],
])("of the sets %p, the nodes %p are a quorum: %p", (sets, nodes, isQuorum) => {
  expect(hasQuorum(setsOf(sets), (id) => nodes.includes(id))).toBe(isQuorum);
});

test.each([
  ["", "abc", ["abc"]],
  ["abc", "abc", []],
  ["abc", "abd", ["abc abd", "abd"]],
  ["abc", "abcd", ["abc abcd", "abcd"]],
  ["abc abd", "abc", ["abc"]],
  ["abc abd", "abe", ["abd", "abd abe", "abe"]],
])("the steps from %p to %p are %j", (from, wanted, steps) => {
  let sets = nextSets(setsOf(from), wanted.split(""));
  for (const step of steps) {
    expect(sets).toEqual(setsOf(step));
    sets = nextSets(sets!, wanted.split(""));
  }
  expect(sets).toBeUndefined();
});

/** Returns the voters that A wants, if its list has these nodes. */
function wantedBy(conf: string, foreign: string[], listed: string[], options: Partial<ClusterOptions> = {}) {
  const state = new OneNode(conf, options).state as ClusterState;
  for (const node of state.peers()) node.release = foreign.includes(node.id) ? "foreign" : "current";
  const step = new StepContext(state, { countKeysInSlot: () => 0, isEmpty: () => true });
  const list = listed.map((id) => ({ id, session: "1" }));
  return wantedVoters(step, list);
}

const TWO_MASTERS = THREE_MASTERS.replace(" 10923-16383", "");

test("the voters are the masters with slots, or the master itself while there are none", () => {
  expect(wantedBy(THREE_MASTERS, [], [A, D])).toEqual([A, B, C]);
  expect(wantedBy(TWO_MASTERS, [C], [A, D])).toEqual([A, B]);
  expect(wantedBy(THREE_MASTERS.replaceAll(/ \d+-\d+/g, ""), [], [A, D])).toEqual([A]);
});

test("a listed slotmesh replica stands in for a foreign master", () => {
  expect(wantedBy(THREE_MASTERS, [C], [A, D])).toEqual([A, B, D]);
  expect(wantedBy(THREE_MASTERS, [C], [A])).toEqual([A, B]);
  expect(wantedBy(THREE_MASTERS, [C, D], [A, D])).toEqual([A, B]);
});

test("Redis's rules apply with async-replication, or if at least half of the masters are foreign", () => {
  expect(wantedBy(THREE_MASTERS, [], [A, D], { isAsync: true })).toBeUndefined();
  expect(wantedBy(THREE_MASTERS, [B, C], [A, D])).toBeUndefined();
  expect(wantedBy(TWO_MASTERS, [B], [A, D])).toBeUndefined();
});
