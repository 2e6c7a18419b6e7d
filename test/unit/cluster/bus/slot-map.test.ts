// Tests SlotMap against a Map. The two must behave the same, except that SlotMap iterates in slot order.
import { expect, test } from "bun:test";
import { SlotMap } from "../../../../src/cluster/bus/slot-map.ts";
import { pickSeed, Random } from "../../../support/random.ts";
import { repetitions } from "../../../support/repetitions.ts";

const STEPS = repetitions(2000, 20_000);
/**
 * The slots that the test uses. There are few, so that many operations hit an existing slot. They include the
 * first and last slot, and slots at byte boundaries of a bitmap.
 */
const SLOTS = [0, 1, 7, 8, 9, 31, 32, 4095, 16_376, 16_382, 16_383];

test("a SlotMap matches a Map after every random operation", () => {
  const seed = pickSeed();
  const random = new Random(seed);
  const map = new SlotMap<string>();
  const expected = new Map<number, string>();
  for (let step = 0; step < STEPS; step++) {
    const slot = random.pick(SLOTS);
    const value = random.pick(["a", "b", "c"]);
    const draw = random.unit();
    if (draw < 0.5) {
      map.set(slot, value);
      expected.set(slot, value);
    } else if (draw < 0.99) expect(map.delete(slot)).toBe(expected.delete(slot));
    else {
      map.clear();
      expected.clear();
    }
    const entries = [...expected].toSorted(([a], [b]) => a - b);
    expect([...map], `seed ${seed}, step ${step}`).toEqual(entries);
    expect([...map.keys()]).toEqual(entries.map(([each]) => each));
    expect([map.size, map.has(slot), map.get(slot)]).toEqual([
      expected.size,
      expected.has(slot),
      expected.get(slot),
    ]);
    const byValue = [...map.sets].flatMap(([shared, set]) =>
      Array.from(set, (each) => [each, shared] as const),
    );
    expect(byValue.toSorted(([a], [b]) => a - b)).toEqual(entries);
    expect([...map.sets.values()].map(({ first }) => first)).not.toContain(undefined);
  }
});
