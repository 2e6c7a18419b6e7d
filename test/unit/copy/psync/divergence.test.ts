// Tests the bookkeeping that decides whether the target can replay a command.
import { expect, test } from "bun:test";
import { bytesOf } from "../../../../src/base/byte-text.ts";
import { DivergedKeys } from "../../../../src/copy/follow/psync/diverged-keys.ts";
import { ExpiryFilter } from "../../../../src/copy/follow/psync/expiry-filter.ts";
import { OffsetTimes } from "../../../../src/copy/follow/psync/offset-times.ts";
import { seeded } from "../../../support/random.ts";

const NOW_MS = 1_800_000_000_000;
const key = bytesOf("a key\xff");

test("the expiry filter finds every expiry in a range of any length, and few others", () =>
  seeded((random) => {
    const filter = new ExpiryFilter(2 ** 22);
    const entries = Array.from(
      { length: 2000 },
      (_, i) => [bytesOf(`key:${i}`), NOW_MS + random.below(1e9)] as const,
    );
    for (const [each, atMs] of entries) filter.add(each, atMs);
    const distanceMs = (): number => Math.floor(10 ** (random.unit() * 8)) - 1;
    const missed = entries.filter(
      ([each, atMs]) => !filter.mayExpireBetween(each, atMs - distanceMs(), atMs + distanceMs()),
    );
    const mistaken = entries.filter(([each, atMs]) =>
      filter.mayExpireBetween(each, atMs - 20_000, atMs - 5000),
    );
    expect(missed).toEqual([]);
    expect(mistaken.length).toBeLessThan(20);
  }));

test("a recopied key skips exactly the commands that the recopy included", () => {
  const diverged = new DivergedKeys();
  diverged.markStale(1, key, 10);
  expect(diverged.stale).toEqual([{ database: 1, key }]);
  diverged.markCopied({ database: 1, key }, 50);
  expect([diverged.has(1, key, 50), diverged.has(1, key, 51), diverged.has(0, key, 50)]).toEqual([
    true,
    false,
    false,
  ]);
  diverged.markStale(1, key, 50);
  expect(diverged.hasStale).toBe(false);
  diverged.markStale(1, key, 51);
  expect(diverged.hasStale).toBe(true);
});

test("a write during a read in pieces is not replayed, and makes the key stale again", () => {
  const diverged = new DivergedKeys();
  diverged.markCopied({ database: 0, key }, 50, 60);
  diverged.advance(59);
  expect([diverged.has(0, key, 60), diverged.has(0, key, 61)]).toEqual([true, false]);
  diverged.markStale(0, key, 50);
  expect(diverged.hasStale).toBe(false);
  diverged.markStale(0, key, 51);
  expect(diverged.hasStale).toBe(true);
});

test("after a failover, only the recopies that are ahead of the stream are repeated", () => {
  const diverged = new DivergedKeys();
  diverged.markCopied({ database: 0, key }, 50);
  diverged.markCopied({ database: 1, key }, 51);
  diverged.advance(50);
  diverged.distrustRecopies();
  expect(diverged.stale).toEqual([{ database: 1, key }]);
});

test("a command is never dated later than it ran", () => {
  const times = new OffsetTimes(100);
  times.add({ offset: 10, timeMs: 200 });
  times.add({ offset: 10, timeMs: 300 });
  times.add({ offset: 20, timeMs: 400 });
  expect([9, 10, 19, 20].map((offset) => times.earliestAfter(offset))).toEqual([100, 300, 300, 400]);
});
