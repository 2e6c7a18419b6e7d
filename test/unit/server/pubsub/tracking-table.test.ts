// Tests the data structures of client-side caching: the tracking table against a model, and BCAST prefix
// matching.
import { expect, test } from "bun:test";
import { Broadcasts } from "../../../../src/server/pubsub/broadcasts.ts";
import { TrackingTable } from "../../../../src/server/pubsub/tracking-table.ts";
import { seeded } from "../../../support/random.ts";

test("the tracking table behaves like a map from keys to sets of client IDs", () =>
  seeded((random) => {
    const table = new TrackingTable(new Set([0, 1, 2, 3, 4]));
    const model = new Map<string, Set<number>>();
    for (let step = 0; step < 5000; step++) {
      const key = `k${random.below(40)}`;
      if (random.chance(0.8)) {
        const id = random.below(5);
        table.remember(key, id);
        model.set(key, (model.get(key) ?? new Set()).add(id));
      } else {
        expect(new Set(table.take(key))).toEqual(model.get(key) ?? new Set());
        model.delete(key);
      }
      expect(table.keyCount).toBe(model.size);
      expect(table.itemCount).toBe([...model.values()].reduce((sum, ids) => sum + ids.size, 0));
      expect(table.oldest).toBe([...model.keys()][0]);
    }
    table.clear();
    expect([table.keyCount, table.itemCount, table.oldest]).toEqual([0, 0, undefined]);
  }));

test("changed keys are grouped by prefix and sorted, each with the ID of its last writer", () => {
  const broadcasts = new Broadcasts();
  broadcasts.add("b", 2);
  broadcasts.add("", 1);
  broadcasts.add("b", 1);
  for (const [key, by] of [
    ["bz", 1],
    ["a", 2],
    ["ba", 2],
    ["bz", 0],
  ] as const)
    broadcasts.changed(0, key, by);
  const notified: unknown[] = [];
  const take = (): void =>
    broadcasts.take((id, keys, by) => notified.push([id, keys, keys.map((key) => by.get(key)!.changedBy)]));
  take();
  expect(notified).toEqual([
    [1, ["a", "ba", "bz"], [2, 2, 0]],
    [2, ["ba", "bz"], [2, 0]],
    [1, ["ba", "bz"], [2, 0]],
  ]);
  take();
  expect(notified.length).toBe(3);
  broadcasts.changed(0, "ba", 1);
  broadcasts.remove("", 1);
  broadcasts.remove("b", 1);
  broadcasts.remove("b", 1);
  expect(broadcasts.prefixCount).toBe(1);
  take();
  expect(notified.slice(3)).toEqual([[2, ["ba"], [1]]]);
  broadcasts.remove("b", 2);
  expect(broadcasts.prefixCount).toBe(0);
});
