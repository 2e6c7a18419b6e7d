// Interned texts: a peer that makes up ids must not fill the memory with them.
import { heapStats } from "bun:jsc";
import { expect, test } from "bun:test";
import { intern } from "../../../../src/cluster/bus/interning.ts";

function liveStrings(): number {
  Bun.gc(true);
  return heapStats().objectTypeCounts["string"]!;
}

test("of 200 000 made-up ids each comes back as it was, and few are kept", () => {
  const before = liveStrings();
  let changed = 0;
  for (let i = 0; i < 200_000; i++) {
    const id = i.toString(16).padStart(40, "0");
    if (intern(id) !== id || intern(id) !== id) changed++;
  }
  expect(changed).toBe(0);
  expect(liveStrings() - before).toBeLessThan(50_000);
});
