// The work that queries of the engine's search index do, their limits, and the index's other ways to select keys.
import { beforeAll, describe, expect, test } from "bun:test";
import { SEARCH_MAX_EXPANSIONS } from "../../../../assembly/abi.ts";
import {
  RESULTS_TOO_LARGE,
  SEARCH_TIMED_OUT,
  TOO_MANY_EXPANSIONS,
} from "../../../../src/engine/search/errors.ts";
import {
  type Filter,
  type Hits,
  type Point,
  type Query,
  positionOf,
} from "../../../../src/engine/search/model.ts";
import { slotOf } from "../../../support/load/slots.ts";
import { longTest } from "../../../support/repetitions.ts";
import {
  ALL,
  EVERYTHING,
  FIELD,
  IndexFixture,
  and,
  documentOf,
  not,
  or,
  queryOf,
  range,
  tag,
  term,
} from "../../../support/search/index/fixture.ts";
import { metersBetween, stored } from "../../../support/search/index/scan.ts";

const circle = (center: Point, meters: number): Filter => ({
  kind: "radius",
  field: FIELD.place,
  center,
  meters,
});

describe("in a large index", () => {
  const COUNT = 20_000;
  let fixture: IndexFixture;

  beforeAll(() => {
    fixture = new IndexFixture();
    for (let i = 0; i < COUNT; i++) {
      const vectors = [Float32Array.of(i, 0)];
      const place = [{ longitude: i / 1000, latitude: 0 }];
      const values = {
        tag: [`t${i % 2000}`],
        number: [i],
        place,
        flat: vectors,
        graph: i % 4 === 0 ? vectors : [],
      };
      fixture.add(`k${i}`, { texts: [["common", `w${i}`]], values });
    }
  }, 120_000);

  /** Fails at the first poll of the deadline, which comes after fewer steps than there are documents. */
  const withoutTime = (filter: Filter, options: Partial<Query> = {}): number =>
    fixture.index.search(queryOf(filter, options), EVERYTHING, () => true).total;

  const nearest = (field: number): Query["nearest"] => ({
    field,
    vector: Float32Array.of(0, 0),
    count: 3,
    efRuntime: 10,
  });

  test("a selective query does not visit the documents of its other parts", () => {
    expect(withoutTime(and(range(-Infinity, Infinity), term("common"), tag("t5")))).toBe(10);
    expect(withoutTime(and(not(tag("t5")), range(0, 10)))).toBe(10);
    expect(withoutTime(and(term("common"), or(tag("t5"), range(0, 5))))).toBe(15);
    expect(withoutTime(term("w1234", "prefix"))).toBe(11);
    expect(withoutTime({ kind: "phrase", words: [["common"], ["w7"]], fields: -1 })).toBe(1);
    expect(withoutTime(circle({ longitude: 5, latitude: 0 }, 500))).toBe(9);
    expect(withoutTime(tag("t8"), { nearest: nearest(FIELD.flat) })).toBe(3);
    expect(withoutTime(ALL, { nearest: nearest(FIELD.graph) })).toBe(3);
  });

  test("a long query stops at its deadline, and leaks nothing", () => {
    const before = fixture.usedBytes;
    for (const filter of [ALL, term("common"), range(0, COUNT), not(tag("t5")), term("x", "infix")])
      expect(() => withoutTime(filter)).toThrow(SEARCH_TIMED_OUT);
    expect(() => withoutTime(ALL, { nearest: nearest(FIELD.flat) })).toThrow(SEARCH_TIMED_OUT);
    expect(fixture.usedBytes).toBe(before);
  });

  test("neighbours are found behind any number of nearer documents that do not match", () => {
    for (const field of [FIELD.flat, FIELD.graph]) {
      const keys = fixture.keys(not(range(0, COUNT - 10)), { nearest: nearest(field) });
      expect(keys).toEqual(field === FIELD.flat ? ["k19991", "k19992", "k19993"] : ["k19992", "k19996"]);
    }
  });

  test("patterns expand up to the limit, and then fail", () => {
    const prefixes = (count: number, text: string): Filter[] =>
      Array.from({ length: count }, () => term(text, "prefix"));
    const atLimit = [...prefixes(12, "w"), ...prefixes(9, "w2"), term("common", "prefix")];
    expect(12 * COUNT + 9 * 1111 + 1).toBe(SEARCH_MAX_EXPANSIONS);
    expect(fixture.search(and(tag("t5"), or(...atLimit))).total).toBe(10);
    expect(() => fixture.search(or(...atLimit, term("c", "prefix")))).toThrow(TOO_MANY_EXPANSIONS);
  });
});

test("the work for each number of a document does not depend on the length of its key", () => {
  const fixture = new IndexFixture();
  // To compare these keys once per number would take minutes.
  const keys = ["a", "b"].map((end) => "k".repeat(2 ** 22) + end);
  const number = Array.from({ length: 20_000 }, (_, i) => i);
  for (const key of keys) fixture.add(key, { values: { number } });
  expect(fixture.search(range(7, 7), { limit: 0 }).total).toBe(2);
  fixture.index.remove(keys[0]!);
  expect(fixture.search(range(7, 7), { limit: 0 }).total).toBe(1);
});

