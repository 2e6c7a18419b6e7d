// The passes of `verify`, on scripted sources with a clock that the test controls.
import { expect, test } from "bun:test";
import type { KeySink, SourceKey } from "../../../../src/copy/model.ts";
import { Selection, type SelectionOptions } from "../../../../src/copy/selection.ts";
import { Comparison, type ComparisonOptions } from "../../../../src/copy/verify/comparison.ts";
import type { Outcome, Side } from "../../../../src/copy/verify/model.ts";
import { selectionOfB } from "../../../../src/copy/verify/sides.ts";
import { encodeRequest } from "../../../support/resp.ts";

interface Entry {
  readonly key: string;
  /** A string, or the fields of a hash with their expiry times. Default: "value". */
  readonly value?: string | Readonly<Record<string, number | undefined>>;
  readonly expireAtMs?: number;
  readonly database?: number;
}

function send(sink: KeySink, { key: name, value = "value", expireAtMs, database = 0 }: Entry): void {
  const key: SourceKey = { database, key: Buffer.from(name), expireAtMs };
  if (!sink.wants(key)) return;
  if (typeof value === "string") return sink.string(key, Buffer.from(value));
  const pieces = sink.pieces(key, "hash");
  for (const [field, atMs] of Object.entries(value)) {
    pieces.add(encodeRequest(["HSET", name, field, "value"]));
    if (atMs !== undefined) pieces.add(encodeRequest(["HPEXPIREAT", name, atMs, "FIELDS", 1, field]));
  }
  pieces.end();
}

class ScriptedSide implements Side {
  readonly description = "scripted";
  selection = new Selection();
  passes = 0;
  afterPass = (): void => {};
  readKeys?: NonNullable<Side["readKeys"]>;
  readonly source = {
    fraction: 0,
    hasExactExpiries: true,
    read: async (sink: KeySink): Promise<void> => {
      this.passes++;
      for (const entry of this.entries) send(sink, entry);
      this.afterPass();
    },
  };

  constructor(readonly entries: readonly Entry[]) {}
}

const compare = (A: Side, B: Side, options: Partial<ComparisonOptions> = {}): Promise<Outcome> =>
  new Comparison({ A, B }, { showProgress: () => {} }, { limit: 100, now: () => 0, ...options }).run();

const kindsOf = ({ listedKeys }: Outcome): Record<string, string> =>
  Object.fromEntries(listedKeys.map(({ key, kind }) => [key, kind]));

const many = (count: number, make: (i: number) => Omit<Entry, "key"> = () => ({})): Entry[] =>
  Array.from({ length: count }, (_, i) => ({ key: `key:${i}`, ...make(i) }));

const HOUR_MS = 3_600_000;

test("equal sides take one pass", async () => {
  const [a, b] = [new ScriptedSide(many(1000)), new ScriptedSide(many(1000).toReversed())];
  expect(await compare(a, b)).toMatchObject({
    differingKeys: 0,
    isCountExact: true,
    counts: { B: { keys: 1000 } },
  });
  expect(a.passes).toBe(1);
});

test("names each kind of difference", async () => {
  const pairs: Record<string, readonly Omit<Entry, "key">[]> = {
    type: [{}, { value: { f: undefined } }],
    value: [{}, { value: "other" }],
    lost: [{ expireAtMs: HOUR_MS }, {}],
    late: [{ expireAtMs: 5e12 }, { expireAtMs: 5e12 + 1 }],
    field: [{ value: { f: HOUR_MS } }, { value: { g: HOUR_MS } }],
    lostField: [{ value: { f: HOUR_MS } }, { value: { f: undefined } }],
    lateField: [{ value: { f: HOUR_MS } }, { value: { f: HOUR_MS + 1 } }],
    lostWithFields: [{ value: { f: HOUR_MS }, expireAtMs: 5e12 }, { value: { f: HOUR_MS } }],
  };
  const sideOf = (i: number, only: string): Side =>
    new ScriptedSide([
      ...Array.from(Object.entries(pairs), ([key, pair]) => ({ key, ...pair[i] })),
      { key: only },
    ]);
  expect(kindsOf(await compare(sideOf(0, "a"), sideOf(1, "b")))).toEqual({
    a: "missing in B",
    b: "missing in A",
    type: "type",
    value: "value",
    lost: "expiry",
    late: "expiry",
    field: "value",
    lostField: "expiry",
    lateField: "expiry",
    lostWithFields: "expiry",
  });
});

