// The checker must report each kind of broken promise, and nothing in a correct history.
import { expect, test } from "bun:test";
import { check } from "./checker.ts";
import {
  type FinalState,
  type Outcome,
  type SeriesRead,
  TagHistory,
  valueOf,
  type Write,
} from "./history.ts";
import { sampleOf } from "./series.ts";

/** The ID is also the time at which the write was sent. */
const write = (id: number, outcome: Outcome): Write => ({ id, sentAtMs: id, outcome });
const acknowledged = (id: number, result = 0): Write => ({ ...write(id, "acknowledged"), result });
const keys = (...ids: number[]) => new Map(ids.map((id) => [id, { value: valueOf(id), ttlMs: -1 }]));

const problemsOf = (history: TagHistory, final: FinalState, isDurable: boolean): string[] =>
  check(Object.assign(history, { mayLoseFromMs: isDurable ? Infinity : 0 }), final);

function sampleHistory(database = 0): TagHistory {
  const history = new TagHistory("t", 1, database);
  history.appends.push(acknowledged(1, 1), write(2, "unknown"), write(3, "rejected"));
  history.reads.push({
    ids: [1, 2],
    acknowledgedLength: 1,
    isFromReplacedMaster: false,
  });
  history.increments.push(acknowledged(4, 1), write(5, "unknown"));
  history.keys.set(6, { set: acknowledged(6), ttlMs: undefined });
  history.keys.set(7, { set: acknowledged(7), ttlMs: undefined, deletion: acknowledged(8, 1) });
  history.keys.set(9, { set: acknowledged(9), ttlMs: 100 });
  history.transfers.push(acknowledged(10, 1));
  history.pushes.push(acknowledged(11), acknowledged(12));
  history.pops.push(acknowledged(13, 11));
  history.fields.set(20, { set: acknowledged(20), ttlMs: undefined });
  history.fields.set(21, { set: acknowledged(21), ttlMs: 100 });
  history.jobs.push(acknowledged(22));
  history.entries.push(acknowledged(30, 1), write(31, "unknown"), write(32, "rejected"));
  history.entryReads.push({
    ids: [30, 31],
    acknowledgedLength: 1,
    isFromReplacedMaster: false,
  });
  history.members.set(33, { set: acknowledged(33), ttlMs: undefined });
  history.members.set(34, { set: acknowledged(34), ttlMs: undefined, deletion: acknowledged(35, 1) });
  history.vectors.set(36, { set: acknowledged(36), ttlMs: undefined });
  history.additions.push(acknowledged(40, 1), acknowledged(41, 0), write(42, "rejected"));
  history.insertions.push(acknowledged(43, 1), write(44, "rejected"));
  history.samples.push(acknowledged(61), acknowledged(62), write(161, "unknown"), write(162, "rejected"));
  return history;
}

/** The samples 61 and 62 are in the bucket at 600 ms, and sample 161 closes it. */
const series = (ids: number[], sum?: number): FinalState["series"] => ({
  samples: ids.map(sampleOf),
  sums: sum === undefined ? [] : [[600, sum]],
});

const CORRECT: FinalState = {
  list: [1, 2],
  counter: 2,
  keys: keys(6),
  from: -1,
  to: 1,
  ledger: [10],
  queue: [12],
  fields: keys(20),
  jobs: [22],
  document: { entries: [30, 31], count: 2 },
  members: keys(33),
  vectors: keys(36),
  filter: { ids: [40, 41, 42], count: 1 },
  cuckoo: { ids: [43], count: 1 },
  series: series([61, 62, 161], 123),
};