test("comparisons of long keys and sort values count towards the deadline", () => {
  const long = (i: number): string => "x".repeat(100_000) + i;
  for (const hasLongKeys of [true, false]) {
    const fixture = new IndexFixture();
    for (let i = 0; i < 20; i++)
      fixture.add(hasLongKeys ? long(i) : `k${i}`, { values: { tag: [hasLongKeys ? "t" : long(i)] } });
    const query = queryOf(ALL, { order: { by: "field", field: FIELD.tag, isDescending: false }, limit: 1 });
    expect(() => fixture.index.search(query, EVERYTHING, () => true)).toThrow(SEARCH_TIMED_OUT);
  }
});

longTest("the sort values of a page cannot fill the JavaScript heap", () => {
  const { index } = new IndexFixture();
  const document = { ...documentOf({}), sortValues: ["x".repeat(2 ** 22)] };
  for (let i = 0; i < 64; i++) index.put(`k${i}`, document, 0);
  const order = { by: "field", field: 0, isDescending: false } as const;
  const search = (limit: number): Hits =>
    index.search(queryOf(ALL, { order, limit }), EVERYTHING, () => false);
  expect(search(63).total).toBe(64);
  expect(() => search(64)).toThrow(RESULTS_TOO_LARGE);
});

test("a radius is measured to the centre of the point's geohash cell", () => {
  const fixture = new IndexFixture();
  const [center, point] = [
    { longitude: 13.4, latitude: 52.5 },
    { longitude: 13.41, latitude: 52.51 },
  ];
  fixture.add("k", { values: { place: [point] } });
  const meters = metersBetween(center, stored(point));
  expect(fixture.keys(circle(center, meters + 1e-4))).toEqual(["k"]);
  expect(fixture.keys(circle(center, meters - 1e-4))).toEqual([]);
});

test("points on the edges of the map are found", () => {
  const fixture = new IndexFixture();
  for (const longitude of [-180, 180])
    for (const latitude of [-85.05112878, 85.05112878])
      fixture.add(`${longitude},${latitude}`, { values: { place: [{ longitude, latitude }] } });
  expect(fixture.search(circle({ longitude: 180, latitude: 85.05112878 }, 1)).total).toBe(2);
  expect(fixture.search(circle({ longitude: 0, latitude: 0 }, Infinity)).total).toBe(4);
});

test("a term keeps its field, position and frequency on both sides of the limits of its short form", () => {
  const fixture = new IndexFixture();
  const scores = [127, 128].flatMap((frequency) =>
    [2 ** 19 - 2, 2 ** 19 - 1].map((word) => {
      const at = (place: number) => ({ fields: 1 << 31, frequency, positions: [positionOf(31, place)] });
      fixture.index.put(
        "k",
        {
          ...documentOf({}),
          terms: new Map([
            ["a", at(word)],
            ["b", at(word + 1)],
          ]),
        },
        0,
      );
      expect(fixture.keys({ kind: "phrase", words: [["a"], ["b"]], fields: 1 << 30 })).toEqual([]);
      return fixture.search({ kind: "phrase", words: [["a"], ["b"]], fields: 1 << 31 }).hits[0]!.score;
    }),
  );
  expect([scores[0], scores[2]]).toEqual([scores[1], scores[3]]);
  expect(scores[0]).toBeLessThan(scores[2]!);
});

test("a vector range gives its matches their distance", () => {
  const fixture = new IndexFixture();
  for (const x of [1, 2, 3]) fixture.add(`k${x}`, { values: { number: [x], flat: [Float32Array.of(x, 0)] } });
  const within: Filter = { kind: "within", field: FIELD.flat, vector: Float32Array.of(0, 0), distance: 4 };
  const distances = (order: Query["order"]): unknown[] =>
    fixture.search(or(within, range(3, 3)), { order }).hits.map((hit) => hit.distance);
  expect(distances({ by: "score" })).toEqual([1, 4, undefined]);
  expect(distances({ by: "distance", isDescending: true })).toEqual([4, 1, undefined]);
});

test("keys are due after their recheck time, and an excluded key is in no result", () => {
  const fixture = new IndexFixture();
  const { index } = fixture;
  index.put("late", documentOf({}), 30);
  index.put("", documentOf({}), 10);
  index.put("never", documentOf({}), 0);
  index.putExcluded("excluded", 20);
  expect(index.dueKeys(30, 10)).toEqual(["", "excluded"]);
  expect(index.dueKeys(31, 1)).toEqual([""]);
  expect(fixture.keys(not(tag("t")))).toEqual(["", "late", "never"]);
  index.put("", documentOf({}), 0);
  index.remove("excluded");
  expect(index.dueKeys(99, 10)).toEqual(["late"]);
});

test("the documents of some slots are removed in steps", () => {
  const fixture = new IndexFixture();
  const keys = Array.from({ length: 200 }, (_, i) => `k${i}`).toSorted();
  for (const key of keys) fixture.add(key, {});
  const countSteps = (slots: Uint8Array): number => {
    let steps = 1;
    for (let cursor = 0; (cursor = fixture.index.removeSlots(slots, cursor, 10)) !== 0;) steps++;
    return steps;
  };
  expect(countSteps(new Uint8Array(2048).fill(0x55))).toBeGreaterThan(5);
  expect(fixture.keys(ALL)).toEqual(keys.filter((key) => slotOf(key) % 2 === 1));
  countSteps(new Uint8Array(2048).fill(0xff));
  expect(fixture.index.stats().documents).toBe(0);
});