test("a repeated key neither causes nor hides a difference", async () => {
  const a = new ScriptedSide(["both", "both", "alone", "alone"].map((key) => ({ key })));
  expect(kindsOf(await compare(a, new ScriptedSide([{ key: "both" }])))).toEqual({ alone: "missing in B" });
});

test("what expires during the first pass causes no second pass", async () => {
  let nowMs = 0;
  const a = new ScriptedSide([
    ...many(1000, (i) => ({ expireAtMs: i * 60 - 100 })),
    { key: "some fields", value: { gone: 30_000, later: HOUR_MS, kept: undefined } },
    { key: "all fields", value: { gone: -5, soon: 30_000 } },
  ]);
  const b = new ScriptedSide([{ key: "some fields", value: { later: HOUR_MS, kept: undefined } }]);
  a.afterPass = () => (nowMs = 60_000);
  expect(await compare(a, b, { now: () => nowMs })).toMatchObject({
    differingKeys: 0,
    isCountExact: true,
    counts: { A: { expiredKeys: 1000 }, B: { expiredKeys: 0 } },
  });
  expect(a.passes).toBe(1);
});

test("an expiry that passes meanwhile differs if the other side has lost it", async () => {
  let nowMs = 0;
  const a = new ScriptedSide([
    { key: "key", expireAtMs: 30_000 },
    { key: "field", value: { f: 30_000 } },
    { key: "next", expireAtMs: 75_000 },
  ]);
  const b = new ScriptedSide([{ key: "key" }, { key: "field", value: { f: undefined } }]);
  a.afterPass = () => (nowMs = 60_000);
  const outcome = await compare(a, b, { now: () => nowMs });
  expect(kindsOf(outcome)).toEqual({ key: "expiry", field: "expiry", next: "missing in B" });
});

test("a live side's differences are read again", async () => {
  const b = new ScriptedSide([
    { key: "stale", value: "old" },
    { key: "wrong", value: "old" },
    { key: "deleted" },
  ]);
  const current: Entry[] = [{ key: "stale" }, { key: "wrong", value: "old" }, { key: "late" }];
  b.readKeys = async (_, keys, sink) => {
    const names = new Set(keys.map((key) => Buffer.from(key).toString()));
    for (const entry of current) if (names.has(entry.key)) send(sink, entry);
  };
  const a = new ScriptedSide(["stale", "wrong", "late"].map((key) => ({ key })));
  expect(kindsOf(await compare(a, b))).toEqual({ wrong: "value" });
});

test("passes continue until the list is full, and the count states whether it is exact", async () => {
  const run = (limit: number): Promise<Outcome> =>
    compare(new ScriptedSide(many(500)), new ScriptedSide([]), { limit, passBudgetBytes: 30_000 });
  expect(await run(1000)).toMatchObject({ differingKeys: 500, isCountExact: true });
  for (const limit of [0, 200]) {
    const { differingKeys, isCountExact, listedKeys } = await run(limit);
    expect([listedKeys.length, isCountExact]).toEqual([limit, false]);
    expect(differingKeys).toBeWithin(Math.max(1, limit), 500);
  }
});

test("expiry times from PTTL have a tolerance", async () => {
  const a = new ScriptedSide(many(300, (i) => ({ expireAtMs: HOUR_MS + i * 10 })));
  const b = new ScriptedSide(many(300, (i) => ({ expireAtMs: HOUR_MS + i * 10 + (i === 7 ? 2001 : 50) })));
  b.source.hasExactExpiries = false;
  const outcome = await compare(a, b);
  expect([kindsOf(outcome), outcome.expiryToleranceMs]).toEqual([{ "key:7": "expiry" }, 2000]);
});

test("databases are mapped on side A only, and a key that a merge overwrites differs", async () => {
  const run = async (options: SelectionOptions): Promise<Record<string, string>> => {
    const a = new ScriptedSide([
      { key: "k", value: "lost" },
      { key: "k", database: 1 },
      { key: "x", database: 2 },
    ]);
    const b = new ScriptedSide([{ key: "k" }, { key: "y", database: 2 }]);
    a.selection = new Selection({ mappedDatabases: new Map([[1, 0]]), ...options });
    b.selection = selectionOfB(a.selection);
    return kindsOf(await compare(a, b));
  };
  expect(await run({ skippedDatabases: new Set([0, 2]) })).toEqual({});
  expect(await run({ skippedDatabases: new Set([2]) })).toEqual({ k: "value" });
});
