// The rounds of a query to two masters: which answers count, and which slots are requested again.
import { expect, test } from "bun:test";
import {
  bitmapOf,
  differenceOf,
  fullBitmap,
  rangeText,
  type SlotBitmap,
  slotRanges,
} from "../../../../src/base/slot-bitmap.ts";
import { Coverage, type Outcome } from "../../../../src/cluster/shard-queries/coverage.ts";

const slots = (...numbers: number[]): SlotBitmap => bitmapOf(numbers);
const allBut = (...numbers: number[]): SlotBitmap => differenceOf(fullBitmap(), slots(...numbers));
const SILENT: Outcome<string> = { report: undefined, cause: "does not reply" };

const reply = (held: SlotBitmap, covered?: SlotBitmap, stableSinceMs = 0): Outcome<string> => ({
  report: { held, stableSinceMs, answer: covered && { slots: covered, value: "" } },
  cause: "",
});

/** Runs a round in which the map gives `owned` to master a and the other slots to b. Returns the requested slots. */
function round(coverage: Coverage<string>, owned: SlotBitmap, ...outcomes: Outcome<string>[]): string[] {
  const masters = [owned, differenceOf(fullBitmap(), owned)].map((each, i) => ({
    id: "ab"[i]!,
    label: "ab"[i]!,
    slots: each,
  }));
  const requested = coverage.beginRound(masters, 10);
  coverage.endRound(outcomes);
  return requested.map((each) => slotRanges(each).map(rangeText).join());
}

test("a stable cluster needs one round", () => {
  const coverage = new Coverage<string>();
  round(coverage, slots(0), reply(slots(0), slots(0)), reply(allBut(0), allBut(0)));
  expect(coverage.isComplete).toBe(true);
});

test("only a slot that has moved is requested again, from its new owner", () => {
  const coverage = new Coverage<string>();
  round(coverage, slots(0, 1), reply(slots(0), slots(0)), reply(allBut(0), allBut(0, 1)));
  expect(coverage.isComplete).toBe(false);
  const requested = round(coverage, slots(0), reply(slots(0), undefined, 20), reply(allBut(0), slots(1), 20));
  expect([requested, coverage.isComplete]).toEqual([["", "1"], true]);
});

test("an answer waits for the report of a silent master", () => {
  const coverage = new Coverage<string>();
  round(coverage, fullBitmap(), reply(fullBitmap(), fullBitmap()), SILENT);
  expect([coverage.isComplete, coverage.explain()]).toEqual([false, "b does not reply"]);
  expect(round(coverage, fullBitmap(), reply(fullBitmap()), reply(slots()))).toEqual(["", ""]);
  expect(coverage.isComplete).toBe(true);
});

test("an answer does not count if another master holds one of its slots, or may have held one", () => {
  for (const [other, requested] of [
    [reply(slots(0)), "1-16383"],
    [reply(slots(), undefined, 10), "0-16383"],
  ] as const) {
    const coverage = new Coverage<string>();
    round(coverage, fullBitmap(), reply(fullBitmap(), fullBitmap()), other);
    expect(coverage.answers).toEqual([]);
    expect(round(coverage, fullBitmap(), SILENT, SILENT)).toEqual([requested, ""]);
  }
});

test("an answer for slots that were not requested is ignored", () => {
  const coverage = new Coverage<string>();
  round(coverage, slots(0), reply(slots(0), slots(0, 1)), reply(allBut(0), allBut(0)));
  expect(coverage.answers.map(({ from }) => from)).toEqual(["b"]);
});
