// Tests the plan and progress output of the resharding commands.
import { expect, test } from "bun:test";
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { rangesText } from "../../../src/admin/node-view.ts";
import { progressOf } from "../../../src/admin/operator-ui.ts";
import type { Master } from "../../../src/admin/reshard/slot-plan.ts";
import { moveText, planTable } from "../../../src/admin/reshard/texts.ts";
import { duration } from "../../../src/base/numbers.ts";
import { progressLine } from "../../../src/cli/terminal-ui.ts";

test("a plan shows each master's slots and keys before and after", () => {
  const master = (id: string, start: number, end: number): Master => ({
    id,
    slots: [{ start, end }],
    weight: 1,
    role: "both",
  });
  const keys = new Float64Array(SLOT_COUNT).fill(2);
  const moves = [{ source: "a", target: "b", slots: [7, 8, 9] }];
  const nameOf = (id: string): string => `node ${id}`;
  expect(planTable([master("b", 10, 1019), master("a", 0, 9)], moves, keys, nameOf)).toEqual([
    "  master  slots  after   keys  after",
    "  node a     10      7     20     14",
    "  node b  1,010  1,013  2,020  2,026",
  ]);
  expect(moveText(moves[0]!, keys, nameOf)).toBe("3 slots with 6 keys from node a to node b: 7-9");
});

test("the progress line shows the percentage, the rate and the remaining time", () => {
  const progressText = (...args: Parameters<typeof progressOf>): string => progressLine(progressOf(...args));
  expect(progressText(0, 200_000, "key", 100)).toBe("[----------------]   0%  0 of 200,000 keys");
  expect(progressText(50_000, 200_000, "key", 2000)).toBe(
    "[####------------]  25%  50,000 of 200,000 keys, 25,000/s, 6 s left",
  );
  expect(progressText(1, 1, "slot", 500)).toContain("100%  1 of 1 slot, 2/s, 0 s left");
  expect([0.2, 59, 60, 3599, 7500].map(duration)).toEqual([
    "1 s",
    "59 s",
    "1 min 0 s",
    "59 min 59 s",
    "2 h 5 min",
  ]);
});

test("a long list of slot ranges is abbreviated", () => {
  const ranges = Array.from({ length: 9 }, (_, i) => ({ start: i * 10, end: i * 10 + (i % 2) }));
  expect(rangesText(ranges)).toBe("0 10-11 20 30-31 40 50-51 and 3 more ranges");
});
