// Tests the guarantees of SCAN over the engine's keyspace, also while its hash tables grow and shrink.
import { expect, test } from "bun:test";
import { bytesOf, Keyspace } from "../../support/engine/keyspace.ts";
import { seeded } from "../../support/random.ts";

/** Runs a full SCAN and returns how often each key was seen. Calls `between` after each SCAN call. */
function scanAll(space: Keyspace, count: number, between: () => void): Map<string, number> {
  const seen = new Map<string, number>();
  let cursor = 0n;
  do {
    cursor = space.keys.databases.scan(cursor, count, (key) => {
      const name = space.text(key)!;
      seen.set(name, (seen.get(name) ?? 0) + 1);
    });
    expect(cursor < 2n ** 53n).toBe(true);
    between();
  } while (cursor !== 0n);
  return seen;
}

test.each([
  ["many slots", "", 3000],
  ["one slot", "{tag}", 3000],
  ["one slot with a segmented table", "{tag}", 12_000],
])(
  "a scan of %s returns every key that exists throughout, while other keys are added and deleted",
  async (_, tag, maxKeys) => {
    await seeded((random) => {
      for (let round = 0; round < 6; round++) {
        const space = new Keyspace(random.seed + round);
        const stableKeys: string[] = [];
        for (let i = 0; i < 200; i++) {
          stableKeys.push(`${tag}stay${i}`);
          space.put(`${tag}stay${i}`, "x");
        }
        // Alternate between growing and shrinking, so that the table passes through all its sizes during the
        // scan.
        let grows = round % 2 === 0;
        if (!grows) for (let i = 0; i < maxKeys; i++) space.put(`${tag}${i}`, "x");
        let keyCount = grows ? 0 : maxKeys;
        const step = random.between(20, 400);
        const seen = scanAll(space, random.between(1, 20), () => {
          for (let i = 0; i < step; i++) {
            if (grows) space.put(`${tag}${keyCount++}`, "x");
            else space.keys.delete(bytesOf(`${tag}${--keyCount}`));
            if (keyCount <= 0 || keyCount >= maxKeys) grows = keyCount <= 0;
          }
        });
        for (const key of stableKeys)
          if (!seen.has(key)) throw new Error(`round ${round}: ${key} was missed`);
      }
    });
  },
);

test("a scan of an unchanging table returns each key once", () => {
  const space = new Keyspace(3);
  for (let i = 0; i < 5000; i++) space.put(i % 2 === 0 ? `{t}${i}` : `${i}`, "x");
  for (const count of [1, 10, 7777]) {
    const seen = scanAll(space, count, () => undefined);
    expect(seen.size).toBe(5000);
    expect([...seen.values()].every((times) => times === 1)).toBe(true);
  }
});

test("a scan step visits about COUNT keys", () => {
  const space = new Keyspace(4);
  for (let i = 0; i < 5000; i++) space.put(`{t}${i}`, "x");
  let visited = 0;
  space.keys.databases.scan(0n, 100, () => visited++);
  expect(visited).toBeGreaterThanOrEqual(100);
  expect(visited).toBeLessThan(160);
});

test("a scan of an empty database ends immediately, and a scan from any cursor terminates", async () => {
  const space = new Keyspace(5);
  expect(space.keys.databases.scan(0n, 10, () => undefined)).toBe(0n);
  for (let i = 0; i < 500; i++) space.put(`k${i}`, "x");
  await seeded((random) => {
    for (let i = 0; i < 500; i++) {
      let cursor = (BigInt(random.below(2 ** 32)) << 32n) | BigInt(random.below(2 ** 32));
      for (let steps = 0; (steps === 0 || cursor !== 0n) && steps < 1000; steps++)
        cursor = space.keys.databases.scan(cursor, 50, () => undefined);
      expect(cursor).toBe(0n);
    }
  });
});

test("a scan skips expired keys", () => {
  const space = new Keyspace(6);
  space.put("gone", "x", 999_000);
  space.put("there", "x", 1_001_000);
  expect(space.names()).toEqual(["there"]);
});
