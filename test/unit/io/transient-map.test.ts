// Compares TransientMap with a Map.
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { TransientMap } from "../../../src/io/memory/transient-map.ts";

const KEYS = Array.from({ length: 8 }, () => ({}));
/** A change sets or deletes a key. */
const CHANGES = fc.array(fc.tuple(fc.boolean(), fc.nat(KEYS.length - 1)), { maxLength: 60 });

/** Applies half of the changes, and the others during an iteration. Returns everything that it has observed. */
function observe<Key>(
  map: Map<Key, object> | TransientMap<Key, object>,
  keyOf: (index: number) => Key,
  changes: readonly (readonly [isSet: boolean, index: number])[],
): unknown[] {
  const observed: unknown[] = [];
  const pending = [...changes];
  const change = (): void => {
    const [isSet, index] = pending.pop() ?? [false, 0];
    if (isSet) map.set(keyOf(index), { version: pending.length });
    else map.delete(keyOf(index));
    observed.push(map.size, map.get(keyOf(index)));
  };
  while (pending.length > changes.length / 2) change();
  for (const value of map.values()) {
    observed.push(value);
    change();
  }
  return [...observed, ...map.values()];
}

test("behaves like a Map, also when it changes during an iteration", async () => {
  const objectOf = (index: number): object => KEYS[index]!;
  await fc.assert(
    fc.property(CHANGES, (changes) => {
      const expected = observe(new Map<number, object>(), Number, changes);
      expect(observe(TransientMap.byNumber(), Number, changes)).toEqual(expected);
      expect(observe(TransientMap.byObject(), objectOf, changes)).toEqual(expected);
    }),
  );
});
