// Tests string interning of node IDs. A peer that sends made-up IDs must not be able to fill the memory.
import { heapStats } from "bun:jsc";
import { expect, test } from "bun:test";
import { intern } from "../../../src/cluster/interning.ts";

function liveStrings(): number {
  Bun.gc(true);
  return heapStats().objectTypeCounts["string"]!;
}

test("equal IDs share one string", () => {
  const before = liveStrings();
  const ids = Array.from({ length: 100_000 }, () => intern(Buffer.alloc(20, 7).toString("hex")));
  expect(liveStrings() - before).toBeLessThan(ids.length / 2);
  expect(new Set(ids)).toEqual(new Set(["07".repeat(20)]));
});

test("200 000 distinct IDs are returned unchanged, and only a bounded number is retained", () => {
  const before = liveStrings();
  let changed = 0;
  for (let i = 0; i < 200_000; i++) {
    const id = i.toString(16).padStart(40, "0");
    if (intern(id) !== id || intern(id) !== id) changed++;
  }
  expect(changed).toBe(0);
  expect(liveStrings() - before).toBeLessThan(50_000);
});
