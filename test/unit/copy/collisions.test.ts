// Tests the search for keys that merged databases share.
import { expect, test } from "bun:test";
import { bytesOf } from "../../../src/base/byte-text.ts";
import type { KeySource } from "../../../src/copy/model.ts";
import { CollisionSearch } from "../../../src/copy/restore/collisions.ts";
import { Selection, type SelectionOptions } from "../../../src/copy/selection.ts";

/** @param databases the keys of databases 0, 1 and so on */
function searchOf(databases: readonly string[][], options: SelectionOptions): CollisionSearch {
  const source: KeySource = {
    fraction: 0,
    read: async (sink) => {
      for (const [database, keys] of databases.entries())
        for (const key of keys) sink.wants({ database, key: bytesOf(key), expireAtMs: undefined });
    },
  };
  const counts = new Map(databases.map((keys, database) => [database, keys.length]));
  return new CollisionSearch(source, new Selection(options), counts, 50_000);
}

const names = (prefix: string): string[] => Array.from({ length: 60_000 }, (_, i) => `${prefix}${i}`);
const mappedDatabases = new Map([[1, 0]]);

test("examines every key once, in several passes", async () => {
  const search = searchOf([[...names("a"), ""], [...names("b"), "\0"], ["a0"]], { mappedDatabases });
  await search.run();
  expect([search.passes, search.keys]).toEqual([3, 120_002]);
});

test("names a shared key", async () => {
  const search = searchOf(
    [
      [...names("a"), "\xff"],
      [...names("b"), "\xff"],
    ],
    { mappedDatabases },
  );
  await expect(search.run()).rejects.toThrow('key "\\xff" exists in database 1');
});

test("ignores keys that are not selected or have different targets", async () => {
  await searchOf(
    [
      ["k", "a"],
      ["k", "b"],
    ],
    { mappedDatabases, match: bytesOf("[ab]") },
  ).run();
  const pairs = new Map([
    [1, 0],
    [3, 2],
  ]);
  await searchOf([["k"], ["a"], ["a"], ["k"]], { mappedDatabases: pairs }).run();
  expect(
    searchOf([["k"], ["k"]], {
      mappedDatabases: new Map([
        [0, 1],
        [1, 0],
      ]),
    }).passes,
  ).toBe(0);
});