const ALWAYS_WRONG: [Partial<FinalState>, string][] = [
  [{ list: [1, 2, 2] }, "element 2 of the list is duplicated"],
  [{ list: [1, 2, 3] }, "element 3 of the list is duplicated or was never written"],
  [{ counter: 3 }, "the counter is 3 after at most 2 increments"],
  [{ keys: keys(6, 99) }, "key 99 exists but was never written"],
  [{ keys: keys(6, 9) }, "key 9 has not expired"],
  [{ keys: new Map([[6, { value: "x", ttlMs: -1 }]]) }, "key 6 has a value that was never written"],
  [{ keys: new Map([[6, { value: valueOf(6), ttlMs: 5 }]]) }, "key 6 has a wrong TTL"],
  [{ fields: keys(20, 21) }, "field 21 has not expired"],
  [{ from: -2 }, "a transfer is partial"],
  [
    { document: { entries: [30, 31, 32], count: 3 } },
    "element 32 of the JSON array is duplicated or was never",
  ],
  [{ document: { entries: [30, 31], count: 3 } }, "the JSON document has 2 entries but counts 3"],
  [{ vectors: keys(36, 99) }, "vector 99 exists but was never written"],
  [{ members: keys(33, 99) }, "member 99 exists but was never written"],
  [{ filter: { ids: [40, 41], count: 3 } }, "the Bloom filter has 3 items after at most 2 additions"],
  [{ cuckoo: { ids: [43], count: 2 } }, "the cuckoo filter has 2 items after at most 1 additions"],
  [{ series: series([61, 62, 162], 123) }, "element 162 of the series is duplicated or was never written"],
  [{ series: { samples: [[5, 61]], sums: [] } }, "sample 61 has the wrong timestamp 5"],
  [{ series: series([61, 62, 161], 61) }, "has the sums [600,61] instead of [600,123]"],
  [{ series: series([61, 62, 161]) }, "has the sums [] instead of [600,123]"],
  [{ series: series([61, 62], 123) }, "has the sums [600,123] instead of []"],
];

const LOSSES: [Partial<FinalState>, string][] = [
  [{ list: [2] }, "append 1 was acknowledged at position 1 and is lost"],
  [{ list: [1] }, "a read of 2 elements is lost"],
  [{ counter: 0 }, "an acknowledged increment is lost"],
  [{ keys: keys() }, "key 6 is lost"],
  [{ keys: keys(6, 7) }, "deleted key 7 is back"],
  [{ from: 0, to: 0, ledger: [] }, "transfer 10 was acknowledged at position 1 and is lost"],
  [{ fields: keys() }, "field 20 is lost"],
  [{ jobs: [] }, "job 22 is lost"],
  [{ queue: [11, 12] }, "a popped element came back"],
  [{ queue: [] }, "pushed elements are lost: 12"],
  [{ document: { entries: [31], count: 1 } }, "JSON entry 30 was acknowledged at position 1 and is lost"],
  [{ document: { entries: [30], count: 1 } }, "a read of 2 elements is lost, up to JSON entry 31"],
  [{ vectors: keys() }, "vector 36 is lost"],
  [{ members: keys() }, "member 33 is lost"],
  [{ members: keys(33, 34) }, "deleted member 34 is back"],
  [{ filter: { ids: [40], count: 1 } }, "item 41 of the Bloom filter is lost"],
  [{ filter: { ids: [40, 41], count: 0 } }, "the Bloom filter counts 0 of 1 new items"],
  [{ cuckoo: { ids: [], count: 1 } }, "item 43 of the cuckoo filter is lost"],
  [{ series: series([61, 161], 61) }, "sample 62 is lost"],
  [{ series: { ...series([61, 62]), sums: undefined } }, "the rule's destination is missing"],
];

test("a correct history has no problems", () => {
  expect(problemsOf(sampleHistory(), CORRECT, true)).toEqual([]);
});

test.each(ALWAYS_WRONG)("%j is wrong in every configuration", (change, problem) => {
  expect(problemsOf(sampleHistory(), { ...CORRECT, ...change }, false).join("\n")).toContain(problem);
});

test.each(LOSSES)("%j is wrong only where writes are durable", (change, problem) => {
  expect(problemsOf(sampleHistory(), { ...CORRECT, ...change }, true).join("\n")).toContain(problem);
  expect(problemsOf(sampleHistory(), { ...CORRECT, ...change }, false)).toEqual([]);
});

test("a DEL that found no key does not excuse the loss of the key", () => {
  const history = sampleHistory();
  history.keys.get(7)!.deletion = acknowledged(8, 0);
  expect(problemsOf(history, CORRECT, true).join()).toContain("key 7 is lost");
  history.keys.get(7)!.deletion = write(8, "unknown");
  expect(problemsOf(history, CORRECT, true)).toEqual([]);
});

test("each unanswered pop excuses one missing element", () => {
  const history = sampleHistory();
  history.pops.push({ ...write(14, "unknown"), connection: { closeSeenAtMs: 16 } });
  expect(problemsOf(history, { ...CORRECT, queue: [] }, true)).toEqual([]);
  history.pushes.push(acknowledged(15));
  expect(problemsOf(history, { ...CORRECT, queue: [] }, true).join()).toContain(
    "pushed elements are lost: 12,15",
  );
});

