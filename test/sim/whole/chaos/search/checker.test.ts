// The search checker must report each kind of wrong reply, and accept each documented exception.
import { expect, test } from "bun:test";
import { type Outcome, TagHistory, type Write } from "../history.ts";
import { checkSearches, type Search } from "./checker.ts";
import { documentKey } from "./indexes.ts";

/** The ID is also the time at which the write was sent. Each search lasts from 100 to 200. */
const write = (id: number, outcome: Outcome): Write => ({ id, sentAtMs: id, outcome });
const acknowledged = (id: number, atMs = id, host = "master"): Write => ({
  ...write(id, "acknowledged"),
  acknowledgement: { host, atMs },
});

/** A search must see the documents 1, 2, 3 and 9. It may see 4, 5 and 6, and must not see 7, 8 and 300. */
function sampleHistory(): TagHistory {
  const history = new TagHistory("t", 1);
  const writes: [set: Write, deletion?: Write][] = [
    [acknowledged(1)],
    [acknowledged(2), write(20, "rejected")],
    [acknowledged(3), acknowledged(201)],
    [acknowledged(4, 101)],
    [write(5, "unknown")],
    [acknowledged(6), acknowledged(199)],
    [acknowledged(7), acknowledged(70, 70, "successor")],
    [write(8, "rejected")],
    [acknowledged(9, 9, "successor")],
    [acknowledged(300)],
  ];
  for (const [set, deletion] of writes)
    history.indexed.set(set.id, { set, ttlMs: undefined, ...(deletion && { deletion }) });
  return history;
}

function problemOf(
  ids: number[],
  change: Partial<Search> = {},
  isDurable = true,
  history = sampleHistory(),
): string {
  const search: Search = {
    description: "a search",
    group: undefined,
    origin: 0,
    nearest: Infinity,
    offset: 0,
    limit: 100,
    sentAtMs: 100,
    repliedAtMs: 200,
    replacedOwners: new Map(),
    total: ids.length,
    keys: ids.map((id) => documentKey(history, id)),
    ...change,
  };
  if (!isDurable) history.mayLoseFromMs = 0;
  return checkSearches([search], [history]).join();
}

const CORRECT: [number[], Partial<Search>][] = [
  [[1, 2, 3, 9], {}],
  [[1, 2, 3, 4, 5, 6, 9], {}],
  [[3, 9], { group: 0 }],
  [[2, 3], { offset: 1, limit: 2, total: 6 }],
  [[9], { offset: 5, total: 6 }],
  [[], { offset: 7, total: 4 }],
  [[9, 3], { origin: 7.25, nearest: 2 }],
];

const ALWAYS_WRONG: [number[], Partial<Search>, string][] = [
  [[1, 2, 2, 3, 9], {}, "repeats doc:{t}:2"],
  [[1, 2, 3, 8, 9], {}, "shows doc:{t}:8"],
  [[1, 2, 3, 9, 300], {}, "shows doc:{t}:300"],
  [[1, 3, 9], { group: 0 }, "shows doc:{t}:1"],
  [[1, 3, 2, 9], {}, "has doc:{t}:2 out of order"],
  [[1, 2, 3, 9], { total: 5 }, "has 4 results for a total of 5"],
  [[1, 2], { limit: 2, total: 9 }, "has a total of 9"],
  [[2, 3], { offset: 2, limit: 2, total: 6 }, "skips 2 of"],
  [[1, 2, 3], { nearest: 2 }, "has a total of 3"],
];

const LOSSES: [number[], Partial<Search>, string][] = [
  [[2, 3, 9], {}, "misses doc:{t}:1"],
  [[1, 3, 9], {}, "misses doc:{t}:2"],
  [[1, 2, 9], {}, "misses doc:{t}:3"],
  [[1, 2, 3], {}, "misses doc:{t}:9"],
  [[1, 2, 3, 7, 9], {}, "shows doc:{t}:7"],
  [[1, 2], { limit: 2, total: 3 }, "has a total of 3, not 4 to 7"],
  [[3, 9], { offset: 1, total: 3 }, "skips 1 of 2"],
  [[], { offset: 7, total: 3 }, "skips 3 of 4"],
  [[6, 3], { origin: 7.25, nearest: 2 }, "misses doc:{t}:9"],
];

test.each(CORRECT)("%j is a correct reply for %j", (ids, change) => {
  expect(problemOf(ids, change)).toBe("");
});

test.each(ALWAYS_WRONG)("%j for %j is wrong in every configuration", (ids, change, problem) => {
  expect(problemOf(ids, change, false)).toContain(problem);
});

test.each(LOSSES)("%j for %j is wrong only where writes are durable", (ids, change, problem) => {
  expect(problemOf(ids, change)).toContain(problem);
  expect(problemOf(ids, change, false)).toBe("");
  expect(problemOf(ids, change, true, Object.assign(sampleHistory(), { wasInterrupted: true }))).toBe("");
});

test("a replaced master excuses only the writes that another master acknowledged, and only in its slots", () => {
  const replacedOwners = new Map([[1, ["master"]]]);
  expect(problemOf([1, 2, 3, 7], { replacedOwners })).toBe("");
  expect(problemOf([2, 3, 9], { replacedOwners })).toContain("misses doc:{t}:1");
  expect(problemOf([1, 2, 3], { replacedOwners: new Map([[2, ["master"]]]) })).toContain("misses doc:{t}:9");
});

test("a loss excuses no search that was answered before it", () => {
  const afterLossAt = (mayLoseFromMs: number): string =>
    problemOf([1, 2, 3], {}, true, Object.assign(sampleHistory(), { mayLoseFromMs }));
  expect(afterLossAt(201)).toContain("misses");
  expect(afterLossAt(199)).toBe("");
});
