// The shift of an expiry time depends on the masters that have the key on both sides.
import { expect, test } from "bun:test";
import { ExpiryShift } from "../../../src/copy/clocks.ts";
import type { CopiedShard } from "../../../src/copy/deployment.ts";
import { Selection } from "../../../src/copy/selection.ts";

/** The second master has the key `a` and pinned database 2, and its clock is 5 s ahead. */
const clusterOf = (pinsDatabases: boolean): CopiedShard[] =>
  [0, 1].map((i) => ({
    nodeId: String(i),
    address: `node:${i}`,
    target: { host: "node", port: i },
    slots: [{ start: 8192 * i, end: 8192 * i + 8191 }],
    openSlots: [],
    migratingSlots: [],
    product: undefined,
    version: undefined,
    clock: { ms: 5000 * i, errorMs: 0 },
    pinsDatabases,
  }));

test.each([
  ["sharded to pinned", false, true, 1, [-5000, 0]],
  ["pinned to sharded", true, false, 1, [5000, 0]],
  ["pinned to pinned", true, true, 1, [0, 0]],
  ["pinned to another pinned database", true, true, 2, [5000, 5000]],
  ["pinned to database 0", true, true, 0, [5000, 0]],
])("database 1, %s", (_, from, to, target, expected) => {
  const selection = new Selection({ mappedDatabases: new Map([[1, target]]) });
  const shift = new ExpiryShift(clusterOf(from), clusterOf(to), selection);
  expect(["a", "b"].map((key) => shift.of(1, Buffer.from(key)))).toEqual(expected);
  expect(shift.of(0, Buffer.from("a"))).toBe(0);
  expect(ExpiryShift.NONE.distanceMs(shift)).toBe(Math.abs(expected[0]!));
});