test("an unanswered pop excuses no element that was pushed after the server saw the close", () => {
  const history = sampleHistory();
  history.pops.push({ ...write(10, "unknown"), connection: { closeSeenAtMs: 11 } });
  expect(problemsOf(history, { ...CORRECT, queue: [] }, true).join()).toContain(
    "pushed elements are lost: 12",
  );
});

test("only a replaced master may miss an acknowledged append", () => {
  const history = sampleHistory();
  history.reads.push({ ids: [], acknowledgedLength: 1, isFromReplacedMaster: true });
  expect(problemsOf(history, CORRECT, true)).toEqual([]);
  history.reads.push({ ids: [], acknowledgedLength: 1, isFromReplacedMaster: false });
  expect(problemsOf(history, CORRECT, true).join()).toContain("a read returned 0 of 1 acknowledged elements");
});

test("only a replaced master may miss an entry of the JSON document or an item of the Bloom filter", () => {
  for (const isFromReplacedMaster of [true, false]) {
    const history = sampleHistory();
    history.entryReads.push({ ids: [], acknowledgedLength: 1, isFromReplacedMaster });
    history.filterReads.push({ missingIds: [40], isFromReplacedMaster });
    expect(problemsOf(history, CORRECT, true)).toHaveLength(isFromReplacedMaster ? 0 : 2);
  }
});

test("a selection by labels shows each series once, with the right sums and every acknowledged sample", () => {
  const problemsAfter = (change: Partial<SeriesRead>): string => {
    const history = sampleHistory();
    history.seriesReads.push({
      ...CORRECT.series,
      keys: ["{t}:samples", "{t}:sums"],
      missingIds: [],
      isFromReplacedMaster: false,
      mayLackMovedKeys: false,
      ...change,
    });
    return problemsOf(history, CORRECT, true).join();
  };
  expect(problemsAfter({})).toBe("");
  expect(problemsAfter({ keys: ["{t}:sums", "{t}:sums"] })).toContain("returned the series");
  expect(problemsAfter({ keys: ["t:sums"] })).toContain("returned the series");
  expect(problemsAfter({ sums: [] })).toContain("has the sums []");
  expect(problemsAfter({ sums: [], mayLackMovedKeys: true })).toBe("");
  expect(problemsAfter({ missingIds: [61] })).toContain("a read of the series missed the items 61");
  expect(problemsAfter({ missingIds: [61], isFromReplacedMaster: true })).toBe("");
});

test("an interrupted migration excuses losses and partial transfers, but no invented data", () => {
  const history = Object.assign(sampleHistory(), { wasInterrupted: true });
  for (const [change] of LOSSES)
    expect(problemsOf(history, { ...CORRECT, ...change, from: -5 }, true)).toEqual([]);
  expect(problemsOf(history, { ...CORRECT, list: [1, 2, 2] }, true).join()).toContain("is duplicated");
});

test("an interrupted migration excuses no partial transfer in a pinned database", () => {
  const history = Object.assign(sampleHistory(3), { wasInterrupted: true });
  expect(problemsOf(history, { ...CORRECT, from: -5 }, false).join()).toContain("a transfer is partial");
});

test("a transfer under WATCH must directly follow the entries that its client read", () => {
  const history = sampleHistory(3);
  history.watchedLengths.set(acknowledged(10, 1), 0).set(write(50, "rejected"), 0);
  expect(problemsOf(history, CORRECT, false)).toEqual([]);
  history.watchedLengths.set(acknowledged(51, 2), 0);
  expect(problemsOf(history, CORRECT, false).join()).toContain("transfer 51 watched a ledger of 0 entries");
});

test("a restart after a key-by-key migration excuses no partial transfer that was read before it", () => {
  const history = Object.assign(sampleHistory(), { mayLackMovedKeys: true });
  const final = { ...CORRECT, ledger: [] };
  expect(problemsOf(history, final, false)).toEqual([]);
  history.balances.push({ from: -1, to: 0, ledgerLength: 0 });
  expect(problemsOf(history, final, false).join()).toContain("a transfer is partial");
});

test("an element that was read may not disappear, even if its write was never acknowledged", () => {
  expect(problemsOf(sampleHistory(), { ...CORRECT, list: [1] }, true).join()).toContain(
    "a read of 2 elements is lost",
  );
});
