// Tests the side-by-side comparison of two saved benchmark runs.
import { expect, test } from "bun:test";
import { compareRuns, type Saved } from "../../../bench/compare.ts";

const run = (results: Record<string, Record<string, number>>): Saved => ({
  machine: "",
  versions: {},
  commandLine: "bun bench",
  date: "2026-01-01",
  results: Object.fromEntries(
    Object.entries(results).map(([name, figures]) => [name, { tables: [], figures }]),
  ),
});

test("only figures present in both runs are compared, as the ratio of the later to the earlier", () => {
  const before = run({ wire: { "SET, P1": 200, "SET, P16": 5, errors: 0 }, memory: { "bytes a key": 100 } });
  const after = run({ wire: { "SET, P1": 300, "GET, P1": 7, errors: 0 }, start: { ms: 1 } });
  const [wire, ...others] = compareRuns(before, after);
  expect(others).toEqual([]);
  expect(wire).toMatchObject({
    title: "wire",
    rows: [
      ["SET, P1", "200", "300", "1.50x"],
      ["errors", "0.00", "0.00", ""],
    ],
  });
});
