// Tests the helpers that detect a race between `redis-cli --cluster fix` and cluster gossip. In this race, a
// redis-server deletes a slot's keys before redis-cli can move them.
import { describe, expect, test } from "bun:test";
import {
  ATTEMPTS,
  deletersOf,
  gaveUp,
  type KeyLocations,
  retryOnGossipRace,
} from "../../support/cluster-fix/gossip-race.ts";
import type { Tag } from "../../support/cluster-fix/tags.ts";

const before: KeyLocations = { a: "A:1", b: "A:2", c: "B:3" };
const fixOutput = (dots: string): string => `>>> Fixing open slot 7\nMoving slot 7 from A to B: ${dots}\n`;

describe("deletersOf returns", () => {
  test("a node whose missing keys were not moved", () => {
    expect(deletersOf(before, { c: "B:3" }, fixOutput(""))).toEqual(["A"]);
    expect(deletersOf(before, { b: "B:2", c: "B:3" }, fixOutput("."))).toEqual(["A"]);
  });

  test("no node if all keys still exist", () => {
    expect(deletersOf(before, { a: "B:1", b: "B:2", c: "B:3" }, fixOutput(".."))).toEqual([]);
    expect(deletersOf(before, before, "")).toEqual([]);
  });

  test("no node if a key was lost after it was moved", () => {
    expect(deletersOf(before, { a: "B:1", c: "B:3" }, fixOutput(".."))).toEqual([]);
    expect(deletersOf(before, { c: "B:3" }, fixOutput("."))).toEqual([]);
  });

  test("the target if its own keys are missing", () => {
    expect(deletersOf(before, { a: "B:1", b: "B:2" }, fixOutput(".."))).toEqual(["B"]);
  });

  test("no node for a missing key that two nodes had", () => {
    expect(deletersOf({ a: "A:1 B:1" }, {}, fixOutput(""))).toEqual([]);
    expect(deletersOf({ a: "A:1 B:1", b: "A:2" }, { a: "B:1" }, fixOutput(""))).toEqual(["A"]);
  });
});

test("gaveUp detects the error about an already unassigned slot", () => {
  const refusal = "Node A replied with error:\nERR Slot 7 is already unassigned\n";
  expect(gaveUp(`*** Configuring B as the slot owner\n${refusal}>>> Check slots coverage...\n`)).toBe(true);
  expect(gaveUp(fixOutput(".."))).toBe(false);
});

describe("retryOnGossipRace", () => {
  const tags: Tag[] = Array.from({ length: ATTEMPTS + 1 }, (_, slot) => ({ tag: `t${slot}`, slot }));

  /**
   * Simulates a test case whose first `raceCount` attempts hit the race. Returns the slot of each attempt and
   * the result of the last attempt.
   */
  async function run(raceCount: number): Promise<[number[], readonly { hadGossipRace: boolean }[]]> {
    const slots: number[] = [];
    const ended = await retryOnGossipRace(tags, ({ slot }) => {
      slots.push(slot);
      return Promise.resolve([{ hadGossipRace: false }, { hadGossipRace: slots.length <= raceCount }]);
    });
    return [slots, ended];
  }

  test("reruns a case only after a race, and at most ATTEMPTS times", async () => {
    expect(await run(0)).toEqual([[0], [{ hadGossipRace: false }, { hadGossipRace: false }]]);
    expect(await run(2)).toEqual([
      [0, 1, 2],
      [{ hadGossipRace: false }, { hadGossipRace: false }],
    ]);
    const [slots, ended] = await run(Infinity);
    expect(slots).toHaveLength(ATTEMPTS);
    expect(ended.some(({ hadGossipRace }) => hadGossipRace)).toBe(true);
  });
});
